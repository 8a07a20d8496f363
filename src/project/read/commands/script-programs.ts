/** Compares a command of CI with a project's test command, by the programs that their package scripts start. */
import type { ProjectCommand, TestSuite } from '../../../ecosystems/ecosystem.ts';
import { readPackage } from '../../../ecosystems/node/package.ts';
import { type FollowedCommand, followLine, listProgramsOf } from '../../../ecosystems/node/scripts.ts';
import { findOptionFor, toSingleRunWords } from '../../../ecosystems/node/watch.ts';
import type { ScriptCommand } from '../../../ecosystems/script.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { isLinter, isNeutral, leavesNothing } from './linters.ts';

async function listPrograms({ name, folder }: Pick<ProjectCommand, 'name' | 'folder'>, root: Tree) {
  const packages = { root: await readPackage(root.subtree(folder)), members: [] };
  return (await followLine(packages, name, folder)).flatMap(listProgramsOf);
}

const describe = (programs: readonly FollowedCommand[]): string =>
  JSON.stringify(
    programs.map((one) => [
      one.folder,
      one.wrapper.filter((word) => word !== 'env' && word !== 'CI=true'),
      one.call.length > 0 ? toSingleRunWords(one) : one.text,
      one.redirects,
      one.mustPass,
    ]),
  );

/** Returns the other programs of a line that passes only if all of `own` has. Null for any other line. */
async function findOtherPrograms(line: string, own: TestSuite, root: Tree) {
  const [ofCi, ofOwn] = [await listPrograms({ ...own, name: line }, root), await listPrograms(own, root)];
  const wanted = describe(ofOwn);
  const start = ofCi.findIndex((_, index) => describe(ofCi.slice(index, index + ofOwn.length)) === wanted);
  if (start === -1 || ofCi.some((one) => findOptionFor(one) !== undefined)) return null;
  const before = ofCi.slice(0, start);
  // These may end the script, or set a variable that selects tests. A loop or an `if` has no words.
  const changesShell = before.some(({ words: [program = ''] }) =>
    /^(?:|exit|exec|eval|export|source|\.)$/.test(program),
  );
  return changesShell ? null : { before, after: ofCi.slice(start + ofOwn.length) };
}

export async function doTheSame(line: string, own: TestSuite, root: Tree): Promise<boolean> {
  const others = await findOtherPrograms(line, own, root);
  return others !== null && others.before.length + others.after.length === 0;
}

/** Returns null unless the command's scripts surely run all of `own`, as `npm run lint && npm test` does. */
export async function findWholeRun({ text, folder }: ScriptCommand, own: TestSuite, root: Tree) {
  const others = folder === own.folder ? await findOtherPrograms(text, own, root) : null;
  if (others === null) return null;
  const ofBuild = own.build === undefined ? [] : await listPrograms(own.build, root);
  const isOfBuild = (one: FollowedCommand): boolean => ofBuild.some(({ text }) => text === one.text);
  return {
    builds: others.before.some(isOfBuild),
    /** Whether the scripts may make something for the tests that `own` would lack. */
    prepares: others.before.some((one) => !leavesNothing(one) && !isOfBuild(one)),
  };
}

/** Returns undefined if the scripts do not tell, so that their names must. */
export async function findKnownRole(
  command: ScriptCommand,
  suites: readonly TestSuite[],
  root: Tree,
): Promise<ScriptCommand['knownRole']> {
  for (const own of suites) if (await findWholeRun(command, own, root)) return 'test';
  const programs = await listPrograms({ name: command.text, folder: command.folder }, root);
  const isScript = programs.every(({ text }) => text !== command.text);
  return isScript && programs.some(isLinter) && programs.every((one) => isLinter(one) || isNeutral(one))
    ? 'lint'
    : undefined;
}

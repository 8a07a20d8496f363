/** Compares a command of CI with a project's test command, by the programs that both run. */
import type { TestSuite } from '../../../ecosystems/ecosystem.ts';
import { unquote } from '../../../ecosystems/node/calls.ts';
import type { FollowedCommand } from '../../../ecosystems/node/scripts.ts';
import { toSingleRunWords, waitsForChanges } from '../../../ecosystems/node/watch.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { coversCommand, normalizeCommand } from './commands.ts';
import { type Certainty, expandCommand } from './expand-command.ts';
import { leavesNothing } from './linters.ts';
import { addsOnlyReports, withoutWrappers } from './report-options.ts';

export interface Commits {
  readonly start: Tree;
  readonly tree: Tree;
}

export interface Relation {
  /**
   * - `same`: both run the same programs, as `npx vitest run` and `npm test` may.
   * - `contains`: it passes only if all of the test command has, as `npm run lint && npm test` does.
   * - `adds-reports`: it differs only in coverage or reporters, as `nyc npm test` does.
   */
  readonly type: 'same' | 'contains' | 'adds-reports' | 'unknown';
  /** A line that does what the command does, and whose words show that it is the test command. It keeps options such as `-v`. */
  readonly spelling?: string | undefined;
  /** Whether it runs the test command's build first. */
  readonly builds?: boolean;
  /** Whether it may make something for the tests that the test command would lack. */
  readonly prepares?: boolean;
  /** Equal on two commits if both commands run the same there. */
  readonly digest: string;
}

/** In `--cov tests`, the folder is the value of an option. */
const isValue = (word: string, previous = ''): boolean => !word.startsWith('-') && /^-(?![vq]+$)[^=]*$/.test(previous);

/** Leaves out the arguments that select no other tests. After `--`, they would belong to another program. */
const withoutRedundant = (words: readonly string[], { redundantArguments = [] }: TestSuite): readonly string[] =>
  words.includes('--')
    ? words
    : words.filter((word, at) => !redundantArguments.includes(word) || isValue(word, words[at - 1]));

const wrapperOf = ({ wrapper }: FollowedCommand) => wrapper.filter((word) => word !== 'env' && word !== 'CI=true');

const describe = (programs: readonly FollowedCommand[]): string =>
  JSON.stringify(
    programs.map((one) => [
      one.folder,
      wrapperOf(one),
      one.call.length > 0 ? toSingleRunWords(one) : one.text,
      one.redirects,
      one.mustPass,
    ]),
  );

/** These may end the script, or set a variable that selects tests. A loop or an `if` has no words. */
const changesShell = ({ words: [program = ''] }: FollowedCommand): boolean =>
  /^(?:|exit|exec|eval|export|source|\.)$/.test(program);

/** `line` runs in the folder of `own`. */
export async function compareCommands(
  line: string,
  own: TestSuite,
  root: Tree,
  certainty: Certainty,
): Promise<Relation> {
  const expand = (name: string, folder = own.folder) => expandCommand(root, { name, folder }, certainty);
  const [ofCi, ofOwn] = [await expand(line), await expand(own.name)];
  const wanted = describe(ofOwn);
  const digest = wanted + describe(ofCi);
  // Such a runner would wait for changes.
  if (ofCi.some(waitsForChanges)) return { type: 'unknown', digest };

  const start = ofCi.findIndex((_, index) => describe(ofCi.slice(index, index + ofOwn.length)) === wanted);
  const before = ofCi.slice(0, start);
  if (start === 0 && ofCi.length === ofOwn.length) return { type: 'same', spelling: own.name, digest };
  if (start !== -1 && !before.some(changesShell)) {
    const ofBuild = own.build === undefined ? [] : await expand(own.build.name, own.build.folder);
    const isOfBuild = (one: FollowedCommand): boolean => ofBuild.some(({ text }) => text === one.text);
    const prepares = before.some((one) => !leavesNothing(one) && !isOfBuild(one));
    return { type: 'contains', builds: before.some(isOfBuild), prepares, digest };
  }
  const addsReports =
    ofCi.length === ofOwn.length && ofOwn.every((one, index) => isReportingOn(one, ofCi[index] ?? one, own, root));
  return { type: addsReports ? 'adds-reports' : 'unknown', spelling: spellAsOwn(ofCi, own), digest };
}

/** Returns how the command compares on the base commit, and how on the change. */
export const compareOnBoth = (line: string, own: TestSuite, { start, tree }: Commits, envNames: readonly string[]) =>
  Promise.all([
    compareCommands(line, own, start, { start, envNames }),
    compareCommands(line, own, tree, { start, envNames }),
  ]);

function isReportingOn(ofOwn: FollowedCommand, ofCi: FollowedCommand, own: TestSuite, root: Tree): boolean {
  const toWords = (one: FollowedCommand): readonly string[] => {
    const { variables = [], programs = [] } = Object.groupBy(wrapperOf(one), (word) =>
      /^\w+=/.test(word) ? 'variables' : 'programs',
    );
    const call = one.call.length > 0 ? withoutRedundant(toSingleRunWords(one).map(unquote), own) : [one.text];
    return [...variables, ...withoutWrappers(normalizeCommand([...programs, ...call].join(' ')).split(' '))];
  };
  const placeOf = ({ folder, redirects, mustPass }: FollowedCommand) => JSON.stringify([folder, redirects, mustPass]);
  return placeOf(ofOwn) === placeOf(ofCi) && addsOnlyReports(toWords(ofOwn), toWords(ofCi), root.subtree(ofCi.folder));
}

/** For one program that is the test command with options that select no tests, such as `pytest -v tests/`. */
function spellAsOwn([program, ...others]: readonly FollowedCommand[], own: TestSuite): string | undefined {
  if (program === undefined || others.length > 0 || program.text !== program.words.join(' ')) return undefined;
  if (program.wrapper.length > 0 || !program.mustPass) return undefined;
  const redundant = own.name.split(' ').filter((word) => own.redundantArguments?.includes(word));
  const words = [...withoutRedundant(program.words, own), ...redundant];
  return !words.includes('--') && coversCommand({ ...program, words }, own) ? words.join(' ') : undefined;
}

import { createCommand, type ProjectCommand, type TestSuite } from './ecosystem.ts';
import type { Tree } from './tree.ts';

export const makefileNames = ['GNUmakefile', 'makefile', 'Makefile'];

/**
 * Whether the Makefile defines the target. Handles rules with several targets and ignores assignments like `test := x`.
 */
const hasTarget = (project: Tree, target: string): Promise<boolean> =>
  project.anyContentMatches(makefileNames, new RegExp(`^(?:[\\w-]+ +)*${target}(?: +[\\w-]+)*[ \\t]*::?(?![:=])`, 'm'));

/** Returns `make test`, or the GNU-style `make check`, or null if neither target exists. */
export async function findMakeTestCommand(project: Tree): Promise<ProjectCommand | null> {
  const target = (await hasTarget(project, 'test')) ? 'test' : (await hasTarget(project, 'check')) ? 'check' : null;
  if (target === null) return null;
  // Beside a folder of its name, a target that is not phony is "up to date", and passes without running.
  const isShadowed =
    project.subtree(target).paths.length > 0 &&
    !(await project.anyContentMatches(
      makefileNames,
      new RegExp(`^\\.PHONY\\b.*(?:\\s${target}(?:\\s|$)|[$\\\\])`, 'm'),
    ));
  return createCommand(project, `make ${target}`, `make ${isShadowed ? '-B ' : ''}${target}`);
}

export async function findMakeLints(project: Tree): Promise<readonly ProjectCommand[]> {
  const targets = ['lint', 'typecheck'];
  const areDefined = await Promise.all(targets.map((target) => hasTarget(project, target)));
  return targets.filter((_, index) => areDefined[index]).map((target) => createCommand(project, `make ${target}`));
}

/** Returns the Makefile's tests. Their build is `all` or `build`, and not the first target, which may do anything. */
export async function findMakeSuite(project: Tree): Promise<TestSuite | null> {
  const suite = await findMakeTestCommand(project);
  for (const target of ['all', 'build']) {
    if (suite !== null && (await hasTarget(project, target)))
      return { ...suite, build: createCommand(project, `make ${target}`) };
  }
  return suite;
}

import type { Tree } from '../tree.ts';
import { createCommand, type ProjectCommand } from './ecosystem.ts';

const makefileNames = ['GNUmakefile', 'makefile', 'Makefile'];

/**
 * Whether the Makefile defines the target. Handles rules with several targets and ignores assignments like `test := x`.
 */
const hasTarget = (project: Tree, target: string): Promise<boolean> =>
  project.anyContentMatches(makefileNames, new RegExp(`^(?:[\\w-]+ +)*${target}(?: +[\\w-]+)*[ \\t]*::?(?![:=])`, 'm'));

/** Returns `make test`, or the GNU-style `make check`, or null if neither target exists. */
export async function findMakeTestCommand(project: Tree): Promise<ProjectCommand | null> {
  if (await hasTarget(project, 'test')) return createCommand(project, 'make test');
  return (await hasTarget(project, 'check')) ? createCommand(project, 'make check') : null;
}

import type { Tree } from '../tree.ts';
import { command, type ProjectCommand } from './ecosystem.ts';

const names = ['GNUmakefile', 'makefile', 'Makefile'];

/** A rule may name several targets. `test := x` sets a variable. */
const hasTarget = (project: Tree, target: string): Promise<boolean> =>
  project.contains(names, new RegExp(`^(?:[\\w-]+ +)*${target}(?: +[\\w-]+)*[ \\t]*::?(?![:=])`, 'm'));

/** `make test`, or `make check` as GNU projects call it. Null if there is neither. */
export async function makeTest(project: Tree): Promise<ProjectCommand | null> {
  if (await hasTarget(project, 'test')) return command(project, 'make test');
  return (await hasTarget(project, 'check')) ? command(project, 'make check') : null;
}

/** Says whether a failing test command has still run all its tests. A wrong "no" costs only a verdict that needs to know. */
import { posix } from 'node:path';
import { memoize } from '../../../base/memoize.ts';
import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { ecosystems } from '../../../ecosystems/table.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { expandCommand } from './expand-command.ts';

/** These go on after a failed test, unless they are told otherwise. Cargo and Maven leave out the remaining targets. */
const runnerPattern =
  /^(?:(?:npx|\w+ (?:run|exec)|python3? -m) )?(?:\S*\/)?(?:jest|vitest|mocha|ava|pytest|unittest|rspec|phpunit|(?:bun|go) test|node(?: \S+)*? --test)(?: |$)/;

/** Whether a command line or a file of settings may tell a runner to stop at a failure. */
export const mayStopEarly = (text: string): boolean =>
  /bail|fail[-_]?fast|maxfail|exitfirst|stepwise|stop-?on|(?:^|[\s"'=])(?:-[a-z]{0,3}[bfx][a-z]{0,3}|--sw)(?![\w-])/im.test(
    text,
  );

const holdsSettings = (name: string): boolean =>
  name === '.rspec' ||
  ecosystems.some(
    ({ testSettings = [], sharedFiles = [] }) =>
      testSettings.some((pattern) => pattern.test(name)) || sharedFiles.some(({ files }) => files.test(name)),
  );

const settingsFilter = { test: (path: string) => holdsSettings(posix.basename(path)) };

/** Each member of a workspace asks this about the same project. */
const maySettingsStopEarly = memoize(async (project: Tree): Promise<boolean> => {
  for (const path of project.pathsMatching(settingsFilter)) {
    const text = await project.read(path);
    // The other scripts and the dependencies of a `package.json` say nothing about this run.
    if (path.endsWith('package.json') ? /"(?:bail|failFast)": *[t1-9]/.test(text) : mayStopEarly(text)) return true;
  }
  return false;
});

export async function isOneWholeRun(project: Tree, command: ProjectCommand): Promise<boolean> {
  const [program, ...others] = await expandCommand(project.root, command);
  if (program === undefined || others.length > 0 || !program.mustPass) return false;
  if (!runnerPattern.test(program.words.join(' ')) || mayStopEarly(program.text)) return false;
  return !(await maySettingsStopEarly(project));
}

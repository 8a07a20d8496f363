/** A test script for people may wait for changes after its tests. `CI=true` stops only the runners that do so unasked. */
import { posix } from 'node:path';
import { shellQuote } from '../base/console-text.ts';
import { inPackage, type Workspace } from './node-install.ts';
import { listMemberRuns } from './node-member-runs.ts';
import { type NodePackage, readPackage } from './node-package.ts';

const runners: readonly { readonly watches: RegExp; readonly option: string }[] = [
  { watches: /\bng (?:test|t)\b(?!.*--(?:no-watch|watch[= ]false))/, option: '--watch=false' },
  {
    watches: /\b(?:jest|react-scripts test)\b.* --watch(?:All)?(?:=true)?(?: |$)/,
    option: '--watch=false --watchAll=false',
  },
  { watches: /\bvitest\b.* (?:--watch|-w|watch|dev)(?: |$)/, option: '--run' },
  { watches: /\bmocha\b.* (?:--watch|-w)(?: |$)/, option: '--no-watch' },
  { watches: /\bkarma start\b(?!.*--single-?[rR]un)/, option: '--single-run' },
];

/** Returns the option that makes the script end after one run, if it needs one. It reaches only the last command. */
export function findSingleRunOption(script: string): string | undefined {
  const lastCommand = script.split(/[;&|]/).at(-1) ?? '';
  return runners.find(({ watches }) => watches.test(lastCommand))?.option;
}

/** Bounds the work for scripts that call each other in a cycle. */
const maxExpansions = 1_000;

const folderOptionPattern = / (?:-C|--(?:prefix|cwd|dir))[ =](\S+)/;
const callPattern =
  /^(?:(?:p?npm|yarn)(?: run(?:-script)?)?|bun run)(?: -s| --silent)? (\w[\w:.-]*)(?: -s| --silent)?$/;

/**
 * No option reaches a runner behind another script, as in `npm test --workspaces`. So this returns a line with the
 * script's own commands, in which each runner ends after one run. Returns null if no runner would wait.
 */
export function expandWatchingScript(
  { root, members, manager }: Pick<Workspace, 'root' | 'members' | 'manager'>,
  start: NodePackage,
  startScript: string,
): Promise<string | null> {
  let expansionCount = 0;
  const toCall = (script: string): string => `${manager} run ${shellQuote(script)}`;

  async function expandScript(pkg: NodePackage, script: string): Promise<string | null> {
    expansionCount += 1;
    const { scripts } = pkg.manifest;
    if (expansionCount > maxExpansions || !Object.hasOwn(scripts, script)) return null;
    const commands = (scripts[script] ?? '').split('&&').map((command) => command.trim());
    const lines: string[] = [];
    let current = pkg;
    for (const command of commands) {
      current = await enter(current, /^cd (\S+)$/.exec(command)?.[1]);
      lines.push((await expandCommand(current, command)) ?? command);
    }
    if (lines.every((line, index) => line === commands[index])) return null;
    const hook = (name: string) => (scripts[name] ? [toCall(name)] : []);
    return [
      ...hook(`pre${script}`),
      `(${toPathLine(root, pkg)} && ${lines.join(' && ')})`,
      ...hook(`post${script}`),
    ].join(' && ');
  }

  async function expandCommand(pkg: NodePackage, command: string): Promise<string | null> {
    const option = findSingleRunOption(command);
    if (option !== undefined) return `${command} ${option}`;
    if (/[;&|]/.test(command)) return null;
    const script = callPattern.exec(command.replace(folderOptionPattern, ''))?.[1];
    const runs =
      script === undefined
        ? listMemberRuns(command, root, pkg === root ? members : [])
        : [{ member: await enter(pkg, folderOptionPattern.exec(command)?.[1]), script }];
    const lines = await Promise.all(runs.map((run) => expandScript(run.member, run.script)));
    if (lines.every((line) => line === null)) return null;
    return runs.map((run, index) => inPackage(pkg, run.member, lines[index] ?? toCall(run.script))).join(' && ');
  }

  return expandScript(start, startScript);
}

const enter = async (pkg: NodePackage, path: string | undefined): Promise<NodePackage> =>
  path === undefined ? pkg : readPackage(pkg.tree.root.subtree(posix.join('/', pkg.tree.folder, path, '.').slice(1)));

/** A package manager gives a script the programs of its package and of the workspace. */
function toPathLine(root: NodePackage, { tree }: NodePackage): string {
  const folders = new Set(['', posix.relative(tree.folder, root.tree.folder)]);
  const dirs = [...folders].map((folder) => `"$PWD"/${shellQuote(posix.join(folder, 'node_modules/.bin'))}`);
  return `PATH=${dirs.join(':')}:"$PATH"`;
}

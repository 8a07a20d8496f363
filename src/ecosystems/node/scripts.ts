/**
 * Follows the scripts of `package.json` to the programs that they run. A command that is not understood counts as a
 * program, so whoever saves work with this reader must need a script to be found, and not to be absent.
 */

import type { SimpleCommand } from '../script.ts';
import { listCalledNames, readCalls, splitCall, unquote } from './calls.ts';
import type { Workspace } from './install.ts';
import { listMemberRuns } from './member-runs.ts';
import { isYarnClassic, type NodePackage, readPackage } from './package.ts';

export interface ScriptRun {
  readonly pkg: NodePackage;
  readonly name: string;
  /** What its caller adds, with quotes. */
  readonly args: readonly string[];
  /** Its text, with those arguments. */
  readonly script: string;
  readonly commands: readonly FollowedCommand[];
  /** Whether its failure would fail the script at which the reader has started. */
  readonly mustPass: boolean;
  readonly pre: ScriptRun | null;
  readonly post: ScriptRun | null;
}

/** Its `mustPass` holds for the script at which the reader has started. */
export interface FollowedCommand extends SimpleCommand {
  /** The variables and the programs before `call`, as in `TZ=UTC nyc`. */
  readonly wrapper: readonly string[];
  /** The program and its arguments, with quotes, and without a launcher such as `npx`. */
  readonly call: readonly string[];
  /** The scripts that it stands for. Empty for a program. */
  readonly runs: readonly ScriptRun[];
}

type Packages = Pick<Workspace, 'root' | 'members'>;
type RunRequest = Pick<ScriptRun, 'pkg' | 'name' | 'args'>;

/** The parser is slow to load, and every command that reads a clone loads the table of ecosystems. */
export const loadShellParser = () => import('../script.ts');

/** Bounds the work for scripts that call each other many times. */
const maxRuns = 5_000;

class ScriptReader {
  readonly #packages: Packages;
  readonly #callers: RunRequest[] = [];
  #runCount = 0;

  constructor(packages: Packages) {
    this.#packages = packages;
  }

  async readRun(request: RunRequest, mustPass: boolean, runsHooks: boolean): Promise<ScriptRun> {
    const { pkg, name, args } = request;
    const { scripts } = pkg.manifest;
    const readHook = (hook: string) =>
      runsHooks && scripts[hook] ? this.readRun({ pkg, name: hook, args: [] }, mustPass, false) : null;
    this.#runCount += 1;
    this.#callers.push(request);
    const script = [scripts[name] ?? '', ...args].join(' ');
    const pre = await readHook(`pre${name}`);
    const commands = await this.readLine(script, pkg.tree.folder, mustPass);
    const post = await readHook(`post${name}`);
    this.#callers.pop();
    return { ...request, script, commands, mustPass, pre, post };
  }

  async readLine(line: string, folder: string, mustPass: boolean): Promise<readonly FollowedCommand[]> {
    const { listSimpleCommands } = await loadShellParser();
    const commands: FollowedCommand[] = [];
    for (const one of listSimpleCommands(line, folder))
      commands.push(await this.#follow({ ...one, mustPass: mustPass && one.mustPass }));
    return commands;
  }

  async #follow(command: SimpleCommand): Promise<FollowedCommand> {
    const pkg = await this.#findPackage(command.folder);
    const { wrapper, call } = splitCall(command, pkg);
    const requests = this.#runCount < maxRuns ? await this.#listRequests(call, pkg) : [];
    const isCycle = requests.some((one) =>
      this.#callers.some(({ pkg, name }) => name === one.name && pkg.tree.folder === one.pkg.tree.folder),
    );
    const runs: ScriptRun[] = [];
    for (const request of isCycle ? [] : requests)
      runs.push(await this.readRun(request, command.mustPass, await this.#runsHooks(call)));
    return { ...command, wrapper, call, runs };
  }

  async #listRequests(call: readonly string[], current: NodePackage): Promise<readonly RunRequest[]> {
    const { root, members } = this.#packages;
    const memberRuns = listMemberRuns(call.map(unquote), root, current === root ? members : []);
    const args = call.includes('--') ? call.slice(call.indexOf('--') + 1) : [];
    if (memberRuns.length > 0) return memberRuns.map(({ member, script }) => ({ pkg: member, name: script, args }));
    const { joinFolder } = await loadShellParser();
    const requests: RunRequest[] = [];
    for (const one of readCalls(call)) {
      const pkg = await this.#findPackage(joinFolder(current.tree.folder, one.path));
      const names = listCalledNames(one, pkg);
      if (names.length === 0) return [];
      requests.push(...names.map((name) => ({ pkg, name, args: one.args })));
    }
    return requests;
  }

  async #findPackage(folder: string): Promise<NodePackage> {
    const { root, members } = this.#packages;
    return [root, ...members].find(({ tree }) => tree.folder === folder) ?? readPackage(root.tree.root.subtree(folder));
  }

  /** `node --run`, and Yarn 2 and later, run no `pre` or `post` script. */
  async #runsHooks([program]: readonly string[]): Promise<boolean> {
    return program !== 'node' && (program !== 'yarn' || (await isYarnClassic(this.#packages.root)));
  }
}

/** Reads a script with its `pre` and `post` scripts. */
export const followScript = (packages: Packages, pkg: NodePackage, name: string): Promise<ScriptRun> =>
  new ScriptReader(packages).readRun({ pkg, name, args: [] }, true, true);

/** Reads a command line that runs in this folder of the clone. */
export const followLine = (packages: Packages, line: string, folder: string): Promise<readonly FollowedCommand[]> =>
  new ScriptReader(packages).readLine(line, folder, true);

export const withHooks = (run: ScriptRun): readonly ScriptRun[] => [run.pre ?? [], run, run.post ?? []].flat();

/** Returns the run itself, and all that it leads to. */
export const listRuns = (run: ScriptRun): readonly ScriptRun[] =>
  withHooks(run).flatMap((one) => [one, ...one.commands.flatMap(({ runs }) => runs.flatMap(listRuns))]);

/** Returns the commands that call no script, in their order. Each has the wrappers of its callers too. */
export const listProgramsOf = (command: FollowedCommand): readonly FollowedCommand[] =>
  command.runs.length === 0
    ? [command]
    : command.runs.flatMap(listPrograms).map((one) => ({ ...one, wrapper: [...command.wrapper, ...one.wrapper] }));

export const listPrograms = (run: ScriptRun): readonly FollowedCommand[] =>
  withHooks(run).flatMap(({ commands }) => commands.flatMap(listProgramsOf));

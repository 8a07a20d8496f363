/** Reads the words of one command: which program it starts, and which scripts of a `package.json` that runs. */

import type { SimpleCommand } from '../script.ts';
import { matchesGlob, type NodePackage } from './package.ts';

export interface ScriptCall {
  /** The folder of the package, relative to the command's. */
  readonly path: string;
  /** With `isGlob`, a pattern such as `lint:*`. */
  readonly name: string;
  readonly isGlob?: true;
  /** What the script's last command gets, with its quotes. */
  readonly args: readonly string[];
}

/** These only find the program after them. */
const launcherPattern = /^(?:(?:npx|bunx)(?: (?:-y|--yes|--no|--no-install))*|(?:p?npm|yarn) exec)(?: --)?(?= [^-])/;
/** These start the command after their own options, and end as it does. */
const wrapperPattern = /^(?:nyc|c8|dotenvx?|env-cmd|xvfb-run)$/;
const wrappedPattern = /^(?:p?npm|yarn|bunx?|npx|node|cross-env|run-[sp]|npm-run-all2?|turbo|lerna|nx)$/;

/** Takes `TZ=UTC npx c8 npm test` apart. The `wrapper` is `TZ=UTC c8`, and the `call` is `npm test`. */
export function splitCall({ written }: SimpleCommand, { manifest }: NodePackage) {
  const wrapper: string[] = [];
  const call = [...written];
  for (;;) {
    const [program = '', next = ''] = call;
    const isToolOfManager =
      /^(?:pnpm|yarn)$/.test(program) &&
      /^(?:cross-env|run-[sp]|npm-run-all2?|turbo|lerna|nx|vitest|jest|mocha)$/.test(next) &&
      !Object.hasOwn(manifest.scripts, next);
    const launcher = isToolOfManager ? program : launcherPattern.exec(call.join(' '))?.[0];
    const wrappedIndex = wrapperPattern.test(program) ? call.findIndex((word) => wrappedPattern.test(word)) : -1;
    if (launcher !== undefined) call.splice(0, launcher.split(' ').length);
    else if (/^\w+=/.test(program)) wrapper.push(...call.splice(0, 1));
    else if (wrappedIndex > 0) wrapper.push(...call.splice(0, wrappedIndex));
    else if (/^(?:cross-)?env$/.test(program) && !next.startsWith('-')) {
      call.shift();
      wrapper.push('env');
    } else return { wrapper, call };
  }
}

export const unquote = (word: string): string => word.replaceAll(/["'\\]/g, '');

/** Returns nothing if the command is another program, or has an option that is not known. */
export function readCalls([program = '', ...args]: readonly string[]): readonly ScriptCall[] {
  if (/^(?:run-[sp]|npm-run-all2?)$/.test(program))
    return readTaskList(args, /^(?<name>\w[\w:.*-]*)(?: -- (?<args>.+))?$/);
  if (program === 'concurrently') return readTaskList(args, /^(?:p?npm|yarn|bun)(?::| run )(?<name>\w[\w:.*-]*)$/);
  const call = /^(?:p?npm|yarn|bun|node)$/.test(program) ? readManagerCall(program, args) : null;
  return call === null ? [] : [call];
}

/** These change only the order of the tasks, or their output. With `--race`, a task may never get to its end. */
const taskOptionPattern =
  /^(?:-[splncg]|--(?:silent|parallel|serial|sequential|print-(?:label|name)|continue-on-error|aggregate-output|group|raw|kill-others-on-fail))$/;

function readTaskList(args: readonly string[], taskPattern: RegExp): readonly ScriptCall[] {
  const tasks = args.filter((word) => !taskOptionPattern.test(word));
  const calls = tasks.flatMap((task): readonly ScriptCall[] => {
    const { name, args: added } = taskPattern.exec(task.replace(/^(["'])(.*)\1$/, '$2'))?.groups ?? {};
    return name === undefined ? [] : [{ path: '', name, isGlob: true, args: added?.split(' ') ?? [] }];
  });
  return calls.length === tasks.length ? calls : [];
}

const quietOptionPattern = /^(?:-[sq]|--(?:silent|quiet|if-present|loglevel=\w+))$/;
const folderOptionPattern = /^(?:-C|--(?:prefix|cwd|dir))(?:=(.+))?$/;
/** Without `run`, these are the manager's own commands, even if a script has their name. */
const builtInPattern =
  /^(?:\w+ (?:install|audit|pack|publish|version|exec)|yarn check|(?:bun|node) .*|npm (?!test$).*)$/;

function readManagerCall(program: string, words: readonly string[]): ScriptCall | null {
  const rest = [...words];
  const positionals: string[] = [];
  let [path, hasRun] = ['', false];
  // Only npm reads its own options after the script's name too.
  while (rest.length > 0 && rest[0] !== '--' && (program === 'npm' || positionals.length === 0)) {
    const word = rest.shift() ?? '';
    const folderOption = folderOptionPattern.exec(word);
    const isRun = program === 'node' ? word === '--run' : /^run(?:-script)?$/.test(word);
    if (folderOption) path = unquote(folderOption[1] ?? rest.shift() ?? '');
    else if (isRun && !hasRun && positionals.length === 0) hasRun = true;
    else if (!word.startsWith('-')) positionals.push(word);
    else if (!quietOptionPattern.test(word)) return null;
  }
  const [name, ...args] = [...positionals, ...(rest[0] === '--' ? rest.slice(1) : rest)];
  if (name === undefined || (!hasRun && builtInPattern.test(`${program} ${name}`))) return null;
  const selectsMembers =
    program === 'pnpm' && rest.some((word) => /^(?:-[rF]|--recursive|--filter(?:=.*)?)$/.test(word));
  return selectsMembers ? null : { path, name: unquote(name), args };
}

/** In a glob, `:` separates the parts of a name, as `/` does those of a path. */
export function listCalledNames({ name, isGlob }: ScriptCall, { manifest }: NodePackage): readonly string[] {
  const toPath = (text: string): string => text.replaceAll(':', '/');
  return Object.keys(manifest.scripts).filter(
    (one) => one === name || (isGlob && name.includes('*') && matchesGlob(toPath(one), toPath(name))),
  );
}

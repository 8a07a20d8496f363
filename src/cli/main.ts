import { readFileSync } from 'node:fs';
import { findPackageJSON } from 'node:module';
import { dirname, join } from 'node:path';
import { Command } from 'commander';
import { sanitizeLine } from '../base/console-text.ts';
import { type CliError, type ExitCode, ExitCodes, usageError } from '../base/exit.ts';
import { clip } from '../base/lines.ts';
import { withoutClosedFolders } from '../base/processes/closed-folders.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { findClosestWord } from '../base/text/closest-word.ts';
import { normalizeEnv } from '../base/user-input/variables.ts';
import { stderrWriter } from '../daemon/log/stderr-writer.ts';
import { stagingHome } from '../daemon/updater/cli-path.ts';
import { isForegroundStart } from '../daemon/updater/launch.ts';
import { locateHome, normalizeHomeEnv } from '../peer/home/home.ts';
import { type CommandEntry, commandGroups } from './command-list.ts';
import type { Context } from './context.ts';
import { diskFullCodes, toExitReport } from './errors.ts';
import { wrapLines } from './output/table.ts';

type ProcessIo = Omit<Context, 'setExitCode' | 'version' | 'printUnredacted'>;

export async function main(args: readonly string[]): Promise<void> {
  process.stdout.on('error', (error) => exitOnStdoutError(error));
  // A closed stderr must not stop the command.
  process.stderr.on('error', () => {});
  const cwd = ensureWorkingDirectory();
  normalizeHomeEnv(process.env);
  process.env.PATH &&= withoutClosedFolders(process.env.PATH);
  // The current folder may be deleted while the peer runs, and spawning a process in it would then fail.
  if (isForegroundStart(args)) process.chdir('/');
  // Short-lived commands disable zod's JIT compilation, which only pays off in a long-running process. Setting this
  // global instead of calling `z.config` avoids loading zod.
  else Object.assign(globalThis, { __zod_globalConfig: { jitless: true } });
  // `peer start` writes to stderr through `stderrWriter`, so that a paused or closed terminal cannot stop the peer.
  const writeStderr =
    args[0] === 'start' ? stderrWriter().writeLine : (text: string) => void process.stderr.write(`${text}\n`);
  const code = await run(args, {
    env: process.env,
    cwd,
    isTerminal: process.stdout.isTTY === true && process.stderr.isTTY === true,
    columns: terminalWidth(process.stdout),
    screenColumns: terminalWidth(process.stdout) ?? terminalWidth(process.stderr),
    input: readInput,
    out: (text) => void process.stdout.write(`${text}\n`),
    writeBytes: (bytes) => void process.stdout.write(bytes),
    err: (text) => writeStderr(wrapLines(text, terminalWidth(process.stderr))),
    ask: process.stdin.isTTY === true ? ask : null,
    ...(process.stdin.isTTY === true && {
      askKey: async (...args) => (await import('./prompts/ask-key.ts')).askKey(...args),
      askText: async (start) => (await import('./prompts/ask-text.ts')).askText(start),
    }),
  });
  // Exit explicitly: an open handle must not keep a finished command alive.
  process.stdout.write('', (error) => (error == null ? process.exit(code) : exitOnStdoutError(error, code)));
}

/**
 * Returns the working directory. If it was deleted, changes to `/` first: spawning a process needs a valid working
 * directory.
 */
function ensureWorkingDirectory(): string {
  try {
    return process.cwd();
  } catch {
    process.chdir('/');
    return process.cwd();
  }
}

const terminalWidth = ({ isTTY, columns }: NodeJS.WriteStream): number | null =>
  isTTY === true ? columns || null : null;

/**
 * Exits after a write error on stdout. A full disk is reported as a failure. A closed pipe (`peer tasks | head`) or a
 * closed terminal exits silently with `code`.
 */
function exitOnStdoutError(error: Error, code: ExitCode = ExitCodes.done): void {
  if (!('code' in error && diskFullCodes.includes(error.code))) process.exit(code);
  process.stderr.write(`peer: cannot write the output (${error.message}): free some space or redirect the output\n`);
  process.exit(ExitCodes.failed);
}

function readInput(): AsyncIterable<Uint8Array> {
  if (process.stdin.isTTY === true) process.stderr.write('reading from standard input; press Ctrl-D to finish\n');
  return process.stdin;
}

/** Prompts on stderr, to keep stdout clean. Returns an empty string at the end of input. */
async function ask(question: string): Promise<string> {
  const { createInterface } = await import('node:readline/promises');
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const { promise: closed, resolve } = Promise.withResolvers<string>();
  terminal.once('close', () => resolve(''));
  const answer = await Promise.race([terminal.question(question), closed]);
  terminal.close();
  return answer;
}

/** Parses the arguments, runs one command and returns its exit code. */
export async function run(rawArgs: readonly string[], io: ProcessIo): Promise<ExitCode> {
  let code: ExitCode = ExitCodes.done;
  const env = normalizeEnv(io.env);
  secrets.registerVariables(env);
  const context: Context = {
    ...io,
    env,
    out: (text) => io.out(secrets.redact(text)),
    err: (text) => io.err(secrets.redact(text)),
    printUnredacted: io.out,
    version: readPackageVersion(),
    setExitCode: (exitCode) => {
      code = exitCode;
    },
  };
  const args = resolveAliases(rawArgs);
  const [firstArg = ''] = args;
  try {
    if (firstArg === '__complete') {
      await complete(args.slice(1), context);
      return code;
    }
    // An update that would refuse this PC's files says so now, while the old version still runs.
    if (stagingHome !== null) {
      const { validateStartupFiles } = await import('./start/restart.ts');
      await validateStartupFiles(locateHome({ PEER_HOME: stagingHome }));
    }
    const unknownCommand = findUnknownCommand(args);
    if (unknownCommand !== null) throw unknownCommandError(unknownCommand);
    const program = await createProgram(firstArg, context);
    if (args.length === 0) {
      context.err(program.helpInformation().trimEnd());
      return ExitCodes.usage;
    }
    await program.parseAsync(args, { from: 'user' });
    return code;
  } catch (error) {
    const exitReport = toExitReport(error, isCommand(firstArg) ? firstArg : '', args);
    const isPeerOff = exitReport.exitCode === ExitCodes.noPeer;
    const fullDisk = isPeerOff ? await (await import('./full-disk.ts')).describeFullDisk(context.env) : null;
    if (exitReport.message !== null) context.err(`peer: ${fullDisk ?? exitReport.message}`);
    const isDebug = exitReport.message !== null && context.env.LOG_LEVEL === 'debug';
    if (isDebug && error instanceof Error) context.err(error.stack ?? error.message);
    return exitReport.exitCode;
  }
}

/**
 * Maps names that users know from other tools, such as `ls`, to commands. A name that could mean several commands
 * belongs in `suggestedCommands` instead.
 */
export const aliases: Readonly<Record<string, string>> = {
  ls: 'tasks',
  list: 'tasks',
  ps: 'tasks',
  log: 'logs',
  costs: 'cost',
  version: '--version',
  '-v': '--version',
  '-V': '--version',
};

/** Maps an unknown command name to the command that the "Did you mean" hint suggests. */
const suggestedCommands: Readonly<Record<string, string>> = {
  add: 'submit',
  create: 'submit',
  new: 'submit',
  issue: 'submit',
  show: 'task',
  view: 'task',
  inspect: 'task',
  get: 'task',
  describe: 'task',
  rm: 'cancel',
  delete: 'cancel',
  kill: 'cancel',
  abort: 'cancel',
  up: 'start',
  serve: 'start',
  down: 'stop',
  shutdown: 'stop',
  reload: 'restart',
  approve: 'merge',
  review: 'merge',
  again: 'retry',
  rerun: 'retry',

  info: 'status',
  stat: 'status',
  peers: 'status',
  nodes: 'status',
  check: 'doctor',
  login: 'join',
  leave: 'remove',
  upgrade: 'update',
  set: 'config',
  settings: 'config',
  // See docs/guides/from-the-poc.md.
  setup: 'init',
  'start-node': 'start',
  'create-task': 'submit',
  workflow: 'run',
  'run-task': 'retry',
  'export-tasks': 'tasks',
  'system-info': 'doctor',
};

function resolveAliases([firstArg, ...rest]: readonly string[]): readonly string[] {
  if (firstArg === undefined) return [];
  const resolveAlias = (word: string): string => (Object.hasOwn(aliases, word) ? (aliases[word] ?? word) : word);
  return firstArg === 'help' ? [firstArg, ...rest.map(resolveAlias)] : [resolveAlias(firstArg), ...rest];
}

/**
 * Returns the requested command name if no such command exists, otherwise null. Without this check, Commander would
 * answer `peer nonsense --help` with the general help.
 */
function findUnknownCommand([firstArg, secondArg]: readonly string[]): string | null {
  const name = firstArg === 'help' ? secondArg : firstArg;
  if (name === undefined || name.startsWith('-') || name === 'help') return null;
  return isCommand(name) ? null : name;
}

/** The README shows these npm scripts, which the installed package lacks. */
const cloneOnlyScripts = ['demo', 'simulate'];

function unknownCommandError(name: string): CliError {
  if (cloneOnlyScripts.includes(name)) {
    return usageError(`unknown command '${name}': run \`npm run ${name}\` in a clone of issue-mesh`);
  }
  const closestCommand =
    (Object.hasOwn(suggestedCommands, name) && suggestedCommands[name]) || findClosestWord(name, Object.keys(commands));
  const suggestion = closestCommand === null ? '' : ` (Did you mean ${closestCommand}?)`;
  return usageError(`unknown command '${clip(sanitizeLine(name), 60)}'${suggestion}: see \`peer --help\``);
}

const commands: Readonly<Record<string, CommandEntry>> = Object.assign({}, ...Object.values(commandGroups));

const isCommand = (name: string): boolean => Object.hasOwn(commands, name);

/**
 * Returns the names of the commands to load: only `firstArg` if it is a command, none for `--version`, otherwise all.
 */
function commandsToLoad(firstArg: string): readonly string[] {
  if (isCommand(firstArg)) return [firstArg];
  return firstArg === '--version' ? [] : Object.keys(commands);
}

export async function createProgram(firstArg: string, context: Context): Promise<Command> {
  const program = new Command('peer')
    .description('Turns GitHub and Gitea issues into pull requests, with agents on your own PCs.')
    .version(context.version, '-v, --version')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => context.out(text.trimEnd()),
      // Silence Commander's error output: `run` prints the error on one line.
      writeErr: () => {},
      getOutHelpWidth: () => Math.min(80, context.columns ?? 80),
    })
    .addHelpText('after', helpFooter);
  const commandNames = commandsToLoad(firstArg);
  for (const [heading, entries] of Object.entries(commandGroups)) {
    program.commandsGroup(heading);
    for (const [name, { summary, load }] of Object.entries(entries)) {
      if (!commandNames.includes(name)) continue;
      (await load())(program, context);
      program.commands.at(-1)?.summary(summary);
    }
  }
  // A command inherits the settings that exist when it is added, and its own subcommands should show their arguments.
  program.configureHelp({ subcommandTerm: (command) => command.name() });
  // Add the `help` command after the loop, so that Commander lists it in the last group.
  return program.helpCommand('help [command]', "show a command's options and examples");
}

/** Handles `peer __complete`, which the shell completion scripts call with the words typed so far. */
async function complete(typedWords: readonly string[], context: Context): Promise<void> {
  const words = toCompletionWords(typedWords);
  const program = await createProgram(words.length > 1 ? (words[0] ?? '') : '', context);
  const { printCompletions } = await import('./completion/print-completions.ts');
  await printCompletions(context, program, words);
}

/**
 * Rewrites the words for completion: `help` completes command names, and `service install` completes the options of
 * `start`.
 */
function toCompletionWords(typedWords: readonly string[]): readonly string[] {
  if (typedWords[0] === 'help' && typedWords.length > 1) return typedWords.slice(1);
  if (typedWords[0] === 'service' && typedWords[1] === 'install' && typedWords.length > 2)
    return ['start', ...typedWords.slice(2)];
  return typedWords.length > 1 ? resolveAliases(typedWords) : typedWords;
}

const findPackageFile = (): string => findPackageJSON(import.meta.url) ?? '';

const helpFooter = (): string => `
Exit codes: 0 success (even if checks fail), 1 failed or needs your answer,
2 invalid arguments or settings, 3 cancelled, 4 no peer found, 130 Ctrl-C.

First steps, in a clone of your repository:
  peer doctor --repo .            # checks this PC, and runs your tests
  peer run 7                      # turns issue 7 into a pull request
  peer start --background         # keeps a peer running
  peer watch --repo OWNER/NAME    # from now on, the label "peer" starts work

The manual: ${join(dirname(findPackageFile()), 'docs', 'README.md')}`;

function readPackageVersion(): string {
  const { version } = JSON.parse(readFileSync(findPackageFile(), 'utf8'));
  return version;
}

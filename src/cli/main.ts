import { readFileSync, statSync } from 'node:fs';
import { enableCompileCache, findPackageJSON } from 'node:module';
import { join } from 'node:path';
import { Command } from 'commander';
import { sanitizeLine } from '../base/console-text.ts';
import { type CliError, type ExitCode, ExitCodes, usageError } from '../base/exit.ts';
import { clip } from '../base/lines.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { findClosestWord } from '../base/text/closest-word.ts';
import { normalizeEnv } from '../base/user-input/variables.ts';
import { stderrWriter } from '../daemon/log/stderr-writer.ts';
import { isForegroundStart } from '../daemon/updater/launch.ts';
import { locateHome, normalizeHomeEnv } from '../peer/home/home.ts';
import type { Context } from './context.ts';
import { toExitReport } from './errors.ts';
import { wrapLines } from './output/table.ts';

type ProcessIo = Omit<Context, 'setExitCode' | 'version' | 'printUnredacted'>;

export async function main(args: readonly string[]): Promise<void> {
  process.stdout.on('error', (error) => exitOnStdoutError(error));
  // A closed stderr must not stop the command.
  process.stderr.on('error', () => {});
  const cwd = ensureWorkingDirectory();
  normalizeHomeEnv(process.env);
  if (args[0] === 'status' || args[0] === 'submit') cacheCompiledCode();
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
      askKey: async (...args) => (await import('./merge/ask-key.ts')).askKey(...args),
      askText: async (question) => (await import('./merge/ask-text.ts')).askText(question),
    }),
  });
  // Exit explicitly: an open handle must not keep a finished command alive.
  process.stdout.write('', (error) => (error == null ? process.exit(code) : exitOnStdoutError(error, code)));
}

/** Uses the state folder's `tmp`, which no other user can write to, and which each start of a peer empties. */
function cacheCompiledCode(): void {
  try {
    const { scratch } = locateHome(process.env);
    // After `sudo`, the peer could not delete the files.
    if (statSync(scratch).uid === process.getuid?.()) enableCompileCache(join(scratch, 'compiled'));
  } catch {
    // No peer has run here, or the command will report what is wrong with the folder.
  }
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

const diskFullCodes: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'EFBIG'];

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

type RegisterCommand = (program: Command, context: Context) => void;
type CommandLoaders = Readonly<Record<string, () => Promise<RegisterCommand>>>;

/**
 * Lazy loaders for the commands, in the order of `peer --help`. The help loads all of these modules, so a command must
 * import slow dependencies (libp2p, git, GitHub, YAML) only when it runs.
 */
const commandGroups: Readonly<Record<string, CommandLoaders>> = {
  'Turn issues into pull requests:': {
    submit: async () => (await import('./commands/submit.ts')).addSubmitCommand,
    run: async () => (await import('./commands/run.ts')).addRunCommand,
    watch: async () => (await import('./commands/watch.ts')).addWatchCommand,
    unwatch: async () => (await import('./commands/watch.ts')).addUnwatchCommand,
  },
  'Follow and steer the work:': {
    status: async () => (await import('./commands/status.ts')).addStatusCommand,
    tasks: async () => (await import('./commands/tasks.ts')).addTasksCommand,
    task: async () => (await import('./commands/tasks.ts')).addTaskCommand,
    cost: async () => (await import('./cost/command.ts')).addCostCommand,
    logs: async () => (await import('./commands/logs.ts')).addLogsCommand,
    diff: async () => (await import('./work/commands.ts')).addDiffCommand,
    checkout: async () => (await import('./work/commands.ts')).addCheckoutCommand,
    open: async () => (await import('./commands/tasks.ts')).addOpenCommand,
    merge: async () => (await import('./merge/command.ts')).addMergeCommand,
    answer: async () => (await import('./commands/retry.ts')).addAnswerCommand,
    cancel: async () => (await import('./commands/cancel.ts')).addCancelCommand,
    retry: async () => (await import('./commands/retry.ts')).addRetryCommand,
    dismiss: async () => (await import('./commands/cancel.ts')).addDismissCommand,
    adopt: async () => (await import('./commands/adopt.ts')).addAdoptCommand,
  },
  'Connect your PCs:': {
    init: async () => (await import('./commands/mesh.ts')).addInitCommand,
    invite: async () => (await import('./commands/mesh.ts')).addInviteCommand,
    join: async () => (await import('./commands/mesh.ts')).addJoinCommand,
    members: async () => (await import('./members/command.ts')).addMembersCommand,
    remove: async () => (await import('./members/command.ts')).addRemoveCommand,
    start: async () => (await import('./commands/start.ts')).addStartCommand,
    pause: async () => (await import('./commands/pause.ts')).addPauseCommand,
    resume: async () => (await import('./commands/pause.ts')).addResumeCommand,
    stop: async () => (await import('./commands/pause.ts')).addStopCommand,
    restart: async () => (await import('./commands/pause.ts')).addRestartCommand,
    service: async () => (await import('./commands/service.ts')).addServiceCommand,
    update: async () => (await import('./update/command.ts')).addUpdateCommand,
  },
  'Get help:': {
    doctor: async () => (await import('./commands/doctor.ts')).addDoctorCommand,
    agents: async () => (await import('./commands/agents.ts')).addAgentsCommand,
    skill: async () => (await import('./work/skill.ts')).addSkillCommand,
    completion: async () => (await import('./completion/command.ts')).addCompletionCommand,
  },
};

const commands: CommandLoaders = Object.assign({}, ...Object.values(commandGroups));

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
    .description('Turns GitHub and Gitea issues into pull requests, with coding agents on your own PCs and no server.')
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
  for (const [heading, loaders] of Object.entries(commandGroups)) {
    program.commandsGroup(heading);
    for (const name of commandNames.filter((commandName) => Object.hasOwn(loaders, commandName)))
      (await loaders[name]?.())?.(program, context);
  }
  // Add the `help` command after the loop, so that Commander lists it in the last group.
  return program.helpCommand(true);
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

const helpFooter = `
Examples:
  peer start --specialties backend --command ~/agent.sh
  peer submit 7 --repo acme/widgets --follow

Exit codes:
  0    success, which includes a result whose checks fail
  1    the task failed, or needs your answer
  2    invalid arguments or configuration
  3    the task was cancelled
  4    no peer was found
  130  you pressed Ctrl-C while following a task (a running peer continues it)

To use another state folder than ~/.issue-mesh, set PEER_HOME.`;

function readPackageVersion(): string {
  const { version } = JSON.parse(readFileSync(findPackageJSON(import.meta.url) ?? '', 'utf8'));
  return version;
}

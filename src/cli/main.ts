import { readFileSync } from 'node:fs';
import { findPackageJSON } from 'node:module';
import { Command } from 'commander';
import { clipped, printable } from '../base/console-text.ts';
import { type CliError, type ExitCode, ExitCodes, usageError } from '../base/exit.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { meantVariables } from '../base/typed/variables.ts';
import { outlet } from '../daemon/log/outlet.ts';
import { startsPeer } from '../daemon/program/launch.ts';
import { settlePersonHome } from '../peer/home/home.ts';
import { nearest } from '../peer/home/nearest.ts';
import type { Context } from './context.ts';
import { exitOf } from './errors.ts';
import { wrapLines } from './output/table.ts';

type World = Omit<Context, 'exit' | 'version' | 'show'>;

/** Runs the command line of this process. Nothing else calls `process.exit`. */
export async function main(args: readonly string[]): Promise<void> {
  process.stdout.on('error', (error) => onBrokenOutput(error));
  // A closed stderr must not stop the command.
  process.stderr.on('error', () => {});
  const cwd = currentFolder();
  settlePersonHome(process.env);
  // The current folder may be removed while the peer runs, and then no program could be started in it.
  if (startsPeer(args)) process.chdir('/');
  // zod compiles each schema when it is first used, which pays only for a process that uses it often. This is
  // `z.config` without loading zod, which some commands do not need.
  else Object.assign(globalThis, { __zod_globalConfig: { jitless: true } });
  // A peer must keep running when its terminal is stopped or closed.
  const write = args[0] === 'start' ? outlet().line : (text: string) => void process.stderr.write(`${text}\n`);
  const code = await run(args, {
    env: process.env,
    cwd,
    isTerminal: process.stdout.isTTY === true && process.stderr.isTTY === true,
    columns: widthOf(process.stdout),
    screenColumns: widthOf(process.stdout) ?? widthOf(process.stderr),
    input: readInput,
    out: (text) => void process.stdout.write(`${text}\n`),
    err: (text) => write(wrapLines(text, widthOf(process.stderr))),
    ask: process.stdin.isTTY === true ? ask : null,
  });
  // Exit explicitly: an open handle must not keep a finished command alive.
  process.stdout.write('', (error) => (error == null ? process.exit(code) : onBrokenOutput(error, code)));
}

/** Somebody may have removed the folder of this terminal. Without one, no program can be started. */
function currentFolder(): string {
  try {
    return process.cwd();
  } catch {
    process.chdir('/');
    return process.cwd();
  }
}

const widthOf = ({ isTTY, columns }: NodeJS.WriteStream): number | null => (isTTY === true ? columns || null : null);

const diskFull: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'EFBIG'];

/** A closed pipe (`peer tasks | head`) or terminal is not an error; a full disk is. */
function onBrokenOutput(error: Error, code: ExitCode = ExitCodes.done): void {
  if (!('code' in error && diskFull.includes(error.code))) process.exit(code);
  process.stderr.write(`peer: cannot write the output (${error.message}): free some space or redirect the output\n`);
  process.exit(ExitCodes.failed);
}

function readInput(): AsyncIterable<Uint8Array> {
  if (process.stdin.isTTY === true) process.stderr.write('reading from standard input; press Ctrl-D to finish\n');
  return process.stdin;
}

/** Asks on stderr, to keep stdout clean. Returns an empty answer if the input ends. */
async function ask(question: string): Promise<string> {
  const { createInterface } = await import('node:readline/promises');
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const { promise: ended, resolve } = Promise.withResolvers<string>();
  terminal.once('close', () => resolve(''));
  const answer = await Promise.race([terminal.question(question), ended]);
  terminal.close();
  return answer;
}

/** Parses the arguments, runs one command and returns its exit code. */
export async function run(given: readonly string[], world: World): Promise<ExitCode> {
  let code: ExitCode = ExitCodes.done;
  const env = meantVariables(world.env);
  secrets.learnVariables(env);
  const context: Context = {
    ...world,
    env,
    out: (text) => world.out(secrets.hide(text)),
    err: (text) => world.err(secrets.hide(text)),
    show: world.out,
    version: ownVersion(),
    exit: (given) => {
      code = given;
    },
  };
  const args = withoutAliases(given);
  const [first = ''] = args;
  try {
    if (first === '__complete') {
      await complete(args.slice(1), context);
      return code;
    }
    const unknown = unknownIn(args);
    if (unknown !== null) throw noSuchCommand(unknown);
    const program = await programFor(first, context);
    if (args.length === 0) {
      context.err(program.helpInformation().trimEnd());
      return ExitCodes.usage;
    }
    await program.parseAsync(args, { from: 'user' });
    return code;
  } catch (error) {
    const ending = exitOf(error, isCommand(first) ? first : '');
    if (ending.message !== null) context.err(`peer: ${ending.message}`);
    const isDebug = ending.message !== null && context.env.LOG_LEVEL === 'debug';
    if (isDebug && error instanceof Error) context.err(error.stack ?? error.message);
    return ending.exitCode;
  }
}

/** Command names of other tools that have only one possible meaning here. */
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

/** Command names of other tools, and the command to suggest for each. */
const meanings: Readonly<Record<string, string>> = {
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
};

function withoutAliases([first, ...rest]: readonly string[]): readonly string[] {
  if (first === undefined) return [];
  const named = (word: string): string => (Object.hasOwn(aliases, word) ? (aliases[word] ?? word) : word);
  return first === 'help' ? [first, ...rest.map(named)] : [named(first), ...rest];
}

/** The unknown command, if there is one. Commander would answer `peer nonsense --help` with the general help. */
function unknownIn([first, second]: readonly string[]): string | null {
  const name = first === 'help' ? second : first;
  if (name === undefined || name.startsWith('-') || name === 'help') return null;
  return isCommand(name) ? null : name;
}

function noSuchCommand(name: string): CliError {
  const meant = (Object.hasOwn(meanings, name) && meanings[name]) || nearest(name, Object.keys(commands));
  const suggestion = meant === null ? '' : ` (Did you mean ${meant}?)`;
  return usageError(`unknown command '${clipped(printable(name), 60)}'${suggestion}: see \`peer --help\``);
}

type Adder = (program: Command, context: Context) => void;
type Loaders = Readonly<Record<string, () => Promise<Adder>>>;

/**
 * The commands in the order of `peer --help`. The help loads all these modules, so a command imports slow ones (libp2p,
 * git, GitHub, YAML) only when it runs.
 */
const groups: Readonly<Record<string, Loaders>> = {
  'Connect your PCs:': {
    init: async () => (await import('./commands/mesh.ts')).addInit,
    invite: async () => (await import('./commands/mesh.ts')).addInvite,
    join: async () => (await import('./commands/mesh.ts')).addJoin,
    members: async () => (await import('./members/command.ts')).addMembers,
    remove: async () => (await import('./members/command.ts')).addRemove,
    start: async () => (await import('./commands/start.ts')).addStart,
    pause: async () => (await import('./commands/pause.ts')).addPause,
    resume: async () => (await import('./commands/pause.ts')).addResume,
    stop: async () => (await import('./commands/pause.ts')).addStop,
    restart: async () => (await import('./commands/pause.ts')).addRestart,
    service: async () => (await import('./commands/service.ts')).addService,
    update: async () => (await import('./update/command.ts')).addUpdate,
  },
  'Turn issues into pull requests:': {
    submit: async () => (await import('./commands/submit.ts')).addSubmit,
    run: async () => (await import('./commands/run.ts')).addRun,
    watch: async () => (await import('./commands/watch.ts')).addWatch,
    unwatch: async () => (await import('./commands/watch.ts')).addUnwatch,
  },
  'Follow and steer the work:': {
    status: async () => (await import('./commands/status.ts')).addStatus,
    tasks: async () => (await import('./commands/tasks.ts')).addTasks,
    task: async () => (await import('./commands/tasks.ts')).addTask,
    cost: async () => (await import('./cost/command.ts')).addCost,
    logs: async () => (await import('./commands/logs.ts')).addLogs,
    diff: async () => (await import('./work/commands.ts')).addDiff,
    checkout: async () => (await import('./work/commands.ts')).addCheckout,
    open: async () => (await import('./commands/tasks.ts')).addOpen,
    answer: async () => (await import('./commands/retry.ts')).addAnswer,
    cancel: async () => (await import('./commands/cancel.ts')).addCancel,
    retry: async () => (await import('./commands/retry.ts')).addRetry,
    dismiss: async () => (await import('./commands/cancel.ts')).addDismiss,
    adopt: async () => (await import('./commands/adopt.ts')).addAdopt,
  },
  'Get help:': {
    doctor: async () => (await import('./commands/doctor.ts')).addDoctor,
    agents: async () => (await import('./commands/agents.ts')).addAgents,
    skill: async () => (await import('./work/skill.ts')).addSkill,
    completion: async () => (await import('./completion/command.ts')).addCompletion,
  },
};

const commands: Loaders = Object.assign({}, ...Object.values(groups));

const isCommand = (name: string): boolean => Object.hasOwn(commands, name);

/** The commands to load for a command line that begins with this word: one of them, or all of them for the help. */
function needed(first: string): readonly string[] {
  if (isCommand(first)) return [first];
  return first === '--version' ? [] : Object.keys(commands);
}

export async function programFor(first: string, context: Context): Promise<Command> {
  const program = new Command('peer')
    .description('Turns GitHub issues into pull requests, with coding agents on your own PCs and no server.')
    .version(context.version, '-v, --version')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => context.out(text.trimEnd()),
      // `run` prints the error, in one line.
      writeErr: () => {},
      getOutHelpWidth: () => Math.min(80, context.columns ?? 80),
    })
    .addHelpText('after', examples);
  const wanted = needed(first);
  for (const [heading, loaders] of Object.entries(groups)) {
    program.commandsGroup(heading);
    for (const name of wanted.filter((one) => Object.hasOwn(loaders, one)))
      (await loaders[name]?.())?.(program, context);
  }
  // Listed in the last group.
  return program.helpCommand(true);
}

/** Answers the scripts of `peer completion` about the line that a person is typing. */
async function complete(typed: readonly string[], context: Context): Promise<void> {
  const words = completed(typed);
  const program = await programFor(words.length > 1 ? (words[0] ?? '') : '', context);
  const { printCompletions } = await import('./completion/answer.ts');
  await printCompletions(context, program, words);
}

/** `help` takes the names of commands, and `service install` the options of `start`. */
function completed(typed: readonly string[]): readonly string[] {
  if (typed[0] === 'help' && typed.length > 1) return typed.slice(1);
  if (typed[0] === 'service' && typed[1] === 'install' && typed.length > 2) return ['start', ...typed.slice(2)];
  return typed.length > 1 ? withoutAliases(typed) : typed;
}

const examples = `
Examples:
  peer start --specialties backend --command ~/agent.sh
  peer submit 7 --repo acme/widgets --follow

Exit codes: 0 done (including a draft pull request with failing tests); 1 the
work failed; 2 wrong usage or configuration; 3 cancelled; 4 no peer found;
130 Ctrl-C while following a task (the task continues).

PEER_HOME names the state folder (default: ~/.issue-mesh).`;

function ownVersion(): string {
  const { version } = JSON.parse(readFileSync(findPackageJSON(import.meta.url) ?? '', 'utf8'));
  return version;
}

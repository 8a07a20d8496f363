import { mkdir } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { writeFresh } from '../../base/files/fresh-file.ts';
import { clip, LastLines } from '../../base/lines.ts';
import { branchOf } from '../../protocol/record.ts';
import { programsIn } from '../../sandbox/files/tools.ts';
import { cutShort, type LimitedExit, runLimited } from '../../sandbox/limits/limited.ts';
import { agentEnvironment } from '../../sandbox/processes/environment.ts';
import { hiddenAtHome, hiddenBeside } from '../../sandbox/sharing.ts';
import type { Executor, ExecutorContext, ExecutorEvent, ExecutorOutcome, RunLimits, Usable } from './executor.ts';

const tailLines = 10;
const tailLine = 300;

/**
 * Runs any command as an agent. The shell runs it in the clone, with the prompt on standard input. `PEER_TASK_FILE`
 * names a JSON file that describes the task. Files in `PEER_SESSION_DIR` are available again to the attempt that
 * continues the work. Lines on stdout are shown as progress. Exit code 0 means that the agent has finished, and 10 that
 * its last output is a question to a person.
 */
export class CommandExecutor implements Executor {
  readonly name = 'command';
  readonly session = 'command';
  readonly #command: string;

  constructor(command: string) {
    this.#command = command;
  }

  async usable(): Promise<Usable> {
    return { usable: true };
  }

  async run(context: ExecutorContext, onEvent: (event: ExecutorEvent) => void): Promise<ExecutorOutcome> {
    const { folder, limits, signal } = context;
    const stdin = join(folder, 'prompt.txt');
    await writeFresh(stdin, [context.prompt, ...(context.followUp === null ? [] : [context.followUp])].join('\n'));
    const { source } = context.task.body;
    // The output ends with one answer for each review comment, so keep more of it.
    const { threads = [], reviews = [], comments = [] } = source.type === 'pull' ? source : {};
    const answers = threads.length + reviews.length + comments.length;
    const tail = new LastLines(tailLines * (1 + answers), tailLine);
    const { command, confined, readable } = await shellCommand(this.#command, context, stdin);
    const exit = await runLimited(confined, limits, signal, (line, stream) => {
      onEvent({ type: 'output', line, stream });
      const text = tail.push(line);
      if (text !== '' && stream === 'stdout') onEvent({ type: 'progress', text });
    });
    const missing = missingProgram(exit, tail.all, confined.file !== command.file);
    if (missing !== null) return missing;
    const outcome = outcomeOf(exit, limits, tail.all);
    if (confined.file === command.file || outcome.type !== 'failed') return outcome;
    const missed = await hiddenAtHome(tail.all, confined.visible ?? []);
    const hidden = missed ?? (await hiddenBeside(readable, confined.visible ?? []));
    if (hidden !== null) onEvent({ type: 'output', line: `[mesh] ${hidden}`, stream: 'stderr' });
    return missed === null ? outcome : { ...outcome, reason: `${missed}; ${outcome.reason}` };
  }
}

/** Prepares a person's command line to run in the clone, with the variables that describe the task. */
export async function shellCommand(line: string, context: ExecutorContext, stdin: string) {
  const { folder, sessionDir, cwd, mark, confine } = context;
  const [taskFile, tmp] = [join(folder, 'task.json'), join(folder, 'tmp')];
  await mkdir(tmp, { recursive: true });
  await writeFresh(taskFile, JSON.stringify(taskForCommands(context), null, 2));
  const env = { ...agentEnvironment(tmp), ...taskVariables(taskFile, sessionDir) };
  const command = { file: '/bin/sh', args: ['-c', line], cwd, env, mark, stdin };
  const readable = await programsIn(line, homedir());
  return { command, readable, confined: await confine(command, { readable, writable: [], hosts: [] }) };
}

/** A shell exits with 126 if it cannot run a program, and with 127 if it cannot find it. */
const isMissing = (code: number | null): boolean => code === 126 || code === 127;
/**
 * A missing program ends the command at once. A later exit means that the agent has worked, so the attempt has failed.
 */
const atOnceMs = 10_000;

/** Null unless a program of the command line is missing on this PC. */
export function missingProgram(
  exit: LimitedExit,
  tail: readonly string[],
  isConfined: boolean,
): ExecutorOutcome | null {
  if (exit.type !== 'exited' || !isMissing(exit.code) || exit.ranMs >= atOnceMs) return null;
  const { code } = exit;
  const what = code === 126 ? 'cannot be run' : 'is not installed';
  const said = clip(tail.at(-1) ?? `exit code ${code}`, 100);
  const fix = `correct the agent's command; one of its programs ${what}: ${said}`;
  const fixes = [fix, ...(isConfined ? ['add its folder to allowPaths in config.json'] : [])];
  return { type: 'quota', until: null, why: { code: 'no-executor', fixes } };
}

/** The exit code of a command that asks a person. Its last output is the question. */
export const askedCode = 10;

function outcomeOf(exit: LimitedExit, limits: RunLimits, tail: readonly string[]): ExecutorOutcome {
  const failed = (what: string): ExecutorOutcome => ({
    type: 'failed',
    reason: tail.length === 0 ? `${what}, without any output` : `${what}; its last output: ${tail.join(' | ')}`,
  });
  switch (exit.type) {
    case 'exited':
      if (exit.code === 0) return { type: 'finished', summary: tail.length === 0 ? null : tail.join('\n') };
      if (exit.code === askedCode && tail.length > 0) return { type: 'asked', question: tail.join('\n') };
      // A shell exits with 137 if SIGKILL has ended the program.
      if (exit.signal === 'SIGKILL' || exit.code === 137) return failed('the command was killed');
      return { type: 'failed', reason: reasonOf(tail, exit.signal ?? `exit code ${exit.code}`) };
    case 'not-started':
      return failed(`the command could not run: ${exit.reason}`);
    case 'interrupted':
      return { type: 'interrupted' };
    case 'over-time':
    case 'silent':
      return failed(`the command ${cutShort(exit.type, limits)}`);
  }
}

/** The last line comes first, because it most often says why, and lists have room for a few words. */
function reasonOf(tail: readonly string[], end: string): string {
  const [last, earlier] = [tail.at(-1), tail.slice(0, -1)];
  if (last === undefined) return `the command ended with ${end}, without any output`;
  return `${last} (${end})${earlier.length === 0 ? '' : `; its output before that: ${earlier.join(' | ')}`}`;
}

export const taskVariables = (taskFile: string, sessionDir: string) => ({
  PEER_TASK_FILE: taskFile,
  PEER_SESSION_DIR: sessionDir,
});

/** The content of `PEER_TASK_FILE`. Fields may be added but never renamed: people's scripts read them. */
export const taskForCommands = ({
  task,
  attempt,
  specialist,
}: Pick<ExecutorContext, 'task' | 'attempt' | 'specialist'>) => ({
  id: task.id,
  attempt,
  branch: branchOf(task),
  key: task.body.key,
  title: task.body.title,
  prompt: task.body.prompt,
  answers: task.body.answers ?? [],
  source: task.body.source,
  repository: task.body.repository,
  base: task.body.base,
  path: task.body.path,
  verify: task.body.verify,
  requires: task.body.requires,
  priority: task.body.priority,
  limits: task.body.limits,
  specialist: {
    name: specialist.name,
    prompt: specialist.prompt,
    model: specialist.model,
    tools: specialist.tools,
    disallowedTools: specialist.disallowedTools,
  },
});

import { homedir } from 'node:os';
import { join } from 'node:path';
import { commandProfile } from '../../base/agents/profiles.ts';
import { writeFreshFile } from '../../base/files/fresh-file.ts';
import { clip, oneLine, stripControlCharacters, TailBuffer } from '../../base/lines.ts';
import { findBlocks } from '../../forge/text/markdown/blocks.ts';
import { wholeAnswersOf } from '../../protocol/conversation/replies.ts';
import { resultBranchOf } from '../../protocol/task/branch-names.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { isPlanning } from '../../protocol/task/source.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { findCommandLinePaths } from '../../sandbox/files/tools.ts';
import { describeTimeout, runWithTimeLimits, type TimedCommandExit } from '../../sandbox/limits/time-limits.ts';
import { buildAgentEnvironment } from '../../sandbox/processes/environment.ts';
import { explainHiddenSiblings, explainUnsharedHomePath } from '../../sandbox/sharing.ts';
import { answerPrefix, readLastMessage, withoutMarkers } from '../prompt/last-message.ts';
import { type AgentDescriptor, requireCommand } from './descriptor.ts';
import type { Executor, ExecutorContext, ExecutorEvent, ExecutorOutcome, RunLimits, Usability } from './executor.ts';

const maxTailLines = 10;
const maxTailLineLength = 300;
/** How far before the tail the start of a code block is looked for. */
const maxCodeBlockLines = 1_000;

/**
 * Runs any shell command as an agent, in the task's clone. The contract with the command:
 * - stdin is the prompt, and stdout lines are shown as progress.
 * - `PEER_TASK_FILE` names a JSON file that describes the task.
 * - Files in `PEER_SESSION_DIR` are restored when a later attempt resumes the work.
 * - `PEER_OUTPUT_DIR` takes the text and the pictures of the pull request.
 * - Exit code 0 means finished. Exit code 10 means that the last output is a question for the user.
 */
export class CommandExecutor implements Executor {
  readonly name = 'command';
  readonly sessionFormat = 'command';
  readonly command: string;

  constructor(command: string) {
    this.command = command;
  }

  async checkUsability(): Promise<Usability> {
    return { isUsable: true };
  }

  async run(context: ExecutorContext, onEvent: (event: ExecutorEvent) => void): Promise<ExecutorOutcome> {
    const { folder, limits, signal } = context;
    const stdin = join(folder, 'prompt.txt');
    await writeFreshFile(stdin, [context.prompt, ...(context.followUp === null ? [] : [context.followUp])].join('\n'));
    const { source } = context.task.body;
    // For a pull request, the agent's output ends with one reply per review comment, so keep more lines.
    const { threads = [], reviews = [], comments = [] } = source.type === 'pull' ? source : {};
    const replyCount = threads.length + reviews.length + comments.length;
    const tailLineCount = maxTailLines * (1 + replyCount);
    const recent = new TailBuffer(tailLineCount + maxCodeBlockLines, maxTailLineLength);
    // A plan is all of stdout. What is kept of a longer one than allowed is still too long, so nobody approves a part.
    let output = '';
    const { command, confined, readable } = await prepareShellCommand(this.command, context, stdin);
    const exit = await runWithTimeLimits(confined, limits, signal, (line, stream) => {
      onEvent({ type: 'output', line });
      if (stream === 'stdout') output += `${stripControlCharacters(line)}\n`;
      if (output.length > 4 * Limits.plan) output = output.slice(-2 * Limits.plan);
      const text = recent.push(line);
      if (text !== '' && stream === 'stdout') onEvent({ type: 'progress', text });
    });
    const tail = takeTail(recent.lines, tailLineCount);
    const missingExecutableOutcome = detectMissingExecutable(exit, tail, confined.file !== command.file);
    if (missingExecutableOutcome !== null) return missingExecutableOutcome;
    const outcome = outcomeOf(exit, limits, tail, output.trim(), isPlanning(context.task.body));
    if (confined.file === command.file || outcome.type !== 'failed') return outcome;
    const hiddenHomeHint = await explainUnsharedHomePath(tail, confined.visiblePaths ?? []);
    const hint = hiddenHomeHint ?? (await explainHiddenSiblings(readable, confined.visiblePaths ?? []));
    if (hint !== null) onEvent({ type: 'output', line: `[mesh] ${hint}` });
    return hiddenHomeHint === null ? outcome : { ...outcome, reason: `${hiddenHomeHint}; ${outcome.reason}` };
  }
}

/**
 * Prepares the user's command line to run in the clone, with the variables that describe the task. Returns the plain
 * `command`, its sandboxed form `confined`, and the `readable` paths that the command line refers to.
 */
export async function prepareShellCommand(commandLine: string, context: ExecutorContext, stdinFile: string) {
  const { folder, tmpDir, sessionDir, cwd, processTag, confine, toSandboxPath } = context;
  const taskFile = join(folder, 'task.json');
  await writeFreshFile(taskFile, JSON.stringify(buildTaskFile(context), null, 2));
  const env = {
    ...buildAgentEnvironment(tmpDir),
    ...taskVariables(toSandboxPath(taskFile), toSandboxPath(sessionDir)),
  };
  const command = { file: '/bin/sh', args: ['-c', commandLine], cwd, env, processTag, stdin: stdinFile };
  const readable = await findCommandLinePaths(commandLine, homedir());
  return {
    command,
    readable,
    confined: await confine(command, { readablePaths: readable, writablePaths: [], hosts: [] }),
  };
}

/** A shell exits with 126 if it cannot execute a command, and with 127 if it cannot find it. */
const isExecFailureExitCode = (code: number | null): boolean => code === 126 || code === 127;
/**
 * Exit codes 126 and 127 indicate a missing executable only if the command exits this soon after its start. A later
 * exit means that the agent did run, and failed.
 */
const maxStartupFailureMs = 10_000;

/** Returns a `no-executor` outcome if an executable in the command line is missing on this PC, and null otherwise. */
export function detectMissingExecutable(
  exit: TimedCommandExit,
  tail: readonly string[],
  isConfined: boolean,
): ExecutorOutcome | null {
  if (exit.type !== 'exited' || !isExecFailureExitCode(exit.code) || exit.ranMs >= maxStartupFailureMs) return null;
  const { code } = exit;
  const problem = code === 126 ? 'cannot be run' : 'is not installed';
  const lastLine = clip(tail.at(-1) ?? `exit code ${code}`, 100);
  const fix = `correct the agent's command; one of its programs ${problem}: ${lastLine}`;
  const fixes = [
    fix,
    ...(isConfined ? ['show its folder to the sandbox: `peer config set allowPaths FOLDER --add`'] : []),
  ];
  return { type: 'quota', until: null, why: { code: 'no-executor', fixes } };
}

/** The exit code with which a command asks the user a question. The command's last output is the question. */
export const questionExitCode = 10;

/** Returns the last lines. If they start inside a code block, its opening fence comes first, so that code stays code. */
function takeTail(lines: readonly string[], count: number): readonly string[] {
  const cut = Math.max(0, lines.length - count);
  const block = findBlocks(lines).find(({ type, start, end }) => type === 'fence' && start < cut && cut < end);
  return [...(block ? lines.slice(block.start, block.start + 1) : []), ...lines.slice(cut)];
}

/** Output is mostly progress, so only its tail counts. A plan, an answer and a question are for a person, and stay whole. */
function findLastMessage(tail: string, stdout: string, isPlan: boolean): string {
  if (isPlan) return stdout || tail;
  const { question, nothingToDo, replies } = readLastMessage(stdout);
  if (readLastMessage(tail).question !== null) return question === null ? tail : stdout.slice(-Limits.plan);
  if (nothingToDo === null) return replies.size === 0 ? tail : withoutStderr(tail, stdout);
  return stdout.length <= Limits.plan ? stdout : stdout.slice(Math.max(0, `\n${stdout}`.indexOf(`\n${answerPrefix}`)));
}

/** The text before a program's replies is posted too, and its warnings are not meant for that. */
function withoutStderr(tail: string, stdout: string): string {
  const stdoutLines = new Set(stdout.split('\n').map((line) => oneLine(line, maxTailLineLength)));
  return tail
    .split('\n')
    .filter((line) => stdoutLines.has(line))
    .join('\n');
}

function outcomeOf(
  exit: TimedCommandExit,
  limits: RunLimits,
  tail: readonly string[],
  stdout: string,
  isPlan: boolean,
): ExecutorOutcome {
  const message = findLastMessage(tail.join('\n'), stdout, isPlan);
  const failWithTail = (problem: string): ExecutorOutcome => ({
    type: 'failed',
    reason: tail.length === 0 ? `${problem}, without any output` : `${problem}; its last output: ${tail.join(' | ')}`,
  });
  switch (exit.type) {
    case 'exited':
      if (exit.code === 0) {
        // A program's output begins with its progress, which is not part of its plan.
        const proposal = readLastMessage(stdout).plan?.text ?? null;
        return { type: 'finished', summary: message || null, ...(proposal !== null && { proposal }) };
      }
      if (exit.code === questionExitCode && message !== '')
        return {
          type: 'asked',
          question: readLastMessage(message).question ?? withoutMarkers(message),
          message: stdout.length > message.length ? stdout.slice(-Limits.plan) : message,
        };
      // A shell exits with 137 if its child was killed by SIGKILL.
      if (exit.signal === 'SIGKILL' || exit.code === 137) return failWithTail('the command was killed');
      return { type: 'failed', reason: formatFailureReason(tail, exit.signal ?? `exit code ${exit.code}`) };
    case 'not-started':
      return failWithTail(`the command could not run: ${exit.reason}`);
    case 'interrupted':
      return { type: 'interrupted' };
    case 'over-time':
    case 'silent':
      return failWithTail(`the command ${describeTimeout(exit.type, limits)}`);
  }
}

/**
 * Formats the failure reason. The last output line comes first: it usually names the cause, and task lists show only a
 * few words.
 */
function formatFailureReason(tail: readonly string[], exitDescription: string): string {
  const lastLine = tail.at(-1);
  const earlierLines = tail.slice(0, -1);
  if (lastLine === undefined) return `the command ended with ${exitDescription}, without any output`;
  return `${lastLine} (${exitDescription})${earlierLines.length === 0 ? '' : `; its output before that: ${earlierLines.join(' | ')}`}`;
}

export const taskVariables = (taskFile: string, sessionDir: string) => ({
  PEER_TASK_FILE: taskFile,
  PEER_SESSION_DIR: sessionDir,
});

const withoutConversation = ({ conversation, ...requires }: Draft['requires']) => requires;

/** Builds the content of `PEER_TASK_FILE`. Fields may be added but never renamed, because users' scripts read them. */
export const buildTaskFile = ({
  task,
  attempt,
  specialist,
}: Pick<ExecutorContext, 'task' | 'attempt' | 'specialist'>) => ({
  id: task.id,
  attempt,
  branch: resultBranchOf(task),
  key: task.body.key,
  title: task.body.title,
  prompt: task.body.prompt,
  answers: wholeAnswersOf(task.body),
  source: task.body.source,
  part: task.body.part ?? null,
  afterParts: task.body.afterParts ?? false,
  repository: task.body.repository,
  base: task.body.base,
  path: task.body.path,
  verify: task.body.verify,
  requires: withoutConversation(task.body.requires),
  priority: task.body.priority,
  limits: task.body.limits,
  specialist: {
    name: specialist.name,
    prompt: specialist.prompt,
    model: specialist.model,
    effort: specialist.effort ?? null,
    tools: specialist.tools,
    disallowedTools: specialist.disallowedTools,
  },
});

export const commandDescriptor: AgentDescriptor = {
  ...commandProfile,
  isAutoCandidate: true,
  createExecutor: requireCommand((command) => new CommandExecutor(command)),
};

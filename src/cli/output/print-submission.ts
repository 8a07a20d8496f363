import { sanitizeLine } from '../../base/console-text.ts';
import { type ExitCode, ExitCodes, failedError } from '../../base/exit.ts';
import type { SubmitReplyJson } from '../../peer/control/client.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { isInParts } from '../../view/parts.ts';
import { taskSubjectOf } from '../../view/task/follow-ups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { specialtyText } from '../../view/text/placement/auction-text.ts';
import { explainWait } from '../../view/text/placement/wait-reason.ts';
import { referenceOf, sanitizeTitle, taskName } from '../../view/text/task-name.ts';
import { resultText } from '../../view/text/task-text.ts';
import type { Context } from '../context.ts';
import type { JsonOutput } from './json-output.ts';
import { wrapLines } from './table.ts';

interface OutputFlags {
  readonly follow?: boolean;
  readonly json?: boolean;
}

/**
 * Prints the reply to a submission. `actionText` describes what the user did, such as `submitted`. Returns the task to
 * follow, or null if there is none.
 */
export function printSubmission(
  context: Context,
  reply: SubmitReplyJson,
  flags: OutputFlags,
  actionText = 'submitted',
): TaskJson | null {
  const { view: task } = reply;
  if (reply.type === 'refused') throw failedError(`not submitted: ${reply.reason}`);
  if (task === undefined) {
    const message = `task ${reply.task} has not reached this PC yet. Run \`peer task ${shortTaskId(reply.task)}\` in a moment.`;
    throw failedError(message);
  }
  if (flags.json === true) context.out(submissionJson(task, reply));
  switch (reply.type) {
    case 'submitted':
      return printActiveTask(context, task, actionText, flags);
    case 'existing':
      return reply.ended
        ? printEndedTask(context, task, flags)
        : printActiveTask(context, task, 'already submitted', flags);
    case 'noted':
      return printActiveTask(context, task, 'passed on to the agent', flags);
    case 'note-pending':
      throw failedError(
        'your message is not delivered yet, because too few of the PCs that store the task have answered. ' +
          'The peer on this PC keeps it, also across a restart, and delivers it when the task continues. ' +
          'If no peer runs on this PC, start one and send the message again.',
      );
    case 'pending':
      if (flags.json !== true)
        context.out(`pending ${taskName(task)}: stored by ${reply.stored} of ${reply.electors} PCs so far`);
      context.setExitCode(ExitCodes.failed);
      return null;
  }
}

function printActiveTask(
  context: Context,
  task: TaskJson,
  actionText: string,
  { follow, json }: OutputFlags,
): TaskJson | null {
  const shortId = shortTaskId(task.id);
  const specialty = `specialty: ${sanitizeLine(specialtyText(task))}`;
  const specialtyLine = actionText === 'submitted' ? `\n${specialty}` : '';
  if (json !== true && follow === true) {
    context.out(`${actionText} ${shortId}: ${taskLabel(task)}`);
    if (specialtyLine !== '' && task.requires.length > 0) context.err(specialty);
  }
  if (json !== true && follow !== true) {
    // Only the id goes to stdout, for scripts. Every command accepts the short id.
    context.out(shortId);
    context.err(
      `${actionText}: ${taskLabel(task)}${specialtyLine}\nTo see its state, run \`peer task ${referenceOf(task)}\`.`,
    );
    const waitReason = explainWait(task);
    if (waitReason !== null) context.err(`note: the task is waiting: ${waitReason}`);
  }
  return follow === true ? task : null;
}

/** Formats a label such as `Fix the greeting (acme/widgets#7)`. */
const taskLabel = (task: TaskJson): string =>
  sanitizeTitle(task.title) + (task.key.startsWith('prompt:') ? '' : ` (${taskSubjectOf(task)})`);

/** Replaces `done` for a result whose checks fail or could not run, which must not read as a success. The exit code is still 0. */
export const needsAttentionWord = 'needs attention';

export const hasCheckProblem = ({ result }: TaskJson): boolean =>
  result !== null && (result.verified === false || (result.verified === null && result.testProblem !== undefined));

function printEndedTask(context: Context, task: TaskJson, { follow, json }: OutputFlags): null {
  const outcome = task.reason ?? resultText(task);
  if (json !== true) {
    const text = `task ${shortTaskId(task.id)} has already ended. To start a new task, add --again.\n${hasCheckProblem(task) ? needsAttentionWord : task.state}: ${outcome}`;
    context.out(wrapLines(text, context.columns));
  } else if (follow === true) {
    context.out(JSON.stringify(task));
  }
  context.setExitCode(exitCodeOf(task));
  return null;
}

/**
 * Returns the exit code for a command that waited for the task. A task that the user took over with `peer checkout
 * --take` counts as cancelled.
 */
export function exitCodeOf(task: TaskJson): ExitCode {
  const { state, resolution } = task;
  if (isInParts(task)) return ExitCodes.done;
  if (resolution?.state === 'taken') return ExitCodes.cancelled;
  return state === 'failed' || state === 'cancelled' ? ExitCodes[state] : ExitCodes.done;
}

function submissionJson(
  { id, key, state, stalled, electors }: TaskJson,
  reply: Exclude<SubmitReplyJson, { type: 'refused' }>,
): string {
  const pending = reply.type === 'pending' ? { pending: { stored: reply.stored, electors: reply.electors } } : {};
  return JSON.stringify({
    id,
    key,
    state,
    stalled,
    electors: electors.map(({ peer }) => peer),
    reply: reply.type,
    ...pending,
  } satisfies JsonOutput['submit']);
}

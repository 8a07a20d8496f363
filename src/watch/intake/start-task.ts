/** Gives an issue's open request to `replies/`, and starts the work from nothing if it says so. */

import { isTransient } from '../../base/retry.ts';
import { ForgeError } from '../../forge/errors.ts';
import { failureOf } from '../../protocol/state.ts';
import { draftSchema } from '../../protocol/task/draft.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { Priorities } from '../../protocol/values/names.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { toTrigger } from '../commands/command.ts';
import { contentFromIssue } from '../conversation/content.ts';
import { fetchIssue } from '../conversation/read-issue.ts';
import type { PreparedTask } from '../parts/parts-tasks.ts';
import type { ReplyRefusal } from '../replies/refusals.ts';
import { formatReplyRefusal } from '../replies/refusals.ts';
import type { ReplyOutcome } from '../replies/replies.ts';
import { replyFromIssue } from '../replies/reply.ts';
import { needsPlan } from '../tasks/issue-rounds.ts';
import { findLatestTask } from '../tasks/known-task.ts';
import { lookupOf, submitTask } from '../tasks/mesh-tasks.ts';
import type { StartRequest } from './decide/facts.ts';
import type { Sources } from './sources.ts';

/** The submitted task, or the reason for the refusal. If `isFull`, a retry can succeed once other tasks have ended. */
export type SubmitOutcome = { readonly task: TaskId } | { readonly refused: string; readonly isFull?: boolean };

/** `prepared` is the task of a part. @throws ForgeError */
export async function startTask(
  sources: Sources,
  request: StartRequest,
  prepared: PreparedTask | null,
): Promise<SubmitOutcome> {
  try {
    const result = (await continueWork(sources, request)) ?? (await startAnew(sources, request, prepared));
    return result.type === 'refused' ? { refused: result.reason, isFull: result.full === true } : { task: result.task };
  } catch (error) {
    // A permanent error is a refusal. For example, a stranger may have edited the issue since the command.
    if (error instanceof ForgeError && !isTransient(error)) return { refused: error.message };
    throw error;
  }
}

type Result = Extract<ReplyOutcome, { type: 'sent' }>['result'];

const toResult = (refusal: ReplyRefusal): Result => ({ type: 'refused', reason: formatReplyRefusal(refusal) });

/** Returns null if the work must start from nothing. */
async function continueWork({ mesh, replies, watch }: Sources, request: StartRequest): Promise<Result | null> {
  const last = findLatestTask(lookupOf(mesh), issueKey(watch(), request.issue));
  const { budgetUsd } = watch();
  // After a failure, a person may have raised the watch's budget.
  const options = last && failureOf(last.state) !== undefined && budgetUsd !== null ? { budgetUsd } : {};
  const reply = { ...replyFromIssue([...request.earlier, request]), followsStop: request.startsAnew === true, options };
  const outcome = await replies.send(last?.task.id ?? null, reply);
  if (outcome.type === 'refusal') return toResult(outcome.refusal);
  if (outcome.type !== 'sent') return null;
  // The work that a person has handed over may no longer be kept.
  return outcome.result.type === 'refused' && !outcome.result.full ? null : outcome.result;
}

async function startAnew(sources: Sources, request: StartRequest, prepared: PreparedTask | null): Promise<Result> {
  const { forge, mesh, partsTasks, replies, watch } = sources;
  const trigger = toTrigger(request);
  if (prepared !== null) return partsTasks.submit(watch(), prepared, trigger, request.isAfterStop);
  const issue = await fetchIssue(forge, request.issue, { trigger, bots: watch() });
  if (issue.state === 'closed') return toResult({ type: 'issue-closed' });
  const { label, budgetUsd, base } = watch();
  const { type, source, specialties } = request;
  const last = findLatestTask(lookupOf(mesh), issueKey(forge.name, request.issue));
  const built = await mesh.buildDraft(contentFromIssue(issue), {
    inheritedPriority: Priorities.find((priority) => priority === last?.state.priority),
    plan: type === 'plan' || needsPlan(issue.labels, label, source === 'comment', last),
    ...(specialties.length > 0 && { requires: specialties }),
    ...(budgetUsd !== null && { budgetUsd }),
    ...(base !== undefined && { base }),
  });
  const triggered = draftSchema.parse({ ...built, source: { ...built.source, trigger } });
  const draft = await replies.reader.withClosedPulls(triggered);
  return submitTask(mesh, { type: 'submit', draft, again: request.isAfterStop });
}

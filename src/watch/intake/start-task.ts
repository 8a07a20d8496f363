/** Says what an open request becomes: the next round of failed or waiting work, or work from nothing. */

import type { ForgeRepository } from '../../forge/server.ts';
import { makesParts, plainApproval } from '../../protocol/parts/orders.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { isPost, passagesOf } from '../../protocol/task/passages.ts';
import { findPlan } from '../../protocol/task/plan.ts';
import { existingBranchOf } from '../../protocol/task/source.ts';
import { commentKey } from '../../protocol/values/attempt/notes.ts';
import { digestOf } from '../../protocol/values/attempt/passage-version.ts';
import { Priorities } from '../../protocol/values/names.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import type { Watch } from '../../protocol/watch.ts';
import { withOwnAccounts } from '../commands/access/restriction.ts';
import { keyOf, toTrigger } from '../commands/command.ts';
import { hasApprovalLine, isOnlyCommand, parseMessage } from '../commands/syntax/grammar.ts';
import { passagesWithNotes } from '../conversation/history.ts';
import { bodyOf } from '../conversation/posts.ts';
import { fetchIssue } from '../conversation/read-issue.ts';
import { isAboutPlan, listRounds, needsPlan } from '../tasks/issue-rounds.ts';
import { findLatestTask, type KnownTask, type TaskLookup } from '../tasks/known-task.ts';
import type { StartRequest } from './decide/facts.ts';
import type { WatchedRepository } from './mesh.ts';

/** Returns the task whose saved work the request continues. Null if the work starts from nothing. */
export function findTaskToContinue(
  lookup: TaskLookup,
  watch: WatchedRepository,
  request: StartRequest,
): KnownTask | null {
  const last = findLatestTask(lookup, issueKey(watch, request.issue));
  if (last?.state.phase.name !== 'failed' || last.resolution !== null || request.startsAnew) return null;
  const { body } = last.task;
  const hasWords = [...request.earlierTexts, request.text].some((text) => text !== '');
  const isAsking = listRounds(lookup, body.key).at(-1)?.hasAsked;
  if (isAsking && hasWords && (last.pull?.state ?? 'open') === 'open') return last;
  // A request reaches the issue, and not the pull request, only once that has ended.
  if (request.type === 'plan' || existingBranchOf(body) !== null) return null;
  // The watch's own label builds without a plan.
  if (request.source === 'label' && isAboutPlan(last)) return null;
  const hasOldBase = body.source.type === 'issue' && body.source.trigger && body.base !== (watch.base ?? null);
  return hasOldBase ? null : last;
}

/** Returns what the request says to the agent of `last`. `draft` has the conversation as it is now. */
export function toRetryOptions(
  last: KnownTask,
  draft: Draft,
  watches: readonly { readonly watch: Watch }[],
  request: StartRequest,
) {
  const { phase } = last.state;
  const hasAsked = phase.name === 'failed' && phase.question !== undefined;
  const bodies = [...request.earlierTexts, request.text];
  const approve = hasAsked && isAboutPlan(last) && bodies.some(hasApprovalLine);
  const inParts = approve && makesParts(last.task.body, findPlan(last), watches);
  const trigger = toTrigger(request);
  const options = { draft, trigger, ...(approve && { approve }), ...(inParts && { inParts }) };
  // `/peer go ahead` can answer a question. After a failure, it only asks for a retry.
  const textOf = (body: string): string => (hasAsked || !isOnlyCommand(body) ? parseMessage(body).text : '');
  if (!approve && bodies.every((body) => textOf(body) === '')) return options;
  const text = textOf(request.text);
  const id = commentKey(keyOf(request));
  const heard = passagesWithNotes(last);
  const earlier = passagesOf(draft)
    .filter((passage) => isPost(passage) && passage.id !== id && !heard.some((other) => other.id === passage.id))
    .map((passage) => (inParts ? bodyOf(passage) : passage.text));
  const said = [...earlier, text].filter(Boolean).join('\n\n') || bodies.map(textOf).join(' ').trim();
  if (said === '') return options;
  const comment = { id, digest: digestOf(text), by: trigger.by, text: text || (approve ? plainApproval : '') };
  return { ...options, comment, ...(hasAsked ? { answer: said } : { words: said }) };
}

/** Returns null if the issue is closed. @throws ForgeError */
export async function readNewTask(
  forge: ForgeRepository,
  lookup: TaskLookup,
  watch: WatchedRepository,
  request: StartRequest,
) {
  const { label, budgetUsd, base } = watch;
  const { type, source, specialties } = request;
  const issue = await fetchIssue(
    withOwnAccounts(forge, () => watch),
    request.issue,
    { trigger: toTrigger(request), bots: watch },
  );
  if (issue.state === 'closed') return null;
  const lastTask = findLatestTask(lookup, issueKey(forge.name, request.issue));
  const flags = {
    inheritedPriority: Priorities.find((priority) => priority === lastTask?.state.priority),
    plan: type === 'plan' || needsPlan(issue.labels, label, source === 'comment', lastTask),
    ...(specialties.length > 0 && { requires: specialties }),
    ...(budgetUsd !== null && { budgetUsd }),
    ...(base !== undefined && { base }),
  } as const;
  return { issue, flags };
}

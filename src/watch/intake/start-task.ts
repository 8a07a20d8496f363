/** Says what an open request becomes: the answer to an agent's question or plan, or a new task. Both throw ForgeError. */

import type { ForgeRepository } from '../../forge/server.ts';
import { makesParts } from '../../protocol/parts/orders.ts';
import { findPlan } from '../../protocol/task/plan.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { Priorities } from '../../protocol/values/names.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import type { Watch } from '../../protocol/watch.ts';
import { withOwnAccounts } from '../commands/access/restriction.ts';
import { toTrigger } from '../commands/command.ts';
import { parseMessage } from '../commands/syntax/grammar.ts';
import { fetchIssue } from '../issue-text/read-issue.ts';
import { isAboutPlan, listRounds, needsPlan } from '../tasks/issue-rounds.ts';
import { findLatestTask, type TaskLookup } from '../tasks/known-task.ts';
import type { StartRequest } from './decide/facts.ts';
import { readAnswer } from './later-words.ts';
import type { WatchedRepository } from './mesh.ts';

/** Returns null if no question is open, or if the request does not answer it. */
export async function readTaskAnswer(
  forge: ForgeRepository,
  lookup: TaskLookup,
  watches: readonly { readonly watch: Watch }[],
  request: StartRequest,
) {
  const key = issueKey(forge.name, request.issue);
  const latest = findLatestTask(lookup, key);
  if (latest?.state.phase.name !== 'failed' || latest.state.phase.question === undefined) return null;
  const messages = [...request.earlierTexts, request.text].map(parseMessage);
  const approve = isAboutPlan(latest) && messages.some(({ approves }) => approves);
  const inParts = approve && makesParts(latest.task.body, findPlan(latest), watches);
  const commands = messages.flatMap(({ text }) => text || []).join('\n\n');
  if (commands === '' && !approve) return null;
  const round = listRounds(lookup, key).at(-1);
  const whole = round === undefined ? commands : await readAnswer(forge, request, round);
  const answer = whole.length > Limits.answer && approve ? commands : whole;
  // A new round reads the whole issue, with comments of any length.
  if (answer.length > Limits.answer) return null;
  return {
    task: latest.task.id,
    trigger: toTrigger(request),
    ...(approve && { approve }),
    ...(inParts && { inParts }),
    ...(answer !== '' && { answer }),
  };
}

/** Returns null if the issue is closed. */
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
    { trigger: toTrigger(request) },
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

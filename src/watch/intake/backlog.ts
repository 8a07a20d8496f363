import { formatLocalTime } from '../../base/console-text.ts';
import { forgeTimeOf } from '../../forge/clock.ts';
import { ForgeError } from '../../forge/errors.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { priorityRank } from '../../protocol/values/names.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import type { Watch } from '../../protocol/watching/watch.ts';
import { formatBlockers } from '../blocked/wait-notice.ts';
import { findLabelTime, listLabelledIssues } from '../labelled-issues.ts';
import type { Mesh } from '../mesh/mesh.ts';
import { roundsOf } from '../mesh/mesh-tasks.ts';
import { priorityOfLabels } from '../tasks/priority-labels.ts';
import { latestOf } from '../tasks/rounds.ts';
import { Performer } from './perform/performer.ts';
import type { SubmitOutcome } from './perform/start-task.ts';
import { hasQuotaForTurns } from './poll/turns.ts';
import { listPulls, type Reading, readDecision } from './read/read-facts.ts';
import { openSources, type Sources } from './read/sources.ts';

/**
 * Starts the open issues that have one of the watch's labels, by priority and then oldest label first. The rules are
 * those of a poll, except that a label counts at any age. So a label from an issue form, or one that a stop has
 * followed, starts nothing.
 *
 * @throws ForgeError
 */
export async function submitBacklog(
  forge: ForgeRepository,
  watch: Watch,
  mesh: Mesh,
  now = () => forgeTimeOf(forge.server),
) {
  const backlog: { readonly issue: number; readonly task: TaskId }[] = [];
  const notes: string[] = [];
  const sources = openSources(forge, mesh, now, () => watch);
  const performer = new Performer(sources, () => {});
  // An error about one issue must not keep the others from being submitted.
  const refuse = (issue: number) => (error: unknown) =>
    error instanceof ForgeError ? { refused: `#${issue}: ${error.message}` } : Promise.reject(error);
  const issues: { readonly issue: number; readonly rank: number; readonly labelledAt: number }[] = [];
  const hasQuota = (): boolean => hasQuotaForTurns(forge.server, now());
  for (const { number: issue, labels } of await listLabelledIssues(forge.tracker, watch.label)) {
    const { task } = roundsOf(mesh, issueKey(watch, issue)).find(({ endedAt }) => endedAt === null) ?? {};
    if (task !== undefined) {
      backlog.push({ issue, task });
      continue;
    }
    if (!hasQuota()) return { backlog, notes: [...notes, formatLowQuota(forge, 'the other issues')] };
    const failure = await sources.histories.readEvents(issue, 0).then(() => null, refuse(issue));
    const rank = priorityRank(priorityOfLabels(labels) ?? 'normal');
    if (failure) notes.push(failure.refused);
    else issues.push({ issue, rank, labelledAt: findLabelTime(sources.histories.get(issue).events, watch.label) ?? 0 });
  }
  for (const { issue } of issues.sort((a, b) => b.rank - a.rank || a.labelledAt - b.labelledAt || a.issue - b.issue)) {
    if (!hasQuota()) return { backlog, notes: [...notes, formatLowQuota(forge, `#${issue} and what comes after it`)] };
    const outcome: SubmitOutcome = await startIssue(sources, performer, issue).catch(refuse(issue));
    if ('task' in outcome) backlog.push({ issue, task: outcome.task });
    else notes.push(outcome.refused);
    if ('isFull' in outcome && outcome.isFull) break;
  }
  return { backlog, notes };
}

function formatLowQuota({ server }: ForgeRepository, subject: string): string {
  const resetTime = formatLocalTime(server.quota?.latestRateLimit?.resetAt ?? Date.now());
  return `${subject}: the mesh needs the rest of ${server.name}'s rate limit for your commands. After ${resetTime}, run this command again`;
}

async function startIssue(sources: Sources, performer: Performer, issue: number): Promise<SubmitOutcome> {
  const { histories, families, mesh, watch } = sources;
  await histories.rereadComments(issue);
  await families.lookForRecord(histories.get(issue).comments);
  const reading = await readDecision(sources, issue, { isPull: false, pulls: listPulls(sources), isBacklog: true });
  const { actions, reason } = reading.decision;
  const full = {
    refused: `#${issue} and what comes after it: the mesh has too many open tasks. When some have ended, run this command again`,
    isFull: true,
  };
  if (reason.type === 'mesh-full') return full;
  for (const action of actions) {
    if (action.type === 'wait' || action.type === 'queue') await performer.perform(issue, false, action);
    if (action.type !== 'start') continue;
    const outcome = await performer.start(action.command);
    return 'task' in outcome ? outcome : outcome.isFull ? full : { refused: `#${issue}: ${outcome.refused}` };
  }
  const { task } = latestOf(roundsOf(mesh, issueKey(watch(), issue))) ?? {};
  const hasTask = task !== undefined && !['blocked', 'queued', 'parent'].includes(reason.type);
  return hasTask ? { task } : { refused: `#${issue}${describeSkip(sources, reading)}` };
}

function describeSkip({ forge }: Sources, { decision: { reason }, timeline }: Reading): string {
  switch (reason.type) {
    case 'blocked':
      return ` ${formatBlockers(reason.blockers)}`;
    case 'queued':
      return ' waits for a free slot';
    case 'parent':
      return ' is built in parts';
    case 'stopped':
      return ' was stopped or closed after it got the label: to start it, comment `/peer` there';
    case 'answered':
      return ': the mesh has refused its label, and has said why on the issue';
    default:
      return `: ${timeline.forbidden.at(-1)?.refusal ?? `${forge.server.name} does not say who put the label on`}`;
  }
}

/**
 * Says which comments a repository should have about the mesh's work. Each issue has one progress comment. A forge
 * notifies nobody of an edit, so a question or a failure also gets a comment of its own, called a notice. So do the
 * findings of an agent that has changed nothing, which must outlast the next progress, and a text that the agent lacks.
 */

import type { RepositoryInfo } from '../../forge/code-host.ts';
import type { RepositoryName } from '../../forge/names.ts';
import { findingsMarkerPrefix, onceMarker, progressMarker } from '../../forge/text/marker.ts';
import type { Comment } from '../../forge/tracker.ts';
import { isRecheck, parseIssueKey, parseTaskKey } from '../../protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../protocol/watching/watch.ts';
import { endTypeOf } from '../../view/task/end-type.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { isEnded } from '../../view/text/task-text.ts';
import { lastChangeTimeOf, piecesOfWork, type Work } from '../../view/work.ts';
import type { Restriction } from '../commands/access/restriction.ts';
import { maxCommandAgeMs } from '../commands/horizon.ts';
import { findEditedPlan, noticeMarker } from '../conversation/read/edited-plan.ts';
import {
  type Answer,
  formatFindings,
  formatMention,
  formatNotice,
  formatPastNotice,
  formatProgress,
  listUnreadTexts,
  type ReportedTask,
} from './progress-text.ts';

export type WatchedRepository = RepositoryName & Pick<Watch, 'since'> & Restriction;

export interface WantedComment {
  readonly issue: number;
  readonly marker: string;
  readonly work: Work;
  /** Set if the comment is only corrected, and not posted. */
  readonly isOptional?: boolean;
  /** Whether the posted comment is left as it is. */
  mustStay?(posted: Comment): boolean;
  formatBody(repository: Pick<RepositoryInfo, 'isPrivate' | 'defaultBranch'>): string;
}

export function listWantedComments(
  repository: WatchedRepository,
  tasks: readonly ReportedTask[],
  nameOf: (peer: string) => string,
  now: number,
): readonly WantedComment[] {
  const byId = new Map(tasks.map((reported) => [reported.task.id, reported]));
  // No PC may have polled for days. Older changes are assumed to have been reported.
  const isRecent = (time: string): boolean => now - Date.parse(time) < maxCommandAgeMs;
  const pieces = piecesOfWork(tasks.map(({ task }) => task));
  // A person may submit an issue and also label it. That is one task, without a trigger if the submit came first.
  const wasAskedHere = ({ trigger, createdAt }: TaskJson): boolean =>
    trigger !== null || Date.parse(createdAt) >= repository.since;

  const progressOf = (work: Work): readonly WantedComment[] => {
    const { origin, current, pull, changedAt, steps } = work;
    const issue = parseIssueKey(origin.key);
    const isActive = !isEnded(current) || pull?.state === 'open' || isRecent(changedAt);
    const isAsked = steps.some((step) => step.key === origin.key && wasAskedHere(step));
    if (issue?.repository !== watchKeyOf(repository) || !isAsked || !isActive) return [];
    // The mesh closes a part on any base branch.
    const base = origin.part ? null : byId.get(origin.id)?.base;
    const formatBody: WantedComment['formatBody'] = ({ isPrivate, defaultBranch }) => {
      const progress = formatProgress(work, isPrivate ? nameOf : null, base === defaultBranch ? null : base);
      return `${progressMarker}\n${progress}`;
    };
    return [{ issue: issue.number, marker: progressMarker, work, formatBody }, ...unreadOf(work, issue.number)];
  };

  const unreadOf = (work: Work, issue: number): readonly WantedComment[] => {
    const { current, status, origin } = work;
    const reported = byId.get(current.id);
    const texts = listUnreadTexts(reported);
    const digest = reported?.unreadDigest ?? (isEnded(current) ? undefined : origin.id);
    if (texts.length === 0 || digest === undefined || status === 'merged' || status === 'closed') return [];
    const marker = onceMarker(`unread ${digest}`);
    const body = `${marker}\n${texts.join('\n\n')}${formatMention((current.trigger ?? origin.trigger)?.by)}`;
    return [{ issue, marker, work, formatBody: () => body, mustStay: () => true }];
  };

  const noticeOf = (work: Work, step: TaskJson): readonly WantedComment[] => {
    const place = parseTaskKey(step.key);
    if (place === null || place.type === 'prompt' || place.repository !== watchKeyOf(repository)) return [];
    if (step.state !== 'failed' || isRecheck(step) || (place.type === 'issue' && !wasAskedHere(step))) return [];
    if (endTypeOf(step) === 'model-changed') return [];
    const isOpen = work.failures.includes(step);
    const next = work.steps.find(({ key, round }) => key === step.key && round === step.round + 1);
    const answer = findAnswer(byId.get(step.id), next && byId.get(next.id));
    const marker = noticeMarker(step.id);
    const past = { ...step, question: byId.get(step.id)?.question || step.question };
    const formatBody = () => `${marker}\n${isOpen ? formatNotice(step) : formatPastNotice(past, answer)}`;
    const isNews = isOpen ? isRecent(lastChangeTimeOf(step)) : answer !== null && isRecent(next?.createdAt ?? '');
    const mustStay = (posted: Comment): boolean =>
      step.plan !== undefined && findEditedPlan(posted, step.plan) !== null;
    return [{ issue: place.number, marker, work, formatBody, isOptional: !isNews, mustStay }];
  };

  const findingsOf = (work: Work, step: TaskJson): readonly WantedComment[] => {
    const issue = parseIssueKey(step.key);
    if (issue?.repository !== watchKeyOf(repository) || !wasAskedHere(step)) return [];
    // The last agent's answer comes with the closing of its issue.
    if (step.afterParts || !step.result?.nothingToDo || !step.summary || !isRecent(lastChangeTimeOf(step))) return [];
    const marker = `${findingsMarkerPrefix}${step.id} -->`;
    return [{ issue: issue.number, marker, work, formatBody: () => `${marker}\n${formatFindings(step)}` }];
  };

  const latestByKey = new Map(pieces.map((work) => [work.origin.key, work]));
  const recent = pieces.filter(({ changedAt }) => isRecent(changedAt));
  return [
    ...[...latestByKey.values()].flatMap(progressOf),
    ...recent.flatMap((work) => work.steps.flatMap((step) => [...noticeOf(work, step), ...findingsOf(work, step)])),
  ];
}

/** Returns the answer that started the `next` round, unless it stands on the forge already. */
function findAnswer(asking?: ReportedTask, next?: ReportedTask): Answer | null {
  const last = next?.answers?.at(-1);
  if (asking === undefined || next === undefined || last?.question !== asking.task.question) return null;
  const hasNewComment = next.replyCommentId !== null && next.replyCommentId !== asking.replyCommentId;
  const isOnForge = hasNewComment || next.task.trigger?.at !== asking.task.trigger?.at;
  const isInherited = JSON.stringify(next.answers) === JSON.stringify(asking.answers);
  return isOnForge || isInherited ? null : { text: last.answer, isApproval: next.isApproved === true };
}

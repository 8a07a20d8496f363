import { formatElapsed, formatLocalTime } from '../../base/console-text.ts';
import { isBad } from '../concerns/head.ts';
import { type GroupName, pullTrackingMs, type WorkRow } from '../groups.ts';
import { isInParts } from '../parts.ts';
import { countTries, findPendingMove, hasMovedWork } from '../task/attempts.ts';
import { awaitsAgent, followUpStateOf } from '../task/follow-ups.ts';
import type { PullJson, TaskJson } from '../task-json.ts';
import { findRepairState, lastChangeTimeOf, type Work } from '../work.ts';
import { verdictText } from './checks/verdict-text.ts';
import { parentTexts, partText } from './parts-text.ts';
import { needsPermission } from './permission-text.ts';
import { queueTexts } from './placement/queue-text.ts';
import { describeRefusal, formatWaitReason } from './placement/wait-reason.ts';
import { listReviewFacts, placeInLineText } from './review-text.ts';
import { nextRoundText, type PeerNameLookup, pullStateOrUnknownText, splitQuestion, statusWord } from './task-text.ts';
import type { StatusLabel, Tone } from './tone.ts';

const groupTones: Readonly<Record<GroupName, Tone>> = {
  person: 'act',
  review: 'plain',
  merging: 'plain',
  working: 'good',
  waiting: 'quiet',
  merged: 'quiet',
  ended: 'quiet',
};

/** The short status beside a title. `text` joins its facts. */
export interface RowLabel extends StatusLabel {
  readonly facts: readonly StatusLabel[];
}

export const factSeparator = ' · ';

export const joinFacts = (facts: readonly StatusLabel[]): string => facts.map(({ text }) => text).join(factSeparator);

const toFact = (text: string): StatusLabel => ({ text, tone: 'plain' });
const toLabel = (facts: readonly StatusLabel[], tone: Tone): RowLabel => ({ text: joinFacts(facts), tone, facts });

export function workLabel(work: Work, group: GroupName, nameOf: PeerNameLookup, nowMs: number): RowLabel {
  if (group === 'merged' || group === 'ended')
    return toLabel(
      [endText(work), formatLocalTime(work.changedAt, nowMs)].filter(Boolean).map(toFact),
      groupTones[group],
    );
  const needsPerson = work.waitsFor === 'fix' && findRepairState(work) === null;
  return toLabel(listRowFacts(work, nameOf, nowMs), needsPerson ? 'act' : groupTones[group]);
}

/** Names the pull request, and its place in line. While its repair waits, a narrow row needs the room to say so. */
export const pullNameTexts = (work: Work): readonly string[] =>
  [work.pull && `PR #${work.pull.number}`, awaitsAgent(work.current) ? null : placeInLineText(work)].filter(
    (text) => text !== null,
  );

/** Whether the work is published, and the mesh has nothing left to do for it. */
export const isUpForReview = ({ current, waitsFor }: Work): boolean =>
  !isInParts(current) && (waitsFor === 'review' || waitsFor === 'fix');

/** Returns what the row of open work says, most important first. */
export function listRowFacts(work: Work, nameOf: PeerNameLookup, nowMs: number): readonly StatusLabel[] {
  const { pull } = work;
  const name = pullNameTexts(work).map(toFact);
  if (!isUpForReview(work)) return [...name, ...stateTexts(work, nameOf, nowMs).map(toFact)];
  const doubt = pull?.unknownSince === undefined ? [] : [toFact(pullText(work, pull, nowMs))];
  return [...name, ...listReviewFacts(work), ...doubt];
}

/** Like `workLabel`, for a row that may be that of a part. */
export function rowLabel({ work, group, part }: WorkRow, nameOf: PeerNameLookup, nowMs: number): RowLabel {
  const text = part && partText(part, part.parent);
  if (text) return toLabel([toFact(text)], groupTones[group]);
  const label = workLabel(work, group, nameOf, nowMs);
  // No heading says so above a part.
  return part && work.status === 'merged' ? toLabel([toFact('merged'), ...label.facts], label.tone) : label;
}

/** Says what open work waits for, most important first, such as `approved, CI passed` and `reviewed by codex`. */
export function stateTexts(work: Work, nameOf: PeerNameLookup, nowMs: number): readonly string[] {
  const { current, waitsFor, pull, head, published } = work;
  if (isInParts(current)) return parentTexts(work);
  if (work.isBlocking) return ['no change', 'close it to unblock others'];
  if (waitsFor === null) return [];
  // Name only the verdicts that call for a closer look.
  const verdictTexts =
    head && (isBad(head) || head.objections.length > 0 || head.isOld || head.verdict === 'unchecked')
      ? [verdictText(head)]
      : [];
  if (waitsFor === 'request') return ['a request is waiting', ...verdictTexts];
  if (waitsFor !== 'review' && waitsFor !== 'fix') {
    const texts = [
      followUpStateOf(current) ?? (current.afterParts && 'checking the finished parts'),
      ...(waitsFor === 'pc' && current.state === 'open' ? queueTexts(current) : []),
      ...(waitsFor === 'agent' ? runningTaskTexts(current, nameOf, nowMs) : [stepText(work)]),
      // Whoever must help needs the reason first.
      ...(waitsFor === 'help' && current.state === 'open' ? queueTexts(current) : []),
      pull?.requestWaiting && 'a request is waiting',
    ];
    return texts.filter((text) => typeof text === 'string');
  }
  const agentReview = work.steps.find(({ result }) => result?.commit === head?.commit)?.result?.secondLook;
  return [
    pull === null && `branch ${published?.result?.branch}`,
    ...verdictTexts,
    pull && pullText(work, pull, nowMs),
    agentReview && (agentReview.remarks === null ? 'not reviewed' : `reviewed by ${agentReview.by}`),
  ].flatMap((text) => text || []);
}

const pullText = (work: Work, pull: PullJson, nowMs: number): string =>
  isUnfollowed(work, nowMs) ? 'no longer tracked (older than two weeks)' : pullStateOrUnknownText(pull);

/** The pull request says how to resume. */
const isUnfollowed = ({ pull, origin }: Work, nowMs: number): boolean =>
  pull?.unknownSince !== undefined && nowMs - Date.parse(lastChangeTimeOf(origin)) > pullTrackingMs;

function stepText({ current, waitsFor }: Work): string {
  if (current.question !== null && current.parts) return `has a plan in ${current.parts.list.length} parts`;
  if (current.question !== null) return `asks: ${splitQuestion(current.question).questionText}`;
  if (needsPermission(current)) return 'waits for your permission to change workflows';
  if (waitsFor === 'retry') return `failed: ${current.reason}`;
  if (findPendingMove(current) && current.waiting?.type !== 'unreachable') return 'waits for another PC to test it';
  return describeRefusal(current) ?? (current.waiting ? formatWaitReason(current.waiting, true) : searchText(current));
}

/** After an outage of the forge, idle PCs wait before they bid again. */
function searchText({ attempts, issueUrl }: TaskJson): string {
  if (attempts.at(-1)?.why?.code !== 'unreachable') return 'looking for a PC';
  return `could not reach ${issueUrl && URL.canParse(issueUrl) ? new URL(issueUrl).host : 'the repository'}, will try again`;
}

function runningTaskTexts(task: TaskJson, nameOf: PeerNameLookup, nowMs: number): readonly string[] {
  const startedAt = task.attempts.at(-1)?.startedAt;
  const elapsed = startedAt === undefined ? null : formatElapsed(nowMs - Date.parse(startedAt));
  const attempt = countTries(task);
  // The first move is the author's. A later one is that of a PC that has only tested the work.
  const move = task.state === 'assigned' && findPendingMove(task) && task.attempts.find(hasMovedWork);
  return [
    nameOf(task.worker),
    task.state === 'publishing' ? 'publishing' : elapsed,
    move && move.worker !== task.worker && `tests the work of ${nameOf(move.worker)}`,
    attempt > 1 && `attempt ${attempt}`,
  ].filter((text) => typeof text === 'string');
}

function endText(work: Work): string {
  const { status, pull, current, parts } = work;
  if (parts !== undefined && (isInParts(current) || current.result?.nothingToDo)) return parentTexts(work).join(' · ');
  switch (status) {
    // The group heading already says "Merged".
    case 'merged':
    case 'in-review':
      return pull === null ? 'done' : `PR #${pull.number}`;
    case 'closed':
      return pull === null ? 'branch deleted' : `PR #${pull.number} closed`;
    default:
      return nextRoundText(current) ?? statusWord(current);
  }
}

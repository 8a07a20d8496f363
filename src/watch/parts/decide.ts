/**
 * The rules of an issue that is built in parts. `decideParts` is pure: it turns the record and the state of each part
 * into what to create, start, ask or close. A poller may repeat it at any time, and so may a second one.
 */

import type { Issue } from '../../forge/tracker.ts';
import type { Part } from '../../protocol/parts/sections.ts';
import type { PartState } from '../../protocol/parts/status.ts';
import { reasonFor } from '../../protocol/stored/ends.ts';
import type { CommitId, TaskId } from '../../protocol/values/ids.ts';
import { endTypeOf } from '../../view/task/end-type.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { isEnded } from '../../view/text/task-text.ts';
import type { Work } from '../../view/work.ts';
import type { Entry, PartsRecord, Progress } from './record.ts';

/** A parent and its parts, as the forge and the mesh have them now. */
export interface Family {
  readonly record: PartsRecord;
  readonly entries: readonly Entry[];
  readonly isOpen: boolean;
  /** The parent's own tasks, oldest first. */
  readonly tasks: readonly TaskJson[];
  readonly parts: readonly PartFacts[];
  /** While a PC is out of reach: the issues that it has claimed. It may never finish the others that it has started. */
  readonly claimedIssues?: { readonly parts: readonly number[]; readonly hasParent: boolean };
}

export interface PartFacts extends Part {
  /** The oldest issue with the part's marker. One that was deleted or moved counts as closed. */
  readonly issue: Pick<Issue, 'number' | 'state'> | null;
  /** Further open issues with that marker. */
  readonly twins: readonly number[];
  /** The issue's pieces of work, oldest first. */
  readonly work: readonly Work[];
  /** Its merged pull request, or else its newest. `elsewhere`: merged into another branch than the watch's base. */
  readonly pull: { readonly number: number; readonly state: 'open' | 'closed' | 'merged' | 'elsewhere' } | null;
  /** The commit that has brought its work into the base branch without a pull request. */
  readonly commit: CommitId | null;
  /** Whether its issue has another text than the mesh gave it. */
  readonly isEdited: boolean;
  /** Whether the last command on its own issue is a stop. */
  readonly isStopped: boolean;
}

/**
 * - `stopped`: by a person, or because the parent is closed.
 * - `whole`: the parent has got a pull request of its own.
 * - `last`: the parts are over, and the last agent has its task.
 */
export type Phase = 'running' | 'stopped' | 'whole' | 'last' | 'ended';

export type PartsAction =
  | { readonly type: 'create'; readonly part: Part }
  /** Shows a new issue below its parent. */
  | { readonly type: 'link'; readonly issue: number }
  | { readonly type: 'close'; readonly issue: number; readonly reason: 'completed' | 'not_planned' }
  | { readonly type: 'cancel'; readonly task: TaskId; readonly reason: string }
  | { readonly type: 'start'; readonly part: PartFacts }
  | { readonly type: 'ask'; readonly part: PartFacts; readonly key: string }
  | { readonly type: 'explain-edit'; readonly issue: number }
  | { readonly type: 'start-last' }
  /** Closes the parent with this task's answer. */
  | { readonly type: 'finish'; readonly task: TaskJson };

export interface Decision {
  readonly phase: Phase;
  /** One for each part. */
  readonly states: readonly PartState[];
  readonly actions: readonly PartsAction[];
  /** What the record should say once the actions are done. */
  readonly progress: Progress;
}

export function decideParts(family: Family): Decision {
  const phase = phaseOf(family);
  const states = family.parts.map((part) => stateOf(family, part));
  const actions = [
    ...family.parts.flatMap((part) => tidyUp(family, part)),
    ...(phase === 'running' || phase === 'stopped' ? explainEdits(family, states) : []),
    ...(phase === 'running' ? advance(family, states) : []),
    ...(phase === 'stopped' ? stopAll(family) : []),
    ...(phase === 'last' ? finish(family) : []),
  ];
  return { phase, states, actions, progress: progressOf(family, phase) };
}

export const isStopped = (entries: readonly Entry[]): boolean =>
  entries.findLast(({ type }) => type !== 'ask')?.type === 'stop';

function phaseOf(family: Family): Phase {
  const { record, entries, isOpen, tasks } = family;
  if (record.progress.isEnded) return 'ended';
  const lastPulls = listLastTasks(family).map(({ result }) => result?.pullRequest);
  const isComplete = !isOpen || lastPulls.some((pull) => pull?.state === 'merged' && !pull.partial);
  if (record.progress.isLastStarted || lastPulls.length > 0) return isComplete ? 'ended' : 'last';
  if (!isOpen || isStopped(entries)) return 'stopped';
  return tasks.some((task) => isRival(record, task) && hasLivePull(task)) ? 'whole' : 'running';
}

/** An earlier plan for the same issue may have had a last agent too. */
const listLastTasks = ({ record, tasks }: Family): readonly TaskJson[] =>
  tasks.filter(({ afterParts, trigger }) => afterParts && Date.parse(trigger?.at ?? '') >= record.at);

/** Whether the task is other work on the parent, which would do the parts a second time. */
export function isRival({ at }: Pick<PartsRecord, 'at'>, task: TaskJson): boolean {
  if (task.order !== undefined || task.afterParts || task.continues !== undefined) return false;
  return !isEnded(task) || Date.parse(task.attempts.at(-1)?.endedAt ?? '') >= at;
}

export const hasLivePull = ({ result }: TaskJson): boolean => (result?.pullRequest?.state ?? 'closed') !== 'closed';

export const isOver = (state: PartState | undefined): boolean => state === 'done' || state === 'skipped';

const knownOf = ({ record }: Family, { number }: Part): Progress['parts'][number] =>
  record.progress.parts[number - 1] ?? {};

const wasCancelledByParent = (work: readonly Work[]): boolean =>
  work.slice(-1).some(({ current }) => endTypeOf(current) === 'parent-stopped');

/** A person reopens the issue of a part that is done if its work was bad, and may have reverted it. */
export const isReopened = (family: Family, part: PartFacts): boolean =>
  knownOf(family, part).isDone === true && part.issue?.state === 'open' && !family.record.progress.isLastStarted;

const hasReachedBase = ({ pull, commit }: PartFacts): boolean => pull?.state === 'merged' || commit !== null;

function stateOf(family: Family, part: PartFacts): PartState {
  const { issue, work, pull } = part;
  const known = knownOf(family, part);
  if (hasReachedBase(part) || (known.isDone && !isReopened(family, part))) return 'done';
  if (issue === null) return 'unmade';
  if (issue.state === 'closed')
    return family.entries.some(({ without }) => without?.includes(part.number)) ? 'skipped' : 'ended';
  // The forge knows of a pull request's end before the mesh does.
  const goesOn = (piece: Work): boolean =>
    piece.waitsFor !== null && (piece.pull?.number !== pull?.number || (pull?.state ?? 'open') === 'open');
  if (pull?.state === 'open' || work.some(goesOn) || family.claimedIssues?.parts.includes(issue.number))
    return 'started';
  if (known.isDone && !wasCancelledByParent(work)) return 'ended';
  if (work.length === 0 && known.isStarted && !known.isPaused) {
    if (pull !== null) return 'ended';
    // Its tasks are pruned, or have not reached this PC yet.
    if (family.claimedIssues === undefined) return 'started';
  }
  const isDue = work.length === 0 || wasCancelledByParent(work);
  return isDue && !part.isStopped ? 'waiting' : 'ended';
}

/** Each merge closes the issue once, so a person may reopen a part that is done. */
function tidyUp(family: Family, part: PartFacts): readonly PartsAction[] {
  const { issue, twins, pull } = part;
  if (issue === null) return [];
  const known = knownOf(family, part);
  const isNewlyDone = pull?.state === 'merged' && issue.state === 'open';
  return [
    ...twins.map((twin) => ({ type: 'close', issue: twin, reason: 'not_planned' }) as const),
    ...(known.issue === issue.number ? [] : [{ type: 'link', issue: issue.number } as const]),
    ...(isNewlyDone ? [{ type: 'close', issue: issue.number, reason: 'completed' } as const] : []),
  ];
}

/** The agent gets the approved text, so an edit of a waiting part's issue would be lost without a word. */
const explainEdits = ({ parts }: Family, states: readonly PartState[]): readonly PartsAction[] =>
  parts.flatMap(({ issue, isEdited }, index) =>
    issue !== null && isEdited && states[index] === 'waiting' ? { type: 'explain-edit', issue: issue.number } : [],
  );

function advance(family: Family, states: readonly PartState[]): readonly PartsAction[] {
  const rivals = family.tasks.filter((task) => isRival(family.record, task) && !isEnded(task));
  // A rival may be publishing, and then cannot be cancelled.
  if (rivals.length > 0) return rivals.map(({ id }) => ({ type: 'cancel', task: id, reason: rivalReason }));
  if (states.every(isOver)) return [{ type: 'start-last' }];
  return family.parts.flatMap((part, index): readonly PartsAction[] => {
    const key = askKeyOf(family, part);
    if (states[index] === 'unmade') return [{ type: 'create', part }];
    if (states[index] === 'ended')
      return family.entries.some((entry) => entry.key === key) ? [] : [{ type: 'ask', part, key }];
    return states[index] === 'waiting' && listBlockers(part, states).length === 0 ? [{ type: 'start', part }] : [];
  });
}

const rivalReason = 'the issue is built in parts';

/** Returns the numbers of the parts that this one still waits for. */
export const listBlockers = ({ after }: Part, states: readonly PartState[]): readonly number[] =>
  after.filter((number) => !isOver(states[number - 1]));

/** The mesh asks once about each try. */
const askKeyOf = (family: Family, part: PartFacts): string =>
  `${isReopened(family, part) ? 'reopened' : 'ended'}-${part.number}-${part.work.at(-1)?.origin.id.slice(0, 8) ?? 'none'}`;

/** A person gives a part up by closing its issue, and answering the mesh's question about it with a bare `/peer`. */
export function listGivenUp(family: Family, answeredAt: number): readonly number[] {
  const wasAsked = (part: PartFacts): boolean =>
    family.entries.some(({ key, at }) => key === askKeyOf(family, part) && at <= answeredAt);
  return family.parts
    .filter((part) => stateOf(family, part) === 'ended' && part.issue?.state === 'closed' && wasAsked(part))
    .map(({ number }) => number);
}

/** The follower of a pull request stops its follow-ups. */
const stopAll = ({ parts }: Family): readonly PartsAction[] =>
  parts
    .flatMap(({ work }) => work.flatMap(({ steps, origin }) => steps.filter(({ key }) => key === origin.key)))
    .filter((step) => !isEnded(step))
    .map(({ id }) => ({ type: 'cancel', task: id, reason: reasonFor('parent-stopped') }));

/** A last pull request closes the parent by itself. */
function finish(family: Family): readonly PartsAction[] {
  const tasks = listLastTasks(family).filter(({ duplicateOf }) => duplicateOf === null);
  const task = tasks.at(-1);
  if (task === undefined && family.claimedIssues?.hasParent === false) return [{ type: 'start-last' }];
  const hasOpenPull = tasks.some(({ result }) => result?.pullRequest?.state === 'open');
  return task?.result?.nothingToDo && !hasOpenPull ? [{ type: 'finish', task }] : [];
}

function progressOf(family: Family, phase: Phase): Progress {
  const parts = family.parts.map((part) => {
    const { issue, work, pull, commit } = part;
    const known = knownOf(family, part);
    const costUsd = work.reduce((sum, piece) => sum + (piece.costUsd ?? 0), 0);
    return {
      ...known,
      ...(issue !== null && { issue: issue.number }),
      ...(work.length > 0 && { isStarted: true as const, isPaused: wasCancelledByParent(work) || undefined }),
      ...(pull !== null && (!known.isDone || pull.state === 'merged') && { pull: pull.number }),
      ...(hasReachedBase(part) && { isDone: true as const, commit: commit ?? undefined }),
      ...(costUsd > (known.costUsd ?? 0) && { costUsd }),
    };
  });
  return {
    parts,
    ...((phase === 'last' || phase === 'ended') && { isLastStarted: true }),
    ...(phase === 'ended' && { isEnded: true }),
  };
}

/** What `decideIssue` and `decidePull` know, and what they return. Everything in this folder is pure. */

import type { TaskId, WallMs } from '../../../protocol/values/ids.ts';
import type { Reason } from '../../../view/reason.ts';
import type { Blockage } from '../../blocked/blocked-issues.ts';
import { type Command, findLastModelChoice, isMergeLabel } from '../../commands/command.ts';
import type { Horizon } from '../../commands/horizon.ts';
import type { ForbiddenCommand, Timeline } from '../../commands/timeline.ts';
import type { ExpiredPull, TrackedPull } from '../../follow-up/tracked-pull.ts';
import type { PartsRole } from '../../parts/role.ts';
import type { IssueRound } from '../../tasks/rounds.ts';
import { findOpenRoundLacking } from '../../tasks/rounds.ts';

export interface PullState {
  readonly state: 'open' | 'closed' | 'merged';
  readonly endedAt: number | null;
  readonly isInFork: boolean;
  /** Why the mesh cannot push to its branch. */
  readonly pushObstacle: string | null;
  /** The bot that has opened it, if any. */
  readonly botAuthor?: string | null;
  /** Set if a colleague's mesh has opened it. Only a watch with `--only-from` can tell. */
  readonly isOfOtherMesh?: true;
}

/** Facts that cost a request. A decider asks for each by returning a `Query`. */
export interface Lookups {
  /** The issue's labels. */
  readonly labels?: readonly string[];
  /** The open issues and pull requests that the issue waits for, such as `#5`. */
  readonly blockers?: Blockage['blockers'];
  readonly cycle?: Blockage['cycle'];
  readonly exceededLimit?: string;
  /** Whether the merge of the mesh's own pull request has closed the issue last. */
  readonly isClosedByOwnMerge?: boolean;
  readonly pulls?: Readonly<Record<number, PullState>>;
}

export type Query =
  { readonly topic: 'labels' | 'blockers' | 'closer' } | { readonly topic: 'pull'; readonly pull: number };

export interface Facts extends Lookups {
  readonly number: number;
  readonly now: WallMs;
  readonly horizon: Horizon;
  /** Up to this time, a command may have been meant for another mesh. See `commands/access/restriction.ts`. */
  readonly restrictedUntil?: number;
  /** See `LocalPc`. */
  readonly replyRulesSince?: number;
  readonly timeline: Timeline;
  /** The tasks of the issue, or the follow-ups of the pull request. */
  readonly rounds: readonly IssueRound[];
}

/** See `intake/read/slots.ts`. */
export interface Slots {
  readonly taken: number;
  readonly maxOpen: number;
}

export const hasFreeSlot = (slots: Slots | undefined): boolean => slots === undefined || slots.taken < slots.maxOpen;

export interface IssueFacts extends Facts {
  readonly label: string;
  /** The commands on the issue's open pull request. The two share one timeline. */
  readonly pullCommands: readonly Command[];
  /** The follow-ups of that pull request. */
  readonly pullRounds?: readonly IssueRound[];
  /** The mesh's open pull requests for this issue: those that it follows, and those that it no longer does. */
  readonly followedPulls: readonly number[];
  readonly expiredPulls: readonly ExpiredPull[];
  readonly role: PartsRole | null;
  readonly isMeshFull: boolean;
  /** Set while a task that `rounds` leaves out is being cancelled as a duplicate. No round can start before that. */
  readonly hasPendingDuplicate?: boolean;
  /** Set while the poller looks at other things first. A label then neither starts work nor joins the queue. */
  readonly lacksTurn?: boolean;
  /** Absent if the watch has no limit, or if the issue holds a slot already. */
  readonly slots?: Slots | undefined;
  /** Set by `peer watch --backlog`, for which a label counts at any age. */
  readonly isBacklog?: boolean;
}

export interface PullFacts extends Facts {
  /** Null if somebody else has opened the pull request, or if the mesh's two weeks are over. */
  readonly own: Pick<TrackedPull, 'needsPerson'> | null;
}

/** Why the mesh does not do what a command says. `intake/perform/answer-text.ts` has the words. */
export type Answer =
  | { readonly type: 'unclear' | 'no-plan' | 'missed' | 'at-work' | 'was-closed' | 'parts-run' | 'words-for-parts' }
  | { readonly type: 'missed-correction' | 'below-mail' | 'label-removed' | 'merge-fork' | 'merge-own-checks' }
  | { readonly type: 'merge-label-misplaced' | 'merge-label-of-other-bot' | 'question-expired' }
  | { readonly type: 'model-unchanged'; readonly problem: string }
  | { readonly type: 'workflows-flag' | 'unknown-option'; readonly issue: number }
  | { readonly type: 'misspelt'; readonly command: string }
  | { readonly type: 'merge-on-issue'; readonly pull: number | null }
  | { readonly type: 'pull-is-open' | 'pull-expired' | 'plan-beside-pull'; readonly pull: number }
  | { readonly type: 'pull-ended'; readonly pull: number; readonly state: 'merged' | 'closed' }
  | { readonly type: 'parent-stopped' | 'plan-on-part'; readonly parent: number }
  /** A problem that only the attempt to start has shown. */
  | { readonly type: 'problem'; readonly problem: string };

/** The last of the open requests. The words of the `earlier` ones add up. */
export interface StartRequest extends Command {
  readonly earlier: readonly Command[];
  /** Set if the command came while a stop was still cancelling the last task, whose end is therefore later. */
  readonly isAfterStop: boolean;
  /** Set if `/peer stop` or a closing has ended the last round, even if no poll came between it and this request. */
  readonly startsAnew?: true;
}

export type Action =
  | { readonly type: 'start'; readonly command: StartRequest }
  /** Cancels the tasks from before the command, and dismisses their failures and questions. */
  | { readonly type: 'stop'; readonly command: Command }
  | { readonly type: 'record-stop'; readonly command: Command; readonly hasEffect: boolean }
  /** Sends the comment to the agent of an open task. */
  | { readonly type: 'note'; readonly command: Command; readonly task: TaskId | undefined }
  /** Moves an open task to the model that the comment chooses. */
  | { readonly type: 'change-model'; readonly command: Command; readonly task: TaskId; readonly model: string }
  /** Writes a stop or a resume into the record of the parts. */
  | { readonly type: 'steer'; readonly command: Command }
  | ({ readonly type: 'wait'; readonly command: Command } & Blockage)
  /** Writes that the issue waits for a slot. */
  | { readonly type: 'queue'; readonly command: Command; readonly maxOpen: number }
  | { readonly type: 'stop-waiting' }
  | { readonly type: 'answer'; readonly command: Command; readonly answer: Answer }
  /** These two only add a reaction. The follower of a pull request carries out an accepted command. */
  | { readonly type: 'accept'; readonly command: Command }
  | { readonly type: 'ignore'; readonly command: ForbiddenCommand };

export interface Decision {
  /** Each may be repeated, also by a second poller. */
  readonly actions: readonly Action[];
  readonly reason: Reason;
  /** Set if a label waits only for its turn, or if a request waits until a duplicate is cancelled. */
  readonly awaitsTurn?: true;
  /** Set for somebody else's pull request: when a person last asked the mesh to follow or to merge it. */
  readonly adoptedAt?: WallMs;
  /** Set for an open pull request with the merge label, which the mesh follows without a time limit. */
  readonly hasMergeLabel?: true;
}

export const isQuery = (result: object): result is Query => 'topic' in result;

export const answer = (command: Command, reply: Answer): Action => ({ type: 'answer', command, answer: reply });

/** Returns the action that sends a request to an open task, if there is one whose agent lacks it. */
export function toNote(command: Command, rounds: readonly IssueRound[]): Action | null {
  const round = findOpenRoundLacking(command, rounds);
  return round === undefined ? null : { type: 'note', command, task: round.task };
}

/** Returns what a request does to an open task: its words become a note, and then its model replaces the task's. */
export function planForOpenTask(
  command: Command,
  rounds: readonly IssueRound[],
  { timeline }: Facts,
): readonly Action[] {
  const notes = [toNote(command, rounds) ?? []].flat();
  const { task } = rounds.find(({ endedAt, requestedAt }) => endedAt === null && requestedAt < command.at) ?? {};
  const choice = task && findLastModelChoice(timeline.commands);
  if (task === undefined || choice === undefined || choice.comment !== command.comment) return notes;
  return [...notes, { type: 'change-model', command, task, model: choice.model }];
}

/** An answer that only informs would confuse after this time. A refusal always gets one. */
const maxCourtesyAgeMs = 24 * 3_600_000;

export const isRecent = ({ at }: Command, { now, horizon }: Facts): boolean =>
  at >= horizon.at && now - at <= maxCourtesyAgeMs;

/** Whether the command may still start or approve something. The merge label does not expire. */
export const isPending = (command: Command, { horizon }: Facts): boolean =>
  command.answer === undefined && (command.at >= horizon.at || isMergeLabel(command));

/** Whether the command was given while the watch had `--only-from`. A stop that ends nothing then gets no answer. */
export const wasRestrictedAt = ({ at }: Command, { restrictedUntil = 0 }: Facts): boolean => at < restrictedUntil;

export const wasOpenAt = ({ state, endedAt }: PullState, at: WallMs): boolean =>
  state === 'open' || (endedAt ?? 0) >= at;

export const factsOf = ({ by, at, source }: Command) => ({ by: by?.login ?? null, at, source });

/** The data about a pull request that every rule gets. More expensive data is loaded on demand, as facts. */
import type { PastHolds } from '../../../forge/pulls/hold.ts';
import type { MergeRefusal } from '../../../forge/pulls/merge-refusal.ts';
import type { MergeRules, QueueState, ThreadStatus } from '../../../forge/reviews.ts';
import { isSameMarker, type PullMarker } from '../../../forge/text/pull-marker.ts';
import type { Comment } from '../../../forge/tracker.ts';
import { type CommitId, type TaskId, type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { chooseNextAnswer, type NextAnswer, type Tester } from '../../../view/concerns/answers.ts';
import type { Work } from '../../../view/work.ts';
import type { Rule } from '../facts/fact.ts';
import { facts } from '../facts/table.ts';
import type { OpenPull } from '../open-pull.ts';
import type { FollowUpTask, TrackedPull } from '../tracked-pull.ts';
import type { DesiredPullState } from './desired-state.ts';
import type { Clearance } from './merge-line/arrange.ts';

/** A comment that the mesh has posted with `commentOnce`. */
export interface Notice extends Pick<Comment, 'id' | 'at'> {
  readonly marker: PullMarker;
}

/** The state of an open pull request on the forge and in the mesh, at one poll. */
export interface PullSnapshot extends DesiredPullState {
  readonly pull: OpenPull;
  readonly trackedPull: TrackedPull;
  /**
   * The follow-up tasks of the pull request. Read the tasks before `pull`. Otherwise a task could end between the two
   * reads, and the comments that it answered would look unanswered.
   */
  readonly tasks: readonly FollowUpTask[];
  /** All tasks of the pull request, with the test result of its head commit. Null if there is no task. */
  readonly work: Work | null;
  /** The PCs that might answer an open objection. */
  readonly testers?: readonly Tester[];
  /** The newest commit of the base branch. Null if that branch was deleted. */
  readonly baseTip: CommitId | null;
  readonly holds: PastHolds;
  /** The mesh's one-time comments on the pull request, oldest first. */
  readonly notices: readonly Notice[];
  /** The text of an agent's last reply in the conversation. */
  readonly lastReply?: string | undefined;
  readonly mergeRules: MergeRules;
  readonly queueState: QueueState;
  /** The logins of the participants who have write access. */
  readonly writers: ReadonlySet<string>;
  /** Whether the poller's quick test for changes (the fingerprint) notices when a CI check changes. */
  readonly areChecksInFingerprint: boolean;
  readonly isMeshFull: boolean;
  /** Set while a member of the mesh is missing. Only that member may know how a task has ended. */
  readonly knowsEndOf?: (task: TaskId) => boolean;
  /** Set while a missing member may have left a request in a claim that this PC cannot read. */
  readonly hasUnreadClaims?: boolean;
  /** Set if a person has started `peer run` for the pull request. */
  readonly isAskedNow?: true;
  /** See `LocalPc`. */
  readonly replyRulesSince?: number;
  /** False if only a person may merge this pull request. */
  readonly mayMerge: boolean;
  /** Where `--auto-merge` applies. `with-rules` means only on protected branches, as set by older versions. */
  readonly autoMerge: 'off' | 'with-rules' | 'any-branch';
  /** Whether the mesh, and not a person, seems to have turned on the forge's auto-merge or used the merge queue. */
  readonly isMergeScheduledByMesh: boolean;
  readonly clearance: Clearance;
}

/** The forge has refused to merge or update this head commit. `since` is the first refusal, and `at` is the latest. */
export interface Refusal {
  readonly action: 'merge' | 'update-branch';
  readonly head: CommitId;
  readonly since: WallMs;
  readonly at: WallMs;
  readonly cause: MergeRefusal | null;
}

/** What this PC has seen and done in earlier polls of the pull request. */
export interface PollMemory {
  readonly lastSeen?: Pick<OpenPull, 'head' | 'base'>;
  readonly headSeenAt: WallMs;
  /** Since when the merge has been waiting for an answer of the forge. */
  readonly pendingSince?: WallMs | undefined;
  /** When a poller first saw that the head commit has a conflict. */
  readonly conflictSeenAt?: WallMs | undefined;
  readonly refusal?: Refusal;
  readonly performedActions: readonly { readonly id: string; readonly at: WallMs; readonly outcome: string }[];
}

export const emptyMemory: PollMemory = { headSeenAt: wallMs(0), performedActions: [] };

export function recordPoll(memory: PollMemory, { pull, trackedPull }: PullSnapshot, now: WallMs): PollMemory {
  const { head, base, isMergeable } = pull;
  const { lastStatus } = trackedPull;
  const isSameHead = memory.lastSeen?.head === head;
  const toldConflictAt = lastStatus?.head === head ? lastStatus.wait?.[0] : undefined;
  const knownConflictAt = toldConflictAt ?? (isSameHead ? memory.conflictSeenAt : undefined);
  return {
    ...memory,
    lastSeen: { head, base },
    headSeenAt: isSameHead ? memory.headSeenAt : now,
    conflictSeenAt: isMergeable ? undefined : (knownConflictAt ?? (isMergeable === false ? now : undefined)),
  };
}

export interface PollInput extends PullSnapshot, PollMemory {
  readonly now: WallMs;
}

export interface PlanInput extends PollInput {
  /** Which review threads are resolved. Null if there are no threads, or if the token cannot read their state. */
  readonly threads: ThreadStatus | null;
}

/** Adds which review threads are resolved. `recent` allows a cached value up to 5 minutes old, `current` does not. */
export function* withThreads(input: PollInput, age: 'recent' | 'current' = 'recent'): Rule<PlanInput> {
  return { ...input, threads: input.pull.comments.length === 0 ? null : yield* facts.threads(age) };
}

export const findNotice = ({ notices }: PullSnapshot, marker: PullMarker): Notice | undefined =>
  notices.find((notice) => isSameMarker(notice.marker, marker));

/** Null if no objection is open. */
export const nextAnswerOf = ({ work, testers = [] }: PullSnapshot): NextAnswer | null =>
  chooseNextAnswer(work, testers);

export const hasOpenTask = ({ tasks }: PullSnapshot): boolean => tasks.some(({ hasEnded }) => !hasEnded);

import { inlineCode } from '../../../base/lines.ts';
import type { Hold, PastHolds } from '../../../forge/hold.ts';
import type { MergeRefusal } from '../../../forge/merge-refusal.ts';
import type {
  MergeRules,
  PullCheck,
  PullReset,
  Push,
  QueueRemoval,
  QueueState,
  RuleState,
  ThreadStatus,
} from '../../../forge/reviews.ts';
import type { VerdictSection } from '../../../forge/text/description.ts';
import type { Comment } from '../../../forge/tracker.ts';
import type { CommitId, TaskKey, WallMs } from '../../../protocol/values/ids.ts';
import type { Note } from '../../../protocol/values/notes.ts';
import type { Work } from '../../../view/work.ts';
import type { Command } from '../../commands/command.ts';
import type { FailedCheck, OpenPull } from '../open-pull.ts';
import type { FollowUpDraft, FollowUpTask, TrackedPull } from '../pull-mesh.ts';
import type { PullWish } from './wish.ts';

/** A comment that the mesh has posted with `commentOnce`, in any version. `topic` is its `dedupeKey`. */
export interface Notice extends Pick<Comment, 'id' | 'at'> {
  readonly topic: string;
}

/** The state of an open pull request on the forge and in the mesh, at one poll. */
export interface PullSnapshot extends PullWish {
  readonly pull: OpenPull;
  readonly trackedPull: TrackedPull;
  /**
   * The follow-up tasks of the pull request. Read the tasks before `pull`. Otherwise a task could end between the two
   * reads, and the comments that it answered would look unanswered.
   */
  readonly tasks: readonly FollowUpTask[];
  /** The piece of work, with the verdict of `pull.head`. Null if the mesh has no task on the pull request. */
  readonly work: Work | null;
  /** Null if the base branch is gone. */
  readonly baseTip: CommitId | null;
  readonly holds: PastHolds;
  /** Oldest first. */
  readonly notices: readonly Notice[];
  /** The text of an agent's last reply in the conversation. */
  readonly lastReply?: string | undefined;
  readonly mergeRules: MergeRules;
  readonly queueState: QueueState;
  /** The logins of the participants who have write access. */
  readonly writers: ReadonlySet<string>;
  /** Whether the pull request's fingerprint, which is used to detect changes, covers its checks. */
  readonly areChecksInFingerprint: boolean;
  /** Whether the mesh has reached its limit of open tasks. */
  readonly isMeshFull: boolean;
  /** When this PC was updated from a version before 0.3.0. */
  readonly updatedAt?: number | undefined;
  /** False if only a person may merge this pull request. */
  readonly mayMerge: boolean;
  /** Where `--auto-merge` applies. See `anyBranch` in `protocol/watch.ts`. */
  readonly autoMerge: 'off' | 'with-rules' | 'any-branch';
  /** Whether auto-merge or the place in the merge queue seems to be the mesh's doing. */
  readonly hasOwnOrder: boolean;
  /** Whether another pull request is about to be merged, which would make a new verdict old again. */
  readonly isAnotherPullNext: boolean;
}

/** Results of the queries that are too expensive to run at every poll, by topic. */
export interface PullQueryResults {
  readonly rules: RuleState;
  /** The code owners whose review is missing. */
  readonly owners: readonly string[];
  /** The state of the review threads. Null if the token cannot read them. */
  readonly conversations: ThreadStatus | null;
  /** The last removal from the merge queue, with the checks of the commit that the queue tested. */
  readonly removal: (QueueRemoval & { readonly checks: readonly PullCheck[] }) | null;
  /** The checks on the tip of the base branch. */
  readonly baseChecks: readonly PullCheck[];
  /** The checks on the merge base of the head and the base branch. */
  readonly mergeBaseChecks: readonly PullCheck[];
  /** The checks of the merge base, or of its nearest ancestor on which any has run. */
  readonly recentBaseChecks: readonly PullCheck[];
  /** The checks that have failed on one of `PullQuery.commits`, but not on that commit's merge base. */
  readonly earlierFailures: readonly PullCheck[];
  /** The first of `PullQuery.commits` that has any checks. */
  readonly earlierChecks: { readonly commit: CommitId; readonly checks: readonly PullCheck[] } | null;
  readonly pushes: readonly Push[] | null;
  /** Maps each clean merge of the base to its first parent. Null if git has failed. */
  readonly cleanMerges: ReadonlyMap<CommitId, CommitId> | null;
  /** Whether the pull request changes the file that decides what verifies a change. */
  readonly editsChecksFile: boolean;
  readonly lastReset: PullReset | null;
  /** What the repairs in `PullQuery.commits` have done to the approved commit, which comes first in that list. */
  readonly approvedChange:
    | { readonly type: 'kept' }
    | { readonly type: 'undone'; readonly path: string }
    | { readonly type: 'unknown'; readonly isTransient: boolean };
  /** A merged pull request from the same branch that has made the same change. `unknown` is worth another try. */
  readonly sameUpdate: number | 'unknown' | 'not-comparable' | null;
  readonly isHeadLongLived: boolean;
  /** The merged or closed pull request from the base branch. Null if there is an open one, or the branch is long-lived. */
  readonly endedBasePull: number | null;
  /** Failure details for the checks in `PullQuery.checks`. */
  readonly failures: readonly FailedCheck[];
}

export interface PullQuery {
  readonly type: 'ask';
  readonly topic: keyof PullQueryResults;
  /** The cached result is stale once this value changes. */
  readonly cacheKey: string;
  /** The checks to fetch details for. Used only by the topic `failures`. */
  readonly checks?: readonly PullCheck[];
  readonly commits?: readonly CommitId[];
}

/**
 * A side effect on the forge or the mesh. Actions are deduplicated by `id`. `say` posts a comment.
 */
export type PullAction = { readonly id: string } & (
  | { readonly type: 'say'; readonly text: string }
  | { readonly type: 'record-stop'; readonly stop: Command }
  | { readonly type: 'warn'; readonly problem: string }
  | { readonly type: 'submit'; readonly draft: FollowUpDraft }
  | { readonly type: 'cancel'; readonly reason: string; readonly key?: string }
  | { readonly type: 'tell'; readonly key: TaskKey; readonly note: Note }
  | { readonly type: 'rerun'; readonly checks: readonly PullCheck[] }
  | { readonly type: 'retitle'; readonly title: string }
  | { readonly type: 'merge' }
  | { readonly type: 'take-back'; readonly order: 'auto-merge' | 'queue'; readonly text: string }
  | { readonly type: 'update-branch' }
  | { readonly type: 'hold'; readonly hold: Hold }
  | { readonly type: 'ready' }
  | { readonly type: 'describe'; readonly section: VerdictSection }
  | { readonly type: 'show-result'; readonly section: VerdictSection }
);

/**
 * `changed`: the action made the snapshot stale. `later`: the action was not performed, and the next poll retries it.
 */
export type ActionResult = 'done' | 'changed' | 'later';

/**
 * The planner's next step. `wait` and `rest` both end the poll. `wait`: plan again at the next poll. `rest`: the pull
 * request is idle until something changes on the forge or in the mesh.
 */
export type PullStep = PullAction | PullQuery | { readonly type: 'wait' } | { readonly type: 'rest' };

export const waitStep: PullStep = { type: 'wait' };

interface CachedResult<T> {
  readonly cacheKey: string;
  readonly pollNumber: number;
  readonly fetchedAt: WallMs;
  readonly value: T;
}

/**
 * The poller's cache for one pull request. Losing the cache only causes extra requests: comments are deduplicated by
 * their hidden markers, and tasks by their keys.
 */
export interface PullCache {
  readonly pollCount: number;
  /** The base branch that the results are about. */
  readonly base?: string;
  /** The head commit, and when it was first seen. */
  readonly head: { readonly commit: string; readonly since: WallMs } | null;
  /** When this PC first saw that the head has a conflict. */
  readonly conflictSince?: WallMs | undefined;
  readonly queryResults: { readonly [Topic in keyof PullQueryResults]?: CachedResult<PullQueryResults[Topic]> };
  /** The forge has not merged or updated this head, first at `since` and last `at`. It may have given no reason. */
  readonly refusal?: {
    readonly head: CommitId;
    readonly since: WallMs;
    readonly at: WallMs;
    readonly cause: MergeRefusal | null;
  };
  readonly performedActions: readonly { readonly id: string; readonly at: WallMs; readonly outcome: ActionResult }[];
}

export const emptyPullCache: PullCache = { pollCount: 0, head: null, queryResults: {}, performedActions: [] };

/**
 * Maximum length of `performedActions`. The limit is far above the number of actions in one poll, or in all follow-ups
 * of a pull request.
 */
const maxRecordedActions = 1_000;

export const recordPoll = (
  cache: PullCache,
  { head: commit, base, isMergeable }: OpenPull,
  now: WallMs,
): PullCache => ({
  ...cache,
  base,
  queryResults: cache.base === base ? cache.queryResults : {},
  pollCount: cache.pollCount + 1,
  conflictSince:
    (cache.head?.commit === commit && isMergeable !== true ? cache.conflictSince : undefined) ??
    (isMergeable === false ? now : undefined),
  head: cache.head?.commit === commit ? cache.head : { commit, since: now },
});

/** Drops the results that can change while the pull request stays the same, so that a merge rests on none of them. */
export function withoutVolatileResults(cache: PullCache): PullCache {
  const { rules, baseChecks, earlierFailures, lastReset, endedBasePull, ...queryResults } = cache.queryResults;
  return { ...cache, queryResults };
}

export function recordQueryResult(
  cache: PullCache,
  { topic, cacheKey }: PullQuery,
  value: unknown,
  at: WallMs,
): PullCache {
  const result: CachedResult<unknown> = { cacheKey, pollNumber: cache.pollCount, fetchedAt: at, value };
  return { ...cache, queryResults: { ...cache.queryResults, [topic]: result } };
}

export const recordAction = (cache: PullCache, { id }: PullAction, outcome: ActionResult, at: WallMs): PullCache =>
  outcome === 'later'
    ? cache
    : { ...cache, performedActions: [...cache.performedActions, { id, at, outcome }].slice(-maxRecordedActions) };

export const recordRefusal = (cache: PullCache, head: CommitId, cause: MergeRefusal | null, at: WallMs): PullCache => ({
  ...cache,
  refusal: { head, cause, at, since: cache.refusal?.head === head ? cache.refusal.since : at },
});

export interface PlanInput extends PullSnapshot {
  readonly cache: PullCache;
  readonly now: WallMs;
}

export const unlessPerformed = ({ cache }: PlanInput, action: PullAction): PullAction | null =>
  cache.performedActions.some(({ id }) => id === action.id) ? null : action;

/**
 * Returns an action that posts a comment, or null if the comment was already posted. `dedupeKey` goes into a hidden
 * marker in the comment, so it must not change between releases.
 */
export const commentOnce = (input: PlanInput, dedupeKey: string, text: string): PullAction | null =>
  unlessPerformed(input, { type: 'say', id: dedupeKey, text });

/**
 * Returns a query, or null if the cached result is fresh. A fresh result has the same `cacheKey`, and is from this poll
 * or younger than `maxAgeMs`.
 */
export function queryIfStale(
  { cache, now }: PlanInput,
  topic: keyof PullQueryResults,
  cacheKey: string,
  maxAgeMs: number,
  about: Pick<PullQuery, 'checks' | 'commits'> = {},
): PullQuery | null {
  const cached = cache.queryResults[topic];
  const isFresh =
    cached?.cacheKey === cacheKey && (cached.pollNumber === cache.pollCount || now - cached.fetchedAt < maxAgeMs);
  return isFresh ? null : { type: 'ask', topic, cacheKey, ...about };
}

export const formatCodeSpans = (names: readonly string[]): string =>
  names.map((name) => inlineCode(name, 1_000)).join(', ');

import type { WallMs } from '../../../protocol/values/ids.ts';
import type { MergeRules } from '../../api/branch-rules.ts';
import type { MergeQueueRemoval, QueueState } from '../merge-queue.ts';
import type { FailedCheck, OpenPull, PullCheck } from '../open-pull.ts';
import type { FollowUpDraft, FollowUpTask, TrackedPull } from '../pull-mesh.ts';
import type { ReviewThreadStatus } from '../resolved-threads.ts';

/** The state of an open pull request on GitHub and in the mesh, at one poll. */
export interface PullSnapshot {
  readonly pull: OpenPull;
  readonly own: TrackedPull;
  /**
   * Must be read before `pull`. Otherwise a task could end between the two reads, and comments that it answered would
   * look unanswered.
   */
  readonly tasks: readonly FollowUpTask[];
  /** The merge rules of the base branch. */
  readonly rules: MergeRules;
  readonly queue: QueueState;
  /** The participants who have write access. */
  readonly writers: ReadonlySet<string>;
  /** Whether this login can read all checks. */
  readonly canReadAllChecks: boolean;
  /** Whether the overview reflects changes to the checks. */
  readonly areChecksTracked: boolean;
  readonly isStopped: boolean;
  /** When a user last resumed the work after a stop. */
  readonly continuedAt: WallMs | null;
  /** Whether the mesh has reached its limit of open tasks. */
  readonly isFull: boolean;
  readonly mayMerge: boolean;
  /** Whether another pull request is about to be merged, which would make this branch outdated again. */
  readonly isAnotherPullNext: boolean;
}

/** Results of the queries that are too expensive to run at every poll, by topic. */
export interface PullQueryResults {
  /** The code owners whose review is missing. */
  readonly owners: readonly string[];
  /** The state of the review threads. Null if this login cannot read them. */
  readonly conversations: ReviewThreadStatus | null;
  /** The last removal from the merge queue, with the checks of the commit that the queue tested. */
  readonly removal: (MergeQueueRemoval & { readonly checks: readonly PullCheck[] }) | null;
  readonly baseChecks: readonly PullCheck[];
  /** Failure details for the query's `checks`. */
  readonly failures: readonly FailedCheck[];
}

export interface PullQuery {
  readonly type: 'ask';
  readonly topic: keyof PullQueryResults;
  /** A cache key. The cached result is stale once this value changes. */
  readonly version: string;
  readonly checks: readonly PullCheck[];
}

/** A side effect on GitHub or the mesh. Each `id` is performed only once. */
export type PullAction = { readonly id: string } & (
  | { readonly type: 'say'; readonly text: string }
  | { readonly type: 'warn'; readonly problem: string }
  | { readonly type: 'submit'; readonly draft: FollowUpDraft }
  | { readonly type: 'cancel'; readonly reason: string }
  | { readonly type: 'rerun'; readonly checks: readonly PullCheck[] }
  | { readonly type: 'retitle'; readonly title: string }
  | { readonly type: 'auto-merge'; readonly isRepaired: boolean }
  | { readonly type: 'update-branch' }
);

/**
 * `changed`: the action made the snapshot stale. `later`: the action was not performed, and the next poll retries it.
 */
export type ActionResult = 'done' | 'changed' | 'later';

/**
 * `rest`: the plan changes only if something changes on GitHub or in the mesh. `wait`: the plan may also change over
 * time.
 */
export type PullStep = PullAction | PullQuery | { readonly type: 'wait' } | { readonly type: 'rest' };

export const waitStep: PullStep = { type: 'wait' };

interface CachedResult<T> {
  readonly version: string;
  readonly poll: number;
  readonly at: WallMs;
  readonly value: T;
}

/**
 * The poller's cache for one pull request. The cache only saves requests. Comments have markers and tasks have keys, so
 * losing the cache causes no visible duplicates.
 */
export interface PullCache {
  /** The number of polls so far. */
  readonly poll: number;
  /** The head commit, and when it was first seen. */
  readonly head: { readonly commit: string; readonly since: WallMs } | null;
  readonly answers: { readonly [Topic in keyof PullQueryResults]?: CachedResult<PullQueryResults[Topic]> };
  readonly done: readonly { readonly id: string; readonly at: WallMs; readonly outcome: ActionResult }[];
}

export const emptyPullCache: PullCache = { poll: 0, head: null, answers: {}, done: [] };

/** Far more actions than one poll performs or twenty follow-ups need. */
const maxRecordedActions = 1_000;

export const recordPoll = (memory: PullCache, { head: commit }: OpenPull, now: WallMs): PullCache => ({
  ...memory,
  poll: memory.poll + 1,
  head: memory.head?.commit === commit ? memory.head : { commit, since: now },
});

export const recordQueryResult = (
  memory: PullCache,
  { topic, version }: PullQuery,
  value: unknown,
  at: WallMs,
): PullCache => ({
  ...memory,
  answers: { ...memory.answers, [topic]: { version, poll: memory.poll, at, value } },
});

export const recordAction = (memory: PullCache, { id }: PullAction, outcome: ActionResult, at: WallMs): PullCache =>
  outcome === 'later' ? memory : { ...memory, done: [...memory.done, { id, at, outcome }].slice(-maxRecordedActions) };

/** The input of all planning functions. */
export interface PlanInput extends PullSnapshot {
  readonly memory: PullCache;
  readonly now: WallMs;
}

/** Returns the action, or null if it was already performed. */
export const unlessPerformed = ({ memory }: PlanInput, action: PullAction): PullAction | null =>
  memory.done.some(({ id }) => id === action.id) ? null : action;

/**
 * Returns an action that posts a comment, or null if the comment was already posted. `event` is part of the comment's
 * marker, so it must stay stable across versions.
 */
export const commentOnce = (input: PlanInput, event: string, text: string): PullAction | null =>
  unlessPerformed(input, { type: 'say', id: event, text });

/**
 * Returns a query, or null if the cache has a result for this `version` that is from this poll or younger than
 * `maxAgeMs`.
 */
export function queryIfStale(
  { memory, now }: PlanInput,
  topic: keyof PullQueryResults,
  version: string,
  maxAgeMs: number,
  checks: readonly PullCheck[] = [],
): PullQuery | null {
  const cached = memory.answers[topic];
  const isValid = cached?.version === version && (cached.poll === memory.poll || now - cached.at < maxAgeMs);
  return isValid ? null : { type: 'ask', topic, version, checks };
}

/** Formats names as a comma-separated list of Markdown code spans. */
export const formatCodeSpans = (names: readonly string[]): string =>
  names.map((name) => `\`${name.replaceAll('`', "'")}\``).join(', ');

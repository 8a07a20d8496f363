import type { Fork } from '../protocol/task/source.ts';
import { type CommitId, type WallMs, wallMs } from '../protocol/values/ids.ts';
import type { LineCounts } from '../protocol/values/schemas.ts';

export interface Pull {
  readonly number: number;
  /** Without a prefix that only marks a draft. */
  readonly title: string;
  readonly body: string;
  readonly url: string;
  readonly author: string;
  readonly state: 'open' | 'closed' | 'merged';
  readonly openedAt: WallMs;
  readonly endedAt: WallMs | null;
  readonly mergedBy: string | null;
  /** The name of the head branch, in whichever repository it is. */
  readonly branch: string;
  readonly head: CommitId;
  readonly base: string;
  /** Null if the branch is in the repository itself. `pushedAt` is never before the last push to the branch. */
  readonly fork: (Fork & { readonly pushedAt: WallMs; readonly isWritable: boolean }) | 'deleted' | null;
  readonly isDraft: boolean;
  readonly labels: readonly string[];
  /** The login that has told the forge to merge by itself. The mesh never does, but its older versions did. */
  readonly autoMergeBy: string | null;
  /** False only for a conflict. Null while the forge is computing it: the poller then asks again at every poll. */
  readonly isMergeable: boolean | null;
  /** Set if `isMergeable` is null only because the forge reports a conflict and its search for one alike. */
  readonly mayConflict?: true;
  /** Whether the branch is behind a base that requires up-to-date branches. */
  readonly isBehind: boolean;
  readonly isEmpty: boolean;
  /** Absent in a list of pull requests, and before Gitea 1.22. */
  readonly size?: LineCounts;
  /** If it is 0, nobody is asked for a review. Gitea also counts those who have answered. */
  readonly pendingReviewerCount: number;
}

/** Both forges name the counts alike. */
export const toSizeField = ({
  additions,
  deletions,
}: Partial<Record<'additions' | 'deletions', number | undefined>>): Pick<Pull, 'size'> =>
  additions === undefined || deletions === undefined ? {} : { size: [additions, deletions] };

export type CheckedHead = Pick<Pull, 'head' | 'base'> & { readonly checks: readonly PullCheck[] };

export type NewPull = Pick<Pull, 'branch' | 'base' | 'title' | 'body' | 'isDraft'>;

export interface Review {
  readonly id: number;
  readonly by: string;
  /** Without its line comments. */
  readonly body: string;
  readonly at: WallMs;
  readonly verdict: 'approved' | 'changes-requested' | 'commented' | 'dismissed';
  /** The head that was reviewed. */
  readonly commit?: string | undefined;
}

/** A person or a team is asked for a review, and has not given it since. */
export interface ReviewRequest {
  /** A login, or a team such as `acme/web`. */
  readonly name: string;
  readonly at: WallMs;
}

/** Returns the latest decision of each reviewer. */
export const latestDecisions = (reviews: readonly Review[]): readonly Review[] => [
  ...new Map(reviews.filter(({ verdict }) => verdict !== 'commented').map((review) => [review.by, review])).values(),
];

/** Combines the latest decision of each reviewer. */
export function reviewDecisionOf(reviews: readonly Review[]): 'approved' | 'changes-requested' | null {
  const latest = latestDecisions(reviews).map(({ verdict }) => verdict);
  return (['changes-requested', 'approved'] as const).find((verdict) => latest.includes(verdict)) ?? null;
}

export const countApprovals = (reviews: readonly Review[]): number =>
  latestDecisions(reviews).filter(({ verdict }) => verdict === 'approved').length;

export interface LineComment {
  readonly id: number;
  /** The id of the thread's first comment, which may be this comment. */
  readonly thread: number;
  /** The id of the review that the comment was submitted with. */
  readonly reviewId?: number | undefined;
  readonly by: string;
  readonly body: string;
  readonly at: WallMs;
  readonly editedAt: WallMs;
  /** Set if it was written before its review was submitted. */
  readonly draftedAt?: WallMs;
  /** The head on which it was written. */
  readonly commit?: string | undefined;
  readonly path: string;
  /** The position in the file, such as `lines 3 to 5`. */
  readonly position: string;
  /** The diff hunk, which ends at the commented line. */
  readonly hunk: string;
  /** See `known-comments.ts`. */
  readonly isUnconfirmed?: true;
}

/**
 * A forge dates a line comment when it is drafted, but nobody sees it until its review is submitted. Returns the comments
 * with the times of their reviews, oldest first.
 */
export function withReviewTimes(comments: readonly LineComment[], reviews: readonly Review[]): readonly LineComment[] {
  const times = new Map<number | undefined, WallMs>(reviews.map(({ id, at }) => [id, at]));
  return comments
    .map((comment) => {
      const at = wallMs(Math.max(comment.at, times.get(comment.reviewId) ?? 0));
      return {
        ...comment,
        at,
        editedAt: wallMs(Math.max(at, comment.editedAt)),
        ...(at > comment.at && { draftedAt: comment.at }),
      };
    })
    .sort((a, b) => a.at - b.at || a.id - b.id);
}

export interface ThreadStatus {
  readonly resolvedThreadIds: ReadonlySet<number>;
  readonly openCount: number;
  /** Whether an open thread blocks the merge, by a rule that `MergeRules` cannot show. */
  readonly isResolutionRequired: boolean;
}

/** Counts the unresolved threads that block the merge. Returns 0 if the base branch does not require resolved threads. */
export const countBlockingThreads = (threads: ThreadStatus | null, rules: MergeRules): number =>
  threads !== null && (rules.requiresResolvedThreads || threads.isResolutionRequired) ? threads.openCount : 0;

export interface PullCheck {
  readonly name: string;
  /** `waiting`: it needs a user's action to continue. `stopped`: it ended without a result, for example cancelled. */
  readonly state: 'running' | 'waiting' | 'passed' | 'failed' | 'stopped';
  readonly url: string | null;
  /** The id of the job in the forge's own CI. Null for another service. */
  readonly jobId: number | null;
  /** The id under which the forge has annotations for the check. Null if there are none. */
  readonly annotatedRunId: number | null;
  readonly outputText: string;
  /** Set if nobody can tell `running` from `waiting`, as for a commit status. The time of its last update. */
  readonly pendingSince?: WallMs;
  /** When the check last started or reported. Absent if it has not started. */
  readonly heardAt?: WallMs;
  /** The check counts as `passed`, but did not run. */
  readonly isSkipped?: true;
  /** The check is `stopped` because it was cancelled. */
  readonly isCancelled?: true;
  /** Set for a job or a run of a workflow, on a forge that lists its unfinished runs as checks. */
  readonly workflowId?: number;
  /** The name of the workflow, for a job or a run of the forge's own CI. */
  readonly workflowName?: string;
  /**
   * Set for a workflow run that waits for an `approval`, has failed outside its jobs, or was `cancelled` outside them, and
   * for a job with an `outage`.
   */
  readonly obstacle?: 'approval' | 'startup' | 'cancelled' | 'outage';
  /** Set for a job that the forge's CI could not set up, or whose runner it has lost. `attempt` counts from 1. */
  readonly outage?: { readonly attempt: number; readonly endedAt: WallMs };
  /**
   * The check with that obstacle says nothing about the commit: it waits for approval, has met an outage, or has ended
   * without any job. The forge does not say whether an invalid file or a policy has kept a run from starting.
   */
  readonly hasNoResult?: true;
  /** The account that has set a commit status. GitHub's combined status does not name it. */
  readonly setBy?: string;
  /** The check belongs to a review and not to CI. See `counted-checks.ts`. */
  readonly isAuxiliary?: true;
}

/** Gitea names a job after its event too, which on the base branch is another one: `CI / test (push)`. */
export function isSameCheck(a: PullCheck, b: PullCheck): boolean {
  const [first, second] = [a, b].map(({ name }) => name.replace(/ \((?:push|pull_request)\)$/, ''));
  const isOtherWorkflow = a.workflowId !== undefined && b.workflowId !== undefined && a.workflowId !== b.workflowId;
  return first === second && !isOtherWorkflow;
}

/** A cancelled check, or one that waits for approval, says nothing about the commit. */
export const hasFailed = ({ state, isCancelled, obstacle = 'startup' }: PullCheck): boolean =>
  state === 'failed' || (state === 'stopped' && !isCancelled && obstacle === 'startup');

/**
 * Whether the commit that has `checks` fails `failure` in the same way. It does not if the check has also passed there,
 * for example on a push, and has failed only in a nightly run.
 */
export function failsAlike(checks: readonly PullCheck[], failure: PullCheck): boolean {
  const same = checks.filter((check) => isSameCheck(check, failure) && !check.isSkipped);
  const isAlike = (check: PullCheck): boolean => hasFailed(check) && check.state === failure.state;
  return hasFailed(failure) && same.some(isAlike) && !same.some(({ state }) => state === 'passed');
}

/**
 * Drops each cancelled check whose twin on the same commit has a result or is still running: the twin decides. A
 * workflow that runs for both `push` and `pull_request` often cancels one of its two runs.
 */
export function withoutCancelledTwins(checks: readonly PullCheck[]): readonly PullCheck[] {
  const isReplacedBy = (cancelled: PullCheck, other: PullCheck): boolean => {
    if (other.workflowId !== cancelled.workflowId) return false;
    // The twin of a job may not exist yet while its workflow runs.
    if (other.state === 'running') return other.workflowId !== undefined || isSameCheck(cancelled, other);
    return (
      ['passed', 'failed'].includes(other.state) &&
      !other.isSkipped &&
      (isSameCheck(cancelled, other) || isMatrixOf(cancelled, other))
    );
  };
  return checks.filter((check) => !check.isCancelled || !checks.some((other) => isReplacedBy(check, other)));
}

/** A matrix job that never started has its unexpanded name: `test` or `test (${{ matrix.node }})` for `test (20)`. */
function isMatrixOf(matrix: PullCheck, job: PullCheck): boolean {
  const [prefix = '', expression] = matrix.name.split('${{');
  const start = expression === undefined ? `${prefix} (` : prefix;
  return matrix.workflowId !== undefined && start !== '' && job.name.startsWith(start);
}

export type CheckAddress = Pick<PullCheck, 'url' | 'jobId' | 'annotatedRunId'>;

export interface FailureDetails {
  /** The name of the step that failed. */
  readonly step: string | null;
  /** That step's log, shortened around its failures: see `text/step-log.ts`. */
  readonly log: string | null;
  /** Such as `a.ts:3: unused variable`. */
  readonly annotations: readonly string[];
  /** True for a job in which no step ran. */
  readonly hasNoSteps?: boolean;
  /** True if a step after `step` has failed too. */
  readonly hasLaterFailure?: boolean;
}

export interface MergeRules {
  /** The names of the checks that must pass. */
  readonly requiredChecks: ReadonlySet<string>;
  /** Every check that matches one of these must pass too. */
  readonly requiredPatterns?: readonly RegExp[];
  readonly requiresResolvedThreads: boolean;
}

/** Shows cheaply whether a pull request has changed. The poller does not read an idle one while `value` is the same. */
export interface PullFingerprint {
  readonly state: Pull['state'];
  readonly head: CommitId;
  /** The tip of the base branch. `value` does not include it. */
  readonly baseTip: string | null;
  /** JSON that is the same on every PC. It changes with the head, a comment, a review or a conflict. */
  readonly value: unknown;
  /** Whether `value` also changes with the checks, if only minutes later. If not, only passed checks let it be idle. */
  readonly coversChecks: boolean;
}

/** `removed`: the queue itself has removed the pull request, in the event with this id. `withdrawn`: a login has. */
export type QueueState =
  | { readonly type: 'none' }
  | { readonly type: 'queued'; readonly by: string; readonly at: WallMs }
  | { readonly type: 'removed' | 'withdrawn'; readonly eventId: number; readonly at: WallMs };

/** What the base branch's rules say about a pull request, apart from `isBehind`. */
export interface RuleState {
  /** Whether they demand a review, only checks, or neither. */
  readonly demand: 'review' | 'checks' | 'nothing';
  /** They still want a `review`, `ci`, or something else (`rules`). `forge`: ask again. Null if they are met. */
  readonly wait: 'review' | 'ci' | 'rules' | 'forge' | null;
}

/** Something that has happened to a pull request. */
export interface TimelineEvent {
  /** In whole seconds. */
  readonly at: WallMs;
  /** Its place among the ids of comments, on a forge that numbers both in one sequence. */
  readonly sequence?: number;
}

/** `commit` became the tip of a branch, at `at` or a little earlier. */
export interface Push extends TimelineEvent {
  readonly commit: CommitId;
  /** The account that has pushed. Unlike a commit's author, it cannot be forged. Absent if the forge does not say. */
  readonly by?: string;
  /** The push has created the branch, or was a force push. */
  readonly replacesBranch?: boolean;
}

/** A commit of a pull request's base branch, or its first digits. */
export interface EarlierBase {
  readonly base: string;
  /** When the pull request had that branch as its base. Absent if it is the present base branch. */
  readonly at?: number;
}

/** The pull request was reopened, or got another base branch. */
export interface PullReset extends TimelineEvent {
  readonly type: 'reopened' | 'retargeted';
}

export interface QueueRemoval {
  /** The forge's code, such as `failed_checks` or `merge_conflict`. */
  readonly reason: string;
  /** The pull request merged with its base and with the entries ahead of it. */
  readonly testedCommit: CommitId | null;
}

export interface CommitChecks {
  /** The latest run of each check, and each workflow run whose state its jobs do not show. */
  readonly checks: readonly PullCheck[];
  /** False if this login may not read some kinds of checks. */
  readonly isComplete: boolean;
}

/** Whether a list of pull requests, newest first, has all that `listPullsBy` promises. */
export const reachesBack = (pulls: readonly Pull[], author: string, since: number): boolean =>
  (pulls.at(-1)?.openedAt ?? 0) < since &&
  (pulls.length >= 1_000 || pulls.filter((pull) => pull.author === author).length >= 100);

/** A repository's pull requests. See `server.ts` for the rules of all methods. */
export interface Reviews {
  /** Throws `not-found` if the number is not that of a pull request. */
  fetchPull(number: number): Promise<Pull>;
  /**
   * Lists the pull requests from this branch of the repository itself, in any state and to any base, newest first.
   * Unless `isThorough`, it may miss those that ended long ago.
   */
  listPullsFrom(branch: string, isThorough?: boolean): Promise<readonly Pull[]>;
  /**
   * Lists an account's pull requests from branches of the repository itself, in any state, newest first: all that were
   * opened since that time, and at least its newest 100 among the repository's newest 1,000.
   */
  listPullsBy(author: string, since?: number): Promise<readonly Pull[]>;
  /** Lists the open pull requests from branches of the repository itself. */
  listOpenPulls(): Promise<readonly Pull[]>;
  /** Counts the merged ones among the last few closed pull requests into this branch. */
  countMergesInto(branch: string): Promise<number>;
  listCommitMessages(pull: number): Promise<readonly string[]>;
  /** Lists the pushes to a pull request's branch, oldest first. It may lag. Null if the forge does not say. */
  listPushes(pull: Pick<Pull, 'number' | 'branch' | 'openedAt'>): Promise<readonly Push[] | null>;
  /** Lists commits that the base branch has had, and that a force push may have removed. Oldest first. */
  listEarlierBases(pull: Pick<Pull, 'number' | 'base'>): Promise<readonly EarlierBase[]>;
  /** With `type`, finds the last one of that type. */
  findLastReset(pull: number, type?: PullReset['type']): Promise<PullReset | null>;
  /** Lists submitted reviews, oldest first. A pending review and its line comments are never listed. */
  listReviews(pull: number): Promise<readonly Review[]>;
  /** Oldest first. Each has the time at which its review was submitted. */
  listLineComments(pull: number): Promise<readonly LineComment[]>;
  fetchThreadStatus(pull: number): Promise<ThreadStatus>;
  listChecks(commit: CommitId): Promise<CommitChecks>;
  /** Call it if the head has no checks. Returns whether it may have had some, which the forge has deleted for their age. */
  haveChecksExpired?(pull: Pick<Pull, 'number' | 'branch' | 'base' | 'head' | 'openedAt'>): Promise<boolean>;
  fetchFailureDetails(check: CheckAddress, maxLogLength?: number): Promise<FailureDetails>;
  fetchMergeRules(base: string): Promise<MergeRules>;
  /**
   * Called at every poll. The poller reads each pull request that is missing from the result, with about eight
   * requests. If `isMerging`, the fingerprints also cover `isBehind`.
   */
  fetchFingerprints(pulls: readonly number[], isMerging: boolean): Promise<ReadonlyMap<number, PullFingerprint>>;
  /** Makes the next fingerprint cover this commit's latest checks, on a forge where it may lag. */
  invalidateChecks?(commit: string): void;
  /** Makes the next requests ask again for the features that the repository lacked, such as rulesets. */
  forgetAbsences?(): void;
  /** Throws `invalid` if the same branches have an open pull request. `git/refusal.ts` classifies other refusals. */
  createPull(pull: NewPull): Promise<Pull>;
  markDraft(pull: number): Promise<void>;
  /** Ends a draft, unless a user has made it one. A change to a draft up to `heldAt` is the mesh's own. */
  markReady(pull: number, heldAt?: WallMs): Promise<void>;
  editDescription(pull: number, body: string): Promise<void>;
  /** A draft stays a draft. */
  retitle(pull: number, title: string): Promise<void>;
  /** Throws `not-found` if the thread is gone. */
  replyInThread(pull: number, thread: number, body: string): Promise<void>;
  /** Merges the base into the branch, whose tip is `head`. Call it through `updateHeadBranch` in `long-lived.ts`. */
  updateBranch(pull: number, head: CommitId): Promise<void>;
  /** The answer does not depend on whether this login may bypass the rules. */
  fetchRuleState(pull: number): Promise<RuleState>;
  /**
   * Merges `head` now, in a way that the repository allows, or adds it to the merge queue. It may bypass rules, so call
   * it only if they are met. Returns false if the forge is not ready yet, or if the pull request turns out to be behind.
   * A branch that `isLongLived` gets a merge commit if that is allowed: after a squash or a rebase, its next pull request
   * would contain the same commits again, and conflict. Also returns false if the base branch is no longer
   * `approvedBase`. No forge can make that a condition of the merge, so it is the last thing that is read.
   */
  merge(pull: number, head: CommitId, isLongLived?: boolean, approvedBase?: string): Promise<boolean>;
  disableAutoMerge(pull: number): Promise<void>;
  /**
   * Returns a check for each workflow that is active, has run before and certainly applies to the pull request, but has no
   * run on its head. Returns null if the token may not read workflows.
   */
  listUnstartedWorkflows?(pull: CheckedHead, baseTip: CommitId): Promise<readonly PullCheck[] | null>;
  /** Runs failed jobs again, unless they have run twice without an `outage`. Returns whether it started any. */
  rerunChecks?(checks: readonly PullCheck[]): Promise<boolean>;
  /** Leaves out bots, and the requests that GitHub sends to code owners by itself. */
  listReviewRequests(pull: number): Promise<readonly ReviewRequest[]>;
  /** Returns the code owners whose required review is missing, such as `@acme/web`. */
  listMissingCodeOwners?(pull: number): Promise<readonly string[]>;
  readonly mergeQueue?: {
    fetchState(pull: number): Promise<QueueState>;
    /** Does nothing unless the pull request is in the queue. */
    dequeue(pull: number): Promise<void>;
    /** Returns null if the pull request was merged, or if someone has pushed since. */
    findRemoval(pull: number): Promise<QueueRemoval | null>;
  };
}

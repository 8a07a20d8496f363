import type { RepositoryName } from '../../forge/github/api/github.ts';
import type { Fork } from '../../protocol/record.ts';
import type { CommitId, WallMs } from '../../protocol/values/ids.ts';

/** A merge requirement that only a user can satisfy. */
export interface MergeBlocker {
  /** What the merge waits for, such as `license/cla` or `a review by @acme/web`. */
  readonly waitsFor: string;
  /** The comment to post on the pull request. Null if GitHub already notifies the users. */
  readonly commentText: string | null;
}

export interface LineComment {
  readonly id: number;
  /** The id of the thread's first comment, which may be this comment. */
  readonly thread: number;
  /** The author's login. */
  readonly by: string;
  readonly body: string;
  readonly at: WallMs;
  readonly editedAt: WallMs;
  readonly path: string;
  /** The position in the file, such as `lines 3 to 5`. */
  readonly position: string;
  /** The diff hunk, which ends at the commented line. */
  readonly hunk: string;
}

/** A request for changes: either a review's body, without its inline comments, or a conversation comment. */
export interface PullFeedback {
  /** Set for a conversation comment. */
  readonly isComment?: true;
  /**
   * The issue's number, if the comment was posted on the issue before the pull request was opened. Absent if the
   * comment is on the pull request.
   */
  readonly issue?: number;
  readonly id: number;
  /** The author's login. */
  readonly by: string;
  readonly body: string;
  readonly at: WallMs;
}

/** The overall review decision. Null if there is none yet. */
export type ReviewDecision = 'approved' | 'changes-requested' | null;

/** A check on the head commit, from GitHub Actions or an external service. */
export interface PullCheck {
  readonly name: string;
  /**
   * `waiting`: the check needs a user's action to continue. `stopped`: the check ended without a result, because it was
   * cancelled or needs approval.
   */
  readonly state: 'running' | 'waiting' | 'passed' | 'failed' | 'stopped';
  readonly url: string | null;
  /** The GitHub Actions job id. Null for an external check. */
  readonly jobId: number | null;
  /** The check run id. Null if the check has no annotations. */
  readonly annotatedRunId: number | null;
  /** The check's output text or status description. */
  readonly outputText: string;
}

export interface FailedCheck extends PullCheck {
  /** The name of the step that failed. Null if unknown. */
  readonly step: string | null;
  /** The tail of the failed step's log. Null if the log is unavailable. */
  readonly log: string | null;
  /** Annotations, such as `a.ts:3: unused variable`. */
  readonly annotations: readonly string[];
  /** True for a GitHub Actions job in which no step ran. */
  readonly hasNoSteps?: boolean;
}

export const repoParamsOf = ({ repository: { owner, name } }: Pick<OpenPull, 'repository'>) => ({ owner, repo: name });

export interface OpenPull {
  readonly repository: RepositoryName;
  readonly number: number;
  readonly title: string;
  readonly url: string;
  readonly author: string;
  readonly nodeId: string;
  readonly isDraft: boolean;
  readonly isAutoMergeEnabled: boolean;
  /** The head branch, or `pull/12/head` for a fork. */
  readonly branch: string;
  /** The fork that holds the head branch. Null if the branch is in the repository itself. */
  readonly fork: (Fork & { readonly pushedAt: WallMs }) | null;
  /** Why the mesh cannot push to the branch. Absent or null if it can. */
  readonly pushObstacle?: string | null;
  readonly head: CommitId;
  readonly base: string;
  /** Null while GitHub is still computing mergeability. */
  readonly isMergeable: boolean | null;
  /** Whether the branch is behind a base that requires up-to-date branches. */
  readonly isBehind: boolean;
  readonly comments: readonly LineComment[];
  readonly reviews: readonly PullFeedback[];
  readonly checks: readonly PullCheck[];
  readonly reviewDecision: ReviewDecision;
  readonly pendingReviewerCount: number;
  readonly pendingTeams?: readonly string[];
  readonly isEmpty?: boolean;
}

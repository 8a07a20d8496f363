import type { Fork } from '../../protocol/record.ts';
import type { CommitId, WallMs } from '../../protocol/values/ids.ts';
import type { RepositoryName } from '../api/github.ts';

/** Something that a pull request needs before GitHub merges it, and that only a person can do. */
export interface Wait {
  /** Such as `license/cla`, or `a review by @acme/web`. */
  readonly on: string;
  /** What to say on the pull request. Null: GitHub has told these people itself. */
  readonly text: string | null;
}

/** A comment on lines of a pull request. */
export interface LineComment {
  readonly id: number;
  /** The first comment of its thread, which may be this one. */
  readonly thread: number;
  readonly by: string;
  readonly body: string;
  readonly at: WallMs;
  readonly editedAt: WallMs;
  readonly path: string;
  /** What it is about in this file, such as `lines 3 to 5`. */
  readonly place: string;
  /** The diff that the comment is about. It ends at the commented line. */
  readonly hunk: string;
}

/** The own text of a review that asks for something, without its comments on lines, or a request in the conversation. */
export interface PullReview {
  /** Whether it is a comment in the conversation. */
  readonly isComment?: true;
  /** The issue that has the comment, if it was written before the pull request was opened. */
  readonly issue?: number;
  readonly id: number;
  readonly by: string;
  readonly body: string;
  readonly at: WallMs;
}

/** What the reviewers have decided. Null if they have not. */
export type ReviewDecision = 'approved' | 'changes-requested' | null;

/** A check of the head commit: of GitHub Actions, or of a service. */
export interface PullCheck {
  readonly name: string;
  /**
   * `waiting`: only a person can let it go on. `stopped`: it ended without a result, because somebody cancelled it or has
   * to approve it.
   */
  readonly state: 'running' | 'waiting' | 'passed' | 'failed' | 'stopped';
  readonly url: string | null;
  /** Its job in GitHub Actions. Null for a check of another service. */
  readonly job: number | null;
  /** Its id if it has comments on lines. */
  readonly run: number | null;
  /** What its service says about the result. */
  readonly says: string;
}

/** A failed check with what is known about the failure. */
export interface FailedCheck extends PullCheck {
  readonly step: string | null;
  /** The end of what the step has printed. Null if GitHub does not show it. */
  readonly log: string | null;
  /** Its comments on lines, such as `a.ts:3: unused variable`. */
  readonly annotations: readonly string[];
  /** Whether it is a job of GitHub Actions in which nothing ran. */
  readonly hasNoSteps?: boolean;
}

/** How Octokit names its repository. */
export const placeOf = ({ repository: { owner, name } }: Pick<OpenPull, 'repository'>) => ({ owner, repo: name });

/** An open pull request, as GitHub shows it. */
export interface OpenPull {
  readonly repository: RepositoryName;
  readonly number: number;
  readonly title: string;
  readonly url: string;
  readonly author: string;
  /** Its id in GraphQL. */
  readonly nodeId: string;
  readonly isDraft: boolean;
  /** Whether GitHub merges it once it may. */
  readonly isAutoMerging: boolean;
  /** `pull/12/head` if it is in a fork. */
  readonly branch: string;
  /** Null if the branch is in the repository itself. */
  readonly fork: (Fork & { readonly pushedAt: WallMs }) | null;
  /** Why nobody here can push to the branch. Absent or null: that is possible. */
  readonly obstacle?: string | null;
  readonly head: CommitId;
  readonly base: string;
  /** Null while GitHub computes it. */
  readonly isMergeable: boolean | null;
  /** Whether it must contain the newest commit of its base before it can be merged, and does not. */
  readonly isBehind: boolean;
  readonly comments: readonly LineComment[];
  readonly reviews: readonly PullReview[];
  readonly checks: readonly PullCheck[];
  readonly decision: ReviewDecision;
  /** How many people and teams were asked for a review that they have not given yet. */
  readonly askedReviewers: number;
  /** The teams among them, without the name of the organization. */
  readonly askedTeams?: readonly string[];
  /** Whether it changes no file. */
  readonly isEmpty?: boolean;
}

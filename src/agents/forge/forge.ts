import type { Checks } from '../../git/commit/commit.ts';
import type { GitRemote } from '../../git/git.ts';
import type { Picture } from '../../github/attachments.ts';
import type { CommitRules } from '../../github/patterns.ts';
import type { ReviewReply } from '../../github/text/replies.ts';
import type { Cause } from '../../protocol/causes.ts';
import type { Fork, Repository } from '../../protocol/record.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { CommitId, TaskId } from '../../protocol/values/ids.ts';

/** The last commit of a branch. `task` and `attempt` are null if the mesh did not make the commit. */
export interface BranchTip extends Checks {
  readonly commit: CommitId;
  readonly task: TaskId | null;
  readonly attempt: number | null;
  /** What the commit answers, as `eventOf` names it. Null if the mesh did not make it, or an older version did. */
  readonly event: string | null;
  /** The mesh's last commit below, if others have pushed on top of it. */
  readonly below?: Pick<BranchTip, 'task' | 'event'>;
}

export interface Push {
  /** A bare repository that contains the commit. */
  readonly gitDir: string;
  readonly commit: CommitId;
  readonly branch: string;
  /** Null: the branch must not exist yet. */
  readonly expectedTip: CommitId | null;
}

export type Pushed = { readonly type: 'pushed' } | { readonly type: 'moved' };

export interface PullRequestDraft {
  /** The branch that was pushed. */
  readonly branch: string;
  /** All branches that may have a pull request of this task, or of a duplicate of it. */
  readonly branches: readonly string[];
  readonly task: TaskId;
  /** See `eventOf`. */
  readonly event: string;
  /** Null: the repository's default branch. */
  readonly base: string | null;
  readonly title: string;
  readonly body: string;
  /** Whether the pull request is opened as a draft, because it is not ready to be merged. */
  readonly draft: boolean;
  readonly labels: readonly string[];
  /** The commit that was pushed. */
  readonly commit: CommitId;
}

/** The place where a task's result goes. Every method throws ForgeError and GitError. */
export interface Forge {
  /** The URL to clone from and push to. */
  readonly url: string;
  /**
   * The URL, with the value of the HTTP Authorization header. That value may expire, so call this again before each
   * use. Never put the value on a command line or into a file.
   */
  remote(): Promise<GitRemote>;
  /** Called before an agent starts. @throws ForgeError if it is known that this login may not publish. */
  requireRights(): Promise<void>;
  /** `base` null: the default branch. Absent: the forge does not tell its rules. */
  commitRules?(branch: string, base: string | null): Promise<CommitRules>;
  /** A picture in the text of an issue or pull request. Null if it cannot be loaded. */
  picture(issue: number, id: string): Promise<Picture | null>;
  /** A file that somebody has attached to such a text. Null if it cannot be loaded. */
  file(address: string): Promise<Uint8Array | null>;
  /** The template for pull requests that applies to the repository, wherever it is. Null if there is none. */
  pullTemplate(): Promise<string | null>;
  /** The title and text of a pull request. */
  pullDescription?(pull: number): Promise<string>;
  /** Null if the branch does not exist. */
  tip(branch: string): Promise<BranchTip | null>;
  /** Compare-and-swap. `moved`: the branch is neither at the expected commit nor at the pushed one. */
  push(push: Push): Promise<Pushed>;
  readonly opensPullRequests: boolean;
  /** Opens a pull request. If the task or a duplicate of it already has one, in any state, returns that one instead. */
  openPullRequest(draft: PullRequestDraft): Promise<TaskResult>;
  /** Replies to reviewers of a pull request. Leaves out replies that are already there. */
  reply(pull: number, replies: readonly ReviewReply[]): Promise<void>;
  /** Turns a draft into a normal pull request. Call it when the tests pass. */
  markReady(pull: number): Promise<void>;
}

/** `fork`: where the branch of somebody else's pull request is. */
export type ForgeFor = (repository: Repository, fork?: Fork) => Forge | { readonly noAccess: Cause };

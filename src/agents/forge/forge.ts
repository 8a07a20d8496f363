import type { CommitChecks } from '../../git/commit/commit.ts';
import type { GitRemote } from '../../git/git.ts';
import type { AttachedImage } from '../../github/attachments.ts';
import type { CommitRules } from '../../github/patterns.ts';
import type { ReviewReply } from '../../github/text/replies.ts';
import type { Cause } from '../../protocol/causes.ts';
import type { Fork, Repository } from '../../protocol/record.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { CommitId, TaskId } from '../../protocol/values/ids.ts';

/** The last commit of a branch. `task` and `attempt` are null if the mesh did not make the commit. */
export interface BranchTip extends CommitChecks {
  readonly commit: CommitId;
  readonly task: TaskId | null;
  readonly attempt: number | null;
  /**
   * The event that the commit responds to (see `eventOf`). Null if the mesh did not make the commit, or if an older
   * version did.
   */
  readonly event: string | null;
  /** The mesh's most recent ancestor commit, if others have pushed on top of it. */
  readonly below?: Pick<BranchTip, 'task' | 'event'>;
}

export interface PushRequest {
  /** A bare repository that contains the commit. */
  readonly gitDir: string;
  readonly commit: CommitId;
  readonly branch: string;
  /** Null means that the branch must not exist yet. */
  readonly expectedTip: CommitId | null;
}

export type PushResult = { readonly type: 'pushed' } | { readonly type: 'moved' };

export interface PullRequestDraft {
  /** The branch that was pushed. */
  readonly branch: string;
  /** All branches that may have a pull request of this task, or of a duplicate of it. */
  readonly branches: readonly string[];
  readonly task: TaskId;
  /** The event that the task responds to. See `eventOf`. */
  readonly event: string;
  /** Null means the repository's default branch. */
  readonly base: string | null;
  readonly title: string;
  readonly body: string;
  /** Whether the pull request is opened as a draft, because it is not ready to be merged. */
  readonly draft: boolean;
  readonly labels: readonly string[];
  /** The commit that was pushed. */
  readonly commit: CommitId;
}

/** The git host that receives a task's result. Every method can throw ForgeError or GitError. */
export interface Forge {
  /** The URL to clone from and push to. */
  readonly url: string;
  /**
   * Returns the URL and the value of the HTTP Authorization header. The value may expire, so call this before each use.
   * Never put the value on a command line or into a file.
   */
  remote(): Promise<GitRemote>;
  /** Called before an agent starts. @throws ForgeError if it is known that this login may not publish. */
  assertCanPublish(): Promise<void>;
  /**
   * Returns the forge's rules for commits. A null `base` means the default branch. Absent if the forge does not expose
   * its rules.
   */
  commitRules?(branch: string, base: string | null): Promise<CommitRules>;
  /** Downloads an image from the text of an issue or pull request. Returns null if that fails. */
  fetchImage(issue: number, id: string): Promise<AttachedImage | null>;
  /** Downloads a file attached to an issue or pull request. Returns null if that fails. */
  fetchAttachment(url: string): Promise<Uint8Array | null>;
  /**
   * Returns the pull request template that applies to the repository, wherever it is stored, or null if there is none.
   */
  pullTemplate(): Promise<string | null>;
  /** Returns the title and body of a pull request. */
  pullDescription?(pull: number): Promise<string>;
  /** Returns the branch's last commit, or null if the branch does not exist. */
  tip(branch: string): Promise<BranchTip | null>;
  /** Pushes with compare-and-swap. Returns `moved` if the branch is at neither the expected nor the pushed commit. */
  push(push: PushRequest): Promise<PushResult>;
  readonly opensPullRequests: boolean;
  /** Opens a pull request. If the task or a duplicate of it already has one, in any state, returns that one instead. */
  openPullRequest(draft: PullRequestDraft): Promise<TaskResult>;
  /** Replies to the reviewers of a pull request. Skips replies that were already posted. */
  reply(pull: number, replies: readonly ReviewReply[]): Promise<void>;
  /** Turns a draft into a normal pull request. Call it when the tests pass. */
  markReady(pull: number): Promise<void>;
}

/**
 * Returns the forge of a repository, or the reason why this PC has no access. `fork` names the repository that holds
 * the branch of a third-party pull request.
 */
export type ForgeResolver = (repository: Repository, fork?: Fork) => Forge | { readonly noAccess: Cause };

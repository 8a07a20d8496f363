import type { OtherRemote } from '../git/clone/other-repositories.ts';
import type { CommitChecks } from '../git/commit/commit.ts';
import type { GitRemote } from '../git/git.ts';
import type { Cause } from '../protocol/causes.ts';
import type { TaskResult } from '../protocol/state.ts';
import type { Repository } from '../protocol/task/repository.ts';
import type { Fork } from '../protocol/task/source.ts';
import type { CommitId, TaskId } from '../protocol/values/ids.ts';
import type { ForgeIdentity } from '../protocol/watching/repository-names.ts';
import type { Picture } from './code-host.ts';
import type { CommitRules } from './patterns.ts';
import type { Hold } from './pulls/hold.ts';
import type { CheckAddress } from './reviews.ts';
import type { VerdictSection } from './text/description.ts';
import type { ReviewReply } from './text/replies.ts';

/** The last commit of a branch. `task` and `attempt` are null if the mesh did not make the commit. */
export interface BranchTip extends CommitChecks {
  readonly commit: CommitId;
  readonly task: TaskId | null;
  readonly attempt: number | null;
  /**
   * Identifies the event that the commit responds to, from its `Mesh-Event` trailer. Null if the commit has no such
   * trailer.
   */
  readonly event: string | null;
  /** The nearest ancestor commit that the mesh made. Set only if the mesh did not make the tip itself. */
  readonly meshAncestor?: Pick<BranchTip, 'task' | 'event'>;
}

export interface PushRequest {
  /** A bare repository that contains the commit. */
  readonly gitDir: string;
  readonly commit: CommitId;
  readonly branch: string;
  /** The commit that the remote branch must point to for the push to succeed. Null if the branch must not exist yet. */
  readonly expectedTip: CommitId | null;
}

/** `moved`: nothing was pushed, because the remote branch is not at the expected commit. */
export type PushResult = { readonly type: 'pushed' } | { readonly type: 'moved' };

/** The input for opening a pull request. */
export interface NewPullRequest {
  /** The branch that was pushed. */
  readonly branch: string;
  /** The branches to search for an existing pull request of this task or of a duplicate task. */
  readonly candidateBranches: readonly string[];
  readonly task: TaskId;
  /** Identifies the event that the task responds to, as in the `Mesh-Event` commit trailer. */
  readonly event: string;
  /** The branch to merge into. Null means the repository's default branch. */
  readonly base: string | null;
  readonly title: string;
  readonly body: string;
  /** Whether to open the pull request as a draft, because the work is not ready to be merged. */
  readonly isDraft: boolean;
  readonly labels: readonly string[];
  /** The commit that was pushed. */
  readonly commit: CommitId;
}

export interface PullText {
  /** Without a prefix that only marks a draft. */
  readonly title: string;
  readonly body: string;
}

export interface AttachedImage {
  readonly bytes: Uint8Array;
  /** The file extension, such as `png`. */
  readonly extension: string;
}

/**
 * Where an attempt publishes its result: a plain git remote, or a repository on a forge. A plain git remote lacks the
 * optional methods. Throws ForgeError or GitError.
 */
export interface Forge {
  /** The URL to clone from and push to. */
  readonly url: string;
  /**
   * Returns the URL and the HTTP Authorization header for git. The header may expire, so call this before each use.
   * Never put the header on a command line or into a file.
   */
  remote(): Promise<GitRemote>;
  /** Returns the repository's current name, which differs from the task's after a rename. */
  identify?(): Promise<ForgeIdentity>;
  /**
   * Checks the permissions before an agent starts.
   * @throws ForgeError if this PC's login is known to lack the permission to publish.
   */
  assertCanPublish?(): Promise<void>;
  /** @throws LongLivedBranchError if `push` would refuse to add commits to this branch. */
  assertCanPushTo?(branch: string): Promise<void>;
  /** Returns the other repositories with these ids. @throws GrantError unless work here may read them now. */
  resolveOthers?(ids: readonly number[]): Promise<readonly OtherRemote[]>;
  /** Returns the forge's rules for commits. A null `base` means the default branch. */
  fetchCommitRules?(branch: string, base: string | null): Promise<CommitRules>;
  /** Downloads an image from the text of an issue or pull request. Returns null if that fails. */
  fetchImage?(issue: number, id: string): Promise<AttachedImage | null>;
  /** Downloads a file attached to an issue or pull request. Returns null if that fails. */
  fetchAttachment?(url: string): Promise<Uint8Array | null>;
  /** Tells the people of an issue or pull request, once, that the agent lacks these attached files. Never throws. */
  reportMissingFiles?(issue: number, names: readonly string[]): Promise<void>;
  /** Downloads the log of a failed CI check. Returns null if that fails. */
  fetchCheckLog?(check: Omit<CheckAddress, 'annotatedRunId'>): Promise<string | null>;
  /** Returns the pull request template that applies to the repository, or null if there is none. */
  fetchPullTemplate?(): Promise<string | null>;
  /** Returns the title and body of a pull request. */
  fetchPullText?(pull: number): Promise<PullText>;
  /** A draft stays a draft. */
  updatePullText?(pull: number, text: Partial<PullText>): Promise<void>;
  /** Uploads a picture for the text of a pull request, and returns its address. */
  uploadPicture?(pull: number, picture: Picture): Promise<string>;
  removePicture?(pull: number, url: string): Promise<void>;
  /** Asks the forge anew, because a repository may become public while an agent works. */
  isPrivate?(): Promise<boolean>;
  isPullOpen?(pull: number): Promise<boolean>;
  /** Returns the number of the task's pull request, if that is merged or closed and does not have the commit. */
  findEndedPull?(work: WorkOfTask): Promise<number | null>;
  /** Returns the branch's last commit, or null if the branch does not exist. */
  fetchTip(branch: string): Promise<BranchTip | null>;
  /**
   * Pushes with compare-and-swap. Returns `moved` if the remote branch points to neither `expectedTip` nor `commit`.
   */
  push(request: PushRequest): Promise<PushResult>;
  readonly opensPullRequests: boolean;
  /**
   * Opens a pull request. If this task or a duplicate task already has a pull request, even a closed one, returns that
   * instead.
   */
  openPullRequest(draft: NewPullRequest): Promise<TaskResult>;
  /** Replies to the reviewers of a pull request. Skips replies that were already posted. */
  postReplies?(pull: number, replies: readonly ReviewReply[]): Promise<void>;
  /** Takes a pull request out of the merge queue, which refuses pushes. */
  dequeue?(pull: number): Promise<void>;
  /** Keeps the forge from merging a commit. Call it before the push. */
  hold?(pull: number, hold: Hold): Promise<void>;
  /** Replaces the mesh's section of the description: see `text/description.ts`. */
  describe?(pull: number, section: VerdictSection): Promise<void>;
  /**
   * Turns a draft into a normal pull request. Call it when `commit` has passed its checks. A hold on that commit stays,
   * unless `commit` is null because the checks have run again since.
   */
  markReady?(pull: number, commit: CommitId | null): Promise<void>;
}

/**
 * Returns the forge of a repository, or the reason why this PC has no access. `fork` names the repository that holds
 * the branch of a third-party pull request. `watchBase` is the `--base` of the repository's watch.
 */
export type ForgeResolver = (
  repository: Repository,
  fork?: Fork,
  watchBase?: string,
) => Forge | { readonly noAccess: Cause };

/** What identifies the pull request of a task. */
export type WorkOfTask = Pick<NewPullRequest, 'branch' | 'candidateBranches' | 'task' | 'event' | 'commit'>;

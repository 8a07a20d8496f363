import { tmpdir } from 'node:os';
import type { GitRemote } from '../../git/git.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { BranchTip, Forge, PullRequestDraft, Push, Pushed } from './forge.ts';
import { pushBranch, readTip } from './git-branches.ts';

/**
 * A plain git remote: the result is a pushed branch. git logs in as it does for the person, by ssh or with a credential
 * helper.
 */
export class GitForge implements Forge {
  readonly opensPullRequests = false;
  readonly #remote: GitRemote;
  readonly #scratch: string;

  /** A URL, or the absolute path of a repository on this PC. */
  constructor(url: string, scratch: string = tmpdir()) {
    this.#remote = { url, authorization: null };
    this.#scratch = scratch;
  }

  get url(): string {
    return this.#remote.url;
  }

  async remote(): Promise<GitRemote> {
    return this.#remote;
  }

  /** A git server says only by refusing a push what somebody may do. */
  async requireRights(): Promise<void> {}

  async pullTemplate(): Promise<null> {
    return null;
  }

  async picture(): Promise<null> {
    return null;
  }

  async file(): Promise<null> {
    return null;
  }

  tip(branch: string): Promise<BranchTip | null> {
    return readTip(this.#remote, branch, this.#scratch);
  }

  push(push: Push): Promise<Pushed> {
    return pushBranch(this.#remote, push);
  }

  async reply(): Promise<void> {}

  async markReady(): Promise<void> {}

  async openPullRequest({ branch, commit }: PullRequestDraft): Promise<TaskResult> {
    return { branch, commit, pullRequest: null };
  }
}

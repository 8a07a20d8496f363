import { tmpdir } from 'node:os';
import type { GitRemote } from '../../git/git.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { BranchTip, Forge, NewPullRequest, PushRequest, PushResult } from '../forge.ts';
import { pushBranch, readTip } from './branches.ts';

/**
 * The forge for a plain git remote. It only pushes a branch and opens no pull request. git uses the user's own SSH key
 * or credential helper.
 */
export class GitForge implements Forge {
  readonly opensPullRequests = false;
  readonly #remote: GitRemote;
  readonly #scratchDir: string;

  /** `url` is a URL, or the absolute path of a repository on this PC. */
  constructor(url: string, scratchDir: string = tmpdir()) {
    this.#remote = { url, authorization: null };
    this.#scratchDir = scratchDir;
  }

  get url(): string {
    return this.#remote.url;
  }

  async remote(): Promise<GitRemote> {
    return this.#remote;
  }

  fetchTip(branch: string): Promise<BranchTip | null> {
    return readTip(this.#remote, branch, this.#scratchDir);
  }

  push(request: PushRequest): Promise<PushResult> {
    return pushBranch(this.#remote, request);
  }

  async openPullRequest({ branch, commit }: NewPullRequest): Promise<TaskResult> {
    return { branch, commit, pullRequest: null };
  }
}

import type { Picture } from '../../src/forge/code-host.ts';
import type { Forge, NewPullRequest, PullText } from '../../src/forge/forge.ts';
import { readLocalTip } from '../../src/forge/git/branches.ts';
import type { Hold } from '../../src/forge/pulls/hold.ts';
import type { VerdictSection } from '../../src/forge/text/description.ts';
import type { ReviewReply } from '../../src/forge/text/replies.ts';
import { GitError, git } from '../../src/git/git.ts';
import type { TaskResult } from '../../src/protocol/state.ts';
import type { CommitId } from '../../src/protocol/values/ids.ts';
import { person } from './support.ts';

/** A forge in a local bare repository, with pull requests in memory and failures on demand. */
export class PathForge implements Forge {
  readonly opensPullRequests: boolean;
  readonly pulls: Pick<NewPullRequest, 'branch' | 'title' | 'body' | 'isDraft'>[] = [];
  readonly replies: ReviewReply[] = [];
  readonly holds: (Hold & { readonly isPushed: boolean })[] = [];
  readonly sections: VerdictSection[] = [];
  readonly uploads: Picture[] = [];
  readonly removedPictures: string[] = [];
  isPublic = true;
  readonly ready: number[] = [];
  readonly pushes: CommitId[] = [];
  /** Thrown by the next calls, first in first out. */
  readonly failures: { readonly by: 'tip' | 'push' | 'open' | 'upload'; readonly error: Error }[] = [];
  /** Runs before the next push, for example to push something else first. */
  beforePush: () => void = () => {};
  readonly #path: string;

  constructor(path: string, opensPullRequests = false) {
    this.#path = path;
    this.opensPullRequests = opensPullRequests;
  }

  get url(): string {
    return this.#path;
  }

  async remote(): Promise<{ readonly url: string; readonly authorization: null }> {
    return { url: this.#path, authorization: null };
  }

  async fetchTip(branch: string) {
    this.#fail('tip');
    const commit = person(this.#path, 'for-each-ref', '--format=%(objectname)', `refs/heads/${branch}`);
    return commit === '' ? null : readLocalTip(this.#path, commit);
  }

  async push({ gitDir, commit, branch, expectedTip }: Parameters<Forge['push']>[0]): ReturnType<Forge['push']> {
    this.#fail('push');
    this.beforePush();
    this.beforePush = () => {};
    const ref = `refs/heads/${branch}`;
    const lease = `--force-with-lease=${ref}:${expectedTip ?? ''}`;
    try {
      await git(['push', '--quiet', lease, '--', this.#path, `${commit}:${ref}`], { gitDir });
    } catch (error) {
      if (error instanceof GitError && error.stderr.includes('stale info')) return { type: 'moved' };
      throw error;
    }
    this.pushes.push(commit);
    return { type: 'pushed' };
  }

  async postReplies(_pull: number, replies: readonly ReviewReply[]): Promise<void> {
    this.#fail('open');
    this.replies.push(...replies);
  }

  async hold(_pull: number, hold: Hold): Promise<void> {
    this.holds.push({ ...hold, isPushed: this.pushes.includes(hold.commit) });
  }

  async describe(_pull: number, section: VerdictSection): Promise<void> {
    this.sections.push(section);
  }

  async fetchPullText(pull: number): Promise<PullText> {
    return this.pulls[pull - 1] ?? { title: 'By a person', body: '' };
  }

  async updatePullText(pull: number, text: Partial<PullText>): Promise<void> {
    Object.assign(this.pulls[pull - 1] ?? {}, text);
  }

  async uploadPicture(_pull: number, picture: Picture): Promise<string> {
    this.#fail('upload');
    return `https://forge.example/pictures/${this.uploads.push(picture)}`;
  }

  async removePicture(_pull: number, url: string): Promise<void> {
    this.removedPictures.push(url);
  }

  async isPrivate(): Promise<boolean> {
    return !this.isPublic;
  }

  async markReady(pull: number): Promise<void> {
    this.ready.push(pull);
  }

  async openPullRequest({ branch, title, body, isDraft, commit }: NewPullRequest): Promise<TaskResult> {
    this.#fail('open');
    const number =
      this.pulls.findIndex((pull) => pull.branch === branch) + 1 || this.pulls.push({ branch, title, body, isDraft });
    return { branch, commit, pullRequest: { number, url: `https://forge.example/${number}`, state: 'open' } };
  }

  #fail(by: 'tip' | 'push' | 'open' | 'upload'): void {
    const index = this.failures.findIndex((failure) => failure.by === by);
    const [failure] = index < 0 ? [] : this.failures.splice(index, 1);
    if (failure !== undefined) throw failure.error;
  }
}

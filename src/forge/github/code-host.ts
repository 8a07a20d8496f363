import { tmpdir } from 'node:os';
import { isCommitMessageOfTask } from '../../git/commit/commit.ts';
import { GitError, type GitRemote } from '../../git/git.ts';
import type { Fork } from '../../protocol/record.ts';
import type { TaskResult } from '../../protocol/state.ts';
import { ForgeError } from '../errors.ts';
import type { BranchTip, Forge, NewPullRequest, PushRequest, PushResult } from '../forge.ts';
import { pushBranch, readTip, removeBranch } from '../git/branches.ts';
import { RefusalError, workaroundFor } from '../git/refusal.ts';
import { type CommitRules, noCommitRules } from '../patterns.ts';
import { type ReviewReply, toConversationReply } from '../text/replies.ts';
import {
  type GitHub,
  type GitHubRepositoryInfo,
  type NewPull,
  type Pull,
  pullStateOf,
  type RepositoryName,
} from './api/github.ts';
import { IssueClient } from './api/issue-client.ts';
import { canPush, checkPermissions } from './api/permissions.ts';
import { nullIfInaccessible, nullIfNotFound } from './api/responses.ts';
import { type AttachedImage, downloadAttachment, downloadImage } from './attachments.ts';
import { fetchCommitRules } from './rulesets.ts';

/**
 * Maximum time from the start of a `RepositoryLookup` to the end of the search for a task's existing pull requests.
 * After this time, the search result is too stale to rule out a duplicate.
 */
const maxLookupAgeMs = 20_000;

/** A request for the repository's metadata, with its start time on the monotonic clock and the wall clock. */
interface RepositoryLookup {
  readonly metadata: Promise<GitHubRepositoryInfo>;
  readonly startMonoMs: number;
  readonly startWallMs: number;
}

/**
 * Returns the age of a lookup. Uses the clock that has advanced more, because the monotonic clock stops while the PC is
 * suspended (see P4 in docs/protocol.md).
 */
const lookupAgeMs = ({ startMonoMs, startWallMs }: RepositoryLookup): number =>
  Math.max(performance.now() - startMonoMs, Math.abs(Date.now() - startWallMs));

/**
 * The forge for a repository on GitHub. A task must have at most one pull request (see I3 in docs/protocol.md). GitHub
 * rejects a duplicate only while the first is open, so this class also searches merged and closed pull requests.
 */
export class GitHubForge implements Forge {
  readonly opensPullRequests = true;
  readonly #github: GitHub;
  readonly #repository: RepositoryName;
  readonly #scratchDir: string;
  readonly #fork: Fork | null;
  #cachedMetadata: Promise<GitHubRepositoryInfo> | null = null;
  /**
   * A metadata request that `push` starts early, so that the following `openPullRequest` or `postReplies` need not wait
   * for it.
   */
  #prefetchedLookup: RepositoryLookup | null = null;

  constructor(github: GitHub, name: RepositoryName, scratchDir: string = tmpdir(), fork: Fork | null = null) {
    this.#fork = fork;
    this.#github = github;
    this.#repository = name;
    this.#scratchDir = scratchDir;
  }

  get url(): string {
    return this.#urlOf(this.#repository);
  }

  #urlOf({ owner, name }: RepositoryName): string {
    return `${this.#github.settings.serverUrl}/${[owner, `${name}.git`].map(encodeURIComponent).join('/')}`;
  }

  /**
   * Returns the remote that holds the branch, and the branch's name there. A fork uses the same credentials, because
   * GitHub lets maintainers push to it.
   */
  async #locateBranch(branch: string): Promise<{ readonly remote: GitRemote; readonly branch: string }> {
    const remote = await this.remote();
    return this.#fork === null
      ? { remote, branch }
      : { remote: { ...remote, url: this.#urlOf(this.#fork) }, branch: this.#fork.branch };
  }

  async remote(): Promise<GitRemote> {
    // Use the repository's current name: GitHub redirects an old name, and git must not follow a redirect with a token.
    const { owner, name, default_branch: defaultBranch } = await this.#getMetadata();
    const token = await this.#github.settings.login.token(this.#repository);
    const basicCredentials = token === null ? null : Buffer.from(`x-access-token:${token}`).toString('base64');
    const url = this.#urlOf({ owner: owner.login, name });
    return { url, authorization: basicCredentials === null ? null : `Basic ${basicCredentials}`, defaultBranch };
  }

  /** Returns the cached repository metadata. Failures are not cached. */
  #getMetadata(): Promise<GitHubRepositoryInfo> {
    this.#cachedMetadata ??= this.#github.fetchRepository(this.#repository).catch((error: unknown) => {
      this.#cachedMetadata = null;
      throw error;
    });
    return this.#cachedMetadata;
  }

  async assertCanPublish(): Promise<void> {
    const { owner, name, permissions, archived, has_pull_requests: hasPullRequests } = await this.#getMetadata();
    const slug = `${owner.login}/${name}`;
    if (archived === true)
      throw new RefusalError(`${slug} is archived, so nobody can push to it`, {
        by: 'person',
        fix: 'unarchive it in its settings',
      });
    if (hasPullRequests === false)
      throw new RefusalError(`${slug} takes no pull requests`, { by: 'person', fix: 'enable them in its settings' });
    const { settings } = this.#github;
    // GitHub does not report an App's permissions in the repository metadata.
    const isApp = settings.login.type === 'app';
    if (!isApp && permissions?.push === false)
      throw new ForgeError('forbidden', `this login may not push to ${slug}`, 'log in with an account that may', 403);
    const { missing = [] } = isApp ? await checkPermissions(settings, { owner: owner.login, name }) : {};
    const missingPullPermission = missing.find(
      ({ permission: missingPermission }) => missingPermission === 'pull_requests: write',
    )?.permission;
    const missingPermission =
      missingPullPermission ?? ((await canPush(settings, { owner: owner.login, name })) ? null : 'contents: write');
    if (missingPermission !== null)
      throw new ForgeError('forbidden', `this login may not publish in ${slug}`, `give it ${missingPermission}`, 403);
  }

  async fetchCommitRules(branch: string, base: string | null): Promise<CommitRules> {
    // This repository's rules do not apply to a fork.
    if (this.#fork !== null) return noCommitRules;
    const { owner, name, default_branch } = await this.#getMetadata();
    return fetchCommitRules(this.#github.octokit, { owner: owner.login, name }, branch, base ?? default_branch);
  }

  /** The template is optional, so a ForgeError yields null. */
  async fetchPullTemplate(): Promise<string | null> {
    const { owner, name } = await this.#getMetadata();
    return this.#github.fetchPullTemplate({ owner: owner.login, name }).catch((error: unknown) => {
      if (error instanceof ForgeError) return null;
      throw error;
    });
  }

  /** The description is optional, so any error yields an empty string. */
  fetchPullDescription(pull: number): Promise<string> {
    const { owner, name: repo } = this.#repository;
    return this.#github.octokit.pulls.get({ owner, repo, pull_number: pull }).then(
      ({ data }) => `${data.title}\n\n${data.body ?? ''}`,
      () => '',
    );
  }

  async isPullOpen(pull: number): Promise<boolean> {
    return (await this.#github.fetchPull(this.#repository, pull))?.state === 'open';
  }

  fetchImage(issue: number, id: string): Promise<AttachedImage | null> {
    return downloadImage(this.#github.octokit, this.#github.settings, this.#repository, { id, issue });
  }

  async fetchAttachment(url: string): Promise<Uint8Array | null> {
    const { private: isPrivate } = await this.#getMetadata();
    return downloadAttachment(this.#github.settings, { ...this.#repository, isPrivate }, url);
  }

  async fetchTip(branch: string): Promise<BranchTip | null> {
    const location = await this.#locateBranch(branch);
    return this.#translateGitErrors(readTip(location.remote, location.branch, this.#scratchDir));
  }

  async push(request: PushRequest): Promise<PushResult> {
    const { remote, branch } = await this.#locateBranch(request.branch);
    this.#prefetchedLookup = this.#startLookup();
    return this.#translateGitErrors(pushBranch(remote, { ...request, branch }));
  }

  async openPullRequest(pullSpec: NewPullRequest): Promise<TaskResult> {
    const result = await this.#findOrCreatePull(pullSpec);
    const { pullRequest } = result;
    // Labels are best effort: the work counts as published even if the login may not add them.
    if (pullRequest?.state === 'open') {
      await new IssueClient(this.#github.octokit, this.#repository).addLabels(pullRequest.number, pullSpec.labels);
    }
    return result;
  }

  #startLookup(): RepositoryLookup {
    const metadata = this.#github.fetchRepository(this.#repository);
    // Prevent an unhandled rejection. The caller that awaits `metadata` reports the error.
    metadata.catch(() => {});
    return { metadata, startMonoMs: performance.now(), startWallMs: Date.now() };
  }

  /** Returns the lookup that the last push started if it is still fresh, or starts a new one. */
  #takeOrStartLookup(): RepositoryLookup {
    const lookup = this.#prefetchedLookup;
    this.#prefetchedLookup = null;
    return lookup !== null && lookupAgeMs(lookup) < maxLookupAgeMs / 2 ? lookup : this.#startLookup();
  }

  async #findOrCreatePull(pullSpec: NewPullRequest): Promise<TaskResult> {
    const lookup = this.#takeOrStartLookup();
    // The repository may have been transferred. GitHub finds pull requests only under the owner's current name.
    const { owner, name, default_branch } = await lookup.metadata;
    const currentName = { owner: owner.login, name };
    const existing = await this.#findExistingPull(currentName, pullSpec);
    if (existing !== null) return this.#reuseExistingPull(existing, pullSpec);
    if (lookupAgeMs(lookup) > maxLookupAgeMs) {
      throw new ForgeError('network', 'GitHub answers too slowly', 'try again later', null);
    }
    const { branch, base, title, body, isDraft } = pullSpec;
    const pull: NewPull = { head: branch, base: base ?? default_branch, title, body, draft: isDraft };
    try {
      return toTaskResult(await this.#createPull(currentName, pull, default_branch), pullSpec);
    } catch (error) {
      if (!(error instanceof ForgeError && error.status === 422)) throw error;
      // Another worker may have opened the pull request in the meantime.
      const concurrentPull = await this.#findExistingPull(currentName, pullSpec);
      if (concurrentPull !== null) return this.#reuseExistingPull(concurrentPull, pullSpec);
      if (workaroundFor(error) !== 'wait-for-head' || (await this.fetchTip(branch)) === null) throw error;
      throw new ForgeError('network', `GitHub's API does not know the branch ${branch} yet`, 'try again later', 422);
    }
  }

  /** Finds a pull request with this task's work. Prefers open over merged over closed, and then the newest. */
  async #findExistingPull(name: RepositoryName, pullSpec: NewPullRequest): Promise<Pull | null> {
    const lists = await Promise.all(
      pullSpec.candidateBranches.map((branch) => this.#github.listPullsFromBranch(name, branch)),
    );
    const pulls = lists.flat();
    for (const state of statePriority) {
      for (const pull of pulls.filter((candidate) => pullStateOf(candidate) === state)) {
        if (await this.#containsTaskWork(name, pull, pullSpec)) return pull;
      }
    }
    return null;
  }

  /**
   * Checks by its commits whether a pull request contains this task's work. The branch name is not enough, because a
   * user or another mesh may have used it before. An open pull request on the pushed branch always counts.
   */
  async #containsTaskWork(name: RepositoryName, pull: Pull, pullSpec: NewPullRequest): Promise<boolean> {
    if (pull.head.sha === pullSpec.commit || (pullStateOf(pull) === 'open' && pull.head.ref === pullSpec.branch))
      return true;
    const messages = await this.#github.listCommitMessages(name, pull.number);
    return messages.some((message) => isCommitMessageOfTask(pullSpec, message));
  }

  async postReplies(pull: number, replies: readonly ReviewReply[]): Promise<void> {
    const { owner, name } = await this.#takeOrStartLookup().metadata;
    const currentName = { owner: owner.login, name };
    const reviewComments = await this.#github.listReviewComments(currentName, pull);
    const issues = new IssueClient(this.#github.octokit, currentName);
    const conversation = replies.length === 0 ? [] : await issues.listComments(pull);
    const isInConversation = ({ marker }: ReviewReply): boolean =>
      conversation.some(({ body }) => body?.includes(marker));
    for (const reply of replies) {
      const { threadId, body, marker } = reply;
      if (threadId === null) {
        if (!isInConversation(reply)) await issues.postComment(pull, body);
        continue;
      }
      const isInThread = reviewComments.some(
        (posted) => posted.in_reply_to_id === threadId && posted.body.includes(marker),
      );
      if (isInThread || isInConversation(toConversationReply(reply))) continue;
      try {
        // A reviewer may have deleted the comment while the agent was working.
        await nullIfNotFound(this.#github.replyToReviewComment(currentName, pull, threadId, body));
      } catch (error) {
        if (workaroundFor(error) !== 'conversation') throw error;
        await issues.postComment(pull, toConversationReply(reply).body);
      }
    }
  }

  /**
   * Marks a draft as ready for review. Ignores a refusal by GitHub: the work is published, and a user can do this step.
   */
  async markReady(pull: number): Promise<void> {
    const { owner, name } = await this.#github.fetchRepository(this.#repository);
    await nullIfInaccessible(this.#github.markReady({ owner: owner.login, name }, pull));
  }

  async #createPull(name: RepositoryName, pull: NewPull, defaultBranch: string): Promise<Pull> {
    try {
      return await this.#github.createPull(name, pull);
    } catch (error) {
      const alternative = await this.#applyWorkaround(name, pull, defaultBranch, workaroundFor(error));
      if (alternative === null) throw error;
      return this.#createPull(name, alternative, defaultBranch);
    }
  }

  /**
   * Returns a copy of a rejected pull request with the workaround applied. Returns null if the workaround does not
   * apply.
   */
  async #applyWorkaround(
    name: RepositoryName,
    pull: NewPull,
    defaultBranch: string,
    workaround: ReturnType<typeof workaroundFor>,
  ): Promise<NewPull | null> {
    // Dropping the draft flag is safe, because the description also says what is not ready.
    if (workaround === 'no-draft' && pull.draft) return { ...pull, draft: false };
    if (workaround !== 'other-base' || pull.base === defaultBranch) return null;
    const currentBaseName = await this.#github.currentBranchName(name, pull.base);
    if (currentBaseName !== null) return currentBaseName === pull.base ? null : { ...pull, base: currentBaseName };
    // The base branch was deleted, probably after a merge. If the base was not merged, this pull request now includes
    // the base's commits. Open a draft, so that a user checks it first.
    const note = `**\`${pull.base}\` was deleted during the work,** so this goes to \`${defaultBranch}\`. Check its commits before you merge it.`;
    return { ...pull, base: defaultBranch, draft: true, body: `${note}\n\n${pull.body}` };
  }

  /**
   * Uses an existing pull request as the result, and never reopens it. Deletes the branch that this attempt pushed,
   * except in two cases: the pull request is open on that branch, or the pushed commit is the pull request's head.
   */
  async #reuseExistingPull(pull: Pull, pullSpec: NewPullRequest): Promise<TaskResult> {
    const { ref: branch, sha: commit } = pull.head;
    if (pullStateOf(pull) === 'open' && branch === pullSpec.branch) return toTaskResult(pull, pullSpec);
    if (commit !== pullSpec.commit) await this.#removeUnneededBranch(pullSpec);
    return toTaskResult(pull, { branch, commit });
  }

  async #removeUnneededBranch({ branch, commit }: NewPullRequest): Promise<void> {
    try {
      await removeBranch(await this.remote(), branch, commit, this.#scratchDir);
    } catch (error) {
      // A protected branch cannot be removed. The result is valid anyway.
      if (!(error instanceof GitError && error.code === 'rejected')) throw error;
    }
  }

  /** Converts git's access errors into errors that tell the user how to fix the GitHub token. */
  async #translateGitErrors<T>(promise: Promise<T>): Promise<T> {
    try {
      return await promise;
    } catch (error) {
      throw error instanceof GitError ? (this.#toForgeError(error) ?? error) : error;
    }
  }

  #toForgeError(error: GitError): ForgeError | null {
    const slug = `${this.#repository.owner}/${this.#repository.name}`;
    const { login } = this.#github.settings;
    switch (error.code) {
      case 'forbidden': {
        const fix = 'give the token the right to write contents';
        return new ForgeError('forbidden', `GitHub refuses git access to ${slug}`, fix, 403, { cause: error });
      }
      case 'auth': {
        const fix = login.isAvailable ? login.renewalHint : 'set GITHUB_TOKEN';
        return new ForgeError('unauthorized', `GitHub wants a login for ${slug}`, fix, 401, { cause: error });
      }
      case 'not-found': {
        const fix = 'check its name, and that the token may read it';
        return new ForgeError('not-found', `GitHub shows no ${slug}`, fix, 404, { cause: error });
      }
      default:
        return null;
    }
  }
}

const statePriority = ['open', 'merged', 'closed'] as const;

const toTaskResult = (pull: Pull, { branch, commit }: Pick<NewPullRequest, 'branch' | 'commit'>): TaskResult => ({
  branch,
  commit,
  pullRequest: { number: pull.number, url: pull.html_url, state: pullStateOf(pull) },
});

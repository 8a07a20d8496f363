import { tmpdir } from 'node:os';
import { isWorkOf } from '../../git/commit/commit.ts';
import { GitError, type GitRemote } from '../../git/git.ts';
import { ForgeError } from '../../github/api/errors.ts';
import {
  type GitHub,
  type GitHubRepositoryInfo,
  type NewPull,
  type Pull,
  pullStateOf,
  type RepositoryName,
} from '../../github/api/github.ts';
import { IssueClient } from '../../github/api/issue-client.ts';
import { canPush, checkPermissions } from '../../github/api/permissions.ts';
import { nullIfInaccessible, nullIfNotFound } from '../../github/api/responses.ts';
import { type AttachedImage, downloadAttachment, downloadImage } from '../../github/attachments.ts';
import { type CommitRules, noCommitRules } from '../../github/patterns.ts';
import { fetchCommitRules } from '../../github/rulesets.ts';
import { type ReviewReply, toConversationReply } from '../../github/text/replies.ts';
import type { Fork } from '../../protocol/record.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { BranchTip, Forge, PullRequestDraft, PushRequest, PushResult } from './forge.ts';
import { pushBranch, readTip, removeBranch } from './git-branches.ts';
import { RefusalError, workaroundFor } from './refusal.ts';

/** If listing the pull requests takes longer, the list is too stale to decide whether to open a new one. */
const maxLookupAgeMs = 20_000;

/** A request for the repository's current name, and its start time on both clocks. */
interface RepositoryLookup {
  readonly metadata: Promise<GitHubRepositoryInfo>;
  readonly monoMs: number;
  readonly wallMs: number;
}

/** Uses the clock that has advanced more, because the monotonic clock stops while the machine is suspended (P4). */
const elapsedMs = ({ monoMs, wallMs }: RepositoryLookup): number =>
  Math.max(performance.now() - monoMs, Math.abs(Date.now() - wallMs));

/**
 * A repository on GitHub. To ensure at most one pull request per task (I3), it searches pull requests in every state
 * for the task's work before it opens one. GitHub itself allows only one open pull request per branch and base.
 */
export class GitHubForge implements Forge {
  readonly opensPullRequests = true;
  readonly #github: GitHub;
  readonly #name: RepositoryName;
  readonly #scratchDir: string;
  readonly #fork: Fork | null;
  #cachedMetadata: Promise<GitHubRepositoryInfo> | null = null;
  /** A lookup started during the push, for use by the next step. */
  #prefetchedLookup: RepositoryLookup | null = null;

  constructor(github: GitHub, name: RepositoryName, scratchDir: string = tmpdir(), fork: Fork | null = null) {
    this.#fork = fork;
    this.#github = github;
    this.#name = name;
    this.#scratchDir = scratchDir;
  }

  get url(): string {
    return this.#urlOf(this.#name);
  }

  #urlOf({ owner, name }: RepositoryName): string {
    return `${this.#github.settings.serverUrl}/${[owner, `${name}.git`].map(encodeURIComponent).join('/')}`;
  }

  /**
   * Returns the remote that holds the branch, and the branch's name there. GitHub lets maintainers push to a fork with
   * their own login.
   */
  async #locateBranch(branch: string): Promise<{ readonly remote: GitRemote; readonly branch: string }> {
    const remote = await this.remote();
    return this.#fork === null
      ? { remote, branch }
      : { remote: { ...remote, url: this.#urlOf(this.#fork) }, branch: this.#fork.branch };
  }

  async remote(): Promise<GitRemote> {
    // Use the current name: GitHub redirects a renamed repository, but git must not follow a redirect with a token.
    const { owner, name, default_branch: defaultBranch } = await this.#metadata();
    const token = await this.#github.settings.login.token(this.#name);
    const basic = token === null ? null : Buffer.from(`x-access-token:${token}`).toString('base64');
    const url = this.#urlOf({ owner: owner.login, name });
    return { url, authorization: basic === null ? null : `Basic ${basic}`, defaultBranch };
  }

  /** Returns the cached repository metadata. Failures are not cached. */
  #metadata(): Promise<GitHubRepositoryInfo> {
    this.#cachedMetadata ??= this.#github.repository(this.#name).catch((error: unknown) => {
      this.#cachedMetadata = null;
      throw error;
    });
    return this.#cachedMetadata;
  }

  async assertCanPublish(): Promise<void> {
    const { owner, name, permissions, archived, has_pull_requests: hasPullRequests } = await this.#metadata();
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
    const missingPullPermission = missing.find(({ permission }) => permission === 'pull_requests: write')?.permission;
    const permission =
      missingPullPermission ?? ((await canPush(settings, { owner: owner.login, name })) ? null : 'contents: write');
    if (permission !== null)
      throw new ForgeError('forbidden', `this login may not publish in ${slug}`, `give it ${permission}`, 403);
  }

  async commitRules(branch: string, base: string | null): Promise<CommitRules> {
    // This repository's rules do not apply to a fork.
    if (this.#fork !== null) return noCommitRules;
    const { owner, name, default_branch } = await this.#metadata();
    return fetchCommitRules(this.#github.octokit, { owner: owner.login, name }, branch, base ?? default_branch);
  }

  /** The template is optional, so a ForgeError yields null. */
  async pullTemplate(): Promise<string | null> {
    const { owner, name } = await this.#metadata();
    return this.#github.pullTemplate({ owner: owner.login, name }).catch((error: unknown) => {
      if (error instanceof ForgeError) return null;
      throw error;
    });
  }

  /** The description is optional, so any error yields an empty string. */
  pullDescription(pull: number): Promise<string> {
    const { owner, name: repo } = this.#name;
    return this.#github.octokit.pulls.get({ owner, repo, pull_number: pull }).then(
      ({ data }) => `${data.title}\n\n${data.body ?? ''}`,
      () => '',
    );
  }

  fetchImage(issue: number, id: string): Promise<AttachedImage | null> {
    return downloadImage(this.#github.octokit, this.#github.settings, this.#name, { id, issue });
  }

  async fetchAttachment(url: string): Promise<Uint8Array | null> {
    const { private: isPrivate } = await this.#metadata();
    return downloadAttachment(this.#github.settings, { ...this.#name, isPrivate }, url);
  }

  async tip(branch: string): Promise<BranchTip | null> {
    const location = await this.#locateBranch(branch);
    return this.#withTokenErrors(readTip(location.remote, location.branch, this.#scratchDir));
  }

  async push(push: PushRequest): Promise<PushResult> {
    const { remote, branch } = await this.#locateBranch(push.branch);
    this.#prefetchedLookup = this.#startLookup();
    return this.#withTokenErrors(pushBranch(remote, { ...push, branch }));
  }

  async openPullRequest(draft: PullRequestDraft): Promise<TaskResult> {
    const result = await this.#findOrCreatePull(draft);
    const { pullRequest } = result;
    // The work is published even if the login may not label it.
    if (pullRequest?.state === 'open') {
      await new IssueClient(this.#github.octokit, this.#name).addLabels(pullRequest.number, draft.labels);
    }
    return result;
  }

  #startLookup(): RepositoryLookup {
    const metadata = this.#github.repository(this.#name);
    // The caller that awaits the answer reports the error.
    metadata.catch(() => {});
    return { metadata, monoMs: performance.now(), wallMs: Date.now() };
  }

  /** Returns the lookup that the last push started if it is still fresh, or starts a new one. */
  #freshLookup(): RepositoryLookup {
    const lookup = this.#prefetchedLookup;
    this.#prefetchedLookup = null;
    return lookup !== null && elapsedMs(lookup) < maxLookupAgeMs / 2 ? lookup : this.#startLookup();
  }

  async #findOrCreatePull(draft: PullRequestDraft): Promise<TaskResult> {
    const lookup = this.#freshLookup();
    // A search for pull requests works only with the owner's current name.
    const { owner, name, default_branch } = await lookup.metadata;
    const currentName = { owner: owner.login, name };
    const existing = await this.#findExistingPull(currentName, draft);
    if (existing !== null) return this.#adopt(existing, draft);
    if (elapsedMs(lookup) > maxLookupAgeMs) {
      throw new ForgeError('network', 'GitHub answers too slowly', 'try again later', null);
    }
    const { branch, base, title, body, draft: isDraft } = draft;
    const pull: NewPull = { head: branch, base: base ?? default_branch, title, body, draft: isDraft };
    try {
      return resultOf(await this.#create(currentName, pull, default_branch), draft);
    } catch (error) {
      if (!(error instanceof ForgeError && error.status === 422)) throw error;
      // Another worker may have opened the pull request in the meantime.
      const concurrentPull = await this.#findExistingPull(currentName, draft);
      if (concurrentPull === null) throw error;
      return this.#adopt(concurrentPull, draft);
    }
  }

  /**
   * Finds a pull request with this work: the newest open one, else the newest merged one, else the newest closed one.
   */
  async #findExistingPull(name: RepositoryName, draft: PullRequestDraft): Promise<Pull | null> {
    const lists = await Promise.all(draft.branches.map((branch) => this.#github.listPullsFromBranch(name, branch)));
    const pulls = lists.flat();
    for (const state of statePriority) {
      for (const pull of pulls.filter((candidate) => pullStateOf(candidate) === state)) {
        if (await this.#hasWorkOf(name, pull, draft)) return pull;
      }
    }
    return null;
  }

  /**
   * Checks by its commits whether a pull request contains this task's work. The branch name proves nothing: a user or
   * another mesh may have used it before. An open pull request on the pushed branch always contains the work.
   */
  async #hasWorkOf(name: RepositoryName, pull: Pull, draft: PullRequestDraft): Promise<boolean> {
    if (pull.head.sha === draft.commit || (pullStateOf(pull) === 'open' && pull.head.ref === draft.branch)) return true;
    const messages = await this.#github.listCommitMessages(name, pull.number);
    return messages.some((message) => isWorkOf(draft, message));
  }

  async reply(pull: number, replies: readonly ReviewReply[]): Promise<void> {
    const { owner, name } = await this.#freshLookup().metadata;
    const currentName = { owner: owner.login, name };
    const reviewComments = await this.#github.reviewComments(currentName, pull);
    const issues = new IssueClient(this.#github.octokit, currentName);
    const conversation = replies.length === 0 ? [] : await issues.comments(pull);
    const isInConversation = ({ marker }: ReviewReply): boolean =>
      conversation.some(({ body }) => body?.includes(marker));
    for (const reply of replies) {
      const { comment, body, marker } = reply;
      if (comment === null) {
        if (!isInConversation(reply)) await issues.comment(pull, body);
        continue;
      }
      const isInThread = reviewComments.some(
        (posted) => posted.in_reply_to_id === comment && posted.body.includes(marker),
      );
      if (isInThread || isInConversation(toConversationReply(reply))) continue;
      try {
        // A reviewer may have deleted the comment while the agent was working.
        await nullIfNotFound(this.#github.reply(currentName, pull, comment, body));
      } catch (error) {
        if (workaroundFor(error) !== 'conversation') throw error;
        await issues.comment(pull, toConversationReply(reply).body);
      }
    }
  }

  /** Ignores a refusal by GitHub: the work is published anyway, and a user can mark it as ready. */
  async markReady(pull: number): Promise<void> {
    const { owner, name } = await this.#github.repository(this.#name);
    await nullIfInaccessible(this.#github.markReady({ owner: owner.login, name }, pull));
  }

  async #create(name: RepositoryName, pull: NewPull, defaultBranch: string): Promise<Pull> {
    try {
      return await this.#github.createPull(name, pull);
    } catch (error) {
      const alternative = await this.#alternativePull(name, pull, defaultBranch, workaroundFor(error));
      if (alternative === null) throw error;
      return this.#create(name, alternative, defaultBranch);
    }
  }

  /** Returns an alternative to a pull request that GitHub rejected, or null if nothing is left to try. */
  async #alternativePull(
    name: RepositoryName,
    pull: NewPull,
    defaultBranch: string,
    workaround: ReturnType<typeof workaroundFor>,
  ): Promise<NewPull | null> {
    // The draft flag can go, because the description also says what is not ready.
    if (workaround === 'no-draft' && pull.draft) return { ...pull, draft: false };
    if (workaround !== 'other-base' || pull.base === defaultBranch) return null;
    const renamed = await this.#github.currentBranchName(name, pull.base);
    if (renamed !== null) return renamed === pull.base ? null : { ...pull, base: renamed };
    // The base was probably merged. If not, this pull request includes the base's commits, so a user must check it
    // first.
    const note = `**\`${pull.base}\` was deleted during the work,** so this goes to \`${defaultBranch}\`. Check its commits before you merge it.`;
    return { ...pull, base: defaultBranch, draft: true, body: `${note}\n\n${pull.body}` };
  }

  /**
   * Uses an existing pull request as the result, without reopening a closed one. Deletes the branch that this attempt
   * pushed if it is not needed, because the pull request has ended or uses another branch.
   */
  async #adopt(pull: Pull, draft: PullRequestDraft): Promise<TaskResult> {
    const { ref: branch, sha: commit } = pull.head;
    if (pullStateOf(pull) === 'open' && branch === draft.branch) return resultOf(pull, draft);
    if (commit !== draft.commit) await this.#removeUnneededBranch(draft);
    return resultOf(pull, { branch, commit });
  }

  async #removeUnneededBranch({ branch, commit }: PullRequestDraft): Promise<void> {
    try {
      await removeBranch(await this.remote(), branch, commit, this.#scratchDir);
    } catch (error) {
      // A protected branch cannot be removed. The result is valid anyway.
      if (!(error instanceof GitError && error.code === 'rejected')) throw error;
    }
  }

  /** Converts git errors into errors about the token. git itself does not know that the login is a token. */
  async #withTokenErrors<T>(promise: Promise<T>): Promise<T> {
    try {
      return await promise;
    } catch (error) {
      throw error instanceof GitError ? (this.#toForgeError(error) ?? error) : error;
    }
  }

  #toForgeError(error: GitError): ForgeError | null {
    const slug = `${this.#name.owner}/${this.#name.name}`;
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

const resultOf = (pull: Pull, { branch, commit }: Pick<PullRequestDraft, 'branch' | 'commit'>): TaskResult => ({
  branch,
  commit,
  pullRequest: { number: pull.number, url: pull.html_url, state: pullStateOf(pull) },
});

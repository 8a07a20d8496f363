import { tmpdir } from 'node:os';
import { isWorkOf } from '../../git/commit/commit.ts';
import { GitError, type GitRemote } from '../../git/git.ts';
import { unlessHidden, unlessMissing } from '../../github/api/answers.ts';
import { ForgeError } from '../../github/api/errors.ts';
import {
  type GitHub,
  type NewPull,
  type Pull,
  type RepositoryFacts,
  type RepositoryName,
  stateOf,
} from '../../github/api/github.ts';
import { IssueClient } from '../../github/api/issue-client.ts';
import { mayPush, rightsIn } from '../../github/api/rights.ts';
import { loadFile, loadPicture, type Picture } from '../../github/attachments.ts';
import { type CommitRules, noCommitRules } from '../../github/patterns.ts';
import { commitRules } from '../../github/rulesets.ts';
import { outsideThread, type ReviewReply } from '../../github/text/replies.ts';
import type { Fork } from '../../protocol/record.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { BranchTip, Forge, PullRequestDraft, Push, Pushed } from './forge.ts';
import { pushBranch, readTip, removeBranch } from './git-branches.ts';
import { Refusal, wayAround } from './refusal.ts';

/** If reading the list of pull requests takes longer, the list is too old to decide whether to open a new one. */
const MaxLookMs = 20_000;

/** A question for the repository's present name, and when it was asked. */
interface Asked {
  readonly facts: Promise<RepositoryFacts>;
  readonly monoMs: number;
  readonly wallMs: number;
}

/** Uses the clock that has advanced more, because the monotonic one stands still while the machine sleeps (P4). */
const tookMs = ({ monoMs, wallMs }: Asked): number =>
  Math.max(performance.now() - monoMs, Math.abs(Date.now() - wallMs));

/**
 * A repository on GitHub. I3, at most one pull request: before it opens one, it looks for pull requests with the task's
 * work in every state. GitHub itself allows only one open pull request for a branch and its base.
 */
export class GitHubForge implements Forge {
  readonly opensPullRequests = true;
  readonly #github: GitHub;
  readonly #name: RepositoryName;
  readonly #scratch: string;
  readonly #fork: Fork | null;
  #known: Promise<RepositoryFacts> | null = null;
  /** Asked while the branch is pushed, for what follows. */
  #next: Asked | null = null;

  constructor(github: GitHub, name: RepositoryName, scratch: string = tmpdir(), fork: Fork | null = null) {
    this.#fork = fork;
    this.#github = github;
    this.#name = name;
    this.#scratch = scratch;
  }

  get url(): string {
    return this.#urlOf(this.#name);
  }

  #urlOf({ owner, name }: RepositoryName): string {
    return `${this.#github.settings.serverUrl}/${[owner, `${name}.git`].map(encodeURIComponent).join('/')}`;
  }

  /** The repository that has the branch, and its name there. GitHub lets maintainers push to a fork with their login. */
  async #placeOf(branch: string): Promise<{ readonly remote: GitRemote; readonly branch: string }> {
    const remote = await this.remote();
    return this.#fork === null
      ? { remote, branch }
      : { remote: { ...remote, url: this.#urlOf(this.#fork) }, branch: this.#fork.branch };
  }

  async remote(): Promise<GitRemote> {
    // GitHub redirects a renamed repository, but git must not follow that with a token.
    const { owner, name, default_branch: defaultBranch } = await this.#facts();
    const token = await this.#github.settings.login.token(this.#name);
    const basic = token === null ? null : Buffer.from(`x-access-token:${token}`).toString('base64');
    const url = this.#urlOf({ owner: owner.login, name });
    return { url, authorization: basic === null ? null : `Basic ${basic}`, defaultBranch };
  }

  /** After a failure, the next call asks again. */
  #facts(): Promise<RepositoryFacts> {
    this.#known ??= this.#github.repository(this.#name).catch((error: unknown) => {
      this.#known = null;
      throw error;
    });
    return this.#known;
  }

  async requireRights(): Promise<void> {
    const { owner, name, permissions, archived, has_pull_requests: takesPulls } = await this.#facts();
    const slug = `${owner.login}/${name}`;
    if (archived === true)
      throw new Refusal(`${slug} is archived, so nobody can push to it`, {
        by: 'person',
        fix: 'unarchive it in its settings',
      });
    if (takesPulls === false)
      throw new Refusal(`${slug} takes no pull requests`, { by: 'person', fix: 'enable them in its settings' });
    const { settings } = this.#github;
    // For an App, GitHub reports no permissions of its own here.
    const isApp = settings.login.type === 'app';
    if (!isApp && permissions?.push === false)
      throw new ForgeError('forbidden', `this login may not push to ${slug}`, 'log in with an account that may', 403);
    const { missing = [] } = isApp ? await rightsIn(settings, { owner: owner.login, name }) : {};
    const lacking = missing.find(({ permission }) => permission === 'pull_requests: write')?.permission;
    const permission = lacking ?? ((await mayPush(settings, { owner: owner.login, name })) ? null : 'contents: write');
    if (permission !== null)
      throw new ForgeError('forbidden', `this login may not publish in ${slug}`, `give it ${permission}`, 403);
  }

  async commitRules(branch: string, base: string | null): Promise<CommitRules> {
    // A fork has rules of its own.
    if (this.#fork !== null) return noCommitRules;
    const { owner, name, default_branch } = await this.#facts();
    return commitRules(this.#github.octokit, { owner: owner.login, name }, branch, base ?? default_branch);
  }

  /** No work fails for lack of it. */
  async pullTemplate(): Promise<string | null> {
    const { owner, name } = await this.#facts();
    return this.#github.pullTemplate({ owner: owner.login, name }).catch((error: unknown) => {
      if (error instanceof ForgeError) return null;
      throw error;
    });
  }

  /** No work fails for lack of it. */
  pullDescription(pull: number): Promise<string> {
    const { owner, name: repo } = this.#name;
    return this.#github.octokit.pulls.get({ owner, repo, pull_number: pull }).then(
      ({ data }) => `${data.title}\n\n${data.body ?? ''}`,
      () => '',
    );
  }

  picture(issue: number, id: string): Promise<Picture | null> {
    return loadPicture(this.#github.octokit, this.#github.settings, this.#name, { id, issue });
  }

  async file(address: string): Promise<Uint8Array | null> {
    const { private: isPrivate } = await this.#facts();
    return loadFile(this.#github.settings, { ...this.#name, isPrivate }, address);
  }

  async tip(branch: string): Promise<BranchTip | null> {
    const place = await this.#placeOf(branch);
    return this.#explained(readTip(place.remote, place.branch, this.#scratch));
  }

  async push(push: Push): Promise<Pushed> {
    const { remote, branch } = await this.#placeOf(push.branch);
    this.#next = this.#ask();
    return this.#explained(pushBranch(remote, { ...push, branch }));
  }

  async openPullRequest(draft: PullRequestDraft): Promise<TaskResult> {
    const result = await this.#open(draft);
    const { pullRequest } = result;
    // The work is published even if the login may not label it.
    if (pullRequest?.state === 'open') {
      await new IssueClient(this.#github.octokit, this.#name).addLabels(pullRequest.number, draft.labels);
    }
    return result;
  }

  #ask(): Asked {
    const facts = this.#github.repository(this.#name);
    // The caller that awaits the answer reports the error.
    facts.catch(() => {});
    return { facts, monoMs: performance.now(), wallMs: Date.now() };
  }

  /** The answer to the question that a push has asked, unless that was long ago. */
  #present(): Asked {
    const asked = this.#next;
    this.#next = null;
    return asked !== null && tookMs(asked) < MaxLookMs / 2 ? asked : this.#ask();
  }

  async #open(draft: PullRequestDraft): Promise<TaskResult> {
    const asked = this.#present();
    // A search for pull requests works only with the owner's current name.
    const { owner, name, default_branch } = await asked.facts;
    const present = { owner: owner.login, name };
    const found = await this.#existing(present, draft);
    if (found !== null) return this.#adopt(found, draft);
    if (tookMs(asked) > MaxLookMs) {
      throw new ForgeError('network', 'GitHub answers too slowly', 'try again later', null);
    }
    const { branch, base, title, body, draft: isDraft } = draft;
    const pull: NewPull = { head: branch, base: base ?? default_branch, title, body, draft: isDraft };
    try {
      return resultOf(await this.#create(present, pull, default_branch), draft);
    } catch (error) {
      if (!(error instanceof ForgeError && error.status === 422)) throw error;
      // Somebody else may have opened one in the meantime.
      const rival = await this.#existing(present, draft);
      if (rival === null) throw error;
      return this.#adopt(rival, draft);
    }
  }

  /** The newest open pull request with this work, else the newest merged one, else the newest closed one. */
  async #existing(name: RepositoryName, draft: PullRequestDraft): Promise<Pull | null> {
    const lists = await Promise.all(draft.branches.map((branch) => this.#github.pullsFrom(name, branch)));
    const pulls = lists.flat();
    for (const state of StateOrder) {
      for (const pull of pulls.filter((one) => stateOf(one) === state)) {
        if (await this.#hasWorkOf(name, pull, draft)) return pull;
      }
    }
    return null;
  }

  /**
   * The name of a branch proves nothing: a person or another mesh may have used it before. Only commits show whose work
   * a pull request contains. An open one contains what was just pushed to its branch.
   */
  async #hasWorkOf(name: RepositoryName, pull: Pull, draft: PullRequestDraft): Promise<boolean> {
    if (pull.head.sha === draft.commit || (stateOf(pull) === 'open' && pull.head.ref === draft.branch)) return true;
    const messages = await this.#github.messagesIn(name, pull.number);
    return messages.some((message) => isWorkOf(draft, message));
  }

  async reply(pull: number, replies: readonly ReviewReply[]): Promise<void> {
    const { owner, name } = await this.#present().facts;
    const present = { owner: owner.login, name };
    const known = await this.#github.reviewComments(present, pull);
    const issues = new IssueClient(this.#github.octokit, present);
    const conversation = replies.length === 0 ? [] : await issues.comments(pull);
    const isSaid = ({ marker }: ReviewReply): boolean => conversation.some(({ body }) => body?.includes(marker));
    for (const reply of replies) {
      const { comment, body, marker } = reply;
      if (comment === null) {
        if (!isSaid(reply)) await issues.comment(pull, body);
        continue;
      }
      const isThere = known.some((one) => one.in_reply_to_id === comment && one.body.includes(marker));
      if (isThere || isSaid(outsideThread(reply))) continue;
      try {
        // A reviewer may have deleted the comment while the agent was working.
        await unlessMissing(this.#github.reply(present, pull, comment, body));
      } catch (error) {
        if (wayAround(error) !== 'conversation') throw error;
        await issues.comment(pull, outsideThread(reply).body);
      }
    }
  }

  /** The work is published even if GitHub refuses this: a person can do it with a click. */
  async markReady(pull: number): Promise<void> {
    const { owner, name } = await this.#github.repository(this.#name);
    await unlessHidden(this.#github.markReady({ owner: owner.login, name }, pull));
  }

  async #create(name: RepositoryName, pull: NewPull, defaultBranch: string): Promise<Pull> {
    try {
      return await this.#github.createPull(name, pull);
    } catch (error) {
      const other = await this.#instead(name, pull, defaultBranch, wayAround(error));
      if (other === null) throw error;
      return this.#create(name, other, defaultBranch);
    }
  }

  /** What GitHub may take in place of a pull request that it has refused. Null if nothing is left to try. */
  async #instead(
    name: RepositoryName,
    pull: NewPull,
    defaultBranch: string,
    way: ReturnType<typeof wayAround>,
  ): Promise<NewPull | null> {
    // The description always says what is not ready.
    if (way === 'no-draft' && pull.draft) return { ...pull, draft: false };
    if (way !== 'other-base' || pull.base === defaultBranch) return null;
    const renamed = await this.#github.presentNameOf(name, pull.base);
    if (renamed !== null) return renamed === pull.base ? null : { ...pull, base: renamed };
    // The base was probably merged. If not, this pull request brings its commits along, so a person must look first.
    const note = `**\`${pull.base}\` was deleted during the work,** so this goes to \`${defaultBranch}\`. Check its commits before you merge it.`;
    return { ...pull, base: defaultBranch, draft: true, body: `${note}\n\n${pull.body}` };
  }

  /**
   * Leaves a closed pull request closed. If this attempt has pushed a branch that is not needed, because the pull request
   * has ended or has another branch, it removes the branch.
   */
  async #adopt(pull: Pull, draft: PullRequestDraft): Promise<TaskResult> {
    const { ref: branch, sha: commit } = pull.head;
    if (stateOf(pull) === 'open' && branch === draft.branch) return resultOf(pull, draft);
    if (commit !== draft.commit) await this.#removeMistake(draft);
    return resultOf(pull, { branch, commit });
  }

  async #removeMistake({ branch, commit }: PullRequestDraft): Promise<void> {
    try {
      await removeBranch(await this.remote(), branch, commit, this.#scratch);
    } catch (error) {
      // A protected branch cannot be removed. The result is valid anyway.
      if (!(error instanceof GitError && error.code === 'rejected')) throw error;
    }
  }

  /** Turns git's errors into errors about the token. git itself does not know that the login is a token. */
  async #explained<T>(promise: Promise<T>): Promise<T> {
    try {
      return await promise;
    } catch (error) {
      throw error instanceof GitError ? (this.#refusalOf(error) ?? error) : error;
    }
  }

  #refusalOf(error: GitError): ForgeError | null {
    const full = `${this.#name.owner}/${this.#name.name}`;
    const { login } = this.#github.settings;
    switch (error.code) {
      case 'forbidden': {
        const fix = 'give the token the right to write contents';
        return new ForgeError('forbidden', `GitHub refuses git access to ${full}`, fix, 403, { cause: error });
      }
      case 'auth': {
        const fix = login.isThere ? login.renewal : 'set GITHUB_TOKEN';
        return new ForgeError('unauthorized', `GitHub wants a login for ${full}`, fix, 401, { cause: error });
      }
      case 'not-found': {
        const fix = 'check its name, and that the token may read it';
        return new ForgeError('not-found', `GitHub shows no ${full}`, fix, 404, { cause: error });
      }
      default:
        return null;
    }
  }
}

const StateOrder = ['open', 'merged', 'closed'] as const;

const resultOf = (pull: Pull, { branch, commit }: Pick<PullRequestDraft, 'branch' | 'commit'>): TaskResult => ({
  branch,
  commit,
  pullRequest: { number: pull.number, url: pull.html_url, state: stateOf(pull) },
});

import { tmpdir } from 'node:os';
import { readPictureHeader } from '../base/picture-header.ts';
import type { OtherRemote } from '../git/clone/other-repositories.ts';
import { isCommitMessageOfTask } from '../git/commit/commit.ts';
import { GitError, type GitRemote } from '../git/git.ts';
import type { TaskResult } from '../protocol/state.ts';
import type { Fork } from '../protocol/task/source.ts';
import type { CommitId } from '../protocol/values/ids.ts';
import type { ForgeIdentity } from '../protocol/watching/repository-names.ts';
import type { Picture, RepositoryInfo } from './code-host.ts';
import { ensureSection, MeshComments } from './comments.ts';
import { ForgeError, nullIfFailed, nullIfInaccessible, nullIfNotFound, nullIfUnconfirmed, nullOn } from './errors.ts';
import type {
  AttachedImage,
  BranchTip,
  Forge,
  NewPullRequest,
  PullText,
  PushRequest,
  PushResult,
  WorkOfTask,
} from './forge.ts';
import { pushBranch, readTip, removeBranch } from './git/branches.ts';
import { findCleanMerges } from './git/clean-merges.ts';
import { RefusalError, workaroundFor } from './git/refusal.ts';
import { fetchEditedSettings, fetchRepairDiffs, type RepairDiffs } from './git/repair-diffs.ts';
import { isConflictRoutine } from './git/routine-conflict.ts';
import { findUndoneFile, type RepairedChange, type Revision } from './git/undone-change.ts';
import { type RepositoryName, slugOf } from './names.ts';
import { findSubmoduleProblem, folderNameOf, resolveOtherRepositories } from './other-repositories.ts';
import { type CommitRules, noCommitRules } from './patterns.ts';
import { findHolds, type Hold, holdPull } from './pulls/hold.ts';
import { assertShortLived } from './pulls/long-lived.ts';
import type { CheckAddress, NewPull, Pull } from './reviews.ts';
import type { ForgeRepository } from './server.ts';
import { toMissingFilesNotice } from './text/attached-files.ts';
import type { VerdictSection } from './text/description.ts';
import { type ReviewReply, toConversationReply } from './text/replies.ts';
import { maxWholeLogLength } from './text/step-log.ts';

/**
 * Maximum time from the start of a `Lookup` to the end of the search for a task's existing pull requests. After this
 * time, the search result is too stale to rule out a duplicate.
 */
const maxLookupAgeMs = 20_000;

/** The repository under its current name. A forge may find its pull requests only there. */
type CurrentRepository = ForgeRepository & { readonly info: RepositoryInfo };

interface Lookup {
  readonly current: Promise<CurrentRepository>;
  readonly ageMs: () => number;
}

export const maxImageBytes = 5 * 1024 ** 2;

/**
 * Publishes to a repository on any forge. A task must have at most one pull request (see I3 in
 * docs/internals/protocol.md). A forge rejects a duplicate only while the first is open, so this class also searches
 * merged and closed pull requests.
 */
export class PullRequestForge implements Forge {
  readonly opensPullRequests = true;
  readonly #repository: ForgeRepository;
  readonly #scratchDir: string;
  readonly #fork: Fork | null;
  readonly #watchBase: string | undefined;
  readonly #submoduleProblems = new Map<string, string | null>();
  #cachedCurrent: Promise<CurrentRepository> | null = null;
  /** Started by `push`, so that the following `openPullRequest` or `postReplies` need not wait for it. */
  #prefetchedLookup: Lookup | null = null;

  constructor(
    repository: ForgeRepository,
    scratchDir: string = tmpdir(),
    fork: Fork | null = null,
    watchBase?: string,
  ) {
    this.#repository = repository;
    this.#scratchDir = scratchDir;
    this.#fork = fork;
    this.#watchBase = watchBase;
  }

  get url(): string {
    return this.#urlOf(this.#repository.name);
  }

  async remote(): Promise<GitRemote> {
    // A forge redirects an old name, and git must not follow a redirect with a token.
    const { info } = await this.#current();
    const authorization = await this.#repository.host.gitAuthorization();
    const remote = { url: this.#urlOf(info), authorization, defaultBranch: info.defaultBranch };
    return info.isPrivate ? remote : { ...remote, findSubmoduleProblem: (url) => this.#findSubmoduleProblem(url) };
  }

  async identify(): Promise<ForgeIdentity> {
    return (await this.#current()).info;
  }

  /** Every view of an attempt asks, so the answers are kept. */
  async #findSubmoduleProblem(url: string): Promise<string | null> {
    if (!this.#submoduleProblems.has(url))
      this.#submoduleProblems.set(url, await findSubmoduleProblem(this.#repository, url));
    return this.#submoduleProblems.get(url) ?? null;
  }

  async resolveOthers(ids: readonly number[]): Promise<readonly OtherRemote[]> {
    const others = await resolveOtherRepositories(this.#repository, ids);
    return Promise.all(
      others.map(async (info) => {
        const authorization = await this.#repository.server.repository(info).host.gitAuthorization();
        const remote = { url: this.#urlOf(info), authorization, defaultBranch: info.defaultBranch };
        return { id: info.id, slug: slugOf(info), folder: folderNameOf(info), remote };
      }),
    );
  }

  async assertCanPublish(): Promise<void> {
    const { info, host } = await this.#current();
    const slug = slugOf(info);
    if (info.isArchived) {
      const fix = 'unarchive the repository in its settings';
      throw new RefusalError(`${slug} is archived, so nobody can push to it`, { by: 'person', fix });
    }
    if (!info.hasPulls)
      throw new RefusalError(`${slug} has pull requests turned off`, {
        by: 'person',
        fix: 'turn on pull requests in the repository’s settings',
      });
    if (!info.mayPush)
      throw new ForgeError('forbidden', `this account cannot push to ${slug}`, 'use an account with write access', 403);
    const permission = await host.findMissingPublishPermission?.();
    if (permission)
      throw new ForgeError('forbidden', `a permission to publish in ${slug} is missing`, `grant ${permission}`, 403);
  }

  /** The owner of a fork has allowed pushes to the pull request's branch, which is often the fork's `main`. */
  async assertCanPushTo(branch: string): Promise<void> {
    if (this.#fork === null) await assertShortLived(await this.#current(), branch, this.#watchBase);
  }

  async fetchCommitRules(branch: string, base: string | null): Promise<CommitRules> {
    // This repository's rules do not apply to a fork.
    if (this.#fork !== null) return noCommitRules;
    const { info, host } = await this.#current();
    return host.fetchCommitRules?.(branch, base ?? info.defaultBranch) ?? noCommitRules;
  }

  async fetchPullTemplate(): Promise<string | null> {
    const template = await nullIfFailed((await this.#current()).host.findPullTemplate());
    return template?.trim() ? template : null;
  }

  async fetchPullText(number: number): Promise<PullText> {
    const { title, body } = await this.#repository.reviews.fetchPull(number);
    return { title, body };
  }

  async updatePullText(number: number, { title, body }: Partial<PullText>): Promise<void> {
    const { reviews } = await this.#current();
    if (body !== undefined) await reviews.editDescription(number, body);
    if (title !== undefined) await reviews.retitle(number, title);
  }

  async uploadPicture(pull: number, picture: Picture): Promise<string> {
    return (await this.#current()).host.uploadPicture(pull, picture);
  }

  async removePicture(pull: number, url: string): Promise<void> {
    await (await this.#current()).host.removePicture?.(pull, url);
  }

  async isPrivate(): Promise<boolean> {
    return (await this.#repository.host.fetchInfo()).isPrivate;
  }

  async isPullOpen(number: number): Promise<boolean> {
    return (await nullIfNotFound(this.#repository.reviews.fetchPull(number)))?.state === 'open';
  }

  async findEndedPull(work: WorkOfTask): Promise<number | null> {
    const pull = await findPullOfTask(await this.#current(), work);
    return pull === null || pull.state === 'open' || pull.head === work.commit ? null : pull.number;
  }

  async fetchImage(issue: number, id: string): Promise<AttachedImage | null> {
    const bytes = await this.#repository.host.downloadImage(issue, id);
    if (bytes === null || bytes.length > maxImageBytes) return null;
    const header = readPictureHeader(bytes);
    return header && { bytes, extension: header.type };
  }

  async fetchAttachment(url: string): Promise<Uint8Array | null> {
    return this.#repository.host.downloadAttachment(url, (await this.#current()).info.isPrivate);
  }

  async reportMissingFiles(issue: number, names: readonly string[]): Promise<void> {
    const current = await nullIfFailed(this.#current());
    // In a public repository, no token is needed, so the link is broken.
    if (!current?.info.isPrivate) return;
    const notice = toMissingFilesNotice(names, current.server.privateFilesAdvice);
    await nullIfFailed(new MeshComments(current).ensure(issue, notice));
  }

  async fetchCheckLog(check: Omit<CheckAddress, 'annotatedRunId'>): Promise<string | null> {
    const details = this.#repository.reviews.fetchFailureDetails({ ...check, annotatedRunId: null }, maxWholeLogLength);
    return (await nullIfFailed(details))?.log ?? null;
  }

  async fetchTip(branch: string): Promise<BranchTip | null> {
    return this.#withRemoteOfBranch((remote) => readTip(remote, this.#fork?.branch ?? branch, this.#scratchDir));
  }

  async findCleanMerges(pull: Pick<Pull, 'branch' | 'base' | 'head'>): Promise<ReadonlyMap<CommitId, CommitId>> {
    return findCleanMerges(await this.remote(), pull, this.#scratchDir);
  }

  async isConflictRoutine(revision: Revision, baseTip: CommitId): Promise<boolean> {
    return isConflictRoutine(await this.remote(), revision, baseTip, this.#scratchDir);
  }

  async findUndoneFile(change: RepairedChange): Promise<string | null> {
    return findUndoneFile(await this.remote(), change, this.#scratchDir);
  }

  async fetchRepairDiffs(before: Revision, after: Revision): Promise<RepairDiffs> {
    return fetchRepairDiffs(await this.remote(), before, after, this.#scratchDir);
  }

  async fetchEditedSettings(before: Revision, after: Revision): Promise<readonly string[]> {
    return fetchEditedSettings(await this.remote(), before, after, this.#scratchDir);
  }

  async push(request: PushRequest): Promise<PushResult> {
    if (request.expectedTip !== null) await this.assertCanPushTo(request.branch);
    const branch = this.#fork?.branch ?? request.branch;
    return this.#withRemoteOfBranch((remote) => {
      this.#prefetchedLookup = this.#startLookup();
      return pushBranch(remote, { ...request, branch });
    });
  }

  async openPullRequest(spec: NewPullRequest): Promise<TaskResult> {
    const pull = await this.#findOrCreatePull(spec);
    const { number, url, state } = pull;
    // An existing pull request is never reopened. Unless it holds the pushed commit, that branch is not needed.
    const isPushed = state === 'open' && pull.branch === spec.branch;
    if (!isPushed && pull.head !== spec.commit) await this.#removeBranch(spec);
    // The work counts as published even if the login may not add labels.
    if (state === 'open' && spec.labels.length > 0)
      await nullOn(['forbidden', 'not-found', 'invalid'], this.#repository.tracker.addLabels(number, spec.labels));
    return { branch: pull.branch, commit: isPushed ? spec.commit : pull.head, pullRequest: { number, url, state } };
  }

  async postReplies(pull: number, replies: readonly ReviewReply[]): Promise<void> {
    const current = await this.#takeOrStartLookup().current;
    const comments = new MeshComments(current);
    const conversation = await current.tracker.listComments(pull);
    const inThreads = replies.some(({ threadId }) => threadId !== null);
    const lineComments = inThreads ? await current.reviews.listLineComments(pull) : [];
    const say = (reply: ReviewReply) => comments.ensure(pull, { ...reply, isFinal: true }, conversation);
    for (const reply of replies) {
      const { threadId, body, marker } = reply;
      if (threadId === null) {
        await say(reply);
        continue;
      }
      const fallback = toConversationReply(reply);
      const isInThread = lineComments.some((posted) => posted.thread === threadId && posted.body.includes(marker));
      if (isInThread || (await comments.filter(conversation, fallback.marker)).length > 0) continue;
      try {
        // A reviewer may have deleted the comment while the agent was working. If the list lacks its thread too, the
        // 404 needs no further confirmation.
        const sending = nullIfNotFound(current.reviews.replyInThread(pull, threadId, body));
        await (lineComments.some(({ thread }) => thread === threadId) ? sending : nullIfUnconfirmed(sending));
      } catch (error) {
        if (workaroundFor(error) !== 'conversation') throw error;
        await say(fallback);
      }
    }
  }

  async dequeue(pull: number): Promise<void> {
    const { mergeQueue } = (await this.#current()).reviews;
    if (mergeQueue !== undefined) await nullIfInaccessible(mergeQueue.dequeue(pull));
  }

  async hold(pull: number, hold: Hold): Promise<void> {
    const current = await this.#current();
    await holdPull(current.reviews, new MeshComments(current), await current.reviews.fetchPull(pull), hold);
  }

  /** Ignores a refusal, as does `markReady`: the work is published. */
  async describe(pull: number, section: VerdictSection): Promise<void> {
    const { reviews } = await this.#current();
    await nullIfInaccessible(ensureSection(reviews, pull, section));
  }

  async markReady(pull: number, commit: CommitId | null): Promise<void> {
    const current = await this.#startLookup().current;
    const { commits, draftedAt } = await findHolds(new MeshComments(current), await current.tracker.listComments(pull));
    if (commit === null || !commits.includes(commit))
      await nullIfInaccessible(current.reviews.markReady(pull, draftedAt));
  }

  #urlOf({ owner, name }: RepositoryName): string {
    return `${this.#repository.server.url}/${[owner, `${name}.git`].map(encodeURIComponent).join('/')}`;
  }

  /** A fork gets the same credentials, because maintainers may push to it. */
  async #remoteOfBranch(): Promise<GitRemote> {
    return { ...(await this.remote()), ...(this.#fork && { url: this.#urlOf(this.#fork) }) };
  }

  /** The repository may have been renamed while the agent worked. `operation` then fails, and runs once more. */
  async #withRemoteOfBranch<T>(operation: (remote: GitRemote) => Promise<T>): Promise<T> {
    const remote = await this.#remoteOfBranch();
    try {
      return await operation(remote);
    } catch (error) {
      if (!(error instanceof GitError) || error.code === 'rejected') throw error;
      this.#cachedCurrent = null;
      const present = (await nullIfFailed(this.#remoteOfBranch())) ?? remote;
      if (present.url === remote.url) this.#rethrow(error);
      return operation(present).catch((cause) => this.#rethrow(cause));
    }
  }

  /** Failures are not cached. */
  #current(): Promise<CurrentRepository> {
    this.#cachedCurrent ??= this.#startLookup().current.catch((error: unknown) => {
      this.#cachedCurrent = null;
      throw error;
    });
    return this.#cachedCurrent;
  }

  #startLookup(): Lookup {
    const { server, host } = this.#repository;
    const current = host.fetchInfo().then((info) => ({ ...server.repository(info), info }));
    // Prevent an unhandled rejection. The caller that awaits `current` reports the error.
    current.catch(() => {});
    const [monoMs, wallMs] = [performance.now(), Date.now()];
    // The monotonic clock stops while the PC is suspended (see P4 in docs/internals/protocol.md).
    return { current, ageMs: () => Math.max(performance.now() - monoMs, Math.abs(Date.now() - wallMs)) };
  }

  #takeOrStartLookup(): Lookup {
    const lookup = this.#prefetchedLookup;
    this.#prefetchedLookup = null;
    return lookup !== null && lookup.ageMs() < maxLookupAgeMs / 2 ? lookup : this.#startLookup();
  }

  async #findOrCreatePull(spec: NewPullRequest): Promise<Pull> {
    const lookup = this.#takeOrStartLookup();
    const current = await lookup.current;
    const { name } = current.server;
    const existing = await findPullOfTask(current, spec);
    if (existing !== null) return existing;
    if (lookup.ageMs() > maxLookupAgeMs)
      throw new ForgeError('network', `${name} responded too slowly`, 'try again later', null);
    const { branch, base, title, body, isDraft } = spec;
    try {
      return await createPull(current, { branch, base: base ?? current.info.defaultBranch, title, body, isDraft });
    } catch (error) {
      if (!(error instanceof ForgeError && error.code === 'invalid')) throw error;
      // Another worker may have opened the pull request in the meantime.
      const concurrentPull = await findPullOfTask(current, spec);
      if (concurrentPull !== null) return concurrentPull;
      if (workaroundFor(error) !== 'wait-for-head' || (await this.fetchTip(branch)) === null) throw error;
      throw new ForgeError(
        'network',
        `${name}'s API does not list the new branch ${branch} yet`,
        'try again later',
        422,
      );
    }
  }

  async #removeBranch({ branch, commit }: NewPullRequest): Promise<void> {
    try {
      await removeBranch(await this.remote(), branch, commit, this.#scratchDir);
    } catch (error) {
      // A protected branch cannot be removed. The result is valid anyway.
      if (!(error instanceof GitError && error.code === 'rejected')) throw error;
    }
  }

  /** Converts git's access errors into errors that tell the user how to fix the token. */
  #rethrow(cause: unknown): never {
    const { server, name } = this.#repository;
    const code = cause instanceof GitError ? cause.code : null;
    if (code === 'forbidden') {
      const needsSso = cause instanceof GitError && /SAML SSO/.test(cause.stderr);
      const fix = needsSso
        ? 'authorize the token for the organization, which uses single sign-on'
        : 'give the token write access to contents';
      throw new ForgeError(code, `${server.name} denied git access to ${slugOf(name)}`, fix, 403, { cause });
    }
    if (code === 'auth') {
      const fix = server.loginProblem()?.code === 'no-token' ? server.loginAdvice : server.renewalAdvice;
      throw new ForgeError('unauthorized', `${server.name} requires valid credentials for ${slugOf(name)}`, fix, 401, {
        cause,
      });
    }
    if (code !== 'not-found') throw cause;
    const fix = 'check the name, and that the token has read access';
    throw new ForgeError(code, `${server.name} cannot find ${slugOf(name)}`, fix, 404, { cause });
  }
}

/**
 * Finds a pull request with this task's work. Prefers open over merged over closed, and then the newest. The commits
 * decide, because a user or another mesh may have used the branch name before. An open one on the pushed branch counts.
 */
async function findPullOfTask({ reviews }: ForgeRepository, spec: WorkOfTask): Promise<Pull | null> {
  const pulls = (await Promise.all(spec.candidateBranches.map((branch) => reviews.listPullsFrom(branch)))).flat();
  for (const pull of ['open', 'merged', 'closed'].flatMap((wanted) => pulls.filter(({ state }) => state === wanted))) {
    if (pull.head === spec.commit || (pull.state === 'open' && pull.branch === spec.branch)) return pull;
    if ((await reviews.listCommitMessages(pull.number)).some((text) => isCommitMessageOfTask(spec, text))) return pull;
  }
  return null;
}

/** Creates a pull request, and works around the refusals that allow it. */
async function createPull(current: CurrentRepository, pull: NewPull): Promise<Pull> {
  const { defaultBranch } = current.info;
  try {
    return await current.reviews.createPull(pull);
  } catch (error) {
    const workaround = workaroundFor(error);
    // Dropping the draft flag is safe, because the description also says what is not ready.
    if (workaround === 'no-draft' && pull.isDraft) return createPull(current, { ...pull, isDraft: false });
    if (workaround !== 'other-base' || pull.base === defaultBranch) throw error;
    const base = (await current.host.findBranch(pull.base))?.name;
    if (base === pull.base) throw error;
    if (base !== undefined) return createPull(current, { ...pull, base });
    // The base branch was deleted, probably after a merge. If the base was not merged, this pull request now includes
    // the base's commits. Open a draft, so that a user checks it first.
    const note = `**The base branch \`${pull.base}\` was deleted while the agent was working,** so this pull request targets \`${defaultBranch}\` instead. Check the list of commits before you merge.`;
    return createPull(current, { ...pull, base: defaultBranch, isDraft: true, body: `${note}\n\n${pull.body}` });
  }
}

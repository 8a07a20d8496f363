import { confirmSkew, isTooSkewed, requireAgreeingClocks } from '../../../forge/clock.ts';
import type { RepositoryInfo } from '../../../forge/code-host.ts';
import { ForgeError, nullIfNotFound, nullIfUnconfirmed } from '../../../forge/errors.ts';
import { type RepositoryName, slugOf } from '../../../forge/names.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import { isBlockedComment, isMeshComment } from '../../../forge/text/marker.ts';
import { isByMesh } from '../../../forge/text/replies.ts';
import type { Issue } from '../../../forge/tracker.ts';
import type { WallMs } from '../../../protocol/values/ids.ts';
import { issueKey } from '../../../protocol/values/task-key.ts';
import { withFormerNames } from '../../../protocol/watching/repository-names.ts';
import { serverHashOf, type Watch, watchKeyOf } from '../../../protocol/watching/watch.ts';
import { checkExemptionsOf } from '../../commands/access/bots.ts';
import { requireWriteAccess } from '../../commands/access/writers.ts';
import { withoutText } from '../../commands/command.ts';
import { feedStartOf } from '../../commands/horizon.ts';
import { ExpiredPulls } from '../../follow-up/expired-pulls.ts';
import { Follower } from '../../follow-up/follower.ts';
import { watchedCommands } from '../../follow-up/pull-commands.ts';
import type { FollowedRepository } from '../../follow-up/tracked-pull.ts';
import type { Mesh } from '../../mesh/mesh.ts';
import { roundsOf } from '../../mesh/mesh-tasks.ts';
import { LaterChanges } from '../../replies/later-changes.ts';
import { Performer, type RejectedTrigger, type TriggerListener } from '../perform/performer.ts';
import { openSources, type Sources } from '../read/sources.ts';
import { ClockNotices } from './clock-notices.ts';
import { PriorityLabelChanges } from './label-changes.ts';
import { Reconciler } from './reconciler.ts';
import { Rereads } from './rereads.ts';
import { WaitReporter } from './wait-reporter.ts';

const orGone = (issue: Issue | null): Issue | 'gone' => issue ?? 'gone';

/** Polls one repository: the commands on its issues, its pull requests, and its issues in parts. */
export class RepositoryWatcher {
  readonly #forge: ForgeRepository;
  readonly #mesh: Mesh;
  readonly #now: () => WallMs;
  readonly #sources: Sources;
  readonly #performer: Performer;
  readonly #reconciler: Reconciler;
  readonly #priorityLabels: PriorityLabelChanges;
  readonly #laterChanges: LaterChanges;
  readonly #pullRequestFollower: Follower;
  readonly #expiredPulls: ExpiredPulls;
  readonly #waitReporter: WaitReporter;
  readonly #rereads = new Rereads();
  #listsVersion: string | undefined;
  #commentedAt = 0;
  #clockNotices: ClockNotices | null = null;
  watch: Watch;
  lastPollAt: WallMs | null = null;

  constructor(watch: Watch, forge: ForgeRepository, mesh: Mesh, now: () => WallMs, onTrigger: TriggerListener) {
    this.watch = watch;
    this.#forge = forge;
    this.#mesh = mesh;
    this.#now = now;
    const sources = openSources(forge, mesh, now, () => this.watch);
    this.#sources = sources;
    this.#performer = new Performer(sources, onTrigger);
    this.#reconciler = new Reconciler(sources, this.#performer);
    this.#waitReporter = new WaitReporter(sources);
    this.#priorityLabels = new PriorityLabelChanges(sources);
    this.#laterChanges = new LaterChanges(forge, mesh, sources.writers);
    this.#pullRequestFollower = new Follower({
      forge: sources.forge,
      pullTasks: sources.pullTasks,
      now,
      commands: watchedCommands(sources),
      getCheckExemptions: () => checkExemptionsOf(this.watch),
      listAdoptedPulls: () => this.#reconciler.listAdoptedPulls(),
      mayStillMerge: (numbers, repository) =>
        this.#mayStillMerge([...numbers, ...sources.families.parentsOf(numbers)], repository),
    });
    this.#expiredPulls = new ExpiredPulls(sources.forge);
  }

  /** Recently refused commands, newest first. */
  get refusals(): readonly RejectedTrigger[] {
    return this.#performer.refusals;
  }

  /** Makes the next poll read this issue itself, because the feeds may show a change later than a webhook. */
  mention(issue: number): void {
    this.#reconciler.mention(issue);
  }

  /** When the mesh last wrote a comment, or something happened on one of its pull requests. An answer may follow soon. */
  get activeAt(): number {
    return Math.max(this.#commentedAt, this.#pullRequestFollower.activeAt);
  }

  /** Makes the next poll read the checks of this commit. */
  invalidateChecks(commit: string): void {
    this.#forge.reviews.invalidateChecks?.(commit);
  }

  /** Why the mesh's pull requests cannot be auto-merged. Null if they can, or if auto-merge was not requested. */
  get mergeProblem(): string | null {
    return this.#pullRequestFollower.autoMergeProblem;
  }

  /**
   * Checks that this PC can poll the repository, and returns the watch with the repository's current name.
   * @throws ForgeError if this PC cannot poll the repository.
   */
  async checkAccess(): Promise<Watch> {
    const { watch } = this;
    const { owner, name, id, mayPush } = await this.#fetchInfo();
    await requireWriteAccess(this.#forge.server.repository({ owner, name }), mayPush);
    await requireAgreeingClocks(this.#forge.server);
    this.#clockNotices = null;
    const current = { ...watch, owner, name, id };
    return this.#isWatchedRepository(current) ? current : withFormerNames(current, watch);
  }

  /**
   * Call it instead of `poll` while the clocks differ. If no other PC has taken over by the second call, it tells the
   * people whose requests wait.
   *
   * @throws ForgeError
   */
  async standBack(aheadMs: number): Promise<void> {
    const entry = this.#mesh
      .view()
      .watches()
      .find(({ watch }) => this.#isWatchedRepository(watch));
    if (entry?.poller && !entry.isOurs) this.#clockNotices = null;
    else if (this.#clockNotices === null) this.#clockNotices = new ClockNotices(this.#sources);
    else await this.#clockNotices.post(aheadMs);
  }

  /** Looks up the watched repository, even if another one has taken over its name. */
  async #fetchInfo(): Promise<RepositoryInfo> {
    const { id, server } = this.watch;
    const { id: serverId, url } = this.#forge.server;
    if (server !== serverHashOf(serverId)) {
      const fix =
        'set the same GITEA_SERVER_URL on every PC, or unset it on all of them. If the URL has changed, run `peer watch` again';
      throw new ForgeError('invalid', `it is watched on another forge than ${url}`, fix, null);
    }
    const byName = await this.#forge.host.fetchInfo();
    const info = id === undefined || byName.id === id ? byName : await nullIfNotFound(this.#forge.host.fetchInfo(id));
    if (info !== null) return info;
    const problem = `${slugOf(this.watch)} is another repository now, and the watched one is gone`;
    throw new ForgeError(
      'not-found',
      problem,
      `to watch the new one, run \`peer watch --repo ${slugOf(this.watch)}\``,
      404,
    );
  }

  /**
   * Does what is due. Returns the watch with the repository's current name. If the repository was renamed, nothing is
   * done.
   *
   * @throws ForgeError
   */
  async poll(): Promise<Watch> {
    const { histories, families } = this.#sources;
    const news = await histories.readNews(feedStartOf(this.watch, this.#now()));
    await requireAgreeingClocks(this.#forge.server);
    for (const { body, editedAt } of news.comments)
      if (isMeshComment(body) && !isBlockedComment(body)) this.#commentedAt = Math.max(this.#commentedAt, editedAt);
    // Before anything is done, verify that no other repository has taken over the name.
    const version = this.#forge.tracker.listsVersion?.();
    const hasNews = news.events.length + news.comments.length > 0 || version !== this.#listsVersion;
    const needsCheck = hasNews || (version === undefined && !this.#isWatchedRepository(await this.#fetchInfo()));
    const currentWatch = needsCheck ? await this.checkAccess() : this.watch;
    if (!this.#isWatchedRepository(currentWatch)) return currentWatch;
    await this.#mesh.otherSide.readClaims(this.watch);
    await families.sync(news.comments, news.events);
    news.commit((issue) => this.#reconciler.isWaiting(issue));
    this.#listsVersion = version;
    this.#reconciler.notice([...news.events, ...news.comments]);
    this.#sources.blockers.notice(news.events);
    this.#rereads.notice([...news.events, ...news.comments.filter(({ body }) => !isByMesh(body))]);
    const areAllSettled = await this.#reconciler.reconcile();
    this.lastPollAt = this.#now();
    // An unread stop must not be overtaken by an order, a follow-up or a merge. The label of another issue may start.
    if (!areAllSettled) {
      await this.#reconcileWaiting();
      return currentWatch;
    }
    const issuesAtWork = await this.#readIssuesAtWork();
    if (issuesAtWork === null) return this.checkAccess();
    for (const issue of issuesAtWork) {
      if (this.#mesh.otherSide.findWorker(this.watch, [issue.number]) !== null) continue;
      const heardAt = Math.max(
        0,
        ...histories.get(issue.number).comments.map(({ body, editedAt }) => (isByMesh(body) ? 0 : editedAt)),
      );
      await nullIfUnconfirmed(this.#laterChanges.follow(issue, this.#now(), heardAt));
    }
    await this.#mesh.otherSide.confirmPoll(this.watch);
    await this.#priorityLabels.apply();
    await families.takeOrders();
    // Poll the pull requests first, because a merge may unblock an issue or a part.
    await this.#pullRequestFollower.poll(this.watch);
    await this.#expiredPulls.report(this.#reconciler.listExpiredPulls());
    await families.reconcile();
    await this.#reconcileWaiting();
    return currentWatch;
  }

  async #reconcileWaiting(): Promise<void> {
    await this.#reconciler.reconcileWaiting();
    await this.#waitReporter.report(this.#reconciler.listWaits());
  }

  /** A poll may take a while. A stop may have come since it began, or another PC may poll by now. */
  async #mayStillMerge(numbers: readonly number[], { autoMerge }: FollowedRepository): Promise<boolean> {
    const { events, comments } = await this.#sources.histories.readNews(feedStartOf(this.watch, this.#now()));
    const heard = [...events, ...comments.filter(({ body }) => !isByMesh(body))];
    if (heard.some(({ issue }) => numbers.includes(issue))) return false;
    if (isTooSkewed(await confirmSkew(this.#forge.server))) return false;
    await this.#mesh.otherSide.readClaims(this.watch);
    if (this.#mesh.otherSide.findWorker(this.watch, numbers) !== null) return false;
    return this.#mesh
      .view()
      .watches()
      .some(({ watch, isOurs }) => isOurs && watch.autoMerge === autoMerge && this.#isWatchedRepository(watch));
  }

  #isWatchedRepository(repository: RepositoryName): boolean {
    return watchKeyOf(repository) === watchKeyOf(this.watch);
  }

  /** Stops work on issues that were deleted or transferred. Returns the others, or null if the repository was renamed. */
  async #readIssuesAtWork(): Promise<readonly Issue[] | null> {
    const issues: Issue[] = [];
    for (const issue of this.#rereads.next(this.#mesh, this.watch)) {
      const found = await nullIfUnconfirmed(nullIfNotFound(this.#forge.tracker.fetchIssue(issue)).then(orGone));
      if (found === null) continue;
      if (found !== 'gone' && this.#isWatchedRepository(found.repository)) {
        issues.push(found);
        continue;
      }
      if (found !== 'gone' && !this.#isWatchedRepository(await this.checkAccess())) return null;
      // The pull request outlives its issue, and so does the task that `peer answer` has started on it.
      if (roundsOf(this.#mesh, issueKey(this.watch, issue)).some(({ endedAt, pull }) => endedAt === null && pull))
        continue;
      const stop = { ...withoutText, type: 'stop', source: 'closed', issue, by: null, at: this.#now() } as const;
      await this.#performer.stop(issue, stop);
    }
    return issues;
  }
}

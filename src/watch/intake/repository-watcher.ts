import type { RepositoryInfo } from '../../forge/code-host.ts';
import { MeshComments } from '../../forge/comments.ts';
import { ForgeError, nullIfFailed, nullIfNotFound, nullIfRefused } from '../../forge/errors.ts';
import { type RepositoryName, slugOf } from '../../forge/names.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { answerMarker, isBlockedComment, isMeshComment } from '../../forge/text/marker.ts';
import { isByMesh } from '../../forge/text/replies.ts';
import { type Comment, type IssueEvent, toCommentEvent } from '../../forge/tracker.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { issueKey, pullKeyPrefix } from '../../protocol/values/task-key.ts';
import { hasLabel, serverHashOf, type Watch, watchKeyOf } from '../../protocol/watch.ts';
import { BlockedIssues, isMeshPullFor } from '../blocked/blocked-issues.ts';
import { ExpiredPulls } from '../follow-up/expired-pulls.ts';
import { Follower } from '../follow-up/follower.ts';
import { answerMergeCommands } from '../follow-up/merge-command.ts';
import { PullCommands } from '../follow-up/pull-commands.ts';
import type { FollowedRepository } from '../follow-up/pull-mesh.ts';
import { createRequestRules } from '../follow-up/request-rules.ts';
import { Families, trustOf } from '../parts/families.ts';
import { requireWriteAccess, Writers } from '../writers.ts';
import { Feed } from './feed.ts';
import { type EventContext, handleEvents } from './handle-events.ts';
import { TriggerHistory } from './history.ts';
import { followRequests } from './later-words.ts';
import type { WatcherMesh } from './mesh.ts';
import { findLabelling, relevantSince, type TriggerEvent, toTrigger } from './triggers.ts';

const maxRejectedTriggers = 20;
const maxHeardIssues = 5_000;

/** An event that was not allowed to start or stop work. */
export interface RejectedTrigger {
  readonly issue: number;
  readonly event: Exclude<TriggerEvent['event'], 'closed'>;
  /** The actor's login. Null for a deleted account. */
  readonly by: string | null;
  readonly at: WallMs;
  readonly reason: string;
}

/** Reports a handled trigger. `refusal` is null if the trigger was accepted. */
export type TriggerListener = (repository: RepositoryName, trigger: TriggerEvent, refusal: string | null) => void;

/** Polls the events of one repository, and starts or stops work accordingly. */
export class RepositoryWatcher {
  readonly #forge: ForgeRepository;
  readonly #mesh: WatcherMesh;
  readonly #now: () => WallMs;
  readonly #onTrigger: TriggerListener;
  readonly #writers: Writers;
  readonly #pullRequestFollower: Follower;
  readonly #history = new TriggerHistory();
  readonly #blockedIssues: BlockedIssues;
  readonly #pullCommands: PullCommands;
  readonly #expiredPulls: ExpiredPulls;
  readonly #families: Families;
  #rejectedTriggers: readonly RejectedTrigger[] = [];
  /** Events of issues whose work was postponed because too many tasks are open. The next poll retries these events. */
  #postponedEvents: readonly IssueEvent[] = [];
  readonly #postponedIssues = new Set<number>();
  /** The comments that went to an open task. It may end without them, so they are then handled again. */
  #notes: readonly IssueEvent[] = [];
  readonly #issueEventFeed: Feed<IssueEvent>;
  readonly #commentFeed: Feed<Comment>;
  #listsVersion: string | undefined;
  #commentedAt = 0;
  /** When somebody last wrote or edited a comment, or changed a label, by issue. */
  readonly #heardAt = new Map<number, WallMs>();
  watch: Watch;
  lastPollAt: WallMs | null = null;

  constructor(watch: Watch, forge: ForgeRepository, mesh: WatcherMesh, now: () => WallMs, onTrigger: TriggerListener) {
    this.watch = watch;
    this.#forge = forge;
    this.#writers = new Writers(forge, now);
    this.#mesh = mesh;
    this.#now = now;
    this.#onTrigger = onTrigger;
    this.#pullRequestFollower = new Follower({
      forge,
      mesh,
      now,
      ...createRequestRules(watch, mesh, this.#writers, this.#history),
      listAdoptedPulls: () => this.#pullCommands.listAdoptedPulls(),
      lastResumedAt: (issue) => this.#history.resumedAt(issue),
      lastAskedAt: (issue) => this.#history.startedAt(issue),
      lastHeardAt: (issue) => this.#heardAt.get(issue) ?? null,
      mayStillMerge: (numbers, repository) =>
        this.#mayStillMerge([...numbers, ...this.#families.parentsOf(numbers)], repository),
      isStopped: ({ number, askedAt }) => (this.#history.stoppedSince(number) ?? 0) > askedAt,
    });
    this.#pullCommands = new PullCommands({ forge, mesh, history: this.#history, now });
    this.#expiredPulls = new ExpiredPulls(forge);
    this.#blockedIssues = new BlockedIssues(forge, mesh, now);
    const isTrusted = trustOf(forge, this.#writers, () => this.watch);
    this.#families = new Families({ forge, mesh, now, isTrusted, watch: () => this.watch }, this.#history);
    this.#issueEventFeed = new Feed(
      (since) => forge.tracker.listEventsSince(since),
      ({ at }) => at,
    );
    this.#commentFeed = new Feed(
      (since) => forge.tracker.listCommentsSince(since),
      ({ editedAt }) => editedAt,
    );
  }

  /** Recently rejected triggers, newest first. */
  get refusals(): readonly RejectedTrigger[] {
    return this.#rejectedTriggers;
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
    return {
      ...watch,
      owner,
      name,
      id,
      ...(!this.#isWatchedRepository({ owner, name }) && { formerly: watchKeyOf(watch) }),
    };
  }

  /** Looks up the watched repository, even if another one has taken over its name. */
  async #fetchInfo(): Promise<RepositoryInfo> {
    const { id, server } = this.watch;
    const { id: serverId, url } = this.#forge.server;
    if (server !== serverHashOf(serverId)) {
      const fix = 'give every PC the same GITEA_SERVER_URL, or none. If the address has changed, watch it again';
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
   * Handles all events since the last poll. Returns the watch with the repository's current name. If the repository was
   * renamed, no events are handled.
   *
   * @throws ForgeError
   */
  async poll(): Promise<Watch> {
    const since = relevantSince(this.watch, this.#now());
    const issueEvents = await this.#issueEventFeed.read(since);
    const comments = await this.#commentFeed.read(since);
    for (const { issue, body, editedAt } of comments.items) {
      if (isMeshComment(body) && !isBlockedComment(body)) this.#commentedAt = Math.max(this.#commentedAt, editedAt);
      if (!isByMesh(body)) this.#hear(issue, editedAt);
    }
    for (const { issue, at } of issueEvents.items) this.#hear(issue, at);
    // Before anything is done, verify that no other repository has taken over the name.
    const version = this.#forge.tracker.listsVersion?.();
    const hasNews = issueEvents.items.length + comments.items.length > 0 || version !== this.#listsVersion;
    const needsCheck = hasNews || (version === undefined && !this.#isWatchedRepository(await this.#fetchInfo()));
    const currentWatch = needsCheck ? await this.checkAccess() : this.watch;
    if (!this.#isWatchedRepository(currentWatch)) return currentWatch;
    const olderComments = await this.#blockedIssues.sync(this.watch.label, comments.items);
    await this.#families.sync([...olderComments, ...comments.items], issueEvents.items);
    const issuesAtWork = this.#mesh.listIssuesWithOpenTask(this.watch);
    const leftNotes = this.#notes.filter(({ issue }) => !issuesAtWork.includes(issue));
    // Of two events in the same second, the later one in this list wins.
    const events = [
      ...this.#postponedEvents,
      ...leftNotes,
      ...comments.items.map((one) => toCommentEvent(one, null)),
      ...issueEvents.items,
    ];
    this.#postponedIssues.clear();
    const areAllHandled = await this.handleEvents(events);
    this.lastPollAt = this.#now();
    if (!areAllHandled) return currentWatch;
    this.#postponedEvents = events.filter(({ issue }) => this.#postponedIssues.has(issue));
    this.#notes = this.#notes.filter((note) => !leftNotes.includes(note));
    issueEvents.commit();
    comments.commit();
    this.#listsVersion = version;
    if (!(await this.#stopWorkOnRemovedIssues())) return this.checkAccess();
    for (const issue of issuesAtWork)
      await followRequests(this.#forge, this.#mesh, this.#writers, issue, {
        now: this.#now(),
        heardAt: this.#heardAt.get(issue) ?? 0,
      });
    await this.#families.takeOrders();
    // Poll the pull requests first, because a merge may unblock an issue or a part.
    await this.#pullRequestFollower.poll(this.watch);
    await this.#expiredPulls.report(this.#pullCommands.listExpiredPulls());
    await this.#families.reconcile();
    const unblockedIssues = this.#mesh.isFull() ? [] : await this.#blockedIssues.recheckAll();
    for (const issue of unblockedIssues) await this.#startUnblocked(issue);
    return currentWatch;
  }

  #hear(issue: number, at: WallMs): void {
    setBounded(this.#heardAt, issue, wallMs(Math.max(at, this.#heardAt.get(issue) ?? 0)), maxHeardIssues);
  }

  /** A poll may take a while. A stop may have come since it began, or another PC may poll by now. */
  async #mayStillMerge(numbers: readonly number[], { autoMerge }: FollowedRepository): Promise<boolean> {
    const since = relevantSince(this.watch, this.#now());
    const { items: events } = await this.#issueEventFeed.read(since);
    const comments = (await this.#commentFeed.read(since)).items.filter(({ body }) => !isByMesh(body));
    if ([...events, ...comments].some(({ issue }) => numbers.includes(issue))) return false;
    return this.#mesh
      .watches()
      .some(({ watch, isOurs }) => isOurs && watch.autoMerge === autoMerge && this.#isWatchedRepository(watch));
  }

  #isWatchedRepository(repository: RepositoryName): boolean {
    return watchKeyOf(repository) === watchKeyOf(this.watch);
  }

  /** Stops work on issues that were deleted or transferred. Returns false if the whole repository was renamed. */
  async #stopWorkOnRemovedIssues(): Promise<boolean> {
    for (const issue of this.#mesh.listIssuesWithOpenTask(this.watch)) {
      const issueRepository = (await nullIfNotFound(this.#forge.tracker.fetchIssue(issue)))?.repository ?? null;
      if (issueRepository !== null && this.#isWatchedRepository(issueRepository)) continue;
      if (issueRepository !== null && !this.#isWatchedRepository(await this.checkAccess())) return false;
      const at = this.#now();
      const event = { type: 'closed', id: `lost ${issue}`, issue, by: null, at } as const;
      const trigger = toTrigger(event, this.watch, () => false);
      if (trigger !== null) await this.#mesh.cancelTasks(issueKey(this.watch, issue), trigger);
    }
    return true;
  }

  /**
   * Starts work on an issue that is no longer blocked. Replays the event that added the watch's label, however old that
   * event is.
   */
  async #startUnblocked(issue: number): Promise<void> {
    const lastTrigger = findLabelling(await this.#forge.tracker.listEvents(issue), this.watch);
    const context = this.#createEventContext();
    if (lastTrigger !== undefined) {
      const watch = { ...this.watch, since: lastTrigger.at };
      if (
        !(await handleEvents([lastTrigger], {
          ...context,
          watch,
          now: () => lastTrigger.at,
          forgottenUntil: () => 0,
        })) ||
        this.#postponedIssues.has(issue)
      )
        return;
    }
    if (context.listRounds(issue).every(({ isBlocked, endedAt }) => isBlocked === true || endedAt !== null))
      await this.#blockedIssues.stopWaiting(issue);
  }

  /** Starts and stops work as the events request. Returns false if the events must be retried. @throws ForgeError */
  async handleEvents(events: readonly IssueEvent[]): Promise<boolean> {
    const context = this.#createEventContext(events);
    const issueEvents = events.filter((event) => !event.isPull && !this.#families.steers(event));
    const pullEvents = events.filter(({ isPull }) => isPull);
    await answerMergeCommands(events, context, this.#mesh.listMeshPulls(this.watch));
    const areSteered = await handleEvents(this.#families.listSteering(events), this.#families.eventContextFor(context));
    const areAllHandled = (await handleEvents(issueEvents, context)) && areSteered;
    return (
      (pullEvents.length === 0 || (await handleEvents(pullEvents, this.#createPullContext(context)))) && areAllHandled
    );
  }

  #createPullContext(context: EventContext): EventContext {
    const repository = this.watch;
    const mesh = this.#mesh;
    return {
      ...this.#pullCommands.eventContextFor(context),
      followUps: (pull) => mesh.listFollowUps(pullKeyPrefix(repository, pull)).flatMap(({ key }) => mesh.rounds(key)),
      sendNote: (trigger) => mesh.sendNote(pullKeyPrefix(repository, trigger.issue), trigger),
    };
  }

  /** Whether handling the event requires earlier events, which only `poll` fetches. */
  needsHistory({ type, issue }: IssueEvent): boolean {
    // Closing an issue may unblock other issues.
    if (type === 'closed' || this.#blockedIssues.has(issue) || this.#families.has(issue)) return true;
    return this.#mesh.rounds(issueKey(this.watch, issue)).some(({ pull }) => pull !== null);
  }

  #createEventContext(events: readonly IssueEvent[] = []): EventContext {
    const repository = this.watch;
    const mesh = this.#mesh;
    const { tracker, reviews } = this.#forge;
    return {
      watch: this.watch,
      history: this.#history,
      now: this.#now,
      isSpecialty: (word) => mesh.isSpecialty(word),
      listRounds: (issue) => [
        ...mesh.rounds(issueKey(repository, issue)),
        ...(this.#blockedIssues.has(issue)
          ? [{ requestedAt: wallMs(0), endedAt: null, pull: null, isBlocked: true }]
          : []),
      ],
      forgottenUntil: () => mesh.forgottenUntil(),
      reportIfBlocked: async (issue) => (await this.#blockedIssues.reportBlockers(issue)).length > 0,
      writers: this.#writers,
      isAtTaskLimit: () => mesh.isFull(),
      postpone: (issue) => this.#postponedIssues.add(issue),
      start: async (trigger) => {
        const prepared = await this.#families.prepare(trigger);
        if (prepared === 'steered') return null;
        return prepared && 'refused' in prepared
          ? prepared.refused
          : mesh.startTask(repository, trigger, prepared ?? undefined);
      },
      sendNote: (trigger) => {
        const isNote = (event: IssueEvent): boolean => event.type === 'comment' && event.comment === trigger.comment;
        this.#notes = [...this.#notes.filter((note) => !isNote(note)), ...events.filter(isNote)];
        return mesh.sendNote(issueKey(repository, trigger.issue), trigger);
      },
      stop: async (trigger) => {
        await this.#blockedIssues.stopWaiting(trigger.issue);
        await mesh.cancelTasks(issueKey(repository, trigger.issue), trigger);
      },
      isSolvedByMesh: async (issue, closedAt) => {
        const rounds = mesh.rounds(issueKey(repository, issue));
        // After a restart, this saves one request per recently solved issue.
        if (rounds.every(({ merged, mergedAt = 0 }) => merged && mergedAt <= closedAt)) return rounds.length > 0;
        const closer = await nullIfRefused(tracker.findCloser(issue));
        return closer !== null && isMeshPullFor({ repository, number: issue }, rounds, closer);
      },
      hasWatchLabel: async (issue) =>
        hasLabel((await nullIfNotFound(tracker.fetchIssue(issue)))?.labels ?? [], repository.label),
      wasOpen: async (number, at) => {
        const pull = await nullIfNotFound(reviews.fetchPull(number));
        if (pull !== null) return pull.state === 'open' || (pull.endedAt ?? 0) >= at;
        // Only the mesh remembers when a deleted pull request ended.
        const status = mesh.listMeshPulls(repository).find((one) => one.number === number)?.lastStatus;
        return status?.state === 'closed' && (status.endedAt ?? status.at) > at;
      },
      isFollowed: (pull) => mesh.listMeshPulls(repository).some(({ number }) => number === pull),
      // Both may be refused: the issue may be locked, or the token may be read-only.
      reply: async ({ issue, comment }, text) => {
        const marker = answerMarker(comment ?? issue);
        await nullIfRefused(
          new MeshComments(this.#forge).ensure(issue, { marker, body: `${marker}\n${text}`, isFinal: true }),
        );
      },
      react: async ({ issue, comment }, isAccepted) => {
        await nullIfFailed(tracker.react(issue, comment, isAccepted ? 'eyes' : 'confused'));
      },
      notify: (trigger, reason) => this.#recordTrigger(trigger, reason),
    };
  }

  #recordTrigger(trigger: TriggerEvent, reason: string | null): void {
    const { issue, event, at } = trigger;
    const isSame = (rejected: RejectedTrigger): boolean =>
      rejected.issue === issue && rejected.event === event && rejected.at === at;
    if (reason !== null && event !== 'closed') {
      if (this.#rejectedTriggers.some(isSame)) return;
      const rejectedTrigger = { issue, event, by: trigger.by?.login ?? null, at, reason };
      this.#rejectedTriggers = [rejectedTrigger, ...this.#rejectedTriggers].slice(0, maxRejectedTriggers);
    }
    this.#onTrigger(this.watch, trigger, reason);
  }
}

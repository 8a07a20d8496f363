import { isTransient } from '../../base/retry.ts';
import { ForgeError } from '../../forge/errors.ts';
import type { RepositoryName } from '../../forge/github/api/github.ts';
import type { Permission } from '../../forge/github/api/writers.ts';
import {
  fromListedEvent,
  fromPolledComment,
  type IssueEvent,
  type ListedEvent,
  type WatchedComment,
} from '../../forge/github/issues/events.ts';
import { Feed } from '../../forge/github/issues/feed.ts';
import type { WatchClient } from '../../forge/github/tracker.ts';
import { isMeshPullComment } from '../../forge/text/replies.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { issueKey, pullKeyPrefix } from '../../protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../protocol/watch.ts';
import { BlockedIssues } from '../blocked/blocked-issues.ts';
import { Follower } from '../follow-up/follower.ts';
import { PullCommands } from '../follow-up/pull-commands.ts';
import { hasWriteAccess } from './authorization.ts';
import { type EventContext, handleEvents } from './handle-events.ts';
import { TriggerHistory } from './history.ts';
import type { WatcherMesh } from './mesh.ts';
import { type PeerCommand, parsePeerCommand } from './peer-command.ts';
import { relevantSince, type TriggerEvent, toTrigger } from './triggers.ts';

/** How long a user's permission is cached. */
const permissionTtlMs = 5 * 60_000;
const maxCachedPermissions = 1_000;
const maxRejectedTriggers = 20;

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
  readonly #client: WatchClient;
  readonly #mesh: WatcherMesh;
  readonly #now: () => WallMs;
  readonly #onTrigger: TriggerListener;
  readonly #permissionCache = new Map<string, { readonly permission: Permission; readonly expiresAt: number }>();
  readonly #pullRequestFollower: Follower;
  readonly #history = new TriggerHistory();
  readonly #blockedIssues: BlockedIssues;
  readonly #pullCommands: PullCommands;
  #rejectedTriggers: readonly RejectedTrigger[] = [];
  /** Events of issues whose work was postponed because too many tasks are open. The next poll retries these events. */
  #postponedEvents: readonly IssueEvent[] = [];
  readonly #postponedIssues = new Set<number>();
  readonly #issueEventFeed: Feed<ListedEvent>;
  readonly #commentFeed: Feed<WatchedComment>;
  watch: Watch;
  lastPollAt: WallMs | null = null;

  constructor(watch: Watch, client: WatchClient, mesh: WatcherMesh, now: () => WallMs, onTrigger: TriggerListener) {
    this.watch = watch;
    this.#client = client;
    this.#mesh = mesh;
    this.#now = now;
    this.#onTrigger = onTrigger;
    const isAuthorized = async (login: string): Promise<boolean> =>
      !login.endsWith('[bot]') && hasWriteAccess(await this.#permissionOf(login));
    const parseUnambiguousCommand = (body: string): PeerCommand | null => {
      const command = isMeshPullComment(body) ? null : parsePeerCommand(body, (word) => mesh.isSpecialty(word));
      return command?.isVague ? null : command;
    };
    const describesWork = ({ type, isBareCommand }: PeerCommand): boolean => type === 'start' && !isBareCommand;
    this.#pullRequestFollower = new Follower({
      client: client.pulls,
      mesh,
      now,
      canRequestWork: isAuthorized,
      isWorkRequest: (body) => {
        const command = parseUnambiguousCommand(body);
        return command !== null && describesWork(command);
      },
      handleCommand: async (issue, { by, body, at }, isReply) => {
        const command = parseUnambiguousCommand(body);
        if (command === null || describesWork(command)) return false;
        const isRecent = at >= relevantSince(this.watch, this.#now());
        if (isRecent && (await isAuthorized(by))) this.#history.add({ issue, type: command.type, at });
        return command.type === 'stop' || (!isReply && !body.trim().includes('\n'));
      },
      listAdoptedPulls: (repository) => this.#pullCommands.listAdoptedPulls(repository),
      lastResumedAt: (issue) => this.#history.resumedAt(issue),
      isStopped: ({ number, askedAt }) => (this.#history.stoppedSince(number) ?? 0) > askedAt,
    });
    this.#pullCommands = new PullCommands({ client: client.pulls, mesh, history: this.#history, now });
    this.#blockedIssues = new BlockedIssues({ client: client.blockedIssues, roundsOf: (key) => mesh.rounds(key) });
    this.#issueEventFeed = new Feed(client.issueEventSource(watch));
    this.#commentFeed = new Feed(client.commentSource(watch));
  }

  /** Recently rejected triggers, newest first. */
  get refusals(): readonly RejectedTrigger[] {
    return this.#rejectedTriggers;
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
    const resolved = await this.#client.resolveRepository(watch);
    const formerNameField = watchKeyOf(resolved) === watchKeyOf(watch) ? {} : { formerly: watchKeyOf(watch) };
    return { ...watch, ...resolved, ...formerNameField };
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
    // Verify the repository's id: the new events may come from another repository that has taken over the name.
    const currentWatch = issueEvents.isUnchanged && comments.isUnchanged ? this.watch : await this.checkAccess();
    if (!this.#isWatchedRepository(currentWatch)) return currentWatch;
    await this.#blockedIssues.sync(this.watch, this.watch, comments.items);
    const newEvents = [...issueEvents.items.map(fromListedEvent), ...comments.items.map(fromPolledComment)];
    // GitHub lists the newest first. Handle the oldest first, so that the later of two events in the same second wins.
    const events = [...this.#postponedEvents, ...newEvents.filter((event) => event !== null).reverse()];
    this.#postponedIssues.clear();
    const areAllHandled = await this.handleEvents(events);
    this.lastPollAt = this.#now();
    if (!areAllHandled) return currentWatch;
    this.#postponedEvents = events.filter(({ issue }) => this.#postponedIssues.has(issue));
    issueEvents.commit();
    comments.commit();
    if (!(await this.#stopWorkOnRemovedIssues())) return this.checkAccess();
    // Poll the pull requests first, because a merge may unblock an issue.
    await this.#pullRequestFollower.poll(this.watch);
    const unblockedIssues = this.#mesh.isFull() ? [] : await this.#blockedIssues.recheckAll(this.watch);
    for (const issue of unblockedIssues) await this.#startUnblocked(issue);
    return currentWatch;
  }

  #isWatchedRepository(repository: RepositoryName): boolean {
    return watchKeyOf(repository) === watchKeyOf(this.watch);
  }

  /** Stops work on issues that were deleted or transferred. Returns false if the whole repository was renamed. */
  async #stopWorkOnRemovedIssues(): Promise<boolean> {
    for (const issue of this.#mesh.listIssuesWithOpenTask(this.watch)) {
      const issueRepository = await this.#client.findIssueRepository(this.watch, issue);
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
    const events = await this.#client.fetchIssueEvents(this.watch, issue);
    const lastTrigger = events.findLast(
      (event) => toTrigger(event, { ...this.watch, since: wallMs(0) }, () => false) !== null,
    );
    const context = this.#createEventContext();
    if (lastTrigger?.type === 'labeled') {
      const watch = { ...this.watch, since: lastTrigger.at };
      if (
        !(await handleEvents([lastTrigger], { ...context, watch, now: () => lastTrigger.at })) ||
        this.#postponedIssues.has(issue)
      )
        return;
    }
    if (context.listRounds(issue).every(({ isBlocked, endedAt }) => isBlocked === true || endedAt !== null))
      await this.#blockedIssues.stopWaiting(this.watch, issue);
  }

  /** Starts and stops work as the events request. Returns false if the events must be retried. @throws ForgeError */
  async handleEvents(events: readonly IssueEvent[]): Promise<boolean> {
    const context = this.#createEventContext();
    const issueEvents = events.filter(({ isPull }) => !isPull);
    const pullEvents = events.filter(({ isPull }) => isPull);
    const areAllHandled = await handleEvents(issueEvents, context);
    return (
      (pullEvents.length === 0 || (await handleEvents(pullEvents, this.#createPullContext(context)))) && areAllHandled
    );
  }

  #createPullContext(context: EventContext): EventContext {
    const repository = this.watch;
    const mesh = this.#mesh;
    return {
      ...this.#pullCommands.eventContextFor(context, repository),
      followUps: (pull) => mesh.listFollowUps(pullKeyPrefix(repository, pull)).flatMap(({ key }) => mesh.rounds(key)),
      sendNote: (trigger) => mesh.sendNote(pullKeyPrefix(repository, trigger.issue), trigger),
    };
  }

  /** Whether handling the event requires earlier events, which only `poll` fetches. */
  needsHistory({ type, issue }: IssueEvent): boolean {
    // Closing an issue may unblock other issues.
    if (type === 'closed' || this.#blockedIssues.has(issue)) return true;
    return this.#mesh.rounds(issueKey(this.watch, issue)).some(({ pull }) => pull !== null);
  }

  #createEventContext(): EventContext {
    const repository = this.watch;
    const mesh = this.#mesh;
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
      reportIfBlocked: (issue) => this.#blockedIssues.reportIfBlocked(repository, issue),
      fetchPermission: (login) => this.#permissionOf(login),
      isAtTaskLimit: () => mesh.isFull(),
      postpone: (issue) => this.#postponedIssues.add(issue),
      start: (trigger) => mesh.startTask(repository, trigger),
      sendNote: (trigger) => mesh.sendNote(issueKey(repository, trigger.issue), trigger),
      stop: async (trigger) => {
        await this.#blockedIssues.stopWaiting(repository, trigger.issue);
        await mesh.cancelTasks(issueKey(repository, trigger.issue), trigger);
      },
      isSolvedByMesh: async (issue) => {
        const rounds = mesh.rounds(issueKey(repository, issue));
        // Skip the GitHub query if every task of the issue is known to be merged. After a restart, this saves one query
        // per recently solved issue.
        if (rounds.length > 0 && rounds.every(({ merged }) => merged !== undefined)) return true;
        const pulls = rounds.flatMap(({ pull }) => pull ?? []);
        return rounds.length > 0 && (await this.#client.isSolved(repository, issue, pulls));
      },
      wasOpen: (pull, at) => this.#client.pulls.wasOpenAt(repository, pull, at),
      reply: (trigger, text) => this.#reply(trigger, text),
      react: (trigger, isAccepted) => this.#react(trigger, isAccepted),
      notify: (trigger, reason) => this.#recordTrigger(trigger, reason),
    };
  }

  async #permissionOf(login: string): Promise<Permission> {
    const cached = this.#permissionCache.get(login);
    if (cached !== undefined && cached.expiresAt > this.#now()) return cached.permission;
    const permission = await this.#client.fetchPermission(this.watch, login);
    setBounded(
      this.#permissionCache,
      login,
      { permission, expiresAt: this.#now() + permissionTtlMs },
      maxCachedPermissions,
    );
    return permission;
  }

  /**
   * Replies to the trigger's comment. Ignores permanent errors: the issue may be locked, or the token may be read-only.
   */
  async #reply(trigger: TriggerEvent, text: string): Promise<void> {
    try {
      await this.#client.replyOnce(this.watch, trigger, text);
    } catch (error) {
      if (!(error instanceof ForgeError) || isTransient(error)) throw error;
    }
  }

  /** Adds a reaction to the trigger. Ignores GitHub errors: the issue may be locked, or the token may be read-only. */
  async #react(trigger: TriggerEvent, isAccepted: boolean): Promise<void> {
    try {
      await this.#client.react(this.watch, trigger, isAccepted ? 'eyes' : 'confused');
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
    }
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

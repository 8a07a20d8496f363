import { isTransient } from '../../base/retry.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { keepNewest } from '../../protocol/values/keep-newest.ts';
import { issueKey, pullKeyPrefix } from '../../protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../protocol/watch.ts';
import { ForgeError } from '../api/errors.ts';
import type { RepositoryName } from '../api/github.ts';
import type { Permission } from '../api/writers.ts';
import { BlockedIssues } from '../blocked/blocked-issues.ts';
import { AskedPulls } from '../follow-up/asked-pulls.ts';
import { Follower } from '../follow-up/follower.ts';
import { withFormerName } from '../former-name.ts';
import { isOwnComment } from '../text/replies.ts';
import { mayWrite } from '../who-may-start.ts';
import type { WatchClient } from './client.ts';
import { fromComment, fromListedEvent, type IssueEvent, type ListedEvent, type WatchedComment } from './events.ts';
import { Feed } from './feed.ts';
import { type EventContext, handleEvents } from './handle.ts';
import { TriggerHistory } from './history.ts';
import type { WatcherMesh } from './mesh.ts';
import { type PeerLine, peerLineIn } from './peer-lines.ts';
import { relevantSince, type TriggerEvent, triggerIn } from './triggers.ts';

/** How long to remember a person's access. */
const permissionMs = 5 * 60_000;
const permissionsKept = 1_000;
const mostRefusals = 20;

/** An event that was not allowed to start or stop work. */
export interface RejectedTrigger {
  readonly issue: number;
  readonly event: Exclude<TriggerEvent['event'], 'closed'>;
  /** Null for a deleted account. */
  readonly by: string | null;
  readonly at: WallMs;
  readonly reason: string;
}

/** `refusal` is null if the trigger was accepted. */
export type Tell = (repository: RepositoryName, trigger: TriggerEvent, refusal: string | null) => void;

/** Reads the events of one repository, and starts and stops work as they ask for. */
export class RepositoryWatcher {
  readonly #client: WatchClient;
  readonly #mesh: WatcherMesh;
  readonly #now: () => WallMs;
  readonly #tell: Tell;
  readonly #permissions = new Map<string, { readonly permission: Permission; readonly until: number }>();
  readonly #follower: Follower;
  readonly #history = new TriggerHistory();
  readonly #blocked: BlockedIssues;
  readonly #pulls: AskedPulls;
  #refusals: readonly RejectedTrigger[] = [];
  /** The issues that could not start because too many tasks are open, and everything that has happened to them since. */
  #postponed: readonly IssueEvent[] = [];
  readonly #waiting = new Set<number>();
  readonly #events: Feed<ListedEvent>;
  readonly #comments: Feed<WatchedComment>;
  watch: Watch;
  lastLookAt: WallMs | null = null;

  constructor(watch: Watch, client: WatchClient, wholeMesh: WatcherMesh, now: () => WallMs, tell: Tell) {
    const mesh = watch.formerly === undefined ? wholeMesh : withFormerName(wholeMesh, watch.formerly);
    this.watch = watch;
    this.#client = client;
    this.#mesh = mesh;
    this.#now = now;
    this.#tell = tell;
    const mayAsk = async (login: string): Promise<boolean> =>
      !login.endsWith('[bot]') && mayWrite(await this.#permissionOf(login));
    const clearLineIn = (body: string): PeerLine | null => {
      const line = isOwnComment(body) ? null : peerLineIn(body, (word) => mesh.isSpecialty(word));
      return line?.isVague ? null : line;
    };
    const isTask = ({ type, isPlain }: PeerLine): boolean => type === 'start' && !isPlain;
    this.#follower = new Follower({
      client: client.pulls,
      mesh,
      now,
      mayAsk,
      isRequest: (body) => {
        const line = clearLineIn(body);
        return line !== null && isTask(line);
      },
      isOrder: async (issue, { by, body, at }, isReply) => {
        const line = clearLineIn(body);
        if (line === null || isTask(line)) return false;
        const isRecent = at >= relevantSince(this.watch, this.#now());
        if (isRecent && (await mayAsk(by))) this.#history.add({ issue, type: line.type, at });
        return line.type === 'stop' || (!isReply && !body.trim().includes('\n'));
      },
      adopted: (repository) => this.#pulls.adopted(repository),
      continuedAt: (issue) => this.#history.continuedAt(issue),
      isStopped: ({ number, askedAt }) => (this.#history.stoppedAt(number) ?? 0) > askedAt,
    });
    this.#pulls = new AskedPulls({ client: client.pulls, mesh, history: this.#history, now });
    this.#blocked = new BlockedIssues({ client: client.blocked, rounds: (key) => mesh.rounds(key) });
    this.#events = new Feed(client.issueEvents(watch));
    this.#comments = new Feed(client.comments(watch));
  }

  /** The latest first. */
  get refusals(): readonly RejectedTrigger[] {
    return this.#refusals;
  }

  /** Why the mesh's pull requests are not merged automatically, although a person wants that. */
  get mergeProblem(): string | null {
    return this.#follower.mergeProblem;
  }

  /** Returns the watch with the repository's present name. @throws ForgeError if this PC cannot poll the repository. */
  async checkAccess(): Promise<Watch> {
    const { watch } = this;
    const found = await this.#client.find(watch);
    const formerly = watchKeyOf(found) === watchKeyOf(watch) ? {} : { formerly: watchKeyOf(watch) };
    return { ...watch, ...found, ...formerly };
  }

  /**
   * Handles what has happened since the last look. Returns the watch with the repository's present name: if that is a new
   * one, nothing was handled. @throws ForgeError
   */
  async look(): Promise<Watch> {
    const since = relevantSince(this.watch, this.#now());
    const changes = await this.#events.read(since);
    const comments = await this.#comments.read(since);
    // Another repository may have got the name, and these may be its events.
    const present = changes.isSame && comments.isSame ? this.watch : await this.checkAccess();
    if (!this.#isHere(present)) return present;
    await this.#blocked.learn(this.watch, this.watch, comments.items);
    const news = [...changes.items.map(fromListedEvent), ...comments.items.map(fromComment)];
    // GitHub lists the newest first. Handle the oldest first, so that the later of two events in the same second wins.
    const events = [...this.#postponed, ...news.filter((event) => event !== null).reverse()];
    this.#waiting.clear();
    const isDone = await this.handle(events);
    this.lastLookAt = this.#now();
    if (!isDone) return present;
    this.#postponed = events.filter(({ issue }) => this.#waiting.has(issue));
    changes.done();
    comments.done();
    if (!(await this.#stopLost())) return this.checkAccess();
    // This comes first, because a merge may free an issue.
    await this.#follower.look(this.watch);
    const freed = this.#mesh.isFull() ? [] : await this.#blocked.freed(this.watch);
    for (const issue of freed) await this.#startFreed(issue);
    return present;
  }

  #isHere(place: RepositoryName): boolean {
    return watchKeyOf(place) === watchKeyOf(this.watch);
  }

  /**
   * Ends the work on issues that were deleted, or moved to another repository. Returns false if the whole repository was
   * renamed.
   */
  async #stopLost(): Promise<boolean> {
    for (const issue of this.#mesh.openIssues(this.watch)) {
      const home = await this.#client.homeOf(this.watch, issue);
      if (home !== null && this.#isHere(home)) continue;
      if (home !== null && !this.#isHere(await this.checkAccess())) return false;
      const at = this.#now();
      const event = { type: 'closed', id: `lost ${issue}`, issue, by: null, at } as const;
      const trigger = triggerIn(event, this.watch, () => false);
      if (trigger !== null) await this.#mesh.stop(issueKey(this.watch, issue), trigger);
    }
    return true;
  }

  /** The label still counts, however long ago somebody put it on. */
  async #startFreed(issue: number): Promise<void> {
    const events = await this.#client.eventsOf(this.watch, issue);
    const last = events.findLast(
      (event) => triggerIn(event, { ...this.watch, since: wallMs(0) }, () => false) !== null,
    );
    const context = this.#context();
    if (last?.type === 'labeled') {
      const watch = { ...this.watch, since: last.at };
      if (!(await handleEvents([last], { ...context, watch, now: () => last.at })) || this.#waiting.has(issue)) return;
    }
    if (context.rounds(issue).every(({ isBlocked, endedAt }) => isBlocked === true || endedAt !== null))
      await this.#blocked.giveUp(this.watch, issue);
  }

  /** Returns false if the events must be handled again. @throws ForgeError */
  async handle(events: readonly IssueEvent[]): Promise<boolean> {
    const context = this.#context();
    const [issues, pulls] = [events.filter(({ isPull }) => !isPull), events.filter(({ isPull }) => isPull)];
    const isDone = await handleEvents(issues, context);
    return (pulls.length === 0 || (await handleEvents(pulls, this.#pullContext(context)))) && isDone;
  }

  #pullContext(context: EventContext): EventContext {
    const [name, mesh] = [this.watch, this.#mesh];
    return {
      ...this.#pulls.deskFor(context, name),
      followUps: (pull) => mesh.followUps(pullKeyPrefix(name, pull)).flatMap(({ key }) => mesh.rounds(key)),
      say: (trigger) => mesh.say(pullKeyPrefix(name, trigger.issue), trigger),
    };
  }

  /** Whether the event can only be understood together with earlier ones, which `look` reads. */
  needsHistory({ type, issue }: IssueEvent): boolean {
    // Other issues may have waited until this one was closed.
    if (type === 'closed' || this.#blocked.has(issue)) return true;
    return this.#mesh.rounds(issueKey(this.watch, issue)).some(({ pull }) => pull !== null);
  }

  #context(): EventContext {
    const [name, mesh] = [this.watch, this.#mesh];
    return {
      watch: this.watch,
      history: this.#history,
      now: this.#now,
      isSpecialty: (word) => mesh.isSpecialty(word),
      rounds: (issue) => [
        ...mesh.rounds(issueKey(name, issue)),
        ...(this.#blocked.has(issue) ? [{ askedAt: wallMs(0), endedAt: null, pull: null, isBlocked: true }] : []),
      ],
      isBlocked: (issue) => this.#blocked.holds(name, issue),
      permission: (login) => this.#permissionOf(login),
      isFull: () => mesh.isFull(),
      postpone: (issue) => this.#waiting.add(issue),
      start: (trigger) => mesh.start(name, trigger),
      say: (trigger) => mesh.say(issueKey(name, trigger.issue), trigger),
      stop: async (trigger) => {
        await this.#blocked.giveUp(name, trigger.issue);
        await mesh.stop(issueKey(name, trigger.issue), trigger);
      },
      isSolved: async (issue) => {
        const rounds = mesh.rounds(issueKey(name, issue));
        // Nothing is left to stop. After a restart, this saves a query for each issue that was solved lately.
        if (rounds.length > 0 && rounds.every(({ merged }) => merged !== undefined)) return true;
        const pulls = rounds.flatMap(({ pull }) => pull ?? []);
        return rounds.length > 0 && (await this.#client.isSolved(name, issue, pulls));
      },
      wasOpen: (pull, at) => this.#client.pulls.wasOpen(name, pull, at),
      answer: (trigger, text) => this.#answer(trigger, text),
      react: (trigger, isAccepted) => this.#react(trigger, isAccepted),
      tell: (trigger, reason) => this.#note(trigger, reason),
    };
  }

  async #permissionOf(login: string): Promise<Permission> {
    const known = this.#permissions.get(login);
    if (known !== undefined && known.until > this.#now()) return known.permission;
    const permission = await this.#client.permission(this.watch, login);
    keepNewest(this.#permissions, login, { permission, until: this.#now() + permissionMs }, permissionsKept);
    return permission;
  }

  /** If the issue is locked, or the token may not write, nobody gets an answer. */
  async #answer(trigger: TriggerEvent, text: string): Promise<void> {
    try {
      await this.#client.answer(this.watch, trigger, text);
    } catch (error) {
      if (!(error instanceof ForgeError) || isTransient(error)) throw error;
    }
  }

  /** A reaction is a courtesy: the issue may be locked, or the token may not write. */
  async #react(trigger: TriggerEvent, isAccepted: boolean): Promise<void> {
    try {
      await this.#client.react(this.watch, trigger, isAccepted ? 'eyes' : 'confused');
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
    }
  }

  #note(trigger: TriggerEvent, reason: string | null): void {
    const { issue, event, at } = trigger;
    const isSame = (one: RejectedTrigger): boolean => one.issue === issue && one.event === event && one.at === at;
    if (reason !== null && event !== 'closed') {
      if (this.#refusals.some(isSame)) return;
      const refusal = { issue, event, by: trigger.by?.login ?? null, at, reason };
      this.#refusals = [refusal, ...this.#refusals].slice(0, mostRefusals);
    }
    this.#tell(this.watch, trigger, reason);
  }
}

import { isTransient } from '../../base/retry.ts';
import { ForgeError, nullIfNotFound } from '../../forge/errors.ts';
import { slugOf } from '../../forge/names.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { isMeshComment, partsMarkerPrefix } from '../../forge/text/marker.ts';
import type { Comment, IssueEvent } from '../../forge/tracker.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { formatPartNames } from '../../view/text/parts-text.ts';
import type { Work } from '../../view/work.ts';
import type { EventContext } from '../intake/handle-events.ts';
import type { TriggerHistory } from '../intake/history.ts';
import { hasInstructions, type TriggerEvent, toTriggerRecord } from '../intake/triggers.ts';
import type { Writers } from '../writers.ts';
import { decideParts, listBlockers } from './decide.ts';
import { FamilyKeeper, type KeeperDeps } from './family-keeper.ts';
import type { PreparedTask } from './mesh.ts';
import { findRecord, type ReadFamily } from './read-family.ts';
import { parentOfPart, parseRecord } from './record.ts';
import { prepareTask } from './task-text.ts';

/** No list of events shows that an issue was reopened or deleted. */
const rereadMs = 10 * 60_000;

interface Tracked {
  readonly keeper: FamilyKeeper;
  /** What the mesh had at the last look. Null if something has happened on the forge since. */
  version: string | null;
  readAt: number;
}

/** Returns whether markers count from a login: a writer, the mesh's own account, or a bot that may start work. */
export function trustOf({ server }: ForgeRepository, writers: Writers, watch: () => Watch): KeeperDeps['isTrusted'] {
  let ownLogin: string | undefined;
  return async (login) => {
    if (login === null) return false;
    ownLogin ??= await server.fetchLoginName();
    if (login === ownLogin || watch().bots.some((bot) => bot.login === login)) return true;
    return !login.endsWith('[bot]') && writers.has(login);
  };
}

/**
 * Knows which issues of a repository are built in parts, and looks at each when something has happened to it. Nothing is
 * stored: a PC finds the parents by their tasks and their comments. All async methods throw ForgeError.
 */
export class Families {
  readonly #deps: KeeperDeps;
  readonly #history: Pick<TriggerHistory, 'add'>;
  readonly #tracked = new Map<number, Tracked>();
  /** Parents whose first read may fail. The caller passes old comments only once. */
  readonly #found = new Set<number>();

  constructor(deps: KeeperDeps, history: Pick<TriggerHistory, 'add'>) {
    this.#deps = deps;
    this.#history = history;
  }

  /** Finds new parents, and notes which families the news are about. Call it before the news are handled. */
  async sync(comments: readonly Comment[], events: readonly IssueEvent[]): Promise<void> {
    const { forge, mesh } = this.#deps;
    const recorded = comments.filter((comment) => {
      const record = parseRecord(comment);
      return record !== null && !record.progress.isEnded;
    });
    for (const { issue } of recorded) this.#found.add(issue);
    for (const parent of [...mesh.parts.listParents(forge.name), ...this.#found]) await this.#track(parent);
    this.#found.clear();
    const news = comments.filter(({ body }) => !isMeshComment(body) || body.startsWith(partsMarkerPrefix));
    for (const [parent, tracked] of this.#tracked) {
      const { family } = tracked.keeper;
      const issues = [parent, ...(family?.parts.map(({ issue }) => issue?.number) ?? [])];
      const changes = news.filter(({ issue, body }) => issues.includes(issue) && body !== family?.copies[0]?.body);
      if (changes.length > 0 || events.some(({ issue }) => issues.includes(issue))) tracked.version = null;
      // Another PC has written to the record.
      if (changes.some(({ body }) => isMeshComment(body))) await this.#read(tracked);
    }
  }

  /** Whether the issue is a parent or a part, as far as this PC knows. */
  has(issue: number): boolean {
    const { forge, mesh } = this.#deps;
    const isPart = mesh.parts
      .listWork(forge.name)
      .get(issue)
      ?.some(({ origin }) => origin.part !== undefined);
    return isPart || this.#findTracked(issue) !== undefined || mesh.parts.listParents(forge.name).includes(issue);
  }

  /** Returns the parents of those issues that are parts. */
  parentsOf(issues: readonly number[]): readonly number[] {
    return issues.flatMap((issue) => this.#findTracked(issue)?.keeper.family?.number ?? []);
  }

  /** Whether the event happened on a parent whose last agent has not started. It then steers the parts. */
  steers({ issue }: Pick<IssueEvent, 'issue'>): boolean {
    const family = this.#tracked.get(issue)?.keeper.family;
    return family != null && family.parent !== null && !['last', 'ended'].includes(decideParts(family).phase);
  }

  /** Leaves out the events that led to the approval. */
  listSteering(events: readonly IssueEvent[]): readonly IssueEvent[] {
    const approvedAt = (issue: number): number => this.#tracked.get(issue)?.keeper.family?.record.at ?? 0;
    return events.filter((event) => this.steers(event) && event.at > approvedAt(event.issue));
  }

  /** Adapts `context` to the events that steer. It writes each command into the record, and starts no agent. */
  eventContextFor(context: EventContext): EventContext {
    return {
      ...context,
      history: { add: () => {}, stoppedSince: () => null, isParentStopped: () => false },
      // With one finished task, every command is accepted. The record knows which are new.
      listRounds: (issue) => [{ requestedAt: wallMs(0), endedAt: wallMs(0), pull: issue }],
      forgottenUntil: () => 0,
      wasOpen: async () => false,
      reportIfBlocked: async () => false,
      isAtTaskLimit: () => false,
      isSolvedByMesh: async () => false,
      start: (trigger) => this.#steer(trigger).then(() => null),
      stop: (trigger) => this.#steer(trigger),
    };
  }

  /**
   * Returns what a person's trigger starts on a part, or on a parent after its parts. A string is the reason for a
   * refusal. Returns `steered` if the issue turns out to be a parent, and null for any other issue.
   */
  async prepare(trigger: TriggerEvent): Promise<PreparedTask | { refused: string } | 'steered' | null> {
    const { issue } = trigger;
    const tracked = this.#findTracked(issue) ?? (trigger.event === 'comment' ? await this.#lookUp(issue) : undefined);
    const family = tracked && (await this.#read(tracked));
    if (!family?.parent) return this.#refuseForeignRecord(issue);
    if (this.steers(trigger)) return this.#steer(trigger).then(() => 'steered');
    const decision = decideParts(family);
    const part = family.parts.find((one) => one.issue?.number === issue) ?? null;
    const found = issue === family.number ? family.parent : part?.found;
    if (decision.phase === 'ended' || found?.state !== 'open') return null;
    if (part !== null) {
      const blockers = listBlockers(part, decision.states);
      if (decision.phase === 'stopped') return { refused: `#${family.number} is stopped: comment \`/peer\` there` };
      if (blockers.length > 0)
        return { refused: `this part waits for ${formatPartNames(blockers)}. Its agent will read the comments here` };
    }
    return (await prepareTask(this.#deps, family, decision, found, part)).task;
  }

  /** A PC that logs in as a GitHub App writes the record as a bot. An agent on the whole issue would do the parts again. */
  async #refuseForeignRecord(issue: number): Promise<{ refused: string } | null> {
    const { forge, mesh } = this.#deps;
    if (!mesh.parts.listParents(forge.name).includes(issue)) return null;
    const comments = (await nullIfNotFound(forge.tracker.listComments(issue))) ?? [];
    const login = comments.findLast((comment) => comment.by?.isBot && parseRecord(comment) !== null)?.by?.login;
    if (login === undefined || (await this.#deps.isTrusted(login))) return null;
    const fix = `\`peer watch --repo ${slugOf(forge.name)} --allow-bot ${login.replace('[bot]', '')}\``;
    return { refused: `${login} has recorded its parts. If that is the mesh's own app, run ${fix}` };
  }

  /** Writes the open orders into the records. Call it after the events, because a stop withdraws an approval. */
  async takeOrders(): Promise<void> {
    const { forge, mesh } = this.#deps;
    for (const order of mesh.parts.listOrders(forge.name)) {
      const tracked = await this.#track(order.parent);
      tracked.version = null;
      await tracked.keeper.takeOrder(order);
      await this.#read(tracked);
    }
  }

  /** Looks at each family that has changed. A refusal of the forge holds up no other family. */
  async reconcile(): Promise<void> {
    const { forge, mesh, now } = this.#deps;
    const active = [...this.#tracked].filter(
      ([, { keeper }]) => keeper.family && !keeper.family.record.progress.isEnded,
    );
    if (active.length === 0) return;
    const work = mesh.parts.listWork(forge.name);
    for (const [parent, tracked] of active) {
      const { keeper } = tracked;
      const version = versionOf(keeper.family, work, mesh.isFull());
      const isOld = keeper.family?.isOpen && Math.abs(now() - tracked.readAt) >= rereadMs;
      if (version === tracked.version && !isOld) continue;
      tracked.version = null;
      try {
        await keeper.reconcile();
      } catch (error) {
        if (!(error instanceof ForgeError) || isTransient(error)) throw error;
        mesh.parts.warn(forge.name, parent, error.message);
      }
      Object.assign(tracked, { version, readAt: now() });
    }
  }

  #findTracked(issue: number): Tracked | undefined {
    const all = [...this.#tracked.values()];
    const isOpenPlan = ({ keeper: { family } }: Tracked): boolean => family !== null && !family.record.progress.isEnded;
    return (
      all.filter(isOpenPlan).find(({ keeper }) => keeper.family?.number === issue) ??
      all.filter(isOpenPlan).find(({ keeper }) => keeper.family?.parts.some((part) => part.issue?.number === issue))
    );
  }

  async #track(parent: number): Promise<Tracked> {
    const known = this.#tracked.get(parent);
    if (known !== undefined) return known;
    const tracked = { keeper: new FamilyKeeper(this.#deps, parent), version: null, readAt: 0 };
    await this.#read(tracked);
    this.#tracked.set(parent, tracked);
    return tracked;
  }

  /** After weeks of silence, neither a task nor a recent comment shows that an issue is a parent or a part. */
  async #lookUp(number: number): Promise<Tracked | undefined> {
    const { tracker } = this.#deps.forge;
    const issue = await nullIfNotFound(tracker.fetchIssue(number));
    if (issue === null) return undefined;
    const isParent = issue.commentCount > 1 && (await findRecord(this.#deps, await tracker.listComments(number)));
    const parent = isParent ? number : parentOfPart(issue.body);
    if (parent !== null) await this.#track(parent);
    return this.#findTracked(number);
  }

  /** The followers of the parts' pull requests learn of the parent's stops from the history. */
  async #read({ keeper }: Tracked): Promise<ReadFamily | null> {
    const family = await keeper.read();
    const commands = family?.entries.filter(({ type }) => type !== 'ask') ?? [];
    for (const issue of family?.parts.flatMap((part) => part.issue?.number ?? []) ?? [])
      for (const { type, at } of commands)
        this.#history.add({ issue, at, type: type === 'stop' ? 'stop' : 'start' }, 'parent');
    return family;
  }

  async #steer(trigger: TriggerEvent): Promise<void> {
    const { issue, type, event, comment, at, text } = trigger;
    const tracked = await this.#track(issue);
    const family = await this.#read(tracked);
    if (family === null) return;
    tracked.version = null;
    await tracked.keeper.obey(family, {
      type: type === 'stop' ? 'stop' : 'resume',
      key: `${type}-${comment ?? at}`,
      at,
      isBare: event === 'comment' && !hasInstructions(trigger, text),
    });
    await this.#read(tracked);
    if (type === 'start') await this.#deps.mesh.parts.markSeen(this.#deps.forge.name, issue, toTriggerRecord(trigger));
  }
}

function versionOf(family: ReadFamily | null, work: ReadonlyMap<number, readonly Work[]>, isFull: boolean): string {
  const issues = [family?.number, ...(family?.parts.map(({ issue }) => issue?.number) ?? [])];
  const pieces = issues.flatMap((issue) => work.get(issue ?? 0) ?? []);
  const states = pieces.map(({ status, waitsFor, steps, current, costUsd }) => [
    [status, waitsFor, current.worker, costUsd],
    steps.map(({ id, state }) => [id, state]),
  ]);
  return JSON.stringify([isFull, states]);
}

import { majorityOf } from '../../election/majority.ts';
import type { Fate } from '../../protocol/agent.ts';
import { generationOf } from '../../protocol/generation.ts';
import { handoverOf } from '../../protocol/record.ts';
import { isTerminal } from '../../protocol/state.ts';
import type { Tombstone } from '../../protocol/tombstone.ts';
import { dayOf } from '../../protocol/values/days.ts';
import type { BlobId, Now, PeerId, TaskId, TaskKey } from '../../protocol/values/ids.ts';
import { addUsd } from '../../protocol/values/money.ts';
import type { WatchKey } from '../../protocol/watch.ts';
import type { Machines } from './machines.ts';
import type {
  LostPeerView,
  MembersMessage,
  MemberView,
  PeerClock,
  PeerView,
  SpendView,
  Stall,
  TaskView,
  WatchView,
} from './step/io.ts';
import type { Entry } from './tasks/catalogue.ts';
import { fateOf, type Round, roundOf } from './tasks/rounds.ts';
import { isWorkKept, keptUntil, savedWorkOf } from './tasks/saved-work.ts';

/**
 * The read side of a peer: what it knows at one moment. Everything shown to people, and every decision about a task's
 * files, is based on this. It changes nothing.
 */
export class CoreView {
  readonly #machines: Machines;
  readonly #now: Now;

  constructor(machines: Machines, now: Now) {
    this.#machines = machines;
    this.#now = now;
  }

  /** This peer and every peer it believes to be up, sorted by name, then id. */
  peers(): readonly PeerView[] {
    const { membership, adverts, funds } = this.#machines;
    return membership.views(this.#now, adverts.status(this.#now.wallMs), funds.spending);
  }

  clocks(): readonly PeerClock[] {
    return this.#machines.membership.clocks(this.#now);
  }

  lostPeers(): readonly LostPeerView[] {
    const { membership, members } = this.#machines;
    return membership.lost(this.#now).filter(({ peer }) => members.standing(peer) !== 'removed');
  }

  /**
   * What agents have cost today, in UTC, and the limits. The mesh's figure comes from the tasks, like that of `peer cost`:
   * the last advert of a PC that has stopped may lack its last calls.
   */
  spend(): SpendView {
    const { config, funds, catalogue } = this.#machines;
    const here = funds.spending.today(this.#now.wallMs);
    const costs = [...catalogue.all()].flatMap(({ state, progress }) =>
      state.attempts.map(({ endedAt, costUsd }) => {
        if (endedAt === null) return progress?.costUsd ?? 0;
        return dayOf(endedAt, config.timing.budgetDayMs) === here.day ? (costUsd ?? 0) : 0;
      }),
    );
    return { here, meshUsd: costs.reduce(addUsd, 0), budgets: config.budgets };
  }

  /** The version of this peer and of each other member that was there in the last 30 days, by id. */
  versions(): readonly (readonly [peer: PeerId, version: string])[] {
    const { membership, members } = this.#machines;
    return membership.versions(this.#now.wallMs).filter(([peer]) => members.standing(peer) === 'member');
  }

  /** The names of this peer and of all others ever met, by id: people refer to a PC by name even when it is off. */
  names(): readonly (readonly [peer: PeerId, name: string])[] {
    return this.#machines.membership.names();
  }

  /** The PCs with so many open tasks that no more are taken from them, perhaps including this one. */
  crowded(): readonly PeerId[] {
    const { config, catalogue } = this.#machines;
    const others = catalogue.open.overfull().filter((peer) => peer !== config.self);
    return catalogue.open.mayAdd(config.self, 0) ? others : [config.self, ...others];
  }

  /** Unsorted, with those that were removed. */
  members(): readonly MemberView[] {
    return this.#machines.members.views(this.#now.wallMs);
  }

  /** Whether the key alone is enough to join. */
  isOpen(): boolean {
    return !this.#machines.members.isClosed;
  }

  /** What a peer gets that has no link yet, and has shown who it is. */
  membersFor(peer: PeerId): Pick<MembersMessage, 'members' | 'key'> {
    return this.#machines.members.forPeer(peer);
  }

  /** The watched repositories, sorted by key, and who polls them. */
  watches(): readonly WatchView[] {
    return this.#machines.pollers.views();
  }

  /** The watches that this peer has added or last changed. */
  watchesBy(peer: PeerId): WatchKey[] {
    return [...this.#machines.watches.entries.values()].flatMap(({ key, edit, watch }) =>
      watch !== null && edit.by === peer ? [key] : [],
    );
  }

  /** Sorted by creation, newest last. */
  tasks(): readonly TaskView[] {
    return this.#machines.catalogue.all().map((entry) => taskView(entry, this.#machines));
  }

  task(id: TaskId): TaskView | null {
    const entry = this.#machines.catalogue.get(id);
    return entry === undefined ? null : taskView(entry, this.#machines);
  }

  /** How a pruned task ended. Pruned tasks are not in `tasks`. */
  tombstone(id: TaskId): Tombstone | null {
    return this.#machines.catalogue.tombstones.get(id) ?? null;
  }

  /** Unsorted. */
  tombstones(): readonly Tombstone[] {
    return this.#machines.catalogue.tombstones.all();
  }

  /** All tasks with this key, including pruned ones. Unsorted. */
  rounds(key: TaskKey): readonly Round[] {
    const { catalogue } = this.#machines;
    const known = catalogue.withKey(key).map(({ task, state }) => roundOf(task, state));
    const pruned = catalogue.tombstones
      .withKey(key)
      .map(({ task, round, end, endedAt }) => ({ task, round, end, endedAt }));
    return [...known, ...pruned];
  }

  /** Whether a task is open, failed or settled, for code that keeps data about it. */
  fate(id: TaskId): Fate {
    const { catalogue } = this.#machines;
    const entry = catalogue.get(id);
    const pruned = catalogue.tombstones.get(id);
    const known = entry === undefined ? (pruned ?? null) : roundOf(entry.task, entry.state);
    const key = entry?.task.body.key ?? pruned?.key;
    return fateOf(known, key === undefined ? [] : this.rounds(key));
  }

  /**
   * Whether this peer stores that checkpoint for another one: a new one must come from a peer that works on the task, or
   * did. The one that the task's state names may come from any, since its name is the hash of its content: when a task
   * gets new electors, whoever has a copy sends it to them.
   */
  takesCopy(id: TaskId, blob: BlobId, from: PeerId): boolean {
    const { catalogue, registers } = this.#machines;
    const register = registers.current(id);
    const states = [
      catalogue.get(id)?.state ?? [],
      register === undefined ? [] : registers.read(register).state,
    ].flat();
    const isExpected = states.some(
      ({ checkpoint, attempts }) => checkpoint?.blob === blob || attempts.some(({ worker }) => worker === from),
    );
    const body = catalogue.get(id)?.task.body;
    const isHandover = body !== undefined && handoverOf(body)?.blob === blob;
    return (isExpected || isHandover) && this.keepsWork(id);
  }

  /** Whether checkpoints of the task are still needed. */
  keepsWork(id: TaskId): boolean {
    const { catalogue, pulls, config } = this.#machines;
    const isToContinue = [...pulls.continuable(this.#now).values()].some(({ task }) => task.id === id);
    return isToContinue || isWorkKept(id, catalogue, this.#now, config.timing);
  }
}

/** What other modules may read. */
export type View = Pick<CoreView, keyof CoreView>;

function taskView(entry: Entry, { membership, requests, pulls, resolutions, config }: Machines): TaskView {
  const { task, state, leader, answers, progress, story } = entry;
  const generation = generationOf(task, state);
  const named = (peers: readonly PeerId[]): TaskView['electors'] =>
    peers.map((peer) => ({ peer, name: membership.nameOf(peer), reachable: membership.isUp(peer) }));
  const electors = named(generation.electorate);
  const saved = state.phase.name === 'failed' ? savedWorkOf(entry) : null;
  return {
    task,
    state,
    leader,
    generation,
    electors,
    answers,
    progress,
    story,
    pull: pulls.of(entry),
    resolution: resolutions.of(entry),
    stalled: stallOf(entry, electors),
    cancelPending: requests.isCancelPending(task.id),
    keptWork: saved && {
      finished: saved.checkpoint.finished,
      until: keptUntil(entry, config.timing),
      peers: named(saved.holders),
    },
  };
}

/** Why the task waits, as far as this peer can tell. */
function stallOf({ state, stalled }: Pick<Entry, 'state' | 'stalled'>, electors: TaskView['electors']): Stall | null {
  if (isTerminal(state)) return null;
  const unreachable = electors.filter(({ reachable }) => !reachable).length;
  if (electors.length - unreachable < majorityOf(electors.length)) {
    return { type: 'unreachable', unreachable, electors: electors.length };
  }
  return stalled && { type: 'declined', declined: stalled };
}

import type { Job, PublishStep, StopReason } from '../../../protocol/agent.ts';
import type { ClaimRequest } from '../../../protocol/coordination/claim.ts';
import type { Gossip, Message } from '../../../protocol/messages.ts';
import type { Repository } from '../../../protocol/task/repository.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import type { BlobId, CommandId, MonoMs, Now, PeerId, RunId, TaskId, WallMs } from '../../../protocol/values/ids.ts';
import type { Effect, MeshState, PeerEvent, Reply, Timer } from './io.ts';
import type { DurableRecord } from './stored.ts';

/** The information about other peers that a step needs. */
interface PeerLookup {
  clockAheadMs(peer: PeerId, now: Now): number | null;
  /** Returns the peers to send this type of message to directly, or null if it must be gossiped. */
  directRecipients(type: Gossip['type']): readonly PeerId[] | null;
}

/**
 * The context for processing one input of the core. Holds a single clock reading and collects the resulting effects in
 * order.
 */
export class Step {
  readonly now: Now;
  readonly #effects: Effect[] = [];
  readonly #peers: PeerLookup | null;

  /** Tasks created before this time may have left no trace on this peer, because old tombstones are evicted. */
  readonly tombstoneHorizon: number;

  constructor(now: Now, peers: PeerLookup | null = null, tombstoneHorizon = 0) {
    this.now = now;
    this.#peers = peers;
    this.tombstoneHorizon = tombstoneHorizon;
  }

  get effects(): readonly Effect[] {
    return this.#effects;
  }

  get monoMs(): MonoMs {
    return this.now.monoMs;
  }

  get wallMs(): WallMs {
    return this.now.wallMs;
  }

  /** Returns the current time on another peer's clock. Falls back to the local clock if the offset is unknown. */
  wallMsOfPeer(peer: PeerId): number {
    return this.wallMs + (this.#peers?.clockAheadMs(peer, this.now) ?? 0);
  }

  persist(record: DurableRecord): void {
    this.#effects.push({ type: 'persist', record, lazy: false });
  }

  /** Persists without waiting for the disk. Use it only for records that no protocol guarantee depends on. */
  persistLazily(record: DurableRecord): void {
    this.#effects.push({ type: 'persist', record, lazy: true });
  }

  send(to: PeerId, message: Message): void {
    this.#effects.push({ type: 'send', to, message });
  }

  sendAll(to: readonly PeerId[], message: Message): void {
    for (const peer of to) this.send(peer, message);
  }

  /**
   * Sends a message to all other peers. Prefers direct messages, which cost a tenth as much as one hop of signed
   * gossip. Direct messages skip the peers in `alreadySent`.
   */
  broadcast(gossip: Gossip, alreadySent: readonly PeerId[] = []): void {
    const recipients = this.#peers?.directRecipients(gossip.type) ?? null;
    if (recipients === null) this.#effects.push({ type: 'broadcast', gossip });
    else
      this.sendAll(
        recipients.filter((peer) => !alreadySent.includes(peer)),
        gossip,
      );
  }

  setTimer(timer: Timer, afterMs: number): void {
    this.#effects.push({ type: 'set-timer', timer, afterMs });
  }

  startAgent(job: Job): void {
    this.#effects.push({ type: 'start-agent', job });
  }

  publish(run: RunId, publishStep: PublishStep, validMs: number): void {
    this.#effects.push({ type: 'publish', run, step: publishStep, validMs });
  }

  sendNoteToAgent(run: RunId, note: Note): void {
    this.#effects.push({ type: 'tell-agent', run, note });
  }

  stopAgent(run: RunId, reason: StopReason): void {
    this.#effects.push({ type: 'stop-agent', run, reason });
  }

  replicate(run: RunId, blob: BlobId, to: readonly PeerId[]): void {
    this.#effects.push({ type: 'replicate', run, blob, to });
  }

  deleteCheckpoints(task: TaskId, except: BlobId | null = null): void {
    this.#effects.push({ type: 'forget-checkpoints', task, except });
  }

  requestClaims(repository: Repository, request: ClaimRequest): void {
    this.#effects.push({ type: 'claim-request', repository, request });
  }

  saveMesh(mesh: MeshState): void {
    this.#effects.push({ type: 'keep-mesh', mesh });
  }

  disconnect(peer: PeerId): void {
    this.#effects.push({ type: 'dismiss', peer });
  }

  reply(id: CommandId, reply: Reply): void {
    this.#effects.push({ type: 'reply', id, reply });
  }

  emit(event: PeerEvent): void {
    this.#effects.push({ type: 'emit', event });
  }
}

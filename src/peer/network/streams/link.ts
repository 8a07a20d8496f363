import type { Stream } from '@libp2p/interface';
import { encode } from 'it-length-prefixed';
import { messageOf } from '../../../base/exit.ts';
import { spawn } from '../../../base/supervisor.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { drained } from './drained.ts';
import { FrameQueue } from './frame-queue.ts';
import { FrameReader } from './frame-reader.ts';

/** A neighbour that is this far behind is disconnected. After it reconnects, sync brings it up to date. */
const queueLimitBytes = 16 * 1024 * 1024;
const empty = new Uint8Array(0);
/**
 * The answer that accepts a hello. It is larger than the largest packet of any local network. So if large packets get
 * lost, the link never comes up, instead of failing with the first task.
 */
const accepted = new Uint8Array(10_000);

export type LinkEnd =
  | { readonly type: 'refused'; readonly by: 'us' | 'them'; readonly reason: string }
  | { readonly type: 'lost'; readonly reason: string };

export interface LinkOwner {
  hello(): Uint8Array;
  acceptHello(hello: Uint8Array): string | null;
  onUp(): void;
  /** A promise holds back the neighbour's next frame. */
  onFrame(frame: Uint8Array): Promise<void> | undefined;
  /** Called exactly once, as the last call. */
  onEnd(end: LinkEnd): void;
}

type Phase = 'greeting' | 'judged' | 'up' | 'ended';

/**
 * The permanent stream to a neighbour, which works the same on both sides:
 *
 *   hello ─→ verdict on the other's hello ─→ frames
 *
 * Each part is preceded by its length. The verdict is a frame of zeros (accepted) or a reason. Later, an empty frame
 * only shows that its sender is alive. The link is up once both verdicts are positive, so no side uses a link that the
 * other has refused.
 */
export class Link {
  private readonly stream: Stream;
  private readonly owner: LinkOwner;
  private readonly queue = new FrameQueue(queueLimitBytes);
  private readonly incoming = new FrameReader();
  private readonly flushed = Promise.withResolvers<void>();
  /** Waits for a hello that is accepted before it says anything. */
  private readonly listensFirst: boolean;
  private phase: Phase = 'greeting';
  private hasHeard = false;
  private isHeldBack = false;
  private isWriting = false;
  /** Ends the link, once everything that has arrived was handled. */
  private last: (() => void) | null = null;
  private lastSent: number = performance.now();

  constructor(stream: Stream, owner: LinkOwner, listensFirst = false) {
    this.stream = stream;
    this.owner = owner;
    this.listensFirst = listensFirst;
  }

  /**
   * Sends the hello and starts to read. Not done in the constructor, so that the owner has a reference to the link
   * before the first event.
   */
  start(): void {
    if (!this.listensFirst) this.queue.push(this.owner.hello());
    spawn('writing to a peer', () => this.write());
    this.listen();
  }

  isUp(): boolean {
    return this.phase === 'up';
  }

  /** Whether anything has arrived since the last call, even a part of a frame. Or this side did not listen. */
  takeSign(): boolean {
    const hasHeard = this.hasHeard || this.isHeldBack;
    this.hasHeard = false;
    return hasHeard;
  }

  /** Only for a link that is up. */
  send(frame: Uint8Array): void {
    this.lastSent = performance.now();
    if (this.queue.push(frame)) spawn('writing to a peer', () => this.write());
    else this.abort('it reads too slowly: the queue is full');
  }

  /** Shows the neighbour that this side is alive, if nothing was sent for `idleMs`. */
  keepAlive(idleMs: number): void {
    if (this.isUp() && performance.now() - this.lastSent >= idleMs) this.send(empty);
  }

  /** Ends the link at once. Queued frames are lost. */
  abort(reason: string): void {
    this.end({ type: 'lost', reason });
    this.stream.abort(new Error(reason));
  }

  /** Ends the link. Resolves once all queued frames were sent or have failed. The caller limits the time. */
  async close(): Promise<void> {
    this.end({ type: 'lost', reason: 'closed here' });
    await this.flushed.promise;
  }

  /** Sends what waits. Then closes the stream, if the link has ended. */
  private async write(): Promise<void> {
    if (this.isWriting) return;
    this.isWriting = true;
    // What is sent in the same moment shares a packet.
    await Promise.resolve();
    try {
      for (let batch = this.queue.takeBatch(); batch.length > 0; batch = this.queue.takeBatch()) {
        this.stream.send(joined(batch));
        if (this.stream.writableNeedsDrain) await drained(this.stream);
      }
      if (this.phase !== 'ended') return;
      await this.stream.close();
    } catch (error) {
      this.abort(messageOf(error));
    } finally {
      this.isWriting = false;
    }
    this.flushed.resolve();
  }

  /** Each frame is handled at once. The stream's iterator would add several promises, which cost more than decrypting it. */
  private listen(): void {
    this.stream.addEventListener('message', ({ data }) => {
      this.hasHeard = true;
      this.incoming.add(data.subarray());
      this.read();
    });
    const onClosed = (): void => this.end({ type: 'lost', reason: 'closed by the neighbour' });
    this.stream.addEventListener('remoteCloseWrite', () => this.readLast(onClosed));
    this.stream.addEventListener('close', ({ error }) =>
      this.readLast(error === undefined ? onClosed : () => this.abort(error.message)),
    );
    // No event follows if the neighbour was faster.
    if (this.stream.readStatus === 'closed') onClosed();
  }

  private readLast(then: () => void): void {
    this.last ??= then;
    this.read();
  }

  private read(): void {
    try {
      while (!this.isHeldBack) {
        const frame = this.incoming.next();
        if (frame === null) return this.last?.();
        const handled = this.receive(frame);
        if (handled !== undefined) this.holdBack(handled).catch((error) => this.abort(messageOf(error)));
      }
    } catch (error) {
      this.abort(messageOf(error));
    }
  }

  /** The stream takes no more than its window meanwhile. The rest stays with the neighbour. */
  private async holdBack(until: Promise<void>): Promise<void> {
    this.isHeldBack = true;
    // The neighbour may close it at any time.
    if (this.stream.readStatus === 'readable') this.stream.pause();
    await until;
    this.isHeldBack = false;
    if (this.stream.readStatus === 'paused') this.stream.resume();
    this.read();
  }

  private receive(frame: Uint8Array): Promise<void> | undefined {
    switch (this.phase) {
      case 'greeting':
        this.judge(frame);
        return;
      case 'judged':
        this.hearVerdict(frame);
        return;
      case 'up':
        return frame.length > 0 ? this.owner.onFrame(frame) : undefined;
      case 'ended':
        return;
    }
  }

  /** greeting → judged if the neighbour's hello is accepted, otherwise ended. */
  private judge(hello: Uint8Array): void {
    const reason = this.owner.acceptHello(hello);
    if (this.phase !== 'greeting' || (this.listensFirst && reason !== null)) return;
    if (this.listensFirst) this.queue.push(this.owner.hello());
    this.queue.push(reason === null ? accepted : new TextEncoder().encode(reason));
    if (reason !== null) return this.end({ type: 'refused', by: 'us', reason });
    this.phase = 'judged';
    spawn('writing to a peer', () => this.write());
  }

  /** judged → up if the neighbour accepts too, otherwise ended. */
  private hearVerdict(verdict: Uint8Array): void {
    if (verdict[0] !== accepted[0]) {
      const reason = new TextDecoder().decode(verdict.subarray(0, Limits.line));
      this.end({ type: 'refused', by: 'them', reason });
      return;
    }
    this.phase = 'up';
    this.owner.onUp();
  }

  private end(end: LinkEnd): void {
    if (this.phase === 'ended') return;
    this.phase = 'ended';
    spawn('writing to a peer', () => this.write());
    this.owner.onEnd(end);
  }
}

/** One write for a batch, because each costs an encryption and a packet, whatever its size. */
function joined(batch: readonly Uint8Array[]): ReturnType<typeof encode.single> {
  const [first, ...others] = batch.map((frame) => encode.single(frame, { maxDataLength: Limits.frame }));
  if (first === undefined) throw new Error('bug: an empty batch');
  first.append(...others);
  return first;
}

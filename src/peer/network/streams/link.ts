import type { Stream } from '@libp2p/interface';
import { encode } from 'it-length-prefixed';
import { messageOf } from '../../../base/exit.ts';
import { spawn } from '../../../base/supervisor.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { FrameQueue } from './frame-queue.ts';
import { FrameReader } from './frame-reader.ts';
import { waitForDrain } from './wait-for-drain.ts';

/** A neighbour with this much queued data is disconnected. After it reconnects, sync brings it up to date. */
const queueLimitBytes = 16 * 1024 * 1024;
const keepAliveFrame = new Uint8Array(0);
/**
 * The frame that accepts a hello. It is deliberately larger than the MTU of any local network. If large packets are
 * lost, the link then never comes up, instead of failing at the first task.
 */
const acceptFrame = new Uint8Array(10_000);

export type LinkEnd =
  | { readonly type: 'refused'; readonly by: 'us' | 'them'; readonly reason: string }
  | { readonly type: 'lost'; readonly reason: string };

export interface LinkOwner {
  hello(): Uint8Array;
  acceptHello(hello: Uint8Array): string | null;
  onUp(): void;
  /** Return a promise to pause reading until it resolves. */
  onFrame(frame: Uint8Array): Promise<void> | undefined;
  /** Called exactly once. No other callback follows. */
  onEnd(end: LinkEnd): void;
}

type Phase = 'greeting' | 'judged' | 'up' | 'ended';

/**
 * The long-lived stream to a neighbour. The protocol is symmetric:
 *
 *   hello ─→ verdict on the other's hello ─→ frames
 *
 * Every message is length-prefixed. The verdict is a frame of zeros (accepted) or a reason. After the verdict, an empty
 * frame is a keep-alive. The link is up once both sides have accepted, so neither side uses a link that the other has
 * refused.
 */
export class Link {
  private readonly stream: Stream;
  private readonly owner: LinkOwner;
  private readonly queue = new FrameQueue(queueLimitBytes);
  private readonly incoming = new FrameReader();
  private readonly flushed = Promise.withResolvers<void>();
  /** If set, this side sends nothing until it has received and accepted the remote hello. */
  private readonly waitsForHello: boolean;
  private phase: Phase = 'greeting';
  private hasReceivedData = false;
  private isPaused = false;
  private isWriting = false;
  /** Ends the link. Runs once all received frames are handled. */
  private onReadComplete: (() => void) | null = null;
  private lastSentAt: number = performance.now();

  constructor(stream: Stream, owner: LinkOwner, waitsForHello = false) {
    this.stream = stream;
    this.owner = owner;
    this.waitsForHello = waitsForHello;
  }

  /**
   * Sends the hello and starts reading. Separate from the constructor, so that the owner holds the link before the
   * first event.
   */
  start(): void {
    if (!this.waitsForHello) this.queue.push(this.owner.hello());
    spawn('writing to a peer', () => this.write());
    this.listen();
  }

  isUp(): boolean {
    return this.phase === 'up';
  }

  /**
   * Returns whether any bytes have arrived since the last call, and resets that flag. Also returns true while reading
   * is paused.
   */
  consumeActivity(): boolean {
    const wasActive = this.hasReceivedData || this.isPaused;
    this.hasReceivedData = false;
    return wasActive;
  }

  /** Queues a frame. The link must be up. */
  send(frame: Uint8Array): void {
    this.lastSentAt = performance.now();
    if (this.queue.push(frame)) spawn('writing to a peer', () => this.write());
    else this.abort('it reads too slowly: the queue is full');
  }

  /** Sends a keep-alive frame if nothing was sent for `idleMs`. */
  keepAlive(idleMs: number): void {
    if (this.isUp() && performance.now() - this.lastSentAt >= idleMs) this.send(keepAliveFrame);
  }

  /** Ends the link at once. Queued frames are lost. */
  abort(reason: string): void {
    this.end({ type: 'lost', reason });
    this.stream.abort(new Error(reason));
  }

  /**
   * Ends the link gracefully. Resolves once all queued frames are sent or have failed. The caller must apply a timeout.
   */
  async close(): Promise<void> {
    this.end({ type: 'lost', reason: 'closed here' });
    await this.flushed.promise;
  }

  /** Sends the queued frames. Then closes the stream if the link has ended. */
  private async write(): Promise<void> {
    if (this.isWriting) return;
    this.isWriting = true;
    // Yield once, so that frames queued in the same tick share a packet.
    await Promise.resolve();
    try {
      for (let batch = this.queue.takeBatch(); batch.length > 0; batch = this.queue.takeBatch()) {
        this.stream.send(encodeBatch(batch));
        if (this.stream.writableNeedsDrain) await waitForDrain(this.stream);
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

  /**
   * Reads through events. The stream's async iterator would add several promises per frame, which cost more than the
   * decryption.
   */
  private listen(): void {
    this.stream.addEventListener('message', ({ data }) => {
      this.hasReceivedData = true;
      this.incoming.add(data.subarray());
      this.read();
    });
    const onClosed = (): void => this.end({ type: 'lost', reason: 'closed by the neighbour' });
    this.stream.addEventListener('remoteCloseWrite', () => this.finishReading(onClosed));
    this.stream.addEventListener('close', ({ error }) =>
      this.finishReading(error === undefined ? onClosed : () => this.abort(error.message)),
    );
    // No event fires if the neighbour has already closed the stream.
    if (this.stream.readStatus === 'closed') onClosed();
  }

  private finishReading(callback: () => void): void {
    this.onReadComplete ??= callback;
    this.read();
  }

  private read(): void {
    try {
      while (!this.isPaused) {
        const frame = this.incoming.next();
        if (frame === null) return this.onReadComplete?.();
        const handled = this.receive(frame);
        if (handled !== undefined) this.pauseUntil(handled).catch((error) => this.abort(messageOf(error)));
      }
    } catch (error) {
      this.abort(messageOf(error));
    }
  }

  /**
   * Pauses reading until the promise resolves. The stream buffers at most its window, and the neighbour holds the rest.
   */
  private async pauseUntil(until: Promise<void>): Promise<void> {
    this.isPaused = true;
    // The neighbour may already have closed the stream.
    if (this.stream.readStatus === 'readable') this.stream.pause();
    await until;
    this.isPaused = false;
    if (this.stream.readStatus === 'paused') this.stream.resume();
    this.read();
  }

  private receive(frame: Uint8Array): Promise<void> | undefined {
    switch (this.phase) {
      case 'greeting':
        this.handleHello(frame);
        return;
      case 'judged':
        this.handleVerdict(frame);
        return;
      case 'up':
        return frame.length > 0 ? this.owner.onFrame(frame) : undefined;
      case 'ended':
        return;
    }
  }

  /** Checks the neighbour's hello and sends the verdict: greeting → judged if accepted, otherwise ended. */
  private handleHello(hello: Uint8Array): void {
    const reason = this.owner.acceptHello(hello);
    if (this.phase !== 'greeting' || (this.waitsForHello && reason !== null)) return;
    if (this.waitsForHello) this.queue.push(this.owner.hello());
    this.queue.push(reason === null ? acceptFrame : new TextEncoder().encode(reason));
    if (reason !== null) return this.end({ type: 'refused', by: 'us', reason });
    this.phase = 'judged';
    spawn('writing to a peer', () => this.write());
  }

  /** Handles the neighbour's verdict: judged → up if accepted, otherwise ended. */
  private handleVerdict(verdict: Uint8Array): void {
    if (verdict[0] !== acceptFrame[0]) {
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

/** Concatenates a batch into one write. Each write costs an encryption and a packet, whatever its size. */
function encodeBatch(batch: readonly Uint8Array[]): ReturnType<typeof encode.single> {
  const [first, ...others] = batch.map((frame) => encode.single(frame, { maxDataLength: Limits.frame }));
  if (first === undefined) throw new Error('bug: an empty batch');
  first.append(...others);
  return first;
}

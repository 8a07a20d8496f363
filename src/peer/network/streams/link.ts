import type { Stream } from '@libp2p/interface';
import { encode } from 'it-length-prefixed';
import { messageOf } from '../../../base/exit.ts';
import { spawnJob } from '../../../base/supervisor.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { FrameQueue } from './frame-queue.ts';
import { FrameReader } from './frame-reader.ts';
import { waitForDrain } from './wait-for-drain.ts';

/** A neighbour with this much queued data is disconnected. It catches up through the state sync after it reconnects. */
const queueLimitBytes = 16 * 1024 * 1024;
const keepAliveFrame = new Uint8Array(0);
/**
 * The reply that accepts the neighbour's hello (its first message). The frame is deliberately larger than the MTU of
 * any local network. A link that loses large packets then fails at once, not in the middle of a task.
 */
const acceptanceFrame = new Uint8Array(10_000);

export type LinkEndReason =
  | { readonly type: 'refused'; readonly by: 'us' | 'them'; readonly reason: string }
  | { readonly type: 'lost'; readonly reason: string };

export interface LinkHandler {
  createHello(): Uint8Array;
  /** Checks the neighbour's hello. Returns null to accept it, or the reason to refuse it. */
  acceptHello(hello: Uint8Array): string | null;
  onUp(): void;
  /** Return a promise to pause reading until it resolves. */
  onFrame(frame: Uint8Array): Promise<void> | undefined;
  /** Called exactly once. No other callback follows. */
  onEnd(end: LinkEndReason): void;
}

/**
 * The state of a link:
 * - `greeting`: waiting for the neighbour's hello.
 * - `judged`: this side has accepted the neighbour's hello, and waits for the reply to its own.
 * - `up`: both sides have accepted.
 */
type Phase = 'greeting' | 'judged' | 'up' | 'ended';

/**
 * The long-lived stream to a neighbour. Both sides send the same sequence:
 *
 *   hello ─→ reply to the other side's hello ─→ frames
 *
 * Every message is length-prefixed. The reply is a frame of zeros (accepted) or the reason for a refusal. After the
 * reply, an empty frame is a keep-alive. The link is up once both sides have accepted, so neither side uses a link that
 * the other has refused.
 */
export class Link {
  private readonly stream: Stream;
  private readonly handler: LinkHandler;
  private readonly sendQueue = new FrameQueue(queueLimitBytes);
  private readonly frameReader = new FrameReader();
  private readonly flushCompletion = Promise.withResolvers<void>();
  /** If set, this side sends nothing until it has received and accepted the remote hello. */
  private readonly waitsForHello: boolean;
  private phase: Phase = 'greeting';
  private hasReceivedData = false;
  private isPaused = false;
  private isWriting = false;
  /**
   * Set once the neighbour has closed the stream. The callback ends the link after the last received frame is handled.
   */
  private onLastFrameHandled: (() => void) | null = null;
  private lastSentAt: number = performance.now();

  constructor(stream: Stream, handler: LinkHandler, waitsForHello = false) {
    this.stream = stream;
    this.handler = handler;
    this.waitsForHello = waitsForHello;
  }

  /**
   * Sends the hello and starts reading. Separate from the constructor, so that the caller can store the link before the
   * first callback.
   */
  start(): void {
    if (!this.waitsForHello) this.sendQueue.push(this.handler.createHello());
    spawnJob('writing to a peer', () => this.write());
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
    if (this.sendQueue.push(frame)) spawnJob('writing to a peer', () => this.write());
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
    await this.flushCompletion.promise;
  }

  /** Sends the queued frames. Then closes the stream if the link has ended. */
  private async write(): Promise<void> {
    if (this.isWriting) return;
    this.isWriting = true;
    // Yield once, so that frames queued in the same tick share a packet.
    await Promise.resolve();
    try {
      for (let batch = this.sendQueue.takeBatch(); batch.length > 0; batch = this.sendQueue.takeBatch()) {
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
    this.flushCompletion.resolve();
  }

  /**
   * Reads the stream through its events. Avoids the stream's async iterator, whose several promises per frame cost more
   * than the decryption.
   */
  private listen(): void {
    this.stream.addEventListener('message', ({ data }) => {
      this.hasReceivedData = true;
      this.frameReader.add(data.subarray());
      this.read();
    });
    const onClosed = (): void => this.end({ type: 'lost', reason: 'closed by the neighbour' });
    this.stream.addEventListener('remoteCloseWrite', () => this.handleRemainingFrames(onClosed));
    this.stream.addEventListener('close', ({ error }) =>
      this.handleRemainingFrames(error === undefined ? onClosed : () => this.abort(error.message)),
    );
    // No event fires if the neighbour has already closed the stream.
    if (this.stream.readStatus === 'closed') onClosed();
  }

  private handleRemainingFrames(callback: () => void): void {
    this.onLastFrameHandled ??= callback;
    this.read();
  }

  private read(): void {
    try {
      while (!this.isPaused) {
        const frame = this.frameReader.next();
        if (frame === null) return this.onLastFrameHandled?.();
        const backpressure = this.receive(frame);
        if (backpressure !== undefined) this.pauseUntil(backpressure).catch((error) => this.abort(messageOf(error)));
      }
    } catch (error) {
      this.abort(messageOf(error));
    }
  }

  /**
   * Pauses reading until the promise resolves. Meanwhile, the stream's flow control limits how much data is buffered.
   */
  private async pauseUntil(promise: Promise<void>): Promise<void> {
    this.isPaused = true;
    // The neighbour may already have closed the stream.
    if (this.stream.readStatus === 'readable') this.stream.pause();
    await promise;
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
        this.handleHelloReply(frame);
        return;
      case 'up':
        return frame.length > 0 ? this.handler.onFrame(frame) : undefined;
      case 'ended':
        return;
    }
  }

  /**
   * Checks the neighbour's hello and sends the reply. Ends the link if the hello is refused. With `waitsForHello`, a
   * refused hello is ignored instead.
   */
  private handleHello(hello: Uint8Array): void {
    const reason = this.handler.acceptHello(hello);
    if (this.phase !== 'greeting' || (this.waitsForHello && reason !== null)) return;
    if (this.waitsForHello) this.sendQueue.push(this.handler.createHello());
    this.sendQueue.push(reason === null ? acceptanceFrame : new TextEncoder().encode(reason));
    if (reason !== null) return this.end({ type: 'refused', by: 'us', reason });
    this.phase = 'judged';
    spawnJob('writing to a peer', () => this.write());
  }

  /**
   * Handles the neighbour's reply to this side's hello. The link comes up if the hello was accepted, and otherwise
   * ends.
   */
  private handleHelloReply(reply: Uint8Array): void {
    if (reply[0] !== acceptanceFrame[0]) {
      const reason = new TextDecoder().decode(reply.subarray(0, Limits.line));
      this.end({ type: 'refused', by: 'them', reason });
      return;
    }
    this.phase = 'up';
    this.handler.onUp();
  }

  private end(end: LinkEndReason): void {
    if (this.phase === 'ended') return;
    this.phase = 'ended';
    spawnJob('writing to a peer', () => this.write());
    this.handler.onEnd(end);
  }
}

/** Concatenates a batch into one write. Each write costs an encryption and a packet, whatever its size. */
function encodeBatch(batch: readonly Uint8Array[]): ReturnType<typeof encode.single> {
  const [firstFrame, ...otherFrames] = batch.map((frame) => encode.single(frame, { maxDataLength: Limits.frame }));
  if (firstFrame === undefined) throw new Error('bug: an empty batch');
  firstFrame.append(...otherFrames);
  return firstFrame;
}

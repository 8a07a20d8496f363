/** The approximate size of one write to the stream. */
const maxBatchBytes = 64 * 1024;

/** A bounded FIFO queue of the frames to one neighbour, dequeued in batches. */
export class FrameQueue {
  private readonly limitBytes: number;
  private frames: Uint8Array[] = [];
  private queuedBytes = 0;

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  /** Returns false if the queue is full. */
  push(frame: Uint8Array): boolean {
    if (this.queuedBytes + frame.length > this.limitBytes) return false;
    this.frames.push(frame);
    this.queuedBytes += frame.length;
    return true;
  }

  /** Dequeues frames up to `maxBatchBytes`. Returns at least one frame unless the queue is empty. */
  takeBatch(): readonly Uint8Array[] {
    let count = 0;
    let sizeBytes = 0;
    for (const frame of this.frames) {
      if (count > 0 && sizeBytes + frame.length > maxBatchBytes) break;
      count += 1;
      sizeBytes += frame.length;
    }
    this.queuedBytes -= sizeBytes;
    return this.frames.splice(0, count);
  }
}

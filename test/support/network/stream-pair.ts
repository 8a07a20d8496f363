import type { Stream } from '@libp2p/interface';

/** Two connected streams, with only what a link needs. */
export function streamPair(): readonly [Stream, Stream] {
  const [one, other] = [new FakeStream(), new FakeStream()];
  one.far = other;
  other.far = one;
  return [one as unknown as Stream, other as unknown as Stream];
}

/** Whether the stream or its far end was aborted. */
export const wasAborted = (stream: Stream): boolean => (stream as unknown as FakeStream).error !== null;

class FakeStream extends EventTarget {
  far: FakeStream = this;
  error: Error | null = null;
  readonly writableNeedsDrain = false;
  private readonly arrived: Uint8Array[] = [];
  private ended = false;
  private isRead = false;

  /** What arrives before somebody listens waits for them. */
  override addEventListener(type: string, listener: (event: Event) => void): void {
    super.addEventListener(type, listener);
    if (type === 'message') this.isRead = true;
    queueMicrotask(() => this.deliver());
  }

  send(data: { subarray(): Uint8Array }): boolean {
    if (this.error !== null) throw this.error;
    this.far.arrived.push(data.subarray().slice());
    queueMicrotask(() => this.far.deliver());
    return true;
  }

  async close(): Promise<void> {
    this.far.ended = true;
    this.far.deliver();
  }

  abort(error: Error): void {
    if (this.error !== null) return;
    this.error = error;
    this.dispatchEvent(Object.assign(new Event('close'), { error }));
    this.far.abort(error);
  }

  private deliver(): void {
    if (!this.isRead || this.error !== null) return;
    for (const data of this.arrived.splice(0)) this.dispatchEvent(Object.assign(new Event('message'), { data }));
    if (this.ended) this.dispatchEvent(new Event('remoteCloseWrite'));
  }
}

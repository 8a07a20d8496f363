/**
 * Closes what was opened, the latest first, even if closing one of them fails. Node 24 has `AsyncDisposableStack` for this,
 * Node 22 has not.
 */
export class DisposeStack implements AsyncDisposable {
  readonly #closers: (() => unknown)[] = [];

  defer(close: () => unknown): void {
    this.#closers.push(close);
  }

  adopt<T>(one: T, close: (one: T) => unknown): T {
    this.defer(() => close(one));
    return one;
  }

  use<T extends AsyncDisposable>(one: T): T {
    return this.adopt(one, () => one[Symbol.asyncDispose]());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const close = this.#closers.pop();
    if (close === undefined) return;
    try {
      await close();
    } finally {
      await this[Symbol.asyncDispose]();
    }
  }
}

/** What went wrong first. If closing fails too, JavaScript wraps the first error into one without a message. */
export const firstError = (error: unknown): unknown =>
  error instanceof Error && error.name === 'SuppressedError' && 'suppressed' in error
    ? firstError(error.suppressed)
    : error;

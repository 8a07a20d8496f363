/**
 * Disposes of resources in reverse order, and continues if a disposal fails. A substitute for `AsyncDisposableStack`,
 * which Node 24 has but Node 22 lacks.
 */
export class DisposeStack implements AsyncDisposable {
  readonly #closers: (() => unknown)[] = [];

  defer(close: () => unknown): void {
    this.#closers.push(close);
  }

  adopt<T>(resource: T, close: (resource: T) => unknown): T {
    this.defer(() => close(resource));
    return resource;
  }

  use<T extends AsyncDisposable>(resource: T): T {
    return this.adopt(resource, () => resource[Symbol.asyncDispose]());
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

/**
 * Unwraps the original error. If disposal also fails, JavaScript wraps the original in a `SuppressedError` without a
 * message.
 */
export const unwrapSuppressedError = (error: unknown): unknown =>
  error instanceof Error && error.name === 'SuppressedError' && 'suppressed' in error
    ? unwrapSuppressedError(error.suppressed)
    : error;

/**
 * Disposes of resources in reverse order, and continues if a disposal fails. A substitute for `AsyncDisposableStack`,
 * which Node 24 has but Node 22 lacks.
 */
export class DisposeStack implements AsyncDisposable {
  readonly #disposers: (() => unknown)[] = [];

  defer(dispose: () => unknown): void {
    this.#disposers.push(dispose);
  }

  adopt<T>(resource: T, dispose: (resource: T) => unknown): T {
    this.defer(() => dispose(resource));
    return resource;
  }

  use<T extends AsyncDisposable>(resource: T): T {
    return this.adopt(resource, () => resource[Symbol.asyncDispose]());
  }

  /** Returns an object that disposes of the resources in place of this stack. */
  move(): { readonly [Symbol.asyncDispose]: () => Promise<void> } {
    const moved = new DisposeStack();
    moved.#disposers.push(...this.#disposers.splice(0));
    return { [Symbol.asyncDispose]: () => moved[Symbol.asyncDispose]() };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const dispose = this.#disposers.pop();
    if (dispose === undefined) return;
    try {
      await dispose();
    } finally {
      await this[Symbol.asyncDispose]();
    }
  }
}

/**
 * Returns the original error inside a `SuppressedError`. JavaScript throws that wrapper, which has no message, if
 * disposal fails while another error is propagating.
 */
export const unwrapSuppressedError = (error: unknown): unknown =>
  error instanceof Error && error.name === 'SuppressedError' && 'suppressed' in error
    ? unwrapSuppressedError(error.suppressed)
    : error;

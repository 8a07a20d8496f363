/** Like `resources.move()`, but the result can be spread into the object that then owns the resources. */
export function moveResources(resources: AsyncDisposableStack): {
  readonly [Symbol.asyncDispose]: () => Promise<void>;
} {
  const moved = resources.move();
  return { [Symbol.asyncDispose]: () => moved.disposeAsync() };
}

/**
 * Returns the original error inside a `SuppressedError`. JavaScript throws that wrapper, which has no message, if
 * disposal fails while another error is propagating.
 */
export const unwrapSuppressedError = (error: unknown): unknown =>
  error instanceof SuppressedError ? unwrapSuppressedError(error.suppressed) : error;

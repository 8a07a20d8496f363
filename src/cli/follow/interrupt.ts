import type { CliError } from '../../base/exit.ts';

/**
 * Waits for `work`, or throws `createError()` on Ctrl-C. A second Ctrl-C gets the default behaviour and ends the
 * process.
 */
export async function rejectOnInterrupt<T>(work: Promise<T>, createError: () => CliError): Promise<T> {
  const { promise: interruption, reject } = Promise.withResolvers<never>();
  const onSignal = (): void => reject(createError());
  process.once('SIGINT', onSignal);
  try {
    return await Promise.race([work, interruption]);
  } finally {
    process.off('SIGINT', onSignal);
  }
}

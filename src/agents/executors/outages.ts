import { oneLine } from '../../base/lines.ts';
import type { ExecutorOutcome } from './executor.ts';

/** The API is throttled, overloaded, in maintenance or unreachable. One particular request cannot cause these statuses. */
const unavailableStatuses: ReadonlySet<number> = new Set([429, 502, 503, 529]);

const connectErrorCodes: ReadonlySet<unknown> = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'ENETUNREACH',
  'EHOSTUNREACH',
  'ENETDOWN',
  'ETIMEDOUT',
  'UND_ERR_CONNECT_TIMEOUT',
  // The sandbox's proxy answers 502 if it cannot connect.
  'ERR_PROXY_TUNNEL',
]);

/** Returns the status that stands for a network error: 502 for a failure to connect, and 500 for a dropped connection. */
export const statusOfNetworkError = (code: unknown): number => (connectErrorCodes.has(code) ? 502 : 500);

export const isServerError = (status: number): boolean => status >= 500;

/** The caller has ruled out a usage limit, so a 429 is a short throttle. */
export const isOutageStatus = (status: number): boolean => status === 429 || isServerError(status);

/**
 * Builds the outcome for a server error that has outlasted the agent's retries. The type `quota` covers every reason why
 * a model is unavailable. Only the core sees other tasks, so it decides whether this task has caused the error.
 */
export const outageOutcome = (reason: string, status: number): ExecutorOutcome => ({
  type: 'quota',
  until: null,
  why: { code: 'api-down', said: oneLine(reason, 300) },
  ...(!unavailableStatuses.has(status) && { mayBeTaskFault: true }),
});

import { oneLine } from '../../../base/lines.ts';
import { usageLimitCause } from '../../../protocol/causes.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { describeTimeout, formatLastOutput, type TimedCommandExit } from '../../../sandbox/limits/time-limits.ts';
import type { LaunchOutcome } from '../cli/driver.ts';
import { type ExecutorOutcome, failedOutcome, type RunLimits } from '../executor.ts';
import { isOutageStatus, isServerError, outageOutcome } from '../outages.ts';
import type { CodexTranscript } from './output/transcript.ts';
import { parseResetTime } from './reset-time.ts';
import type { OpenAiError } from './responses-api.ts';
import type { SessionLog } from './session-log.ts';
import type { CodexLogin } from './settings.ts';

/** Everything that is known about one launch of the Codex CLI after it has ended. */
export interface CodexExit {
  readonly exit: TimedCommandExit;
  readonly transcript: Pick<CodexTranscript, 'turnEnd' | 'report' | 'hasStarted'>;
  /** Null if the CLI has written no session log. */
  readonly sessionLog: Pick<SessionLog, 'failureReason' | 'resetsAtSeconds' | 'limitFamily'> | null;
  /** The last API error that the API proxy saw. Null if there was none, or if the CLI called the API directly. */
  readonly apiError: OpenAiError | null;
  readonly stderrTail: readonly string[];
  readonly limits: RunLimits;
  readonly login: CodexLogin;
  readonly isResumed: boolean;
  readonly now: WallMs;
}

/** How long to pause the executor if the API does not say when to retry. */
const defaultPauseMs = 10 * 60_000;
/** The longest `retry-after` that the run waits for. A longer one ends the run. */
const maxRetryAfterSeconds = 120;

/** Derives the outcome of one CLI launch. */
export function toCodexOutcome(codexExit: CodexExit): LaunchOutcome {
  const { exit, transcript, limits, isResumed } = codexExit;
  const { turnEnd } = transcript;
  const apiOutcome = turnEnd?.type === 'completed' ? null : apiErrorOutcome(codexExit);
  if (apiOutcome !== null) return apiOutcome;
  if (exit.type === 'interrupted') return { type: 'interrupted' };
  if (exit.type === 'not-started') return failedOutcome(`Codex could not run: ${exit.reason}`);
  // A CLI that reported its result but then hung also counts as finished.
  if (turnEnd?.type === 'completed') return { type: 'finished', ...transcript.report };
  if (exit.type !== 'exited') return failedOutcome(`the agent ${describeTimeout(exit.type, limits)}`);
  if (turnEnd?.type === 'failed') return failedOutcome(failureMessage(codexExit));
  if (isResumed && !transcript.hasStarted && exit.signal === null) return { type: 'no-session' };
  const stderrSuffix = formatLastOutput(codexExit.stderrTail);
  return failedOutcome(`Codex ended with ${exit.signal ?? `exit code ${exit.code}`} without a result${stderrSuffix}`);
}

/** Returns the outcome for an API error that ended the run, or null if there was none. */
const apiErrorOutcome = (codexExit: CodexExit): LaunchOutcome | null =>
  codexExit.login.type === 'api-key' ? apiKeyErrorOutcome(codexExit) : storedLoginErrorOutcome(codexExit);

/**
 * Returns the outcome for an API error when an API key is used. Trusts only what the API proxy saw, because the agent
 * can forge the CLI's output and session log.
 */
function apiKeyErrorOutcome(codexExit: CodexExit): LaunchOutcome | null {
  const { apiError, now } = codexExit;
  if (apiError === null) return null;
  const quotaOutcome = toQuotaOutcome(apiError, now);
  if (quotaOutcome !== null) return quotaOutcome;
  const { status, code, retryAfterSeconds } = apiError;
  if (policyCodes.has(code ?? '')) return { type: 'refused', reason: failureMessage(codexExit) };
  if (status === 400 && code !== 'model_not_found') return { type: 'rejected', reason: failureMessage(codexExit) };
  return isOutageStatus(status) ? retryOutcome(codexExit, status, (retryAfterSeconds ?? 0) * 1_000) : null;
}

/** The API's codes for a refusal by policy. The CLI's session log has the same names. */
const policyCodes: ReadonlySet<string> = new Set([
  'cyber_policy',
  'bio_policy',
  'misalignment_policy_violation',
  'invalid_prompt',
]);

const noCreditCodes: ReadonlySet<string> = new Set([
  'insufficient_quota',
  'billing_hard_limit_reached',
  'credit_balance_exhausted',
  'organization_spend_limit_exceeded',
  'project_spend_limit_exceeded',
]);

/**
 * Returns a `quota` outcome if the error makes the key unusable for a while, or null if a retry may succeed soon. On a
 * `quota` outcome, the caller must stop the CLI. Otherwise the CLI retries a rejected key five times, and a rate limit
 * for hours.
 */
export function toQuotaOutcome(apiError: OpenAiError, now: WallMs): ExecutorOutcome | null {
  const { status, code, message, retryAfterSeconds, resetsAtSeconds } = apiError;
  const excerpt = oneLine(message || `the API answers ${status}`, 300);
  if (status === 401 || status === 403)
    return { type: 'quota', until: null, why: { code: 'login-rejected', login: 'openai-key', said: excerpt } };
  if (status === 402 || noCreditCodes.has(code ?? ''))
    return { type: 'quota', until: null, why: { code: 'no-credit', said: excerpt } };
  if (status === 429 && resetsAtSeconds !== null)
    return {
      type: 'quota',
      until: wallMs(Math.ceil(resetsAtSeconds * 1_000)),
      why: usageLimitCause(excerpt, apiError.family ?? null),
    };
  if (retryAfterSeconds === null || retryAfterSeconds <= maxRetryAfterSeconds) return null;
  if (isServerError(status)) return outageOutcome(excerpt, status);
  if (status !== 429) return null;
  return { type: 'quota', until: wallMs(now + retryAfterSeconds * 1_000), why: { code: 'usage-limit', said: excerpt } };
}

/**
 * Returns the outcome for an API error when the CLI uses its stored login. The CLI then bypasses the API proxy, so the
 * error comes from its session log.
 */
function storedLoginErrorOutcome(codexExit: CodexExit): LaunchOutcome | null {
  const { sessionLog, now } = codexExit;
  if (sessionLog === null || sessionLog.failureReason === null) return null;
  const { name, status } = sessionLog.failureReason;
  const excerpt = oneLine(failureMessage(codexExit), 300);
  const defaultResetAt = wallMs(now + defaultPauseMs);
  if (name === 'usage_limit_exceeded') {
    const { resetsAtSeconds } = sessionLog;
    const until =
      resetsAtSeconds === null
        ? parseResetTime(failureMessage(codexExit), now)
        : wallMs(Math.ceil(resetsAtSeconds * 1_000));
    return { type: 'quota', until: until ?? defaultResetAt, why: usageLimitCause(excerpt, sessionLog.limitFamily) };
  }
  // Retry later: the login is reread for each run, and the user may have renewed it by then.
  if (name === 'unauthorized' || status === 401 || status === 403)
    return {
      type: 'quota',
      until: defaultResetAt,
      why: { code: 'login-rejected', login: 'codex-login', said: excerpt },
    };
  if (policyCodes.has(name)) return { type: 'refused', reason: excerpt };
  // The CLI has no name for most answers with the status 400. Only for those, its message is the bare body.
  const isBadRequest = name === 'bad_request' || (name === 'other' && excerpt.startsWith('{'));
  if (isBadRequest || status === 400) return { type: 'rejected', reason: excerpt };
  const unnamed = name === 'other' ? unnamedErrors.find(({ text }) => excerpt.includes(text)) : undefined;
  const transientStatus = unnamed?.status ?? statusByTransientReason.get(name);
  if (transientStatus !== undefined) return retryOutcome(codexExit, status ?? transientStatus);
  return status !== null && isOutageStatus(status) ? retryOutcome(codexExit, status) : null;
}

/** Transient errors for which the CLI has no name, with the statuses that they stand for. */
const unnamedErrors = [
  { text: 'stream disconnected before completion', status: 500 },
  // The CLI asks for its account before it calls the model.
  { text: 'workspace routing discovery failed', status: 503 },
] as const;

/** The statuses that the CLI's names for transient errors stand for, if the session log has none. */
const statusByTransientReason: ReadonlyMap<string, number> = new Map([
  ['rate_limit_exceeded', 429],
  ['server_overloaded', 503],
  ['http_connection_failed', 502],
  ['internal_server_error', 500],
  ['response_stream_connection_failed', 500],
  ['response_stream_disconnected', 500],
  ['response_too_many_failed_attempts', 500],
]);

const retryOutcome = (codexExit: CodexExit, status: number, minDelayMs = 0): LaunchOutcome => ({
  type: 'again',
  reason: failureMessage(codexExit),
  minDelayMs,
  status,
});

/** Returns the failure message. Prefers the API's message, which is more detailed than the CLI's. */
function failureMessage({ transcript: { turnEnd }, apiError }: CodexExit): string {
  const message = apiError?.message || (turnEnd?.type === 'failed' ? turnEnd.message : '');
  return oneLine(message, 500) || 'Codex failed and did not say why';
}

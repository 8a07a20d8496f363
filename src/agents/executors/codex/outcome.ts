import { oneLine } from '../../../base/lines.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { describeTimeout, formatLastOutput, type LimitedExit } from '../../../sandbox/limits/time-limits.ts';
import { isOutageStatus, outageOutcome } from '../api-proxy/refusals.ts';
import type { RunOutcome } from '../cli/driver.ts';
import { type ExecutorOutcome, failedOutcome, type RunLimits } from '../executor.ts';
import type { CodexTranscript } from './output/transcript.ts';
import type { OpenAiError } from './responses-api.ts';
import type { SessionLog } from './session-log.ts';
import type { CodexLogin } from './settings.ts';

export interface CodexExit {
  readonly exit: LimitedExit;
  readonly transcript: Pick<CodexTranscript, 'end' | 'lastMessage' | 'hasStarted'>;
  /** Null if the CLI has recorded nothing. */
  readonly log: Pick<SessionLog, 'reason' | 'resetsAtSeconds'> | null;
  /** The last API error that the API proxy saw. Null if there is none, or with the CLI's own login. */
  readonly refusal: OpenAiError | null;
  readonly stderrTail: readonly string[];
  readonly limits: RunLimits;
  readonly login: CodexLogin;
  readonly isResumed: boolean;
  readonly now: WallMs;
}

/** The pause to use if the reset time of a limit is unknown. */
const defaultPauseMs = 10 * 60_000;
/** The run waits out a rate limit up to this length, and ends for a longer one. */
const maxWaitSeconds = 120;

/** Derives the outcome of a CLI run. */
export function toCodexOutcome(run: CodexExit): RunOutcome {
  const { exit, transcript, limits, isResumed } = run;
  const { end } = transcript;
  const apiOutcome = end?.type === 'completed' ? null : apiErrorOutcome(run);
  if (apiOutcome !== null) return apiOutcome;
  if (exit.type === 'interrupted') return { type: 'interrupted' };
  if (exit.type === 'not-started') return failedOutcome(`Codex could not run: ${exit.reason}`);
  // A CLI that reported its result but then hung also counts as finished.
  if (end?.type === 'completed') return { type: 'finished', summary: transcript.lastMessage?.trim() || null };
  if (exit.type !== 'exited') return failedOutcome(`the agent ${describeTimeout(exit.type, limits)}`);
  if (end?.type === 'failed') return failedOutcome(failureMessage(run));
  if (isResumed && !transcript.hasStarted && exit.signal === null) return { type: 'no-session' };
  const stderrSuffix = formatLastOutput(run.stderrTail);
  return failedOutcome(`Codex ended with ${exit.signal ?? `exit code ${exit.code}`} without a result${stderrSuffix}`);
}

/** Returns the outcome for an API error that ended the run, or null if there was none. */
const apiErrorOutcome = (run: CodexExit): RunOutcome | null =>
  run.login.type === 'api-key' ? apiKeyErrorOutcome(run) : loginErrorOutcome(run);

/** Trusts only what the API proxy saw: the agent can write anything to the CLI's output and session. */
function apiKeyErrorOutcome(run: CodexExit): RunOutcome | null {
  const { refusal, now } = run;
  if (refusal === null) return null;
  const quota = toQuotaOutcome(refusal, now);
  if (quota !== null) return quota;
  const { status, retryAfterSeconds } = refusal;
  if (isOutageStatus(status) && (retryAfterSeconds ?? 0) > maxWaitSeconds) return outageOutcome(failureMessage(run));
  return status === 429 || status >= 500
    ? retryOutcome(run, isOutageStatus(status), (retryAfterSeconds ?? 0) * 1_000)
    : null;
}

const noCreditCodes: ReadonlySet<string> = new Set([
  'insufficient_quota',
  'billing_hard_limit_reached',
  'credit_balance_exhausted',
  'organization_spend_limit_exceeded',
  'project_spend_limit_exceeded',
]);

/**
 * Returns a quota outcome if the error makes the key unusable for a while, or null if a retry may succeed soon. The CLI
 * would retry regardless: five times with a rejected key, and for hours with a rate limit.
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
      why: { code: 'usage-limit', said: excerpt },
    };
  if (status !== 429 || retryAfterSeconds === null || retryAfterSeconds <= maxWaitSeconds) return null;
  return { type: 'quota', until: wallMs(now + retryAfterSeconds * 1_000), why: { code: 'usage-limit', said: excerpt } };
}

/** With its own login, the CLI calls the API directly, so its session log is the only source of the error. */
function loginErrorOutcome(run: CodexExit): RunOutcome | null {
  const { log, now } = run;
  if (log === null || log.reason === null) return null;
  const { name, status } = log.reason;
  const excerpt = oneLine(failureMessage(run), 300);
  const defaultResetAt = wallMs(now + defaultPauseMs);
  if (name === 'usage_limit_exceeded') {
    const until = log.resetsAtSeconds === null ? defaultResetAt : wallMs(Math.ceil(log.resetsAtSeconds * 1_000));
    return { type: 'quota', until, why: { code: 'usage-limit', said: excerpt } };
  }
  // Retry later: the login is reread for each run, and the user may have renewed it by then.
  if (name === 'unauthorized' || status === 401 || status === 403)
    return {
      type: 'quota',
      until: defaultResetAt,
      why: { code: 'login-rejected', login: 'codex-login', said: excerpt },
    };
  const isTransient = transientReasons.has(name) || status === 429 || (status !== null && status >= 500);
  return isTransient ? retryOutcome(run, isOutageStatus(status) || (status === null && outageReasons.has(name))) : null;
}

const transientReasons = new Set([
  'server_overloaded',
  'internal_server_error',
  'http_connection_failed',
  'response_stream_connection_failed',
  'response_stream_disconnected',
]);

/** The transient errors that indicate an outage. The agent's own requests may cause the other transient errors. */
const outageReasons = new Set(['server_overloaded', 'http_connection_failed']);

const retryOutcome = (run: CodexExit, isDown: boolean, afterMs = 0): RunOutcome => ({
  type: 'again',
  reason: failureMessage(run),
  afterMs,
  isDown,
});

/** Returns the failure message. Prefers the API's message, which is more detailed than the CLI's. */
function failureMessage({ transcript: { end }, refusal }: CodexExit): string {
  const message = refusal?.message || (end?.type === 'failed' ? end.said : '');
  return oneLine(message, 500) || 'Codex failed and did not say why';
}

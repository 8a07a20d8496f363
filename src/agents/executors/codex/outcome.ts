import { oneLine } from '../../../base/lines.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { cutShort, type LimitedExit, lastOutput } from '../../../sandbox/limits/limited.ts';
import type { RunOutcome } from '../cli/driver.ts';
import { type ExecutorOutcome, failed, type RunLimits } from '../executor.ts';
import { isDown, outage } from '../gate/refusals.ts';
import type { CodexTranscript } from './output/transcript.ts';
import type { ApiAnswer } from './responses-api.ts';
import type { SessionLog } from './session-log.ts';
import type { CodexLogin } from './settings.ts';

export interface CodexExit {
  readonly exit: LimitedExit;
  readonly transcript: Pick<CodexTranscript, 'end' | 'lastMessage' | 'hasBegun'>;
  /** Null if the CLI has recorded nothing. */
  readonly log: Pick<SessionLog, 'reason' | 'resetsAtS'> | null;
  /** What the API has refused, as the gate saw it; null with the CLI's own login. */
  readonly refusal: ApiAnswer | null;
  /** The last lines of standard error. */
  readonly stderrTail: readonly string[];
  readonly limits: RunLimits;
  readonly login: CodexLogin;
  readonly isResumed: boolean;
  readonly now: WallMs;
}

/** Used if nothing says when a limit ends. */
const guessedPauseMs = 10 * 60_000;
/** A rate limit that ends sooner is waited for. */
const longestWaitS = 120;

/** Interprets the end of a CLI run. */
export function outcomeOf(ended: CodexExit): RunOutcome {
  const { exit, transcript, limits, isResumed } = ended;
  const { end } = transcript;
  const refused = end?.type === 'completed' ? null : refusalOf(ended);
  if (refused !== null) return refused;
  if (exit.type === 'interrupted') return { type: 'interrupted' };
  if (exit.type === 'not-started') return failed(`Codex could not run: ${exit.reason}`);
  // A CLI that reported its result but did not exit has also finished.
  if (end?.type === 'completed') return { type: 'finished', summary: transcript.lastMessage?.trim() || null };
  if (exit.type !== 'exited') return failed(`the agent ${cutShort(exit.type, limits)}`);
  if (end?.type === 'failed') return failed(saidIn(ended));
  if (isResumed && !transcript.hasBegun && exit.signal === null) return { type: 'no-session' };
  const last = lastOutput(ended.stderrTail);
  return failed(`Codex ended with ${exit.signal ?? `exit code ${exit.code}`} without a result${last}`);
}

/** What the API has refused, if that ended the run. */
const refusalOf = (ended: CodexExit): RunOutcome | null =>
  ended.login.type === 'api-key' ? refusalOfKey(ended) : refusalOfLogin(ended);

/** Only the gate's word counts: the agent can write whatever it wants to the CLI's output and session. */
function refusalOfKey(ended: CodexExit): RunOutcome | null {
  const { refusal, now } = ended;
  if (refusal === null) return null;
  const quota = quotaOf(refusal, now);
  if (quota !== null) return quota;
  const { status, retryAfterS } = refusal;
  if (isDown(status) && (retryAfterS ?? 0) > longestWaitS) return outage(saidIn(ended));
  return status === 429 || status >= 500 ? again(ended, isDown(status), (retryAfterS ?? 0) * 1_000) : null;
}

const noCredit: ReadonlySet<string> = new Set([
  ...['insufficient_quota', 'billing_hard_limit_reached', 'credit_balance_exhausted'],
  ...['organization_spend_limit_exceeded', 'project_spend_limit_exceeded'],
]);

/**
 * What makes a key unavailable for longer; null if another try may succeed soon. The CLI would try again all the same:
 * five times with a rejected key, and for hours with a rate limit.
 */
export function quotaOf(answer: ApiAnswer, now: WallMs): ExecutorOutcome | null {
  const { status, code, message, retryAfterS, resetsAtS } = answer;
  const said = oneLine(message || `the API answers ${status}`, 300);
  if (status === 401 || status === 403)
    return { type: 'quota', until: null, why: { code: 'login-rejected', login: 'openai-key', said } };
  if (status === 402 || noCredit.has(code ?? ''))
    return { type: 'quota', until: null, why: { code: 'no-credit', said } };
  if (status === 429 && resetsAtS !== null)
    return { type: 'quota', until: wallMs(Math.ceil(resetsAtS * 1_000)), why: { code: 'usage-limit', said } };
  if (status !== 429 || retryAfterS === null || retryAfterS <= longestWaitS) return null;
  return { type: 'quota', until: wallMs(now + retryAfterS * 1_000), why: { code: 'usage-limit', said } };
}

/** The CLI names the reason in its session. It calls the API itself, so nobody else knows. */
function refusalOfLogin(ended: CodexExit): RunOutcome | null {
  const { log, now } = ended;
  if (log === null || log.reason === null) return null;
  const { name, status } = log.reason;
  const said = oneLine(saidIn(ended), 300);
  const later = wallMs(now + guessedPauseMs);
  if (name === 'usage_limit_exceeded') {
    const until = log.resetsAtS === null ? later : wallMs(Math.ceil(log.resetsAtS * 1_000));
    return { type: 'quota', until, why: { code: 'usage-limit', said } };
  }
  // The login is read again for each run, and the person may have renewed it by then.
  if (name === 'unauthorized' || status === 401 || status === 403)
    return { type: 'quota', until: later, why: { code: 'login-rejected', login: 'codex-login', said } };
  const isTransient = passing.has(name) || status === 429 || (status !== null && status >= 500);
  return isTransient ? again(ended, isDown(status) || (status === null && outOfService.has(name))) : null;
}

const passing = new Set([
  ...['server_overloaded', 'internal_server_error'],
  ...['http_connection_failed', 'response_stream_connection_failed', 'response_stream_disconnected'],
]);

/** The others may be due to what the agent asks. */
const outOfService = new Set(['server_overloaded', 'http_connection_failed']);

const again = (ended: CodexExit, isDown: boolean, afterMs = 0): RunOutcome => ({
  type: 'again',
  reason: saidIn(ended),
  afterMs,
  isDown,
});

/** The CLI has its own words for errors of the API. Those of the API say more. */
function saidIn({ transcript: { end }, refusal }: CodexExit): string {
  const said = refusal?.message || (end?.type === 'failed' ? end.said : '');
  return oneLine(said, 500) || 'Codex failed and did not say why';
}

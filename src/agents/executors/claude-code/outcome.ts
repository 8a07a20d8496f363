import { oneLine } from '../../../base/lines.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { describeTimeout, formatLastOutput, type LimitedExit } from '../../../sandbox/limits/time-limits.ts';
import { isOutageStatus, outageOutcome } from '../api-proxy/refusals.ts';
import type { RunOutcome } from '../cli/driver.ts';
import { failedOutcome, type RunLimits } from '../executor.ts';
import type { ResultEvent } from './events.ts';
import { type ClaudeLogin, isBilled } from './settings.ts';
import type { ClaudeTranscript } from './transcript.ts';

export interface ClaudeExit {
  readonly exit: LimitedExit;
  readonly transcript: Pick<ClaudeTranscript, 'result' | 'apiError' | 'isLoginRefused' | 'planLimit'>;
  readonly stderrTail: readonly string[];
  readonly limits: RunLimits;
  readonly login: ClaudeLogin;
  /** When the API's rate limit resets, according to its response headers. */
  readonly limitEnd: WallMs | null;
  readonly now: WallMs;
}

/** The pause to use if the reset time of a limit is unknown. */
const defaultPauseMs = 10 * 60_000;

/** Derives the outcome of a CLI run. Neither `subtype` nor exit code 0 without a result proves success. */
export function toClaudeOutcome(run: ClaudeExit): RunOutcome {
  const { exit, transcript, limits } = run;
  const { result } = transcript;
  if (transcript.isLoginRefused) return loginRejectedOutcome(run);
  if (exit.type === 'interrupted') return { type: 'interrupted' };
  if (exit.type === 'not-started') return failedOutcome(`Claude Code could not run: ${exit.reason}`);
  // A CLI that reported its result but then hung also counts as finished.
  const hasNoErrorExit = exit.type !== 'exited' || exit.code === 0;
  if (result !== null && !result.is_error && hasNoErrorExit)
    return { type: 'finished', summary: result.result?.trim() || null };
  if (exit.type !== 'exited') return failedOutcome(`the agent ${describeTimeout(exit.type, limits)}`);
  if (result?.is_error === true) return outcomeOfError(result, run);
  const noResultSuffix = result === null ? ' without a result' : '';
  return failedOutcome(
    `Claude Code ended with ${exit.signal ?? `exit code ${exit.code}`}${noResultSuffix}${formatLastOutput(run.stderrTail)}`,
  );
}

function outcomeOfError(result: ResultEvent, run: ClaudeExit): RunOutcome {
  const { transcript, limits } = run;
  const message = oneLine(result.result ?? result.errors.join('; '), 500);
  const status = result.api_error_status ?? null;
  if (transcript.planLimit !== null) return usageLimitOutcome(message, run);
  if (status === 401 || status === 403 || transcript.apiError === 'authentication_failed')
    return loginRejectedOutcome(run);
  if (transcript.apiError === 'billing_error') {
    return { type: 'quota', until: null, why: { code: 'no-credit', said: message } };
  }
  if (status === 429 || transcript.apiError === 'rate_limit') return usageLimitOutcome(message, run);
  if (isOutageStatus(status) && !isBilled(run.login)) return outageOutcome(message);
  if (result.subtype === 'error_max_turns') return failedOutcome(`the agent was not done after ${limits.turns} turns`);
  if (result.subtype === 'error_max_budget_usd') return failedOutcome(`the agent's budget is spent (${message})`);
  if (result.terminal_reason === 'prompt_too_long') return { type: 'no-session', reason: message };
  if (/No conversation found/.test(message)) return { type: 'no-session' };
  return failedOutcome(message === '' ? 'Claude Code failed and did not say why' : message);
}

function usageLimitOutcome(message: string, { transcript: { planLimit }, limitEnd, now }: ClaudeExit): RunOutcome {
  const resetsAtSeconds = planLimit?.resetsAtSeconds ?? null;
  const resetsAt = resetsAtSeconds === null ? limitEnd : wallMs(Math.ceil(resetsAtSeconds * 1_000));
  return {
    type: 'quota',
    until: resetsAt ?? wallMs(now + defaultPauseMs),
    why: { code: 'usage-limit', said: message },
  };
}

/** A subscription login is reread for each run, so retry later. An API key cannot change until the peer restarts. */
function loginRejectedOutcome({ login, transcript: { result }, now }: ClaudeExit): RunOutcome {
  const message = result?.result === undefined ? '401' : oneLine(result.result, 300);
  const until = login.type === 'plan' ? wallMs(now + defaultPauseMs) : null;
  return {
    type: 'quota',
    until,
    why: { code: 'login-rejected', login: login.type === 'helper' ? 'api-key' : login.type, said: message },
  };
}

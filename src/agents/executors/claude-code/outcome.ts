import { oneLine } from '../../../base/lines.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { cutShort, type LimitedExit, lastOutput } from '../../../sandbox/limits/limited.ts';
import type { RunOutcome } from '../cli/driver.ts';
import { failed, type RunLimits } from '../executor.ts';
import { isDown, outage } from '../gate/refusals.ts';
import type { ResultEvent } from './events.ts';
import { type ClaudeLogin, isBilled } from './settings.ts';
import type { ClaudeTranscript } from './transcript.ts';

export interface ClaudeExit {
  readonly exit: LimitedExit;
  readonly transcript: Pick<ClaudeTranscript, 'result' | 'apiError' | 'isLoginRefused' | 'planLimit'>;
  /** The last lines of standard error. */
  readonly stderrTail: readonly string[];
  readonly limits: RunLimits;
  readonly login: ClaudeLogin;
  /** When the API's own limit ends, according to its response headers. */
  readonly limitEnd: WallMs | null;
  readonly now: WallMs;
}

/** Used if nothing says when the limit ends. */
const guessedPauseMs = 10 * 60_000;

/** Interprets the end of a CLI run. Neither `subtype` nor exit code 0 without a result proves success. */
export function outcomeOf(ended: ClaudeExit): RunOutcome {
  const { exit, transcript, limits } = ended;
  const { result } = transcript;
  if (transcript.isLoginRefused) return loginRefused(ended);
  if (exit.type === 'interrupted') return { type: 'interrupted' };
  if (exit.type === 'not-started') return failed(`Claude Code could not run: ${exit.reason}`);
  // A CLI that reported its result but did not exit has also finished.
  const isOver = exit.type !== 'exited' || exit.code === 0;
  if (result !== null && !result.is_error && isOver)
    return { type: 'finished', summary: result.result?.trim() || null };
  if (exit.type !== 'exited') return failed(`the agent ${cutShort(exit.type, limits)}`);
  if (result?.is_error === true) return outcomeOfError(result, ended);
  const told = result === null ? ' without a result' : '';
  return failed(
    `Claude Code ended with ${exit.signal ?? `exit code ${exit.code}`}${told}${lastOutput(ended.stderrTail)}`,
  );
}

function outcomeOfError(result: ResultEvent, ended: ClaudeExit): RunOutcome {
  const { transcript, limits } = ended;
  const said = oneLine(result.result ?? result.errors.join('; '), 500);
  const status = result.api_error_status ?? null;
  if (transcript.planLimit !== null) return limited(said, ended);
  if (status === 401 || status === 403 || transcript.apiError === 'authentication_failed') return loginRefused(ended);
  if (transcript.apiError === 'billing_error') {
    return { type: 'quota', until: null, why: { code: 'no-credit', said } };
  }
  if (status === 429 || transcript.apiError === 'rate_limit') return limited(said, ended);
  if (isDown(status) && !isBilled(ended.login)) return outage(said);
  if (result.subtype === 'error_max_turns') return failed(`the agent was not done after ${limits.turns} turns`);
  if (result.subtype === 'error_max_budget_usd') return failed(`the agent's budget is spent (${said})`);
  if (result.terminal_reason === 'prompt_too_long') return { type: 'no-session', reason: said };
  if (/No conversation found/.test(said)) return { type: 'no-session' };
  return failed(said === '' ? 'Claude Code failed and did not say why' : said);
}

function limited(said: string, { transcript: { planLimit }, limitEnd, now }: ClaudeExit): RunOutcome {
  const resetsAtSeconds = planLimit?.resetsAtSeconds ?? null;
  const told = resetsAtSeconds === null ? limitEnd : wallMs(Math.ceil(resetsAtSeconds * 1_000));
  return { type: 'quota', until: told ?? wallMs(now + guessedPauseMs), why: { code: 'usage-limit', said } };
}

/** A plan's login is read again for each run, so try again later. A key stays the same until the peer restarts. */
function loginRefused({ login, transcript: { result }, now }: ClaudeExit): RunOutcome {
  const said = result?.result === undefined ? '401' : oneLine(result.result, 300);
  const until = login.type === 'plan' ? wallMs(now + guessedPauseMs) : null;
  return {
    type: 'quota',
    until,
    why: { code: 'login-rejected', login: login.type === 'helper' ? 'api-key' : login.type, said },
  };
}

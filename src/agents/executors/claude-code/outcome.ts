import { oneLine } from '../../../base/lines.ts';
import { usageLimitCause } from '../../../protocol/causes.ts';
import { familyOf } from '../../../protocol/values/attempt/model-family.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { describeTimeout, formatLastOutput, type TimedCommandExit } from '../../../sandbox/limits/time-limits.ts';
import { findSpendingOutcome } from '../api-proxy/refusals.ts';
import type { LaunchOutcome } from '../cli/driver.ts';
import { failedOutcome, type RunLimits, turnLimitOutcome } from '../executor.ts';
import { isServerError, outageOutcome, statusOfNetworkError } from '../outages.ts';
import type { ResultEvent } from './output/events.ts';
import type { ClaudeTranscript } from './output/transcript.ts';
import { type ClaudeLogin, isBilled } from './settings.ts';

/** Everything that is known about one launch of the Claude Code CLI after it has ended. */
export interface EndedClaudeLaunch {
  readonly exit: TimedCommandExit;
  readonly transcript: Pick<
    ClaudeTranscript,
    'result' | 'turn' | 'apiError' | 'connectionCode' | 'isLoginRejected' | 'planLimit' | 'needsCredits' | 'model'
  >;
  readonly stderrTail: readonly string[];
  readonly limits: RunLimits;
  readonly login: ClaudeLogin;
  /** Whether the task has asked for the model, and not this PC's settings. */
  readonly isModelChosen: boolean;
  /** When the API's rate limit resets, according to its response headers. */
  readonly rateLimitResetsAt: WallMs | null;
  /** Whether the API proxy has refused a call itself. It uses the status 400 too. */
  readonly hasProxyRefused: boolean;
  readonly now: WallMs;
}

/** How long to pause the executor if the API does not say when to retry. */
const defaultPauseMs = 10 * 60_000;

/** The API reports this refusal by policy only as text. */
const contentFilterPattern = /Output blocked by content filtering policy$/;

/**
 * Derives the outcome of one CLI launch. Success requires a result event without `is_error`: exit code 0 or the subtype
 * `success` is not enough.
 */
export function toClaudeOutcome(launch: EndedClaudeLaunch): LaunchOutcome {
  const { exit, transcript, limits } = launch;
  const { result } = transcript;
  if (transcript.isLoginRejected) return loginRejectedOutcome(launch);
  if (exit.type === 'interrupted') return { type: 'interrupted' };
  if (exit.type === 'not-started') return failedOutcome(`Claude Code could not run: ${exit.reason}`);
  // A CLI that reported its result and then hung has no exit code, but still counts as finished.
  const isExitAcceptable = exit.type !== 'exited' || exit.code === 0;
  if (result !== null && !result.is_error && isExitAcceptable)
    return transcript.turn.isHalted ? haltedOutcome(result) : { type: 'finished', ...transcript.turn.report };
  if (exit.type !== 'exited') return failedOutcome(`the agent ${describeTimeout(exit.type, limits)}`);
  if (result?.is_error === true) return outcomeOfError(result, launch);
  const noResultSuffix = result === null ? ' without a result' : '';
  return failedOutcome(
    `Claude Code ended with ${exit.signal ?? `exit code ${exit.code}`}${noResultSuffix}${formatLastOutput(launch.stderrTail)}`,
  );
}

/** The same hook would stop the next attempt too. */
function haltedOutcome({ result = '' }: ResultEvent): LaunchOutcome {
  const detail = oneLine(result, 300) || 'check the hooks in .claude/settings.json';
  return { type: 'failed', reason: `a hook stopped Claude Code before it had finished: ${detail}`, isFinal: true };
}

function outcomeOfError(result: ResultEvent, launch: EndedClaudeLaunch): LaunchOutcome {
  const { transcript, limits } = launch;
  const message = oneLine(result.result ?? result.errors.join('; '), 500);
  const status = result.api_error_status ?? null;
  if (transcript.planLimit !== null) return usageLimitOutcome(message, launch);
  const spendingOutcome = findSpendingOutcome(message.replace(/^API Error: (?:\d{3} )?/, ''), launch.now);
  if (status !== null && spendingOutcome !== null) return spendingOutcome;
  if (status === 401 || status === 403 || transcript.apiError === 'authentication_failed')
    return loginRejectedOutcome(launch);
  if (transcript.apiError === 'billing_error') {
    return { type: 'quota', until: null, why: { code: 'no-credit', said: message } };
  }
  if (status === 429 || transcript.apiError === 'rate_limit') {
    if (launch.rateLimitResetsAt !== null) return usageLimitOutcome(message, launch);
    return transcript.needsCredits ? missingCreditsOutcome(message, launch) : outageOutcome(message, 429);
  }
  // With a key, only what the API proxy has seen counts as an outage.
  // Version 2.1.290 has the code of a failed connection only in its message.
  const connectionCode = transcript.connectionCode ?? /\((E[A-Z_]+)\)/.exec(message)?.[1];
  const serverStatus = status ?? (transcript.apiError === 'server_error' ? statusOfNetworkError(connectionCode) : 0);
  if (isServerError(serverStatus) && !isBilled(launch.login)) return outageOutcome(message, serverStatus);
  if (result.subtype === 'error_max_turns') return turnLimitOutcome(limits.turns);
  if (result.subtype === 'error_max_budget_usd')
    return { type: 'failed', reason: `the agent's budget is spent (${message})`, isAtCostLimit: true };
  if (result.terminal_reason === 'prompt_too_long') return { type: 'no-session', reason: message };
  if (/No conversation found/.test(message)) return { type: 'no-session' };
  // The CLI wants a person to confirm before a conversation of another provider goes to a subscription. The API proxy counts
  // as one, so the work goes on in a new conversation.
  if (result.resume_failed === true || result.api_error === 'stored_login_refused')
    return { type: 'rejected', reason: `Claude Code has refused the conversation (${message})` };
  if (result.stop_reason === 'refusal' || (status === 400 && contentFilterPattern.test(message)))
    return { type: 'refused', reason: message };
  if (status === 400 && !launch.hasProxyRefused) return { type: 'rejected', reason: message };
  return failedOutcome(message === '' ? 'Claude Code failed and did not say why' : message);
}

function usageLimitOutcome(
  message: string,
  { transcript: { planLimit }, rateLimitResetsAt, now }: EndedClaudeLaunch,
): LaunchOutcome {
  const resetsAtSeconds = planLimit?.resetsAtSeconds ?? null;
  const resetsAt = resetsAtSeconds === null ? rateLimitResetsAt : wallMs(Math.ceil(resetsAtSeconds * 1_000));
  return {
    type: 'quota',
    until: resetsAt ?? wallMs(now + defaultPauseMs),
    why: usageLimitCause(message, planLimit?.family ?? null),
  };
}

/** The plan does not include the model, so no reset helps. The user may buy credits or change the settings any time. */
function missingCreditsOutcome(message: string, { isModelChosen, transcript }: EndedClaudeLaunch): LaunchOutcome {
  const family = familyOf(transcript.model)?.name ?? null;
  if (isModelChosen) {
    const option = `--model ${family === 'sonnet' ? 'NAME' : 'sonnet'}`;
    const advice = `For example, run \`peer retry TASK ${option}\`, or comment \`/peer retry ${option}\`.`;
    return { type: 'failed', reason: `${message} ${advice}`, isFinal: true };
  }
  const why = usageLimitCause(message, family);
  return { type: 'quota', until: null, why: why.code === 'model-limit' ? { ...why, needsCredits: true } : why };
}

/**
 * Returns the outcome for a rejected login. A stored subscription login is reread for each run, so retry it later.
 * Other logins get no retry time, because they do not change until the peer restarts.
 */
function loginRejectedOutcome({ login, transcript: { result }, now }: EndedClaudeLaunch): LaunchOutcome {
  const message = result?.result === undefined ? '401' : oneLine(result.result, 300);
  const until = login.type === 'plan' ? wallMs(now + defaultPauseMs) : null;
  return {
    type: 'quota',
    until,
    why: { code: 'login-rejected', login: login.type === 'helper' ? 'api-key' : login.type, said: message },
  };
}

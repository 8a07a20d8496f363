import type { StopReason } from '@agentclientprotocol/sdk';
import { oneLine } from '../../../base/lines.ts';
import { outageOutcome } from '../api-proxy/refusals.ts';
import { type ExecutorOutcome, failedOutcome } from '../executor.ts';

/** ACP's error code for "authentication required". */
const authRequiredCode = -32_000;

/**
 * Classifies an agent's error message. ACP has no error code for a usage limit or an outage, so both are detected from
 * the text. A match can be wrong, because the model itself may have written the text. The agent is therefore paused
 * only temporarily.
 */
export function outcomeOfError(text: string, code?: number): ExecutorOutcome {
  const excerpt = oneLine(text, 300);
  if (
    code === authRequiredCode ||
    /\b40[13]\b|unauthori[sz]ed|authenticat|(?:invalid|incorrect) [\w-]*api.key/i.test(text)
  ) {
    const fix = oneLine(`give the agent a login that works, with passEnv in config.json: ${excerpt}`, 199);
    return { type: 'quota', until: null, why: { code: 'no-executor', fixes: [fix] } };
  }
  if (/\b(?:402|429)\b|(?:rate|usage|spend).limit|quota|credit balance/i.test(text))
    return { type: 'quota', until: null, why: { code: 'usage-limit', said: excerpt } };
  return /\b(?:50[23]|529)\b|overloaded/i.test(text) ? outageOutcome(excerpt) : failedOutcome(excerpt);
}

/**
 * Matches an error at the end of the agent's last message. When the model call fails, some agents end the turn normally
 * and mention the error only in that message.
 */
const trailingErrorPattern = /(?:^|\n\n|[.!?](?=Error: ))(?:[A-Z]\w* ?)?Error: (?:(?!\n\n).)*$/s;

export interface PromptResult {
  readonly stopReason: StopReason;
  readonly message: string;
  /** True if the task needs a tool call but the agent made none. The agent then cannot have done the task. */
  readonly isToolUseMissing: boolean;
}

export function outcomeOfTurn({ stopReason, message, isToolUseMissing }: PromptResult): ExecutorOutcome {
  const excerpt = oneLine(message, 500);
  if (stopReason !== 'end_turn')
    return failedOutcome(`the agent stopped (${stopReason})${excerpt === '' ? '' : `: ${excerpt}`}`);
  // If the whole message is an error, it may span several paragraphs.
  const error = message.startsWith('Error: ') ? message : trailingErrorPattern.exec(message)?.[0];
  if (error !== undefined) return outcomeOfError(error.replace(/^\W+/, ''));
  if (isToolUseMissing && !/^QUESTION:/m.test(message))
    return outcomeOfError(`the agent used no tool; it said: ${excerpt || 'nothing'}`);
  return { type: 'finished', summary: message || null };
}

import type { StopReason } from '@agentclientprotocol/sdk';
import { oneLine } from '../../../base/lines.ts';
import { type ExecutorOutcome, failed } from '../executor.ts';
import { outage } from '../gate/refusals.ts';

/** The protocol's code for "log in first". */
const authRequired = -32_000;

/**
 * The protocol has no code for a usage limit or an outage, so only the agent's words tell them. Both rest for a while
 * only, because the model may have written these words.
 */
export function outcomeOfError(text: string, code?: number): ExecutorOutcome {
  const said = oneLine(text, 300);
  if (
    code === authRequired ||
    /\b40[13]\b|unauthori[sz]ed|authenticat|(?:invalid|incorrect) [\w-]*api.key/i.test(text)
  ) {
    const fix = oneLine(`give the agent a login that works, with passEnv in config.json: ${said}`, 199);
    return { type: 'quota', until: null, why: { code: 'no-executor', fixes: [fix] } };
  }
  if (/\b(?:402|429)\b|(?:rate|usage|spend).limit|quota|credit balance/i.test(text))
    return { type: 'quota', until: null, why: { code: 'usage-limit', said } };
  return /\b(?:50[23]|529)\b|overloaded/i.test(text) ? outage(said) : failed(said);
}

/** Some agents end a turn as usual when their model has failed, and say so only at the end of their last message. */
const errorText = /(?:^|\n\n|[.!?](?=Error: ))(?:[A-Z]\w* ?)?Error: (?:(?!\n\n).)*$/s;

export interface PromptResult {
  readonly stopReason: StopReason;
  readonly message: string;
  /** Nobody can have done the task like this: it has not even looked at a file. */
  readonly isIdle: boolean;
}

export function outcomeOfTurn({ stopReason, message, isIdle }: PromptResult): ExecutorOutcome {
  const said = oneLine(message, 500);
  if (stopReason !== 'end_turn') return failed(`the agent stopped (${stopReason})${said === '' ? '' : `: ${said}`}`);
  // An error may have several paragraphs if it is all that the agent has said.
  const error = message.startsWith('Error: ') ? message : errorText.exec(message)?.[0];
  if (error !== undefined) return outcomeOfError(error.replace(/^\W+/, ''));
  if (isIdle && !/^QUESTION:/m.test(message))
    return outcomeOfError(`the agent used no tool; it said: ${said || 'nothing'}`);
  return { type: 'finished', summary: message || null };
}

import type { StopReason } from '@agentclientprotocol/sdk';
import { oneLine } from '../../../base/lines.ts';
import { readLastMessage } from '../../prompt/last-message.ts';
import type { LaunchOutcome } from '../cli/driver.ts';
import { failedOutcome } from '../executor.ts';
import { outageOutcome } from '../outages.ts';

/** ACP's error code for "authentication required". */
export const authRequiredCode = -32_000;

/**
 * Classifies an agent's error message. ACP has no error code for a usage limit or an outage, so both are detected from
 * the text. A match can be wrong, because the model itself may have written the text. The agent is therefore paused
 * only temporarily.
 */
export function outcomeOfError(text: string, code?: number): LaunchOutcome {
  const excerpt = oneLine(text, 300);
  if (code === authRequiredCode || /\b40[13]\b|unauthori[sz]ed|authenticat|api.key/i.test(text)) {
    const fix = oneLine(
      `give the agent a login that works, with \`peer config set passEnv NAME --add\`: ${excerpt}`,
      199,
    );
    return { type: 'quota', until: null, why: { code: 'no-executor', fixes: [fix] } };
  }
  if (/\b(?:402|429)\b|(?:rate|usage|spend).limit|quota|credit balance/i.test(text))
    return { type: 'quota', until: null, why: { code: 'usage-limit', said: excerpt } };
  if (/\b(?:50[23]|529)\b|overloaded/i.test(text)) return outageOutcome(excerpt, 503);
  if (/(?:usage|content(?: filtering)?|cyber|bio).policy/i.test(text)) return { type: 'refused', reason: excerpt };
  const isBadRequest = code === 400 || /\b400\b|invalid.request.error/i.test(text);
  return isBadRequest ? { type: 'rejected', reason: excerpt } : failedOutcome(excerpt);
}

/**
 * When the model call fails, many agents print the error as a message and end the turn normally. Only a model that
 * works can write this marker, so the marker tells a finished turn from a failed one.
 */
export const endMarker = '[end of turn]';
export const endMarkerRequest = `End your last message with a line that says only ${endMarker}`;
/** The prompt after a turn without the marker. It also lets the agent recover from an error that has passed. */
export const endMarkerReminder = 'If you were interrupted, go on with the work. Otherwise repeat your last message.';

/** The usual shapes of an error. Only a guess, for an agent that has left out the marker twice. */
const errorPattern = /\b(?:error|failed)\b[^.\n]{0,30}:|^(?:HTTP )?[45]\d\d\b|\blimit (?:exceeded|reached)/i;

export interface PromptResult {
  readonly stopReason: StopReason;
  readonly message: string;
  /** The last text before `message`. */
  readonly textBesideTool?: string;
}

export const lacksEndMarker = ({ stopReason, message }: PromptResult): boolean =>
  stopReason === 'end_turn' && !message.includes(endMarker);

/**
 * `reminded` is the turn after `endMarkerReminder`, or `turn` itself if no reminder was sent. `isToolUseMissing` is true
 * if the task needs a tool call but the agent made none.
 */
export function outcomeOfTurn(turn: PromptResult, reminded: PromptResult, isToolUseMissing: boolean): LaunchOutcome {
  const isConfirmed = reminded.message.includes(endMarker);
  const messages = isConfirmed ? [reminded.message, turn.message] : [turn.message, reminded.message];
  const summary = messages.map((text) => text.replaceAll(endMarker, '').trim()).find((text) => text !== '') ?? '';
  const excerpt = oneLine(summary, 500);
  if (reminded.stopReason === 'refusal') return { type: 'refused', reason: excerpt || 'it gave no reason' };
  if (reminded.stopReason !== 'end_turn')
    return failedOutcome(`the agent stopped (${reminded.stopReason})${excerpt === '' ? '' : `: ${excerpt}`}`);
  const error = isConfirmed ? undefined : messages.findLast((text) => errorPattern.test(text));
  if (error !== undefined) return outcomeOfError(error);
  const { question, plan, nothingToDo } = readLastMessage(summary);
  if (isToolUseMissing && (question ?? plan ?? nothingToDo) === null)
    return outcomeOfError(`the agent used no tool; it said: ${excerpt || 'nothing'}`);
  const messageBeforeLast = (reminded.textBesideTool || turn.textBesideTool)?.replaceAll(endMarker, '').trim();
  return { type: 'finished', summary: summary || null, ...(messageBeforeLast && { messageBeforeLast }) };
}

import { isDeepStrictEqual } from 'node:util';
import type { BetaMessage, BetaMessageParam } from '@anthropic-ai/sdk/resources/beta';
import { describeToolUse } from './tools.ts';
import type { AgentLoopOutcome } from './wire-protocol.ts';

const maxEqualFailures = 10;

/** Notices a model that is stuck. A small model can repeat one failing tool call until its turns run out. */
export class RepeatedFailures {
  #lastCalls: unknown = null;
  #count = 0;

  /** Returns the outcome that ends the task, or null. Another attempt would continue the same conversation. */
  record({ content }: BetaMessage, { content: results }: BetaMessageParam): AgentLoopOutcome | null {
    const calls = content.flatMap((block) =>
      block.type === 'tool_use' ? [{ name: block.name, input: block.input }] : [],
    );
    const hasFailed =
      Array.isArray(results) && results.every((block) => block.type === 'tool_result' && block.is_error);
    const earlierCount = isDeepStrictEqual(calls, this.#lastCalls) ? this.#count : 0;
    this.#count = hasFailed ? earlierCount + 1 : 0;
    this.#lastCalls = calls;
    const [call] = calls;
    if (call === undefined || this.#count < maxEqualFailures) return null;
    const reason = `the model has repeated a failing call ${maxEqualFailures} times (${describeToolUse(call)}): retry with a hint, or with a more capable model`;
    return { type: 'failed', reason, isFinal: true };
  }
}

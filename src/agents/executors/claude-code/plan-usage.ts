import { addUsage, mergeUsageByMax, type Usage, zeroUsage } from '../api-proxy/usage.ts';
import { subscriptionUsageEvent } from '../cli/output.ts';
import type { ExecutorEvent } from '../executor.ts';
import type { CallTokens, ClaudeEvent, ModelTokens } from './events.ts';

/**
 * Counts the tokens of one run on a subscription plan. The peer sees none of the API calls, so it relies on the CLI's
 * events. Subagents are counted only at the end, when the CLI reports its total.
 */
export class PlanUsageCounter {
  #previousCallsUsage = zeroUsage;
  #currentCallUsage = zeroUsage;

  handle(event: ClaudeEvent): readonly ExecutorEvent[] {
    if (event.type === 'result') return this.#usageEvents(event.model_usage_since_last_result);
    if (event.type === 'rate_limit_event') {
      const { rate_limit_info: limitInfo } = event;
      return [limitInfo, ...Object.values(limitInfo.unifiedWindows)].flatMap(({ utilization, resetsAt }) =>
        utilization === undefined ? [] : subscriptionUsageEvent(utilization * 100, resetsAt),
      );
    }
    if (event.type !== 'stream_event') return [];
    const { type, message, usage } = event.event;
    if (type === 'message_start') {
      this.#previousCallsUsage = addUsage(this.#previousCallsUsage, this.#currentCallUsage);
      this.#currentCallUsage = usageFromCall(message?.usage);
    }
    if (type !== 'message_delta') return [];
    this.#currentCallUsage = mergeUsageByMax(this.#currentCallUsage, usageFromCall(usage));
    return this.#usageEvents();
  }

  #usageEvents(totalsByModel: Readonly<Record<string, ModelTokens>> = {}): readonly ExecutorEvent[] {
    const streamedUsage = addUsage(this.#previousCallsUsage, this.#currentCallUsage);
    const { inputTokens, outputTokens } = mergeUsageByMax(
      streamedUsage,
      Object.values(totalsByModel).map(usageFromModelTotal).reduce(addUsage, zeroUsage),
    );
    return [{ type: 'usage', inputTokens, outputTokens, costUsd: null }];
  }
}

const usageFromCall = (tokens: CallTokens = {}): Usage => ({
  ...zeroUsage,
  inputTokens:
    (tokens.input_tokens ?? 0) + (tokens.cache_creation_input_tokens ?? 0) + (tokens.cache_read_input_tokens ?? 0),
  outputTokens: tokens.output_tokens ?? 0,
});

const usageFromModelTotal = (tokens: ModelTokens): Usage => ({
  ...zeroUsage,
  inputTokens: tokens.inputTokens + tokens.cacheCreationInputTokens + tokens.cacheReadInputTokens,
  outputTokens: tokens.outputTokens,
});

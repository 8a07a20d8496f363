import { addUsage, maxUsage, noUsage, type Usage } from '../api-proxy/usage.ts';
import { planUsageEvent } from '../cli/output.ts';
import type { ExecutorEvent } from '../executor.ts';
import type { CallTokens, ClaudeEvent, ModelTokens } from './events.ts';

/**
 * Counts the tokens of one run on a subscription plan. The peer sees none of the API calls, so it relies on the CLI's
 * events. Subagents are counted only at the end, when the CLI reports its total.
 */
export class PlanUsage {
  #previousCalls = noUsage;
  #currentCall = noUsage;

  handle(event: ClaudeEvent): readonly ExecutorEvent[] {
    if (event.type === 'result') return this.#usageEvents(event.model_usage_since_last_result);
    if (event.type === 'rate_limit_event') {
      const { rate_limit_info: limitInfo } = event;
      return [limitInfo, ...Object.values(limitInfo.unifiedWindows)].flatMap(({ utilization, resetsAt }) =>
        utilization === undefined ? [] : planUsageEvent(utilization * 100, resetsAt),
      );
    }
    if (event.type !== 'stream_event') return [];
    const { type, message, usage } = event.event;
    if (type === 'message_start') {
      this.#previousCalls = addUsage(this.#previousCalls, this.#currentCall);
      this.#currentCall = usageFromCall(message?.usage);
    }
    if (type !== 'message_delta') return [];
    this.#currentCall = maxUsage(this.#currentCall, usageFromCall(usage));
    return this.#usageEvents();
  }

  #usageEvents(totalsByModel: Readonly<Record<string, ModelTokens>> = {}): readonly ExecutorEvent[] {
    const counted = addUsage(this.#previousCalls, this.#currentCall);
    const { inputTokens, outputTokens } = maxUsage(
      counted,
      Object.values(totalsByModel).map(usageFromModelTotal).reduce(addUsage, noUsage),
    );
    return [{ type: 'usage', inputTokens, outputTokens, costUsd: null }];
  }
}

const usageFromCall = (tokens: CallTokens = {}): Usage => ({
  ...noUsage,
  inputTokens:
    (tokens.input_tokens ?? 0) + (tokens.cache_creation_input_tokens ?? 0) + (tokens.cache_read_input_tokens ?? 0),
  outputTokens: tokens.output_tokens ?? 0,
});

const usageFromModelTotal = (tokens: ModelTokens): Usage => ({
  ...noUsage,
  inputTokens: tokens.inputTokens + tokens.cacheCreationInputTokens + tokens.cacheReadInputTokens,
  outputTokens: tokens.outputTokens,
});

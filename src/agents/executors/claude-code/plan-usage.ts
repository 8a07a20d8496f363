import { planUsed } from '../cli/output.ts';
import type { ExecutorEvent } from '../executor.ts';
import { larger, noUsage, plus, type Usage } from '../gate/usage.ts';
import type { CallTokens, ClaudeEvent, ModelTokens } from './events.ts';

/**
 * Counts the tokens of one run on a plan, from what the CLI reports: the peer sees none of its calls. Subagents are
 * counted only at the end, when the CLI reports its own total.
 */
export class PlanUsage {
  #earlier = noUsage;
  #call = noUsage;

  take(event: ClaudeEvent): readonly ExecutorEvent[] {
    if (event.type === 'result') return this.#tell(event.model_usage_since_last_result);
    if (event.type === 'rate_limit_event') {
      const { rate_limit_info: nearest } = event;
      return [nearest, ...Object.values(nearest.unifiedWindows)].flatMap(({ utilization, resetsAt }) =>
        utilization === undefined ? [] : planUsed(utilization * 100, resetsAt),
      );
    }
    if (event.type !== 'stream_event') return [];
    const { type, message, usage } = event.event;
    if (type === 'message_start') {
      this.#earlier = plus(this.#earlier, this.#call);
      this.#call = usageOf(message?.usage);
    }
    if (type !== 'message_delta') return [];
    this.#call = larger(this.#call, usageOf(usage));
    return this.#tell();
  }

  #tell(total: Readonly<Record<string, ModelTokens>> = {}): readonly ExecutorEvent[] {
    const own = plus(this.#earlier, this.#call);
    const { inputTokens, outputTokens } = larger(own, Object.values(total).map(usageOfTotal).reduce(plus, noUsage));
    return [{ type: 'usage', inputTokens, outputTokens, costUsd: null }];
  }
}

const usageOf = (tokens: CallTokens = {}): Usage => ({
  ...noUsage,
  inputTokens:
    (tokens.input_tokens ?? 0) + (tokens.cache_creation_input_tokens ?? 0) + (tokens.cache_read_input_tokens ?? 0),
  outputTokens: tokens.output_tokens ?? 0,
});

const usageOfTotal = (tokens: ModelTokens): Usage => ({
  ...noUsage,
  inputTokens: tokens.inputTokens + tokens.cacheCreationInputTokens + tokens.cacheReadInputTokens,
  outputTokens: tokens.outputTokens,
});

import { wallMs } from '../../../../protocol/values/ids.ts';
import { toTokenUsage } from '../../api-proxy/cli-usage-report.ts';
import type { PriceList, TokenUsage } from '../../api-proxy/prices.ts';
import { addUsage, mergeUsageByMax, type Usage, zeroUsage } from '../../api-proxy/usage.ts';
import { subscriptionUsageEvent } from '../../cli/output.ts';
import type { ExecutorEvent } from '../../executor.ts';
import { claudeWindowOf } from '../../usage-windows.ts';
import type { CallTokens, ClaudeEvent, ModelTokens } from './events.ts';

type EventOf<T extends ClaudeEvent['type']> = Extract<ClaudeEvent, { type: T }>;

/**
 * Counts the tokens of one run on a subscription plan, and the cost of the calls that are billed as extra usage. The
 * peer sees none of the API calls, so it relies on the CLI's events. Subagents are counted only at the end, when the CLI
 * reports its total.
 */
export class PlanUsageCounter {
  readonly #prices: PriceList;
  /** The `costUsd` of these usages is what the calls would cost with an API key. */
  #previousCallsUsage = zeroUsage;
  #previousCallsBilledUsd = 0;
  #call = { model: '', tokens: {} as CallTokens, isBilled: false, asksForTool: false };
  #isUsingOverage = false;
  #billedUsd: number | null = null;

  constructor(prices: PriceList) {
    this.#prices = prices;
  }

  /** Whether extra usage has cost `limitUsd`, and another call would follow. A finished run may keep its result. */
  isAboutToExceed(limitUsd: number): boolean {
    return this.#billedUsd !== null && this.#billedUsd >= limitUsd && this.#call.asksForTool;
  }

  handle(event: ClaudeEvent): readonly ExecutorEvent[] {
    if (event.type === 'result') return [this.#updateUsage(event.model_usage_since_last_result)];
    if (event.type === 'rate_limit_event') return this.#onRateLimit(event);
    if (event.type !== 'stream_event') return [];
    const { type, message, usage, delta } = event.event;
    if (type === 'message_start') this.#startCall(message?.model ?? '', message?.usage ?? {});
    if (type !== 'message_delta') return [];
    const counts = Object.entries(usage ?? {}).filter(([, count]) => count);
    this.#call.tokens = { ...this.#call.tokens, ...Object.fromEntries(counts) };
    this.#call.asksForTool = delta?.stop_reason === 'tool_use';
    return [this.#updateUsage()];
  }

  #startCall(model: string, tokens: CallTokens): void {
    const ended = this.#callUsage();
    this.#previousCallsUsage = addUsage(this.#previousCallsUsage, ended);
    if (this.#call.isBilled) this.#previousCallsBilledUsd += ended.costUsd;
    this.#call = { model, tokens, isBilled: this.#isUsingOverage, asksForTool: false };
  }

  /** The CLI sends this event after the call whose response has changed the state. */
  #onRateLimit({ rate_limit_info: info }: EventOf<'rate_limit_event'>): readonly ExecutorEvent[] {
    // A rejection has no figure for its own window.
    const current = { ...info, utilization: info.utilization ?? (info.isAtLimit ? 1 : undefined) };
    const windows = [[info.rateLimitType, current] as const, ...Object.entries(info.unifiedWindows)];
    const planEvents = windows.flatMap(([name, { utilization, resetsAt }]) =>
      utilization === undefined ? [] : subscriptionUsageEvent(utilization * 100, resetsAt, claudeWindowOf(name)),
    );
    this.#isUsingOverage = info.isBilled;
    if (!this.#isUsingOverage) return planEvents;
    this.#call.isBilled = true;
    this.#billedUsd ??= 0;
    const resetsAt = info.resetsAt === undefined ? null : wallMs(Math.ceil(info.resetsAt * 1_000));
    // Without a rejection, the window is only the fullest one, and may not be the reason for the bill.
    const family = info.status === 'rejected' ? claudeWindowOf(info.rateLimitType).family : null;
    return [...planEvents, this.#updateUsage(), { type: 'extra-usage', resetsAt, ...(family && { family }) }];
  }

  #updateUsage(totalsByModel: Readonly<Record<string, ModelTokens>> = {}): ExecutorEvent {
    const call = this.#callUsage();
    const streamed = addUsage(this.#previousCallsUsage, call);
    const reported = Object.entries(totalsByModel).map(([model, tokens]) => this.#price(model, toTokenUsage(tokens)));
    const { inputTokens, outputTokens, costUsd } = mergeUsageByMax(streamed, reported.reduce(addUsage, zeroUsage));
    if (this.#billedUsd !== null) {
      // The CLI does not say when its subagents ran. Of their cost, the same share counts as of the other calls.
      const streamedBilledUsd = this.#previousCallsBilledUsd + (this.#call.isBilled ? call.costUsd : 0);
      const share = streamed.costUsd === 0 ? 1 : streamedBilledUsd / streamed.costUsd;
      this.#billedUsd = Math.max(this.#billedUsd, costUsd * share);
    }
    return { type: 'usage', inputTokens, outputTokens, costUsd: this.#billedUsd };
  }

  #callUsage(): Usage {
    return this.#price(this.#call.model, fromCall(this.#call.tokens));
  }

  #price(model: string, tokens: TokenUsage): Usage {
    // Looking up an unknown model warns about its price, which is of no interest while nothing is billed.
    const isPriced = this.#billedUsd !== null || this.#prices.hasPrice(model);
    return {
      ...zeroUsage,
      inputTokens: tokens.input + tokens.cacheWrite + tokens.cacheWriteLong + tokens.cacheRead,
      outputTokens: tokens.output,
      costUsd: isPriced ? this.#prices.costOf(model, tokens) : 0,
    };
  }
}

const fromCall = (tokens: CallTokens): TokenUsage =>
  toTokenUsage({
    inputTokens: tokens.input_tokens ?? 0,
    outputTokens: tokens.output_tokens ?? 0,
    cacheReadInputTokens: tokens.cache_read_input_tokens ?? 0,
    cacheCreationInputTokens: tokens.cache_creation_input_tokens ?? 0,
    cacheCreationEphemeral1hInputTokens: tokens.cache_creation?.ephemeral_1h_input_tokens ?? 0,
  });

import {
  costLimitOf,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  failedOutcome,
} from '../executor.ts';
import { inspectServer } from '../model-server.ts';
import type { SelfHostedModel } from '../self-hosted-model.ts';
import type { ApiProxyOptions } from './api-proxy.ts';
import { Meter } from './meter.ts';
import { RefusalTracker } from './refusals.ts';
import type { ApiProxy } from './server.ts';

export interface MeteredProxy {
  readonly proxy: ApiProxy;
  readonly meter: Meter;
  /** Whether the proxy has refused a call itself, for example because the budget is spent. */
  readonly hasRefusedCall: () => boolean;
  /** The context window of a self-hosted model, if its server reports one. */
  readonly contextTokens: number | null;
}

interface MeteredRunOptions extends Omit<ApiProxyOptions, 'meter' | 'onOwnRefusal' | 'allowsEveryHost'> {
  readonly context: ExecutorContext;
  readonly onEvent: (event: ExecutorEvent) => void;
  /** True if the calls are not billed by usage. No budget applies then, and no cost is reported. */
  readonly isPrepaid: boolean;
  /** True if the agent's CLI may correct guessed prices at the end of the run. */
  readonly expectsPriceCorrection?: boolean;
  readonly maxCalls?: number;
  readonly selfHostedModel: SelfHostedModel | null;
}

/**
 * Runs an agent behind an API proxy that meters its calls. Every billed call of every agent goes through this function.
 */
export async function runMetered(
  {
    context,
    onEvent,
    isPrepaid,
    expectsPriceCorrection,
    maxCalls,
    selfHostedModel,
    ...proxyOptions
  }: MeteredRunOptions,
  run: (meteredProxy: MeteredProxy) => Promise<ExecutorOutcome>,
): Promise<ExecutorOutcome> {
  const server = selfHostedModel && (await inspectServer(selfHostedModel));
  // The task does not fail, so another agent or PC can take it.
  if (server?.type === 'unreachable')
    return { type: 'quota', until: null, why: { code: 'no-executor', fixes: [server.fix.slice(0, 200)] } };
  for (const text of server?.warnings ?? []) onEvent({ type: 'warning', text });
  const meter = new Meter(isPrepaid ? null : costLimitOf(context.limits), onEvent, expectsPriceCorrection, maxCalls);
  const { startApiProxy } = await import('./api-proxy.ts');
  let hasRefused = false;
  const onOwnRefusal = (): void => {
    hasRefused = true;
  };
  const { allowsEveryHost = false } = context;
  const proxy = await startApiProxy({ ...proxyOptions, meter, onOwnRefusal, allowsEveryHost });
  try {
    const contextTokens = server?.contextTokens ?? null;
    const outcome = await run({ proxy, meter, contextTokens, hasRefusedCall: () => hasRefused });
    return meter.adjustOutcome(selfHostedModel === null ? outcome : blameTask(outcome));
  } finally {
    await proxy.close();
    meter.finalize();
  }
}

/** A self-hosted server answers 500 if its model or template cannot handle a request. Waiting would not help. */
const blameTask = (outcome: ExecutorOutcome): ExecutorOutcome =>
  outcome.type === 'quota' && outcome.mayBeTaskFault && outcome.why.code === 'api-down'
    ? failedOutcome(outcome.why.said)
    : outcome;

/**
 * Like `runMetered`, but for Anthropic's Messages API. If the agent reports a usage limit, also checks that the API
 * really refused a call.
 */
export async function runMeteredAnthropic(
  options: MeteredRunOptions,
  run: (
    meteredProxy: MeteredProxy & { readonly refusals: RefusalTracker },
    context: ExecutorContext,
  ) => Promise<ExecutorOutcome>,
): Promise<ExecutorOutcome> {
  const refusals = new RefusalTracker();
  const context = { ...options.context, signal: AbortSignal.any([options.context.signal, refusals.signal]) };
  return runMetered({ ...options, onResponse: refusals.onResponse }, async (meteredProxy) =>
    refusals.adjustOutcome(await run({ ...meteredProxy, refusals }, context)),
  );
}

import { costLimitOf, type ExecutorContext, type ExecutorEvent, type ExecutorOutcome } from '../executor.ts';
import { type OwnModel, serverTrouble } from '../own-model.ts';
import type { KeyGate } from './gate-server.ts';
import type { GateParts } from './key-gate.ts';
import { Meter } from './meter.ts';
import { Refusals } from './refusals.ts';

/** What an agent's calls go through. */
export interface Metered {
  readonly gate: KeyGate;
  readonly meter: Meter;
}

interface Billing extends Omit<GateParts, 'meter'> {
  readonly context: ExecutorContext;
  readonly onEvent: (event: ExecutorEvent) => void;
  /** The calls cost nothing. */
  readonly isPrepaid: boolean;
  /** See `Meter`. */
  readonly settlesLater?: boolean;
  readonly maxCalls?: number;
}

/** Runs an agent whose calls the peer makes and counts. Every billed call of every agent goes through here. */
export async function metered(
  { context, onEvent, isPrepaid, settlesLater, maxCalls, ...parts }: Billing,
  run: (metered: Metered) => Promise<ExecutorOutcome>,
): Promise<ExecutorOutcome> {
  const meter = new Meter(isPrepaid ? null : costLimitOf(context.limits), onEvent, settlesLater, maxCalls);
  const { openKeyGate } = await import('./key-gate.ts');
  const gate = await openKeyGate({ ...parts, meter });
  try {
    return meter.check(await run({ gate, meter }));
  } finally {
    await gate.close();
    meter.settle();
  }
}

/** The same on the Messages API. What that has answered decides whether the agent has reached a limit. */
export async function meteredMessages(
  { ownModel, ...billing }: Billing & { readonly ownModel: OwnModel | null },
  run: (metered: Metered & { readonly refusals: Refusals }, context: ExecutorContext) => Promise<ExecutorOutcome>,
): Promise<ExecutorOutcome> {
  const trouble = await serverTrouble(ownModel);
  if (trouble !== null) return trouble;
  const refusals = new Refusals();
  const context = { ...billing.context, signal: AbortSignal.any([billing.context.signal, refusals.signal]) };
  return metered({ ...billing, watch: refusals.watch }, async (paid) =>
    refusals.check(await run({ ...paid, refusals }, context)),
  );
}

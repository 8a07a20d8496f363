import { describe, expect, test } from 'vitest';
import { Meter } from '../../../../src/agents/executors/api-proxy/meter.ts';
import type { ExecutorEvent } from '../../../../src/agents/executors/executor.ts';

const usage = (costUsd: number, tokens = costUsd * 1_000) => ({
  inputTokens: tokens,
  outputTokens: tokens / 10,
  costUsd,
  guessedUsd: 0,
});
function meterOf(limitUsd: number | null, settlesLater = false) {
  const events: ExecutorEvent[] = [];
  return { meter: new Meter(limitUsd, (event) => events.push(event), settlesLater), last: () => events.at(-1), events };
}
const failed = { type: 'failed', reason: 'it went wrong' };

test('the meter adds up concurrent calls, each by its latest report', async () => {
  const { meter, last } = meterOf(10);
  const [one, other] = [await meter.startCall(0), await meter.startCall(0)];
  one.report(usage(1));
  other.report(usage(2));
  one.report(usage(3));
  expect(last()).toEqual({ type: 'usage', inputTokens: 5_000, outputTokens: 500, costUsd: 5 });
});

test('the total never decreases, whatever a call reports', async () => {
  const { meter, last } = meterOf(10);
  const call = await meter.startCall(0);
  call.report(usage(2));
  call.report(usage(1));
  expect(last()).toMatchObject({ costUsd: 2 });
});

test('calls are refused once the reported cost reaches the limit, whatever the estimates are', async () => {
  const { meter } = meterOf(2);
  const call = await meter.startCall(100);
  call.report(usage(1.99));
  expect(meter.countCallAndCheckLimits()).toBeNull();
  call.report(usage(2.5));
  expect(meter.countCallAndCheckLimits()).toBe('the budget of $2.00 is spent ($2.50)');
});

test('a failed run is blamed on the budget only if it was refused a call', async () => {
  const { meter } = meterOf(1);
  (await meter.startCall(0)).report(usage(1));
  expect(meter.adjustOutcome(failed)).toBe(failed);
  const reason = meter.countCallAndCheckLimits();
  expect(meter.adjustOutcome(failed)).toEqual({ type: 'failed', reason });
  for (const outcome of [{ type: 'finished' }, { type: 'interrupted' }, { type: 'quota' }]) {
    expect(meter.adjustOutcome(outcome)).toBe(outcome);
  }
});

test('on a plan, tokens are counted, but have no price and no limit', async () => {
  const { meter, last } = meterOf(null);
  (await meter.startCall(9)).report(usage(1_000));
  expect(last()).toMatchObject({ inputTokens: 1_000_000, costUsd: null });
  expect(meter.countCallAndCheckLimits()).toBeNull();
});

describe('costs at a guessed price', () => {
  const guessed = { ...usage(3), guessedUsd: 2 };

  test.each([
    ['count in full if nobody knows better', null, 3],
    ['are corrected at the end of the run', 0.75, 2.5],
    ['may turn out higher', 1.5, 4],
    ['cannot be talked away', 0, 1.2],
  ])('%s', async (_, factor, costUsd) => {
    const { meter, events, last } = meterOf(10, true);
    (await meter.startCall(0)).report(guessed);
    // Never more than in the end: reported costs do not fall.
    expect(last()).toMatchObject({ costUsd: 1.2 });
    meter.setCorrection(factor);
    meter.finalize();
    expect(last()).toMatchObject({ costUsd });
    expect(events).toHaveLength(2);
  });

  test('count against the limit at once', async () => {
    const { meter } = meterOf(3, true);
    (await meter.startCall(0)).report(guessed);
    expect(meter.countCallAndCheckLimits()).toBe('the budget of $3.00 is spent ($3.00)');
  });
});

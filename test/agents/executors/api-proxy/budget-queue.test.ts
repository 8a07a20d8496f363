import { setImmediate as soon } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { BudgetQueue, type BudgetReservation } from '../../../../src/agents/executors/api-proxy/budget-queue.ts';

/** Asks for a turn for each amount. `begun` has the turns that were given, by the amount's place. */
function asked(leftUsd: () => number, amounts: readonly number[]) {
  const turns = new BudgetQueue(leftUsd);
  const begun = new Map<number, BudgetReservation>();
  for (const [i, usd] of amounts.entries()) void turns.reserve(usd).then((turn) => begun.set(i, turn));
  const now = async (): Promise<readonly number[]> => {
    await soon();
    return [...begun.keys()];
  };
  return { begun, now };
}

test('calls begin together while the budget covers them, and the others follow in order', async () => {
  const { begun, now } = asked(() => 5, [3, 2, 1, 1]);
  expect(await now()).toEqual([0, 1]);
  begun.get(1)?.release();
  expect(await now()).toEqual([0, 1, 2, 3]);
});

test('a call that turns out cheaper makes room before it ends', async () => {
  const { begun, now } = asked(() => 5, [5, 1]);
  expect(await now()).toEqual([0]);
  begun.get(0)?.update(4);
  expect(await now()).toEqual([0, 1]);
});

test('a call begins alone even if the budget does not cover it', async () => {
  const { begun, now } = asked(() => 0.05, [1, 1, 1]);
  expect(await now()).toEqual([0]);
  begun.get(0)?.release();
  expect(await now()).toEqual([0, 1]);
});

test('without a budget, no call waits', async () => {
  expect(await asked(() => Infinity, [1, 1, 1]).now()).toEqual([0, 1, 2]);
});

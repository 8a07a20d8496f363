import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { takeTurn } from '../../../src/agents/testing/device-turns.ts';

test('the checks of tasks take turns in order, and a cancelled task neither holds a turn nor skips one', async () => {
  const [kept, cancelled] = [new AbortController(), new AbortController()];
  const started: string[] = [];
  const take = async (name: string, { signal }: AbortController) => {
    const turn = await takeTurn(signal, () => {});
    started.push(name);
    return turn;
  };
  const first = await take('first', kept);
  const [second, third] = [take('second', cancelled), take('third', kept)];
  cancelled.abort(new Error('cancelled'));
  await expect(second).rejects.toThrow('cancelled');
  await nextTurn();
  expect(started).toEqual(['first']);
  first[Symbol.dispose]();
  using _ = await third;
  expect(started).toEqual(['first', 'third']);
});

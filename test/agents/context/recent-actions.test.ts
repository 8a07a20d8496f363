import { expect, test } from 'vitest';
import { RecentActions } from '../../../src/agents/context/recent-actions.ts';
import { encodeCbor } from '../../../src/protocol/values/cbor.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';

function listAfter(texts: readonly string[], shorten = (text: string) => text) {
  const actions = new RecentActions();
  for (const text of texts) actions.record(text);
  return actions.listLast(shorten);
}

test('counts a command that the agent repeats between other lines', () => {
  const loop = Array.from({ length: 300 }, (_, turn) => [`Try ${turn}.`, 'Bash npm test']).flat();
  expect(listAfter(['Read a.js', ...loop])).toEqual([
    { text: 'Try 298.', count: 1 },
    { text: 'Try 299.', count: 1 },
    { text: 'Bash npm test', count: 300 },
  ]);
});

test('takes secrets and paths out before it cuts a line', () => {
  const line = `Bash /home/ann/clone/run --token ghp_${'a1B2c3'.repeat(6)}`;
  const [{ text } = { text: '' }] = listAfter([line], (one) => one.replace('/home/ann/clone/', ''));
  expect(text).toMatch(/^Bash run --token /);
  expect(text).not.toContain('a1B2c3');
});

test.each(['x', '漢', '🙂'])('long lines of %s fit into what an older PC stores of an attempt', (character) => {
  const lines = ['1', '2', '3'].flatMap((digit) => Array(300).fill(digit + character.repeat(300)));
  const lastActions = listAfter(lines);
  expect(lastActions.at(-1)?.text).toMatch(/^3.*…$/);
  expect(encodeCbor({ lastActions }).length).toBeLessThan(Limits.unknownFields);
});

import { expect, test } from 'vitest';
import { z } from 'zod';
import { extensible } from '../../../src/protocol/values/bounds.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { excessBytesOf, type Watch, watchSchema } from '../../../src/protocol/watching/watch.ts';

const firstFields = { owner: 'acme', name: 'widgets', label: 'peer', since: wallMs(1), bots: [], budgetUsd: null };
const firstVersionSchema = extensible(Object.fromEntries(Object.keys(firstFields).map((name) => [name, z.unknown()])));

const withEverySetting = (baseLength: number): Watch => ({
  ...firstFields,
  base: 'b'.repeat(baseLength),
  autoMerge: true,
  anyBranch: true,
  id: 2 ** 31,
  server: '12345678',
  with: [1, 2, 3, 4].map((offset) => 2 ** 31 + offset),
  maxOpen: 100,
});

test('the first version passes on a watch with every setting', () => {
  const watch = watchSchema.parse(withEverySetting(160));
  expect(excessBytesOf(watch)).toBe(0);
  expect(firstVersionSchema.parse(watch)).toEqual(watch);
});

test('a watch is too large exactly if the first version would drop it', () => {
  const watches = Array.from({ length: 200 }, (_, index) => withEverySetting(index + 1));
  const fits = watches.map((watch) => excessBytesOf(watch) === 0);
  expect(fits).toEqual(watches.map((watch) => firstVersionSchema.safeParse(watch).success));
  expect(fits).toContain(false);
});

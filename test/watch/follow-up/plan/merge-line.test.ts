/** Runs the cases in `line-cases/`. Their times are minutes from now, and the base branch has just moved by default. */
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import {
  arrangeMergeLine,
  type MergeLineEntry,
  type Position,
} from '../../../../src/watch/follow-up/plan/merge-line/arrange.ts';

interface Case {
  readonly entries: readonly MergeLineEntry[];
  readonly baseMovedAt?: number;
  readonly expected: { readonly places?: readonly number[]; readonly turn?: number; readonly repair?: number };
}

const folder = new URL('line-cases/', import.meta.url);
const toMs = (key: unknown, value: unknown) => (/^(at|since|\w+At)$/.test(`${key}`) ? Number(value) * 60_000 : value);

describe.each(readdirSync(folder))('%s', (file) => {
  const cases: Record<string, Case> = parse(readFileSync(new URL(file, folder), 'utf8'), toMs);

  test.each(Object.entries(cases))('%s', (_, { entries, baseMovedAt = 0, expected }) => {
    const positions = arrangeMergeLine({ entries, baseMovedAt, now: 0 });
    const having = (is: (position: Position) => unknown) =>
      [...positions].flatMap(([number, one]) => (is(one) ? number : []));
    expect(having(({ hasTurn }) => hasTurn)).toEqual([expected.turn ?? []].flat());
    expect(having(({ repair }) => repair === 'now')).toEqual([expected.repair ?? []].flat());
    expect(entries.flatMap((_, index) => having(({ place }) => place === index + 1))).toEqual(expected.places ?? []);
    expect(arrangeMergeLine({ entries: entries.toReversed(), baseMovedAt, now: 0 })).toEqual(positions);
  });
});

import { describe, expect, it } from 'vitest';
import { dayOf, endOfDay } from '../../src/protocol/values/days.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { Limits } from '../../src/protocol/values/limits.ts';
import { addUsd, formatUsd, remainingUsd } from '../../src/protocol/values/money.ts';

const dayMs = 86_400_000;
const midnight = wallMs(Date.UTC(2026, 10, 3));

describe('money', () => {
  it('adds up without rounding errors', () => {
    expect(Array.from({ length: 1_000 }).reduce<number>((sum) => addUsd(sum, 0.1), 0)).toBe(100);
    expect(addUsd(0.1, 0.2)).toBe(0.3);
  });

  it('leaves 0 of a budget that was exceeded', () => {
    expect([remainingUsd(5, 1.25), remainingUsd(5, 5), remainingUsd(5, 7.1)]).toEqual([3.75, 0, 0]);
  });

  it('stops at the greatest sum that a record can contain', () => {
    expect([addUsd(Limits.sumUsd, 1), addUsd(1e308, 1e308)]).toEqual([Limits.sumUsd, Limits.sumUsd]);
  });

  it('is written with cents', () => {
    expect([formatUsd(0), formatUsd(1.239), formatUsd(12)]).toEqual(['$0.00', '$1.24', '$12.00']);
  });
});

describe('a day', () => {
  it('ends at midnight UTC', () => {
    const day = dayOf(wallMs(midnight - 1), dayMs);
    expect(dayOf(midnight, dayMs)).toBe(day + 1);
    expect(endOfDay(day, dayMs)).toBe(midnight);
  });
});

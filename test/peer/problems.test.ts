import { describe, expect, it } from 'vitest';
import { findClockProblems, formatProblem } from '../../src/peer/problems.ts';

const dayMs = 24 * 3_600_000;

describe('clocks', () => {
  /** What the first of them reports about the others. */
  const textsOf = (...aheadDays: readonly number[]): readonly string[] =>
    findClockProblems(
      aheadDays.map((days, index) => ({ name: `pc${index}`, isHere: index === 0, aheadMs: days * dayMs })),
    ).map(formatProblem);

  it('that agree within minutes are not a problem', () => {
    expect(textsOf(0, 0.001, -0.002)).toEqual([]);
    expect(textsOf(0)).toEqual([]);
  });

  it('are reported if they differ from the majority, on every PC', () => {
    expect(textsOf(0, 0, 40)).toEqual([expect.stringMatching(/^pc2's clock is 40 days ahead: set it/)]);
    expect(textsOf(0, 60, 60)).toEqual([expect.stringMatching(/^this PC's clock is 60 days behind: set it/)]);
  });

  it('are reported together if nobody can tell which is wrong', () => {
    expect(textsOf(0, -40)).toEqual([expect.stringMatching(/^the clocks of pc0 and pc1 are 40 days apart: set/)]);
  });
});

import { describe, expect, it } from 'vitest';
import { type ClockReadings, Grants } from '../../../src/agents/publish/grants.ts';

const never = new AbortController().signal;

/** A grant of 10 s, given at 0 on both clocks. */
async function granted(): Promise<{ validAt(clocks: ClockReadings): boolean }> {
  let now: ClockReadings = { monoMs: 0, wallMs: 0 };
  const grants = new Grants(() => now);
  const waiting = grants.waitFor('push', never);
  grants.deliver('push', 10_000);
  const grant = await waiting;
  return {
    validAt: (clocks) => {
      now = clocks;
      return grant.isValid();
    },
  };
}

describe('a grant', () => {
  it('expires after its time', async () => {
    const grant = await granted();
    expect(grant.validAt({ monoMs: 9_999, wallMs: 9_999 })).toBe(true);
    expect(grant.validAt({ monoMs: 10_000, wallMs: 9_999 })).toBe(false);
  });

  it('expires while the PC sleeps, even if the monotonic clock stands still', async () => {
    const grant = await granted();
    expect(grant.validAt({ monoMs: 5, wallMs: 60_000 })).toBe(false);
  });

  it('expires when the wall clock is set back, because its age is unknown then', async () => {
    const grant = await granted();
    expect(grant.validAt({ monoMs: 5, wallMs: -60_000 })).toBe(false);
  });

  it('for another step than the requested one is dropped', async () => {
    const grants = new Grants();
    const waiting = grants.waitFor('open', never);
    grants.deliver('push', 10_000);
    grants.deliver('open', 5_000);
    expect((await waiting).isValid()).toBe(true);
  });
});

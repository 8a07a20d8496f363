import { expect, it } from 'vitest';
import { defaultMemberLimit, MemberRateLimiter } from '../../src/peer/rate-limiter.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';

const [laptop, attic] = ['laptop', 'attic'] as unknown as readonly [PeerId, PeerId];
let nowMs = 0;
const allowances = (): MemberRateLimiter => new MemberRateLimiter(defaultMemberLimit, () => nowMs);

it('a PC that sends its 10,000 tasks at once, or finishes 100 tasks at once, never has to wait', () => {
  const some = allowances();
  // A record and a summary of about 2 KB each, in frames of half a megabyte.
  for (let frame = 0; frame < 80; frame += 1) some.onFrame(laptop, 250, 500_000);
  for (let task = 0; task < 100; task += 1) some.onFrame(laptop, 50, 50_000);
  expect([some.getReadDelayMs(laptop), some.recentlyThrottled()]).toEqual([0, []]);
});

it('one that never stops is heard at a steady speed, and shown for ten minutes after that', () => {
  const some = allowances();
  let heard = 0;
  const begun = nowMs;
  while (nowMs < begun + 3_600_000) {
    some.onFrame(laptop, 1_000, 0);
    heard += 1_000;
    nowMs += some.getReadDelayMs(laptop);
  }
  const { burstUnits, unitsPerSecond } = defaultMemberLimit;
  expect(heard).toBeLessThanOrEqual(burstUnits + unitsPerSecond * 3_600 + 1_000);
  expect(heard).toBeGreaterThan(unitsPerSecond * 3_600);
  expect([some.isLowPriority(laptop), some.recentlyThrottled()]).toEqual([true, [laptop]]);
  expect([some.isLowPriority(attic), some.getReadDelayMs(attic)]).toEqual([false, 0]);
  nowMs += 9 * 60_000;
  expect([some.isLowPriority(laptop), some.recentlyThrottled()]).toEqual([false, [laptop]]);
  nowMs += 60_000;
  expect(some.recentlyThrottled()).toEqual([]);
});

it('forged messages, gossip and answers count for more than the message itself', () => {
  const some = allowances();
  const { burstUnits } = defaultMemberLimit;
  some.onFrame(laptop, burstUnits, 0);
  expect(some.getReadDelayMs(laptop)).toBe(0);
  some.onInvalidMessage(laptop);
  const forged = some.getReadDelayMs(laptop);
  some.onGossip(laptop, 0);
  const gossiped = some.getReadDelayMs(laptop);
  some.onResponses(laptop, 1_000);
  expect([forged, gossiped, some.getReadDelayMs(laptop)].map(Math.round)).toEqual([5, 10, 510]);
});

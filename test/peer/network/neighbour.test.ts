import type { Stream } from '@libp2p/interface';
import { describe, expect, it, vi } from 'vitest';
import type { Link } from '../../../src/peer/network/streams/link.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import {
  answer,
  type Bench,
  beSilentFor,
  graceMs,
  larger,
  settle,
  smaller,
  useBenches,
} from '../../support/network/neighbour-bench.ts';
import { wasAborted } from '../../support/network/stream-pair.ts';

describe('a neighbour', () => {
  const bench = useBenches();

  async function up(self: PeerId): Promise<{ one: Bench; far: Stream; link: Link }> {
    const one = bench(self);
    const far = one.receiveStream();
    const link = answer(far);
    await settle();
    expect(one.handler.events.at(-1)).toBe('up m');
    return { one, far, link };
  }

  describe('N1: the stream is opened', () => {
    it('by the peer with the smaller id, at once', async () => {
      const one = bench(smaller);
      one.neighbour.onConnected();
      await settle();
      expect(one.opened).toHaveLength(1);
    });

    it('by the other peer only if no stream came for half a second', async () => {
      const [served, waiting] = [bench(larger), bench(larger)];
      for (const one of [served, waiting]) one.neighbour.onConnected();
      await vi.advanceTimersByTimeAsync(400);
      answer(served.receiveStream());
      await vi.advanceTimersByTimeAsync(200);
      expect(served.opened).toHaveLength(0);
      expect(waiting.opened).toHaveLength(1);
    });

    it('again if the stream fails', async () => {
      const one = bench(smaller);
      one.neighbour.onConnected();
      await settle();
      one.opened[0]?.abort(new Error('reset'));
      await vi.advanceTimersByTimeAsync(500);
      expect(one.opened).toHaveLength(2);
    });
  });

  describe('N2: of two streams', () => {
    it('keeps its own if it has the smaller id and both opened at once', async () => {
      const one = bench(smaller);
      one.neighbour.onConnected();
      await settle();
      expect(wasAborted(one.receiveStream())).toBe(true);
      for (const far of one.opened) answer(far);
      await settle();
      expect(one.handler.count('up m')).toBe(1);
    });

    it('takes the incoming one if it has the larger id', async () => {
      const one = bench(larger);
      one.neighbour.onConnected();
      await vi.advanceTimersByTimeAsync(600);
      const far = one.receiveStream();
      answer(far);
      await settle();
      expect(one.opened.map(wasAborted)).toEqual([true]);
      expect(wasAborted(far)).toBe(false);
      expect(one.handler.count('up m')).toBe(1);
    });

    it.each([smaller, larger])('takes a new one in place of one that is up (as %s)', async (self) => {
      const { one, far } = await up(self);
      answer(one.receiveStream());
      await settle();
      expect(wasAborted(far)).toBe(true);
      await vi.advanceTimersByTimeAsync(2 * graceMs);
      expect(one.handler.events.filter((event) => !event.startsWith('hello'))).toEqual(['up m', 'up m']);
    });
  });

  describe('N3: down', () => {
    it('is reported when the link is lost and the grace period is over', async () => {
      const { one, far } = await up(smaller);
      one.connections = 0;
      far.abort(new Error('reset'));
      one.neighbour.onDisconnected(Promise.resolve(true));
      await vi.advanceTimersByTimeAsync(graceMs - 10);
      expect(one.handler.has('down m')).toBe(false);
      await vi.advanceTimersByTimeAsync(20);
      expect(one.handler.count('down m')).toBe(1);
      expect(one.calls).toContain('seek');
    });

    it('is not reported when the greeting of a new stream takes seconds, because a PC is busy', async () => {
      const { one, far } = await up(smaller);
      far.abort(new Error('reset'));
      const next = one.receiveStream();
      await vi.advanceTimersByTimeAsync(4_000);
      answer(next);
      await vi.advanceTimersByTimeAsync(10_000);
      expect(one.handler.events.filter((event) => !event.startsWith('hello'))).toEqual(['up m', 'up m']);
    });

    it('is not reported for a peer that was never up', async () => {
      const one = bench(larger);
      const far = one.receiveStream();
      await settle();
      far.abort(new Error('reset'));
      await vi.advanceTimersByTimeAsync(10 * graceMs);
      expect(one.handler.has('down m')).toBe(false);
    });

    it('is reported when a newer stream replaces the link and is never established', async () => {
      const { one } = await up(smaller);
      for (const ms of [3_000, 1_900]) {
        one.receiveStream();
        await vi.advanceTimersByTimeAsync(ms);
        expect(one.handler.has('down m')).toBe(false);
      }
      await vi.advanceTimersByTimeAsync(200);
      expect(one.handler.count('down m')).toBe(1);
    });
  });

  describe('N4: silence', () => {
    it('causes no probe while keep-alive frames arrive', async () => {
      const { one, link } = await up(smaller);
      for (let second = 0; second < 20; second++) {
        link.keepAlive(2_000);
        await beSilentFor(one, 1);
      }
      expect(one.calls).toEqual([]);
    });

    it('does not end the link of a stopped process', async () => {
      const { one } = await up(smaller);
      await beSilentFor(one, 120);
      expect(one.calls).toContain('probe');
      expect(one.neighbour.isUp()).toBe(true);
    });

    it.each(['gone', 'answers'] as const)('ends the link if the peer turns out to be: %s', async (found) => {
      const { one } = await up(smaller);
      one.found = found;
      await beSilentFor(one, 8);
      expect(one.calls).toContain('abandon');
      await vi.advanceTimersByTimeAsync(graceMs);
      expect(one.handler.has('down m')).toBe(true);
    });

    it('ends the link after a long time if there is no address to probe', async () => {
      const { one } = await up(smaller);
      one.found = 'unknown';
      await beSilentFor(one, 25);
      expect(one.neighbour.isUp()).toBe(true);
      await beSilentFor(one, 8);
      expect(one.neighbour.isUp()).toBe(false);
    });
  });

  describe('N5: a link through a relay', () => {
    const relayed = async (self: PeerId): Promise<{ one: Bench; far: Stream }> => {
      const one = bench(self);
      one.direct = false;
      const far = one.receiveStream();
      answer(far);
      await settle();
      expect(one.handler.events.at(-1)).toBe('up m');
      return { one, far };
    };

    it.each([
      [smaller, 0],
      [larger, 500],
    ])('moves to a direct connection (as %s, after %i ms)', async (self, afterMs) => {
      const { one, far } = await relayed(self);
      one.direct = true;
      one.neighbour.onConnected();
      await vi.advanceTimersByTimeAsync(Math.max(0, afterMs - 10));
      expect(one.opened).toHaveLength(afterMs === 0 ? 1 : 0);
      await vi.advanceTimersByTimeAsync(20);
      expect(wasAborted(far)).toBe(true);
      for (const opened of one.opened) answer(opened);
      await vi.advanceTimersByTimeAsync(2 * graceMs);
      expect(one.handler.count('up m')).toBe(2);
      expect(one.handler.has('down m')).toBe(false);
      expect(one.relayedClosed).toBe(1);
    });

    it('also moves if the direct connection was made during the handshake', async () => {
      const one = bench(smaller);
      one.direct = false;
      const far = one.receiveStream();
      one.direct = true;
      answer(far);
      await settle();
      expect(one.opened).toHaveLength(1);
    });

    it('is not opened next to a direct one', async () => {
      const { one } = await up(smaller);
      one.direct = false;
      one.neighbour.onConnected();
      await vi.advanceTimersByTimeAsync(1_000);
      expect(one.opened).toEqual([]);
    });

    it('stays as long as there is no other, and is not probed directly', async () => {
      const { one } = await relayed(smaller);
      one.found = 'gone';
      one.neighbour.onConnected();
      await beSilentFor(one, 25);
      expect(one.neighbour.isUp()).toBe(true);
      expect(one.opened).toEqual([]);
      await beSilentFor(one, 8);
      expect(one.neighbour.isUp()).toBe(false);
    });
  });

  describe('a refusal', () => {
    const roundsOf = async (one: Bench, theirs: string | null = null): Promise<void> => {
      answer(one.receiveStream(), theirs);
      await vi.advanceTimersByTimeAsync(1_000);
    };

    it.each([
      ['ours', 'no', null],
      ['theirs', null, 'no'],
    ])('(%s) is repeated after 1, 2, 4 … 60 minutes', async (_whose, ours, theirs) => {
      const one = bench(larger);
      one.handler.refuses = () => ours;
      for (const _ of Array.from({ length: 8 })) {
        await roundsOf(one, theirs);
        await vi.advanceTimersByTimeAsync(30_000);
      }
      expect(one.calls).toEqual(Array.from({ length: 8 }, () => 'abandon'));
      for (const [index, minutes] of [1, 2, 4, 8, 16, 32, 60, 60].entries()) {
        expect(one.holds[index]).toBeGreaterThanOrEqual(minutes * 0.75);
        expect(one.holds[index]).toBeLessThanOrEqual(minutes * 1.25);
      }
      expect(one.handler.has('up m')).toBe(false);
    });

    it('is not repeated for a peer that is back at once, as the first version is', async () => {
      const one = bench(larger);
      one.handler.refuses = () => 'no';
      await roundsOf(one);
      one.neighbour.onConnected();
      const again = one.receiveStream();
      const heard: unknown[] = [];
      again.addEventListener('message', (event) => heard.push(event));
      answer(again);
      await vi.advanceTimersByTimeAsync(20_000);
      expect(heard).toEqual([]);
      expect(one.opened).toEqual([]);
      expect(one.calls).toEqual(['abandon']);
    });

    it('ends at once when the peer comes back with a program that is accepted', async () => {
      const one = bench(larger);
      one.handler.refuses = () => 'no';
      await roundsOf(one);
      one.handler.refuses = () => null;
      await roundsOf(one);
      expect(one.neighbour.isUp()).toBe(true);
      expect(one.neighbour.isRefused()).toBe(false);
      expect(one.holds.at(-1)).toBe(0);
    });
  });

  it('keeps its link while it is suspended, and is reported once as silent and once as heard again (N4)', async () => {
    const { one, link } = await up(larger);
    const reports = () => one.handler.events.filter((event) => /^(?:up|down|silent|heard) /.test(event));
    await beSilentFor(one, 19);
    expect(reports()).toEqual(['up m']);
    await beSilentFor(one, 2);
    expect(reports()).toEqual(['up m', 'silent m']);
    await beSilentFor(one, 60);
    link.keepAlive(0);
    await settle();
    await beSilentFor(one, 2);
    expect(reports()).toEqual(['up m', 'silent m', 'heard m']);
  });
});

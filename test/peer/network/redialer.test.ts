import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Redialer } from '../../../src/peer/network/dialing/redialer.ts';

describe('redial', () => {
  const dialled: { readonly target: string; readonly addresses: readonly string[]; readonly atMs: number }[] = [];
  let reachable = false;
  let redial: Redialer;

  beforeEach(() => {
    vi.useFakeTimers();
    dialled.length = 0;
    reachable = false;
    redial = new Redialer(async (target, addresses) => {
      dialled.push({ target, addresses, atMs: performance.now() });
      if (!reachable) throw new Error('refused');
    });
    redial.start();
  });

  afterEach(() => {
    redial.stop();
    expect(vi.getTimerCount()).toBe(0);
    vi.useRealTimers();
  });

  const gapsMs = (): readonly number[] => dialled.slice(1).map(({ atMs }, index) => atMs - (dialled[index]?.atMs ?? 0));

  it('tries at once, every 3 s for two minutes, then once a minute, and never stops', async () => {
    redial.addAddresses('peer', ['address']);
    redial.requestDial('peer');
    expect(dialled).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(120_000);
    const gaps = gapsMs();
    expect(gaps[0]).toBeLessThanOrEqual(250 * 1.25);
    expect(Math.max(...gaps)).toBeLessThanOrEqual(3_000 * 1.25);
    expect(Math.min(...gaps.slice(6))).toBeGreaterThanOrEqual(3_000 * 0.75);
    const soon = dialled.length;
    await vi.advanceTimersByTimeAsync(24 * 3_600_000);
    const rare = gapsMs().slice(soon);
    expect(rare.length).toBeGreaterThan(1_000);
    expect(Math.min(...rare)).toBeGreaterThanOrEqual(60_000 * 0.75);
    expect(Math.max(...rare)).toBeLessThanOrEqual(60_000 * 1.25);
  });

  it('soon tries a peer whose process has ended only once a minute', async () => {
    redial.addAddresses('peer', ['address']);
    redial.requestDial('peer');
    redial.onExited('peer');
    await vi.advanceTimersByTimeAsync(20_000);
    const soon = dialled.length;
    await vi.advanceTimersByTimeAsync(100_000);
    expect(dialled.length - soon).toBeOneOf([1, 2]);
  });

  it('tries a target that was missing for long at once when the network has changed, and often again', async () => {
    redial.addAddresses('peer', ['address']);
    redial.requestDial('peer');
    await vi.advanceTimersByTimeAsync(3_600_000);
    const before = dialled.length;
    redial.retryUnreachable();
    expect(dialled).toHaveLength(before + 1);
    await vi.advanceTimersByTimeAsync(10_000);
    expect(dialled.length).toBeGreaterThan(before + 4);
  });

  it('ends with the first success, and starts again when the peer is wanted again', async () => {
    redial.addAddresses('peer', ['address']);
    redial.requestDial('peer');
    await vi.advanceTimersByTimeAsync(60_000);
    reachable = true;
    await vi.advanceTimersByTimeAsync(10_000);
    const tries = dialled.length;
    await vi.advanceTimersByTimeAsync(60_000);
    expect(dialled).toHaveLength(tries);
    reachable = false;
    redial.requestDial('peer');
    await vi.advanceTimersByTimeAsync(400);
    expect(dialled.length).toBeGreaterThanOrEqual(tries + 2);
  });

  it('tries only the missing peers at once when the network has changed', async () => {
    for (const target of ['missing', 'met', 'just heard of']) redial.addAddresses(target, ['address']);
    for (const target of ['missing', 'met']) redial.requestDial(target);
    await vi.advanceTimersByTimeAsync(60_000);
    redial.onConnected('met');
    redial.requestDial('just heard of', 500);
    dialled.length = 0;
    redial.retryUnreachable();
    expect(dialled.map(({ target }) => target)).toEqual(['missing']);
  });

  it('is not delayed by a burst of announcements', async () => {
    redial.addAddresses('peer', ['address']);
    for (let count = 0; count < 100; count++) {
      redial.requestDial('peer', 500);
      await vi.advanceTimersByTimeAsync(10);
    }
    expect(dialled.length).toBeGreaterThan(0);
  });

  it('ends when the peer has connected from its side', async () => {
    redial.addAddresses('peer', ['address']);
    redial.requestDial('peer');
    await vi.advanceTimersByTimeAsync(0);
    redial.onConnected('peer');
    await vi.advanceTimersByTimeAsync(60_000);
    expect(dialled).toHaveLength(1);
  });

  it('does not dial a peer on hold, even if it is announced', async () => {
    redial.addAddresses('peer', ['address']);
    redial.suspend('peer', 30_000);
    for (let second = 0; second < 29; second++) {
      redial.requestDial('peer');
      await vi.advanceTimersByTimeAsync(1_000);
    }
    expect(dialled).toEqual([]);
    await vi.advanceTimersByTimeAsync(2_000);
    expect(dialled.length).toBeGreaterThan(0);
  });

  it('tries the address that worked last before newer ones, and keeps a limited number', () => {
    redial.addAddresses('peer', ['old']);
    redial.confirmAddress('peer', 'works');
    for (let index = 0; index < 50; index++) redial.addAddresses('peer', [`new ${index}`]);
    expect(redial.addresses('peer').slice(0, 2)).toEqual(['works', 'new 49']);
    expect(redial.addresses('peer').length).toBeLessThanOrEqual(33);
  });

  it('returns whether an address was new', () => {
    expect(redial.addAddresses('peer', ['a'])).toBe(true);
    expect(redial.addAddresses('peer', ['a'])).toBe(false);
    expect(redial.addAddresses('peer', ['b', 'a'])).toBe(true);
  });

  it('remembers a limited number of peers', () => {
    for (let index = 0; index < 5_000; index++) redial.addAddresses(`peer ${index}`, ['address']);
    expect(redial.addAddresses('peer 4999', ['another'])).toBe(false);
    expect(redial.addAddresses('peer 0', ['another'])).toBe(true);
  });
});

import type { Stream } from '@libp2p/interface';
import { describe, expect, it } from 'vitest';
import { answer, type Bench, beSilentFor, settle, smaller, useBenches } from '../../support/network/neighbour-bench.ts';
import { wasAborted } from '../../support/network/stream-pair.ts';

describe('a connection on which no link comes up', () => {
  const bench = useBenches();

  const greet = async (one: Bench): Promise<void> => {
    one.connections = 1;
    one.neighbour.onConnected();
    await beSilentFor(one, 8);
  };

  it('is kept while its PC is too busy to answer anybody', async () => {
    const one = bench(smaller);
    await greet(one);
    await beSilentFor(one, 60);
    expect(one.calls).toContain('probe');
    expect(one.calls).not.toContain('abandon');
    for (const far of one.opened) answer(far);
    await settle();
    expect(one.neighbour.isUp()).toBe(true);
    expect(one.neighbour.losesLargePackets()).toBe(false);
  });

  it('is closed if the peer answers a new one', async () => {
    const one = bench(smaller);
    one.found = 'answers';
    await greet(one);
    expect(one.calls).toContain('abandon');
    expect(one.opened.map(wasAborted)).toContain(true);
    expect(one.neighbour.losesLargePackets()).toBe(false);
  });

  it('is closed too if not even a stream can be opened', async () => {
    const one = Object.assign(bench(smaller), { found: 'answers', openRoute: () => new Promise(() => {}) });
    await greet(one);
    expect(one.calls).toContain('abandon');
  });

  it('shows that large packets get lost only when it happens twice in a row', async () => {
    const one = Object.assign(bench(smaller), { found: 'answers' });
    await greet(one);
    await greet(one);
    expect(one.neighbour.losesLargePackets()).toBe(true);
    one.connections = 1;
    one.neighbour.onConnected();
    await settle();
    answer(one.opened.at(-1) as Stream);
    await settle();
    expect(one.neighbour.losesLargePackets()).toBe(false);
  });

  it('is kept if the peer took as long to answer the new one', async () => {
    const one = bench(smaller);
    one.probe = async () => {
      one.calls.push('probe');
      await new Promise((resolve) => setTimeout(resolve, 9_000));
      return 'answers';
    };
    one.neighbour.onConnected();
    await beSilentFor(one, 16);
    expect(one.calls).toContain('probe');
    expect(one.calls).not.toContain('abandon');
  });
});

import { describe, expect, it } from 'vitest';
import type { WatchView } from '../../../src/peer/core/step/io.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import type { WatchEntry } from '../../../src/protocol/watching/watch.ts';
import { watchEntry } from '../../protocol/samples.ts';
import type { Observation, ObservationOf } from '../observers/observation.ts';
import { peerIdOf } from '../world.ts';
import { found } from './histories.ts';

const { key, watch } = watchEntry;
if (watch === null) throw new Error('a watch');

describe('I15 (all peers agree on the watched repositories)', () => {
  const edit = (count: number, by: string): WatchEntry => ({ ...watchEntry, edit: { count, by: peerIdOf(by) } });
  const keeps = (peer: string, entry: WatchEntry): Observation => ({ at: 1, peer, type: 'watch-kept', entry });

  it('is violated by a peer that replaces a later edit with an earlier one', () => {
    const [first, second] = [edit(1, 'alpha'), edit(2, 'beta')];
    const edited = [keeps('alpha', first), keeps('beta', first), keeps('beta', second)];
    expect(found(...edited, keeps('alpha', second))).toEqual([]);
    expect(found(...edited, keeps('beta', first))).toEqual(['I15']);
  });

  const pollerOf = (name: string): WatchView['poller'] => ({ peer: peerIdOf(name), name });
  const knows = (peer: string, poller: string): ObservationOf<'watched'>['peers'][number] => ({
    peer,
    watches: [{ key, watch, poller: pollerOf(poller), isOurs: peer === poller }],
    reads: peer === 'gamma' ? [] : [key],
  });
  const ended = (
    pollers: readonly string[],
    isKnown = true,
    last = watch,
    newer: PeerId | null = null,
  ): Observation => ({
    at: 9,
    type: 'watched',
    last,
    newer,
    peers: ['alpha', 'beta', 'gamma'].map((name, index) => knows(name, pollers[index] ?? 'alpha')),
    labelled: [{ watch: key, key: watchEntry.key as never, isKnown }],
  });

  it('is violated by peers that disagree on the poller, or choose one that cannot read the repository', () => {
    expect(found(ended(['beta', 'beta', 'beta']))).toEqual([]);
    expect(found(ended(['beta', 'alpha', 'beta']))).toEqual(['I15']);
    expect(found(ended(['gamma', 'gamma', 'gamma']))).toEqual(['I15']);
    expect(found(ended(['delta', 'delta', 'delta']))).toEqual(['I15']);
  });

  it('is violated by peers that do not leave the repository to a newer one', () => {
    const newer = peerIdOf('newer');
    expect(found(ended(['newer', 'newer', 'newer'], false, watch, newer))).toEqual([]);
    expect(found(ended([], true, watch, newer))).toEqual(['I15']);
  });

  it('is violated by a lost edit, and by an issue that nobody submitted', () => {
    expect(found(ended([], true, { ...watch, label: 'later' }))).toEqual(['I15']);
    expect(found(ended([], false))).toEqual(['I15']);
  });
});

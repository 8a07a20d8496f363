import { expect, it } from 'vitest';
import { DuplicateDetector } from '../../../src/peer/network/duplicate-detector.ts';
import type { Hello } from '../../../src/protocol/mesh/hello.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { hello } from '../../protocol/samples.ts';

const [hub, other] = ['hub', 'other'] as unknown as readonly [PeerId, PeerId];
const copy = (mustStop: boolean) => ({ type: 'copied-identity', host: '10.0.0.7', mustStop });

/** A process that was started at that time, and neighbours that name a process when they greet it. */
function watchOf(startedAt: number) {
  const heard = new Map<PeerId, Hello>();
  const watch = new DuplicateDetector(startedAt, { accept: () => null, helloOf: (peer) => heard.get(peer) ?? null });
  const greets = (from: PeerId, met: number): void => {
    heard.set(from, { ...hello, met: { startedAt: met, host: '10.0.0.7' } });
    watch.accept(from, new Uint8Array(), 0);
  };
  /** The neighbour accepts this process, and then names another one. */
  const isDisplaced = (by: number, at = hub): void => {
    watch.onAcceptedBy(at);
    greets(at, by);
  };
  return { watch, heard, greets, isDisplaced };
}

it('a process that takes this one’s place twice is a copy, and the later one must stop', () => {
  for (const [startedAt, mustStop] of [
    [5, false],
    [7, true],
  ] as const) {
    const { watch, isDisplaced } = watchOf(startedAt);
    isDisplaced(6);
    expect(watch.appendObstacle([], 0)).toEqual([]);
    isDisplaced(6);
    expect(watch.appendObstacle([], 0)).toEqual([copy(mustStop)]);
  }
});

it('what a neighbour remembers of this peer’s last run is no copy', () => {
  const { watch, greets, isDisplaced } = watchOf(7);
  for (const peer of [hub, other, hub, other]) greets(peer, 6);
  isDisplaced(6);
  greets(hub, 6);
  isDisplaced(7);
  expect(watch.appendObstacle([], 0)).toEqual([]);
});

it('after a restart, several neighbours may each name the last run once', () => {
  const { watch, isDisplaced } = watchOf(7);
  isDisplaced(6);
  isDisplaced(6, other);
  expect(watch.appendObstacle([], 0)).toEqual([]);
});

it('a copy that is gone is forgotten, and one that multicast has found is named once', () => {
  const { watch, isDisplaced } = watchOf(5);
  isDisplaced(6);
  isDisplaced(6);
  const found = [{ type: 'copied-identity', host: '10.0.0.8', mustStop: false }] as const;
  expect(watch.appendObstacle(found, 0)).toEqual(found);
  expect(watch.appendObstacle([], 60_000)).toEqual([]);
});

it('each hello names the process it comes from, and the last one with the receiver’s identity', () => {
  const { watch, heard } = watchOf(7);
  heard.set(hub, { ...hello, run: { startedAt: 6, host: '10.0.0.7' } });
  const { run, met } = watch.annotateHello(hello, hub);
  expect([run?.startedAt, met?.startedAt]).toEqual([7, 6]);
});

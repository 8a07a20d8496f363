import { describe, expect, it } from 'vitest';
import { ObstacleTracker } from '../../../src/peer/network/obstacles.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';

const laptop = {
  peer: '12D3KooWLaptop' as PeerId,
  name: 'laptop',
  host: '10.0.0.7',
  startedAt: 1,
  addresses: ['/ip4/172.17.0.1/tcp/4001', '/ip4/10.0.0.7/tcp/4001'],
};

describe('a peer that is heard but cannot be connected to', () => {
  const heardFor = (ms: number): ObstacleTracker => {
    const obstacles = new ObstacleTracker();
    for (let at = 0; at <= ms; at += 2_000) obstacles.recordPeer(laptop, at);
    return obstacles;
  };

  it('is examined after 10 s, and reported with the reason', () => {
    expect(heardFor(8_000).pruneAndListDuePeers(8_000)).toEqual([]);
    const obstacles = heardFor(10_000);
    expect(obstacles.pruneAndListDuePeers(10_000)).toMatchObject([{ host: '10.0.0.7', port: 4001 }]);
    expect(obstacles.list(true)).toEqual([]);
    obstacles.recordDiagnosis(laptop.peer, 'takes-no-connection', 10_000);
    expect(obstacles.pruneAndListDuePeers(12_000)).toEqual([]);
    const where = { name: 'laptop', host: '10.0.0.7' };
    expect(obstacles.list(false)).toEqual([{ type: 'takes-no-connection', ...where, port: 4001 }]);
    obstacles.recordDiagnosis(laptop.peer, 'loses-large-packets', 20_000);
    expect(obstacles.list(false)).toEqual([{ type: 'loses-large-packets', ...where }]);
  });

  it('is called slow only after half a minute', () => {
    const obstacles = heardFor(30_000);
    obstacles.recordDiagnosis(laptop.peer, 'slow-to-answer', 20_000);
    expect(obstacles.list(false)).toEqual([]);
    expect(obstacles.pruneAndListDuePeers(30_000)).toHaveLength(1);
    obstacles.recordDiagnosis(laptop.peer, 'slow-to-answer', 30_000);
    expect(obstacles.list(false)).toEqual([{ type: 'slow-to-answer', name: 'laptop', host: '10.0.0.7' }]);
  });

  it('is forgotten once it is connected or no longer heard', () => {
    const met = heardFor(10_000);
    met.recordDiagnosis(laptop.peer, 'takes-no-connection', 10_000);
    met.removeResolved((peer) => peer === laptop.peer);
    expect(met.list(true)).toEqual([]);
    const off = heardFor(10_000);
    off.recordDiagnosis(laptop.peer, 'takes-no-connection', 10_000);
    expect(off.pruneAndListDuePeers(40_000)).toEqual([]);
    expect(off.list(true)).toEqual([]);
  });
});

it('another mesh is reported only by a peer that is alone', () => {
  const obstacles = new ObstacleTracker();
  for (let host = 0; host < 500; host++) obstacles.recordOtherMesh('maple', `10.0.1.${host}`, 0);
  expect(obstacles.list(true).length).toBeLessThanOrEqual(5);
  expect(obstacles.list(true)[0]).toMatchObject({ type: 'other-mesh', mesh: 'maple' });
  expect(obstacles.list(false)).toEqual([]);
});

it('the list of other meshes stays the same as long as they are heard, from whatever address', () => {
  const obstacles = new ObstacleTracker();
  const hear = (meshes: readonly string[], host: string, at: number): readonly string[] => {
    for (const mesh of meshes) obstacles.recordOtherMesh(mesh, host, at);
    obstacles.pruneAndListDuePeers(at);
    return obstacles.list(true).map((one) => JSON.stringify(one));
  };
  const first = hear(['maple', 'birch'], '10.0.0.7', 0);
  expect(first).toHaveLength(2);
  for (let at = 2_000; at < 60_000; at += 2_000) expect(hear(['birch', 'maple'], '172.17.0.1', at)).toEqual(first);
  const crowd = Array.from({ length: 20 }, (_, index) => `mesh ${index}`);
  const full = hear(crowd, '10.0.0.7', 60_000);
  expect(hear(crowd, '10.0.0.7', 62_000)).toEqual(full);
  expect(hear([], '', 100_000)).toEqual([]);
});

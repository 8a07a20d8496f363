import { describe, expect, it } from 'vitest';
import type { Observation, PeerChange } from '../../observers/observation.ts';
import { found, generation, taskOf } from '../histories.ts';

describe('I22 (the survivor of two PCs goes on alone)', () => {
  const task = taskOf(['alpha', 'beta']);
  const peer = (at: number, name: string, change: PeerChange): Observation => ({
    at,
    peer: name,
    type: 'peer',
    change,
    leases: 0,
  });
  const begin: readonly Observation[] = [
    ...['alpha', 'beta'].map((name) => peer(0, name, 'started')),
    { at: 0, peer: 'alpha', type: 'record', task },
  ];
  const cut = (at: number): Observation => ({
    at,
    type: 'cut',
    id: 1,
    kind: 'cut',
    peers: ['alpha'],
    others: ['beta'],
  });
  const alone = (at: number): Observation => ({
    at,
    peer: 'alpha',
    type: 'generation',
    task: task.id,
    generation: generation(['alpha'], { forced: true }),
  });

  it('is violated soon after a cut, and not after half a minute', () => {
    expect(found(...begin, cut(60_000), alone(70_000))).toEqual(['I22']);
    expect(found(...begin, cut(60_000), alone(90_000))).toEqual([]);
  });

  it('is not violated if the other one has ended, or if a person asked for it', () => {
    for (const at of [10_000, 60_000])
      expect(found(...begin, peer(at, 'beta', 'crashed'), alone(at + 4_000))).toEqual([]);
    const asked: Observation = {
      at: 1,
      peer: 'alpha',
      type: 'asked',
      id: '1',
      command: { type: 'adopt', task: task.id },
    };
    expect(found(...begin, asked, cut(60_000), alone(70_000))).toEqual([]);
  });
});

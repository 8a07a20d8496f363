import { describe, expect, it } from 'vitest';
import type { Observation } from '../../observers/observation.ts';
import {
  accepts,
  assignedTo,
  forked,
  found,
  generation,
  names,
  recorded,
  starts,
  task,
  versionOf,
} from '../histories.ts';

describe('I14 (a worker does not lead its own task)', () => {
  const up = names.map((peer): Observation => ({ at: 0, peer, type: 'peer', change: 'started', leases: 0 }));
  const { ballot } = versionOf(1, 0);
  const leads: Observation = { at: 1, peer: 'alpha', type: 'lease', task: task.id, change: 'won', ballot };
  const works: readonly Observation[] = [
    { ...starts('alpha', 1), at: 60_000 },
    { ...recorded(), at: 63_000 },
  ];
  const moved: Observation = {
    at: 2,
    peer: 'alpha',
    type: 'generation',
    task: task.id,
    generation: generation(['alpha']),
  };

  it('is violated by a worker that keeps leading its task, although another elector is up', () => {
    expect(found(recorded(), ...up, leads, ...works)).toContain('I14');
    expect(found(recorded(), ...up, leads, moved, ...works)).not.toContain('I14');
  });

  it('counts a handover before the agent starts, but none before the assignment', () => {
    const assigns = accepts('alpha', versionOf(1, 0), assignedTo('alpha'));
    const releases: Observation = { ...leads, change: 'released' };
    expect(found(recorded(), ...up, leads, assigns, releases, leads, ...works)).not.toContain('I14');
    expect(found(recorded(), ...up, leads, releases, leads, assigns, ...works)).toContain('I14');
  });

  it('does not count a worker of one copy that leads the other', () => {
    expect(found(recorded(), ...up, leads, ...forked(names), ...works)).not.toContain('I14');
  });

  it('considers the latest electors, even if another peer receives the old record later', () => {
    expect(found(recorded(), ...up, leads, moved, recorded(), ...works)).not.toContain('I14');
  });

  it('considers the electors of the copy that goes on, even if a peer joins those of the other copy later', () => {
    const other: Observation = { ...moved, generation: generation(names) };
    const latest: Observation = { ...moved, generation: generation(['alpha'], { number: 2 }) };
    expect(found(recorded(), ...up, leads, latest, other, ...works)).not.toContain('I14');
  });
});

import { expect, it } from 'vitest';
import type { Observation } from '../observers/observation.ts';
import { found, recorded, task } from './histories.ts';

it('the judge reports only the first violations', () => {
  const leaders = ['alpha', 'beta'];
  const leads: Observation = { at: 5, peer: 'alpha', type: 'leads', task: task.id, leaders };
  const { length } = found(recorded(), ...Array.from({ length: 100 }, () => leads));
  expect(length).toBeGreaterThan(0);
  expect(length).toBeLessThan(50);
});

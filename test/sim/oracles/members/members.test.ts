import { expect, it } from 'vitest';
import type { Observation } from '../../observers/observation.ts';
import { found } from '../histories.ts';

const shutOut = (beta: string): Observation => ({
  at: 5,
  peer: 'gamma',
  type: 'shut-out',
  members: { alpha: '+alpha +beta -gamma', beta },
});
const leaks = (at: number): Observation => ({ at, peer: 'gamma', type: 'leaked', from: 'alpha', what: 'task' });
const same = '+alpha +beta -gamma';

it('I21 (shut out) is violated if a removed PC gets a message after the faults', () => {
  expect(found(leaks(4), shutOut(same))).toEqual([]);
  expect(found(shutOut(same), leaks(6))).toEqual(['I21']);
});

it('I21 (shut out) is violated if members know different lists', () => {
  expect(found(shutOut('+alpha +beta +gamma'))).toEqual(['I21']);
});

// @module-tag promise (a submitted task ends, one issue gets one pull request, and a crash costs little)
// @module-tag soak

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { outcomesOf } from '../../support/mesh.ts';
import { Killing, runs } from './kill.ts';

describe.each(runs)('kill -9 in the middle of the work, run %i', () => {
  let mesh: Killing;
  beforeAll(async () => {
    mesh = await Killing.start();
  });
  beforeEach(() => mesh.makeWhole());
  afterAll(() => mesh[Symbol.asyncDispose]());

  it('of the worker: the next attempt ends the task', async () => {
    const { before, after } = await mesh.inTheMiddle(({ worker, leader, submitter }) =>
      worker !== leader && worker !== submitter ? worker : null,
    );
    expect(after.attempts.length).toBeGreaterThan(1);
    expect(after.worker).not.toBe(before.worker);
  });

  it('of the leader: another one leads the task to its end', async () => {
    const { before, after } = await mesh.inTheMiddle(({ worker, leader, submitter }) =>
      leader !== worker && leader !== submitter ? leader : null,
    );
    expect(after.attempts[0]?.worker).toBe(before.worker);
    expect(outcomesOf(after)).toEqual(['done']);
  });

  it('of the peer that took the submission and leads the task: the task is not lost', async () => {
    const { before, after } = await mesh.inTheMiddle(({ worker, leader, submitter }) =>
      submitter === leader && submitter !== worker ? submitter : null,
    );
    expect(after.attempts[0]?.worker).toBe(before.worker);
    expect(outcomesOf(after)).toEqual(['done']);
  });

  it('of the peer that took the submission and works on it: another one does it', async () => {
    const { before, after } = await mesh.inTheMiddle(({ worker, submitter }) =>
      submitter === worker ? submitter : null,
    );
    expect(after.worker).not.toBe(before.worker);
  });
});

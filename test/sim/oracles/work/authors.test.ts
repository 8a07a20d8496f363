import { describe, expect, it } from 'vitest';
import { createVerdict } from '../../../../src/project/judge/verdict.ts';
import { signTask, type Task } from '../../../../src/protocol/record.ts';
import { endAttempt, type TaskResult } from '../../../../src/protocol/state.ts';
import { runIdOf, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf } from '../../observers/observation.ts';
import { assignedTo, commits, recorded, starts, task } from '../histories.ts';
import { Judge } from '../oracles.ts';

const minuteMs = 60_000;

const recheck = signTask(
  { ...task.body, source: { type: 'pull', number: 7, url: 'u', branch: 'a', why: 'recheck', threads: [] } },
  () => new Uint8Array(64),
);

/** Whether the history violates I44. `beta` is the author. */
function isViolated(...history: readonly Observation[]): boolean {
  const judge = new Judge();
  judge.watchClaims({ members: ['alpha', 'beta'], abilities: null, author: 'beta' });
  for (const observation of [recorded(), recorded(recheck), ...history]) judge.see(observation);
  return judge.findings.some(({ invariant }) => invariant === 'I44');
}

function ends({ id }: Task, findings: Partial<TaskResult>): Observation {
  const pullRequest = { number: 7, url: 'u', state: 'open' } as const;
  const result = { branch: 'a', commit: commits[0], pullRequest, ...findings };
  const state = endAttempt(assignedTo('alpha'), { type: 'done', result }, wallMs(9));
  return { at: 0, peer: 'beta', type: 'told-end', task: id, state };
}

function startsRecheck(peer: string, agent?: string): Observation {
  const start = starts(peer, 1) as ObservationOf<'agent-started'>;
  return { ...start, job: { ...start.job, task: recheck, ...(agent && { agent }) } };
}

describe('I44 (the author answers)', () => {
  const waits = ends(task, { verified: false, awaits: [2] });
  const looks = (minutes: number): Observation => ({
    at: minutes * minuteMs,
    peer: 'beta',
    type: 'shows-open-tasks',
    tasks: [],
  });

  it('is violated by work that still waits after its author has been idle for ten minutes', () => {
    expect([isViolated(waits, looks(9)), isViolated(waits, looks(10))]).toEqual([false, true]);
    expect(isViolated(waits, ends(recheck, { verified: false }), looks(10))).toBe(false);
  });

  it("counts from the author's return", () => {
    const returns: Observation = { at: 30 * minuteMs, peer: 'beta', type: 'peer', change: 'started', leases: 0 };
    expect([isViolated(waits, returns, looks(39)), isViolated(waits, returns, looks(40))]).toEqual([false, true]);
  });

  it('is violated by a recheck on another PC, or with an agent', () => {
    const rechecks = [startsRecheck('beta'), startsRecheck('alpha'), startsRecheck('beta', 'claude')];
    expect(rechecks.map((start) => isViolated(start))).toEqual([false, true, true]);
  });

  it('is violated by a verified result whose tests have not passed on the author', () => {
    const own = createVerdict('passed');
    const fields = { run: runIdOf(task.id, 1), task, own, saved: null, chosen: own, hasSandbox: false, ablePcs: [] };
    const passesOn = (peer: string): Observation => ({ at: 0, peer, type: 'checked', ...fields });
    const verified = ends(task, { verified: true });
    expect([isViolated(passesOn('alpha'), verified), isViolated(passesOn('beta'), verified)]).toEqual([true, false]);
  });
});

import { describe, expect, it } from 'vitest';
import type { AgentReport, Job } from '../../../../src/protocol/agent.ts';
import { signTask } from '../../../../src/protocol/record.ts';
import { assign, endAttempt, initialState, type TaskState } from '../../../../src/protocol/state.ts';
import { runIdOf, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation, PeerChange } from '../../observers/observation.ts';
import { draftOf } from '../../pc/script.ts';
import { peerIdOf } from '../../world.ts';
import { found as foundByAll } from '../histories.ts';
import { RespectedLimits } from './models.ts';

const day = 7;
const peer = 'alpha';
const task = signTask(
  {
    ...draftOf({ limits: { wallMs: 1, idleMs: 1, budgetUsd: 1 } }),
    format: 1,
    round: 1,
    submitter: peerIdOf(peer),
    createdAt: wallMs(1),
    nonce: '0123456789abcdef',
    electorate: [peerIdOf(peer)],
  },
  () => new Uint8Array(64),
);
const run = runIdOf(task.id, 1);
const otherRun = runIdOf('f'.repeat(64) as TaskId, 1);

/** These histories do not say who assigned an attempt. */
const found = (...history: readonly Observation[]): readonly string[] =>
  foundByAll(...history).filter((invariant) => invariant !== 'I6');

interface At {
  readonly at?: number;
  readonly wall?: number;
  readonly dailyUsd?: number | null;
}
const means = ({ at = 0, wall = at, dailyUsd = null }: At) => ({ at, peer, wallMs: wall, day, dailyUsd });

const told = (report: AgentReport, when: At = {}, of = run): Observation => ({
  ...means(when),
  type: 'told',
  run: of,
  report,
});
const tells = (costUsd: number, when: At = {}): Observation => told({ type: 'progress', text: '', costUsd }, when);
const spends = (usd: number, when: At = {}, of = run): Observation => ({ ...means(when), type: 'spent', run: of, usd });
const counts = (usd: number, at = 0): Observation => ({ at, peer, type: 'counted', day, usd });
const changes = (change: PeerChange, at = 0): Observation => ({ at, peer, type: 'peer', change, leases: 0 });
const quota = (until: number | null): AgentReport => ({
  type: 'quota',
  until: until === null ? null : wallMs(until),
  why: { code: 'usage-limit', said: '' },
  costUsd: null,
});

const starts = (fields: Partial<Job> = {}, when: At = {}): Observation => {
  const job: Job = {
    run,
    task,
    attempt: 1,
    publication: null,
    saved: null,
    spendableUsd: 1,
    earlierCostUsd: 0,
    mustTest: false,
    ...fields,
  };
  return { ...means(when), type: 'agent-started', job, running: 1, capacity: 1 };
};

describe('I11 (no work without quota or budget)', () => {
  it('is violated by an attempt that starts before the quota is back', () => {
    const limited = told(quota(60_000));
    expect(found(limited, starts({}, { at: 60_000 }))).toEqual([]);
    expect(found(limited, starts({}, { at: 59_999 }))).toEqual(['I11']);
    expect(found(told(quota(null)), starts({}, { at: 14 * 60_000 }))).toEqual(['I11']);
    expect(found(told(quota(null)), starts({}, { at: 15 * 60_000 }))).toEqual([]);
  });

  it('is not violated by another agent of the same peer', () => {
    const first = starts({ agent: 'one' });
    expect(found(first, told(quota(60_000)), starts({ agent: 'other', run: otherRun }))).toEqual([]);
    expect(found(first, told(quota(60_000)), starts({ agent: 'one', run: otherRun }))).toEqual(['I11']);
  });

  it('applies the limit of a family to the PC that has met it, although another PC has an attempt with that number', () => {
    const why = { code: 'model-limit', family: 'opus', said: '' } as const;
    const onBeta = { ...starts(), peer: 'beta' };
    const limited = [starts(), onBeta, told({ type: 'quota', until: wallMs(60_000), why, costUsd: null })];
    const violates = (start: Observation): boolean => {
      const findings: unknown[] = [];
      const oracle = new RespectedLimits((finding) => findings.push(finding));
      for (const observation of [...limited, start]) oracle.see(observation);
      return findings.length > 0;
    };
    expect([starts(), onBeta].map(violates)).toEqual([true, false]);
  });

  it('is also violated by such an attempt after a restart, if the limit was on the disk', () => {
    const kept: Observation = { at: 0, peer, type: 'limited', agent: '', untilMs: 60_000 };
    const restart = [changes('crashed', 1), changes('started', 2)];
    expect(found(told(quota(60_000)), kept, ...restart, starts({}, { at: 100 }))).toEqual(['I11']);
    expect(found(told(quota(60_000)), ...restart, starts({}, { at: 100 }))).toEqual([]);
  });

  it("is violated by an attempt that starts when the day's budget is spent, or with more than is left of it", () => {
    const when = { dailyUsd: 2 };
    const spent = (usd: number): readonly Observation[] => [spends(usd), tells(usd, when), counts(usd)];
    expect(found(...spent(1.5), starts({ spendableUsd: 0.5 }, when))).toEqual([]);
    expect(found(...spent(1.5), starts({ spendableUsd: 0.6 }, when))).toEqual(['I11']);
    expect(found(...spent(2), starts({ spendableUsd: 0 }, when))).toEqual(['I11']);
  });

  it('is violated by spending more than five seconds after the limit was reached', () => {
    const limited = told(quota(60_000), {}, otherRun);
    expect(found(limited, spends(0.1, { at: 5_000 }))).toEqual([]);
    expect(found(limited, spends(0.1, { at: 5_001 }))).toEqual(['I11']);
    expect(found(limited, spends(0.1, { at: 60_000 }))).toEqual([]);
  });
});

describe('I12 (spending is counted exactly)', () => {
  it('holds if everything is counted as reported', () => {
    expect(found(spends(0.1), tells(0.1), counts(0.1), spends(0.2), tells(0.3), counts(0.3), tells(0.3))).toEqual([]);
  });

  it('is violated by counting twice, and by counting what was never reported', () => {
    expect(found(spends(0.3), tells(0.1), counts(0.1), tells(0.3), counts(0.4))).toContain('I12');
    expect(found(spends(0.3), counts(0.1))).toEqual(['I12']);
  });

  it('is violated by spending that is not durable by the next report', () => {
    expect(found(spends(0.3), tells(0.1), tells(0.3))).toEqual(['I12']);
  });

  it('allows a crash to lose the last report, but no more', () => {
    expect(found(spends(0.3), tells(0.1), counts(0.1), tells(0.3), changes('crashed'))).toEqual([]);
    const lost = [spends(0.3), tells(0.1), counts(0.1), tells(0.3), counts(0.05), changes('crashed')];
    expect(found(...lost)).toEqual(['I12']);
  });

  it('allows a crash to lose one unreported call per run, and more if the process was stopped', () => {
    const killed: Observation = { at: 9, peer, type: 'agent-ended', run, how: 'killed' };
    expect(found(spends(0.1), killed)).toEqual([]);
    expect(found(spends(0.1), spends(0.2), killed)).toEqual(['I12']);
    expect(found(changes('paused'), spends(0.1), spends(0.2), killed)).toEqual([]);
  });

  const writes = (value: TaskState, seq: number): Observation => {
    const ballot = { number: 1, peer: peerIdOf(peer), incarnation: 1 };
    const version = { ballot, seq };
    const register = { initial: null, promised: ballot, accepted: { version, valueVersion: version, value } };
    return { at: seq, peer, type: 'register', task: task.id, register };
  };
  const recorded: Observation = { at: 0, peer, type: 'record', task };
  const first = assign(initialState, peerIdOf(peer), wallMs(1));
  const second = (costUsd: number): TaskState =>
    assign(
      endAttempt(first, { type: 'failed', reason: 'no', final: false }, wallMs(2), costUsd),
      peerIdOf(peer),
      wallMs(3),
    );
  const again = (costUsd: number, spendableUsd: number | null): readonly string[] =>
    found(
      recorded,
      ...[spends(0.4), tells(0.4), counts(0.4)],
      ...[writes(first, 1), writes(second(costUsd), 2)],
      starts({ run: runIdOf(task.id, 2), attempt: 2, spendableUsd }),
    );

  it("is violated by an attempt with more than is left of its task's budget, or with no limit", () => {
    expect(again(0.4, 0.6)).toEqual([]);
    expect(again(0.4, 1)).toEqual(['I12']);
    expect(again(0.4, null)).toEqual(['I12']);
  });

  it('is violated by a register with a higher cost than the attempt has spent', () => {
    expect(again(0.5, 0.5)).toEqual(['I12']);
  });

  it('does not cover a register whose costs decrease, since I2 does', () => {
    expect(found(recorded, writes(second(0.4), 1), writes({ ...second(0.4), spentUsd: 0.3 }, 2))).toEqual(['I2']);
  });

  it('is violated by an attempt of a task whose budget is spent', () => {
    const spent = [spends(1.2), tells(1.2), counts(1.2), writes(first, 1), writes(second(1.2), 2)];
    const start = starts({ run: runIdOf(task.id, 2), attempt: 2, spendableUsd: 0 });
    expect(found(recorded, ...spent, start)).toEqual(['I12']);
  });
});

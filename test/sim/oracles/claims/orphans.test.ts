import { describe, expect, it } from 'vitest';
import type { Command, Reply } from '../../../../src/peer/core/step/io.ts';
import { DecidingEvents } from '../../../../src/protocol/deciding-events.ts';
import type { TaskHistoryEvent } from '../../../../src/protocol/summary.ts';
import { runIdOf, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import type { Observation, ObservationOf } from '../../observers/observation.ts';
import { peerIdOf } from '../../world.ts';
import { commits, doneWith, generation, recorded, starts, task } from '../histories.ts';
import { Judge } from '../oracles.ts';

const minuteMs = 60_000;

function breaks(invariant: string, ...history: readonly Observation[]): boolean {
  const judge = new Judge();
  judge.watchClaims({ members: ['alpha', 'beta'], abilities: null });
  for (const observation of [recorded(), ...history]) judge.see(observation);
  return judge.findings.some((finding) => finding.invariant === invariant);
}

const at = (minutes: number, observation: Observation): Observation => ({ ...observation, at: minutes * minuteMs });
const changes = (peer: string, change: 'started' | 'slept' | 'woke'): Observation => ({
  at: 0,
  peer,
  type: 'peer',
  change,
  leases: 0,
});
const takesOver: Observation = { at: 0, peer: 'alpha', type: 'taken-over', task: task.id, generation: generation([]) };
const command = (asked: Command, reply: Reply): readonly Observation[] => [
  { at: 0, peer: 'alpha', type: 'asked', id: 'c', command: asked },
  { at: 0, peer: 'alpha', type: 'replied', id: 'c', reply },
];
const cancels = command({ type: 'cancel', task: task.id, reason: 'enough' }, { type: 'cancel-pending' });

describe('I35 (no task is left)', () => {
  const shows = (minutes: number, cancelPending = false): Observation =>
    at(minutes, {
      at: 0,
      peer: 'alpha',
      type: 'shows-open-tasks',
      tasks: [{ task, cancelPending, stalled: null, answers: [] }],
    });

  it('is violated by a PC that is idle for ten minutes', () => {
    expect(breaks('I35', shows(1), shows(10.5))).toBe(false);
    expect(breaks('I35', shows(1), shows(11))).toBe(true);
  });

  it('does not count the time in which an agent is awake and works on the task', () => {
    expect(breaks('I35', starts('beta', 1), shows(1), shows(11))).toBe(false);
    expect(breaks('I35', starts('beta', 1), changes('beta', 'slept'), shows(1), shows(11))).toBe(true);
  });

  it('lets moved work wait for a busy PC, but only for 30 minutes', () => {
    const moves: Observation = {
      at: 0,
      peer: 'alpha',
      type: 'agent-stopped',
      run: runIdOf(task.id, 1),
      reason: 'moved',
    };
    const other = { ...task, id: 'f'.repeat(64) as TaskId, body: { ...task.body, key: promptKey('other') } };
    const start = starts('beta', 1) as ObservationOf<'agent-started'>;
    const isBusy = { ...start, job: { ...start.job, task: other, run: runIdOf(other.id, 1) } };
    expect(breaks('I35', moves, isBusy, shows(1), shows(29), shows(31))).toBe(false);
    expect(breaks('I35', moves, isBusy, shows(31), shows(41))).toBe(true);
    const hasFreeSlot = { ...isBusy, capacity: 2 };
    expect(breaks('I35', moves, hasFreeSlot, shows(1), shows(11))).toBe(true);
    const hasTestedIt = { ...moves, peer: 'beta' };
    expect(breaks('I35', hasTestedIt, moves, isBusy, shows(1), shows(11))).toBe(true);
    expect([breaks('I35', moves, shows(1), shows(11)), breaks('I35', isBusy, shows(1), shows(11))]).toEqual([
      true,
      true,
    ]);
  });

  it('is violated by a cancel that stays pending', () => {
    expect(breaks('I35', starts('beta', 1), shows(1, true), shows(4.5, true))).toBe(false);
    expect(breaks('I35', starts('beta', 1), shows(1, true), shows(5, true))).toBe(true);
  });

  it('counts the time of a pending cancel from when the PC is online', () => {
    const online = (isOnline: boolean): Observation => ({ at: 0, peer: 'alpha', type: 'internet', isOnline });
    const history = [starts('beta', 1), online(false), shows(1, true), shows(6, true), at(7, online(true))];
    expect(breaks('I35', ...history, shows(10.5, true))).toBe(false);
    expect(breaks('I35', ...history, shows(11, true))).toBe(true);
  });
});

describe('I36 (takeovers spare holders)', () => {
  const { key, round } = task.body;
  const holder = { task: task.id, key, round, attempt: 1, peer: peerIdOf('beta'), name: 'beta', sees: [] };
  const claims = (hasQuorum: boolean): readonly Observation[] => [
    {
      at: 1,
      peer: 'beta',
      type: 'claim-written',
      replaced: null,
      claim: { holder: { ...holder, hasQuorum }, ends: [] },
    },
    starts('beta', 1),
  ];
  const stops = at(3, { at: 0, peer: 'beta', type: 'agent-stopped', run: runIdOf(task.id, 1), reason: 'displaced' });

  it('is violated if the holder must stop after a takeover', () => {
    expect(breaks('I36', ...claims(true), at(1, takesOver), stops)).toBe(true);
  });

  it('allows that for a cancel, a holder without a quorum, and one that has slept', () => {
    expect(breaks('I36', ...claims(true), ...cancels, at(1, takesOver), stops)).toBe(false);
    expect(breaks('I36', ...claims(false), at(1, takesOver), stops)).toBe(false);
    expect(breaks('I36', ...claims(true), changes('beta', 'slept'), at(1, takesOver), stops)).toBe(false);
  });
});

it('I37 (a stale PC asks) is violated only by an issue that was closed before the PC came on', () => {
  const closed: Observation = { at: 0, type: 'issue-closed', key: task.body.key };
  const [started, works] = [changes('alpha', 'started'), [at(3, takesOver), at(3, starts('alpha', 1))]];
  expect(breaks('I37', at(1, closed), at(2, started), ...works)).toBe(true);
  expect(breaks('I37', at(1, started), at(2, closed), ...works)).toBe(false);
});

describe('I38 (requests outlast)', () => {
  const note = { key: 'one', by: null, at: wallMs(1), text: 'In euros.' };
  const notes = command({ type: 'note', task: task.id, note }, { type: 'note-pending' });
  const event = (name: string): TaskHistoryEvent => ({
    at: wallMs(1),
    by: peerIdOf('alpha'),
    event: name,
    detail: note.text,
  });
  const shows = (...story: readonly TaskHistoryEvent[]): Observation => ({
    at: 9,
    peer: 'beta',
    type: 'shows-result',
    view: { task, state: doneWith(commits[0]), story },
  });

  it('is violated by an agent on the PC that has a pending cancel', () => {
    expect(breaks('I38', ...cancels, starts('alpha', 1))).toBe(true);
    expect(breaks('I38', ...cancels, starts('beta', 1))).toBe(false);
  });

  it('is violated by a result that ignores a request without a warning', () => {
    expect(breaks('I38', ...cancels, shows())).toBe(true);
    expect(breaks('I38', ...cancels, shows(event(DecidingEvents.cancelOverruled)))).toBe(false);
    expect(breaks('I38', ...notes, shows())).toBe(true);
    expect(breaks('I38', ...notes, shows(event(DecidingEvents.noteOverruled)))).toBe(false);
  });

  it('is violated by a false warning', () => {
    expect(breaks('I38', shows(event(DecidingEvents.cancelOverruled)))).toBe(true);
  });
});

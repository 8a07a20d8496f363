import { describe, expect, it } from 'vitest';
import type { Checkpoint } from '../../../../src/protocol/checkpoint.ts';
import { appendNote, type TaskState } from '../../../../src/protocol/state.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { type BlobId, runIdOf, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, PeerChange } from '../../observers/observation.ts';
import { peerIdOf } from '../../world.ts';
import { accepts, assignedTo, commits, doneWith, generation, recorded, starts, task, versionOf } from '../histories.ts';
import { Judge } from '../oracles.ts';

type ShownTask = ObservationOf<'shows-open-tasks'>['tasks'][number];

/** Returns `violated`, the exception that the judge has counted, or `holds`. */
function judge(invariant: string, ...history: readonly Observation[]): string {
  const oracles = new Judge();
  oracles.watchClaims({ members: ['alpha', 'beta'], abilities: null });
  for (const observation of [recorded(), ...history].sort((a, b) => a.at - b.at)) oracles.see(observation);
  if (oracles.findings.some((finding) => finding.invariant === invariant)) return 'violated';
  return Object.keys(oracles.exceptions).find((name) => name.startsWith(`${invariant} `)) ?? 'holds';
}

const run = runIdOf(task.id, 1);
const changes = (at: number, peer: string, change: PeerChange): Observation => ({
  at,
  peer,
  type: 'peer',
  change,
  leases: 0,
});

function finishes(at: number, peer: string, done: TaskState = doneWith(commits[0])): Observation {
  const attempts = done.attempts.map((attempt) => ({ ...attempt, worker: peerIdOf(peer), costUsd: 1 }));
  return { at, peer, type: 'told-end', task: task.id, state: { ...done, attempts } };
}

it.each([
  [defaultTiming.drainTimeoutMs, 'I32 end-unwritten'],
  [1_000, 'violated'],
])('I32: a second agent finishes the work after a shutdown of %i ms: %s', (shutdownMs, verdict) => {
  const history: readonly Observation[] = [
    { at: 100, peer: 'alpha', type: 'asked', id: 'c', command: { type: 'drain', isRestart: false } },
    { at: 200, peer: 'alpha', type: 'agent-ended', run, how: 'done' },
    finishes(200, 'alpha'),
    changes(100 + shutdownMs, 'alpha', 'left'),
    finishes(900_000, 'beta'),
  ];
  expect(judge('I32', ...history)).toBe(verdict);
});

describe('I35: an orphan that an idle PC leaves', () => {
  const stalled = { type: 'unreachable', takeover: 'ended-elsewhere' } as ShownTask['stalled'];
  const waits = (shown: ShownTask['stalled']): readonly Observation[] =>
    [60_000, 660_000].map((at) => ({
      at,
      peer: 'alpha',
      type: 'shows-open-tasks',
      tasks: [{ task, cancelPending: false, stalled: shown, answers: [] }],
    }));
  const retried = { ...task, id: 'f'.repeat(64) as TaskId, body: { ...task.body, round: task.body.round + 1 } };
  const retry: Observation = { at: 1, peer: 'alpha', type: 'record', task: retried };

  it('is excused only if its request has a later round', () => {
    expect(judge('I35', retry, ...waits(stalled))).toBe('I35 later-round');
    expect([judge('I35', ...waits(stalled)), judge('I35', retry, ...waits(null))]).toEqual(['violated', 'violated']);
    const isStartable = { ...stalled, takeover: 'free-slot' } as ShownTask['stalled'];
    expect(judge('I35', retry, ...waits(isStartable))).toBe('violated');
  });
});

describe('an end that its PC has not written', () => {
  const report = { type: 'failed', reason: 'it asks', final: true, costUsd: 1 } as const;
  const ends: readonly Observation[] = [
    starts('alpha', 1),
    { at: 200, peer: 'alpha', type: 'agent-ended', run, how: 'failed' },
    { at: 200, peer: 'alpha', type: 'told', run, report, wallMs: 1, day: 1, dailyUsd: null },
    finishes(60_000, 'alpha'),
  ];
  const goesOffline = (at: number): Observation => ({ at, peer: 'alpha', type: 'internet', isOnline: false });
  const verdicts = (...more: readonly Observation[]) =>
    ['I32', 'I43'].map((invariant) => judge(invariant, ...ends, ...more, finishes(900_000, 'beta')));

  it('may be repeated only if that PC is gone, and must be written if it stays for two minutes', () => {
    expect(verdicts()).toEqual(['violated', 'violated']);
    expect(verdicts(changes(70_000, 'alpha', 'slept'))).toEqual(['I32 end-unwritten', 'holds']);
    expect(verdicts(goesOffline(70_000))).toEqual(['I32 end-unwritten', 'holds']);
    expect(verdicts(changes(200_000, 'alpha', 'slept'))).toEqual(['I32 end-unwritten', 'violated']);
  });

  it('needs no claim if every member knows it', () => {
    expect(judge('I43', ...ends, finishes(60_001, 'beta'), changes(900_000, 'beta', 'slept'))).toBe('holds');
  });

  it('must not be repeated after a night if every member knows it', () => {
    const betaKnows = { ...finishes(60_001, 'alpha'), peer: 'beta' };
    expect(verdicts(betaKnows, changes(70_000, 'alpha', 'slept'))).toEqual(['violated', 'holds']);
  });

  it('is not excused by the sleep of a PC whose failed attempt has ended nothing', () => {
    const fails: Observation = { at: 1, peer: 'gamma', type: 'agent-ended', run, how: 'failed' };
    expect(verdicts(fails, changes(2, 'gamma', 'slept'))[0]).toBe('violated');
  });
});

describe('I33: an attempt without the work of a holder that has woken', () => {
  const { key, round } = task.body;
  const holder = {
    task: task.id,
    key,
    round,
    attempt: 1,
    peer: peerIdOf('alpha'),
    name: 'alpha',
    sees: [],
    hasQuorum: true,
  };
  const blob = 'b'.repeat(64) as BlobId;
  const checkpoint: Checkpoint = {
    attempt: 1,
    number: 1,
    at: wallMs(1),
    blob,
    bytes: 1,
    commit: commits[0],
    base: commits[0],
    finished: false,
    session: null,
  };
  const means = { wallMs: 1, day: 1, dailyUsd: null };
  const history: readonly Observation[] = [
    { at: 1, peer: 'alpha', type: 'claim-written', replaced: null, claim: { holder, ends: [] } },
    starts('alpha', 1),
    changes(60_000, 'alpha', 'woke'),
    { at: 60_010, peer: 'alpha', type: 'agent-stopped', run, reason: 'displaced' },
    { at: 60_020, peer: 'alpha', type: 'told', run, report: { type: 'checkpoint', checkpoint }, ...means },
    { ...starts('beta', 1), at: 61_000 },
  ];
  const assigns = (at: number): Observation => ({ ...accepts('beta', versionOf(1, 0), assignedTo('beta')), at });

  it('is excused only if it was assigned before the holder was back', () => {
    expect(judge('I33', ...history, assigns(60_005))).toBe('I33 holder-slept');
    expect(judge('I33', ...history, assigns(59_000))).toBe('I33 holder-slept');
    expect(judge('I33', ...history, assigns(60_500))).toBe('violated');
  });

  it('is excused after a move only if its PC was out of reach, and the work has waited for 30 minutes', () => {
    const moves = history
      .filter(({ type }) => type !== 'peer')
      .map((seen): Observation => (seen.type === 'agent-stopped' ? { ...seen, reason: 'moved' } : seen));
    const late = [...moves.slice(0, -1), { ...starts('beta', 1), at: 32 * 60_000 }];
    const cut: Observation = { at: 2, type: 'cut', id: 1, kind: 'away', peers: ['beta'], others: ['alpha'] };
    expect([judge('I33', ...late), judge('I33', cut, ...moves)]).toEqual(['violated', 'violated']);
    expect(judge('I33', cut, ...late)).toBe('I33 moved-work');
  });

  it('is excused after a cancel only if the PC that knows of it is offline', () => {
    const phase = { name: 'cancelled', reason: 'a person asked', duplicateOf: null } as const;
    const state = { ...assignedTo('alpha'), phase };
    const cancel: Observation = { at: 60_005, peer: 'alpha', type: 'told-end', task: task.id, state };
    const offline: Observation = { at: 60_001, peer: 'alpha', type: 'internet', isOnline: false };
    const awake = history.filter(({ type }) => type !== 'peer');
    expect(judge('I33', ...awake, offline, cancel)).toBe('I33 cancel-unheard');
    expect([judge('I33', ...awake, cancel), judge('I33', ...awake, offline)]).toEqual(['violated', 'violated']);
  });

  it('is excused if its own PC has just woken too', () => {
    expect(judge('I33', ...history, changes(59_000, 'beta', 'woke'), assigns(60_500))).toBe('I33 just-started');
  });
});

describe('I39: a result without a typed note', () => {
  const note = { key: 'one', by: null, at: wallMs(1), text: 'In euros.' };
  const types: readonly Observation[] = [
    { at: 1, peer: 'alpha', type: 'asked', id: 'c', command: { type: 'note', task: task.id, note } },
    { at: 1, peer: 'alpha', type: 'replied', id: 'c', reply: { type: 'note-pending' } },
  ];
  const works = (at: number, done?: TaskState) => [{ ...starts('beta', 1), at }, finishes(at + 1, 'beta', done)];

  it('is a violation only if its agent has started after the time for the write', () => {
    expect(judge('I39', ...types, ...works(60_000))).toBe('violated');
    expect(judge('I39', ...types, ...works(10_000))).toBe('holds');
    expect(judge('I39', ...types, ...works(60_000, appendNote(doneWith(commits[0]), note)))).toBe('holds');
  });

  it("is excused if the note's PC has crashed at once", () => {
    expect(judge('I39', ...types, changes(100, 'alpha', 'crashed'), ...works(60_000))).toBe('I39 request-unwritten');
  });
});

it('I37: an agent for a closed issue is excused only after a takeover for the PC’s own attempt', () => {
  const history: readonly Observation[] = [
    { at: 20, type: 'issue-closed', key: task.body.key },
    changes(30, 'alpha', 'woke'),
    { at: 40, peer: 'alpha', type: 'taken-over', task: task.id, generation: generation([]) },
    { ...starts('alpha', 2), at: 50 },
  ];
  expect(judge('I37', starts('alpha', 1), ...history)).toBe('I37 running-agent');
  expect(judge('I37', starts('beta', 1), ...history)).toBe('violated');

  const ends: Observation = { at: 15, peer: 'alpha', type: 'agent-ended', run: runIdOf(task.id, 1), how: 'quota' };
  const recordsEnd = { ...accepts('alpha', versionOf(1, 1), doneWith(commits[0])), at: 16 };
  expect(judge('I37', starts('alpha', 1), ends, ...history)).toBe('I37 running-agent');
  expect(judge('I37', starts('alpha', 1), ends, recordsEnd, ...history)).toBe('violated');
  expect(judge('I37', starts('alpha', 1), ends, changes(16, 'alpha', 'started'), ...history)).toBe('violated');
});

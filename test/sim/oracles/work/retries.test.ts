import { describe, expect, it } from 'vitest';
import type { Checkpoint, SavedWork } from '../../../../src/protocol/checkpoint.ts';
import { draftOf, signTask, type Task } from '../../../../src/protocol/record.ts';
import { endAttempt, enterGeneration, initialState, recordCheckpoint } from '../../../../src/protocol/state.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { type BlobId, type CommandId, runIdOf, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation } from '../../observers/observation.ts';
import { peerIdOf } from '../../world.ts';
import {
  accepts,
  assignedTo,
  commits,
  found,
  generation,
  names,
  recorded,
  starts,
  task,
  versionOf,
} from '../histories.ts';

const checkpoint: Checkpoint = {
  blob: '1'.repeat(64) as BlobId,
  bytes: 1,
  base: commits[0],
  commit: commits[1],
  attempt: 1,
  number: 1,
  finished: true,
  session: null,
  at: wallMs(5),
};
const endedAt = wallMs(9);
const state = endAttempt(
  recordCheckpoint(assignedTo('alpha'), checkpoint),
  { type: 'failed', reason: 'refused', final: true },
  endedAt,
);
const ended = { at: 9, peer: 'alpha', type: 'told-end', task: task.id, state } as const;
const failed: readonly Observation[] = [recorded(), ended];
const savedWork: SavedWork = { task: task.id, checkpoint, holders: names.map(peerIdOf) };

const retry = (saved?: SavedWork): Task =>
  signTask(
    { ...task.body, round: 2, createdAt: wallMs(20), ...(saved && { savedWork: saved }) },
    () => new Uint8Array(64),
  );

describe('I13 (the work of a failed task is kept for a retry)', () => {
  const removed = (peer: string, at: number): Observation => ({
    at,
    peer,
    type: 'checkpoints-removed',
    task: task.id,
    wallMs: at,
  });
  const settled = (how: 'done' | 'cancelled'): readonly Observation[] => {
    const phase =
      how === 'done'
        ? { name: how, result: { branch: 'b', commit: commits[1], pullRequest: null } }
        : { name: how, reason: 'enough', duplicateOf: null };
    const next = retry(savedWork);
    return [recorded(next), { at: 30, peer: 'alpha', type: 'told-end', task: next.id, state: { ...state, phase } }];
  };

  it('is violated by an elector that removes the saved work of a failed task', () => {
    expect(found(...failed, removed('beta', 100))).toEqual(['I13']);
    expect(found(...failed, removed('delta', 100))).toEqual([]);
    expect(found(...failed, removed('beta', endedAt + defaultTiming.savedWorkRetentionMs))).toEqual([]);
  });

  it('allows the removal once a retry is done, but not after a stop', () => {
    expect(found(...failed, ...settled('done'), removed('beta', 100))).toEqual([]);
    expect(found(...failed, ...settled('cancelled'), removed('beta', 100))).toEqual(['I13']);
  });

  it('is violated if a cancel that is to keep the work ends a task as cancelled', () => {
    const command = { type: 'cancel', task: retry(savedWork).id, reason: 'enough', keepsWork: true } as const;
    const asked: Observation = { at: 20, peer: 'alpha', type: 'asked', id: '1', command };
    expect(found(...failed, asked, ...settled('cancelled'))).toEqual(['I13']);
  });

  const retried = (next: Task, peer = 'alpha'): readonly Observation[] => [
    {
      at: 20,
      peer,
      type: 'asked',
      id: '1',
      command: { type: 'retry', task: task.id, draft: task.body, isAnswer: false },
    },
    recorded(next),
    { at: 21, peer, type: 'replied', id: '1' as CommandId, reply: { type: 'submitted', task: next.id } },
  ];

  it('allows a retry on a peer that has not heard of the saved work', () => {
    expect(found(...failed, ...retried(retry(), 'beta'))).toEqual([]);
  });

  it('allows a retry on a peer that has lost the news of the failure in a crash, and on no other that has restarted', () => {
    const started = { at: 15, peer: 'alpha', type: 'peer', change: 'started', leases: 0 } as const;
    expect(found(...failed, { ...started, storedEnds: [] }, ...retried(retry()))).toEqual([]);
    expect(found(...failed, { ...started, storedEnds: [task.id] }, ...retried(retry()))).toEqual(['I13']);
  });

  it('is violated by a retry of a cancelled task that starts from scratch', () => {
    const phase = { name: 'cancelled', reason: 'enough', duplicateOf: null } as const;
    const cancelled = failed.map((one) => (one.type === 'told-end' ? { ...one, state: { ...state, phase } } : one));
    expect(found(...cancelled, ...retried(retry(savedWork)))).toEqual([]);
    expect(found(...cancelled, ...retried(retry()))).toEqual(['I13']);
  });

  it('is violated by a retry that starts from scratch, unless somebody had asked for that', () => {
    const again = { type: 'submit', draft: draftOf(task), again: true } as const;
    const asked: Observation = { at: 20, peer: 'alpha', type: 'asked', id: '0', command: again };
    expect(found(...failed, ...retried(retry(savedWork)))).toEqual([]);
    expect(found(...failed, ...retried(retry()))).toEqual(['I13']);
    expect(found(...failed, asked, ...retried(retry()))).toEqual([]);
  });

  it('allows a retry to continue from a forked task, although its failed duplicate has saved work too', () => {
    const duplicate = signTask({ ...task.body, createdAt: wallMs(2) }, () => new Uint8Array(64));
    const initial = enterGeneration(initialState, generation(['alpha'], { forced: true }));
    const forked = accepts('alpha', versionOf(1, 0), initial, { of: duplicate.id, initial });
    const other = { ...checkpoint, blob: '2'.repeat(64) as BlobId };
    const otherEnded: Observation = { ...ended, task: duplicate.id, state: { ...state, checkpoint: other } };
    const next = retry({ ...savedWork, task: duplicate.id, checkpoint: other });
    expect(found(...failed, recorded(duplicate), forked, otherEnded, ...retried(next))).toEqual([]);
    expect(found(...failed, recorded(duplicate), forked, otherEnded, ...retried(retry()))).toEqual(['I13']);
  });

  it('is violated by an attempt that does not continue from the saved work that its record names', () => {
    const next = retry(savedWork);
    const first = starts('alpha', 1);
    if (first.type !== 'agent-started') throw new Error('an attempt');
    const begins = (saved: SavedWork | null): Observation => ({
      ...first,
      job: { ...first.job, run: runIdOf(next.id, 1), task: next, saved },
    });
    expect(found(...failed, recorded(next), begins(null))).toContain('I13');
    expect(found(...failed, recorded(next), begins(savedWork))).not.toContain('I13');
  });
});

import { expect, it } from 'vitest';
import { awaitLastSave } from '../../../src/peer/control/tasks/last-save.ts';
import type { Checkpoint } from '../../../src/protocol/checkpoint.ts';
import { assign, cancel, initialState } from '../../../src/protocol/state.ts';
import { type BlobId, wallMs } from '../../../src/protocol/values/ids.ts';
import { someCommit as commit } from '../../sim/pc/script.ts';
import { waitFor } from '../../support/wait.ts';
import { beta, endedAs, FakeService, makeView } from './fake-service.ts';

const at = wallMs(2);
const cancelled = makeView('Greet', { state: cancel(assign(initialState, beta, wallMs(1)), 'enough', null, at) });
const { id, body } = cancelled.task;
const checkpoint: Checkpoint = {
  blob: 'b'.repeat(64) as BlobId,
  bytes: 1,
  base: commit,
  commit,
  attempt: 1,
  number: 1,
  finished: false,
  session: null,
  at,
};
const openLog = { attempt: 1, text: '', nextOffset: 0, end: false };

it('waits until the worker has announced its last save', async () => {
  const service = new FakeService(cancelled);
  service.piece = openLog;
  const waiting = awaitLastSave(service, body.key, Infinity);
  await waitFor('a second look at the log', () => service.queries.length > 1);
  const saved = { task: id, checkpoint, holders: [beta] };
  service.change({ ...cancelled, salvaged: { replaces: null, saved, notes: [], asOf: at } });
  expect(await waiting).toEqual([]);
});

it('refuses the retry if the worker is still saving after the time limit', async () => {
  const service = new FakeService(cancelled);
  service.piece = openLog;
  await expect(awaitLastSave(service, body.key, 0)).rejects.toThrow('still saving its files');
});

it.each([
  ['has ended without a save', { ...openLog, end: true }],
  ['does not answer', { unavailable: 'the log is on beta, which did not answer' }],
])('says what the agent starts from if the worker %s', async (_, piece) => {
  const service = new FakeService(cancelled);
  service.piece = piece;
  expect(await awaitLastSave(service, body.key)).toEqual([expect.stringMatching(/from scratch.*`peer logs /)]);
});

it.each([
  ['that has failed', endedAs({ type: 'failed', reason: 'no way', final: true })],
  ['that was cancelled before its start', cancel(initialState, 'enough', null, at)],
])('does not wait for a task %s', async (_, state) => {
  const service = new FakeService({ ...cancelled, state });
  expect([await awaitLastSave(service, body.key), service.queries]).toEqual([[], []]);
});

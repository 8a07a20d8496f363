// @module-tag slow

import { existsSync, mkdirSync, readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { writeAttemptRecord } from '../../../src/git/workspace/attempt-record.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { waitFor } from '../../support/wait.ts';
import { usePc, writes } from '../pc.ts';

const pc = usePc();
const [gib, dayMs] = [1024 ** 3, 24 * 3_600_000];

function addCache(path: string, unusedDays: number): string {
  const [folder, usedAt] = [join(pc.home, path), new Date(Date.now() - unusedDays * dayMs)];
  mkdirSync(folder, { recursive: true });
  utimesSync(folder, usedAt, usedAt);
  return folder;
}

test('caches give way to an attempt, the oldest first, and no more of them than it needs', async () => {
  const caches = [addCache('downloads/shop', 1), addCache('mirrors/old', 9), addCache('mirrors/new', 2)];
  const freeBytes = async () => (1.3 - 0.2 * caches.filter(existsSync).length) * gib;
  await pc.start(writes, undefined, { freeBytes }).published();
  expect(caches.map(existsSync)).toEqual([false, false, true]);
});

test('a mirror stays if work that is nowhere else needs it, and the attempt names the disk', async () => {
  await pc.start(writes).published();
  const [mirror = ''] = readdirSync(join(pc.home, 'mirrors'));
  const kept = addCache(`work/kept-1-1-${Date.now()}`, 0);
  const [commit, needed] = ['a'.repeat(40) as CommitId, 'f'.repeat(24)];
  const record = { task: pc.task().id, base: commit, remoteBase: commit, start: commit, merged: null };
  await writeAttemptRecord(kept, { ...record, mirror: needed, session: null, saved: null });
  addCache(`mirrors/${needed}`, 9);
  const { reports } = pc.start(writes, undefined, { freeBytes: async () => gib / 4 });
  expect(JSON.stringify(await reports.wait('refused'))).toContain('disk');
  expect(readdirSync(join(pc.home, 'mirrors')).toSorted()).toEqual([mirror, needed]);
});

test('a peer that never restarts removes old mirrors too', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
  using _ = { [Symbol.dispose]: () => void vi.useRealTimers() };
  const atStart = addCache('mirrors/first', 100);
  pc.runner(writes);
  await waitFor('the start', () => !existsSync(atStart));
  const later = addCache('mirrors/later', 100);
  vi.advanceTimersByTime(dayMs);
  await waitFor('the next day', () => !existsSync(later));
});

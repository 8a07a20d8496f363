import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { recordStart } from '../../../src/peer/home/update-time.ts';

/** Returns a function that starts the peer. Its clock shows 1,000 times the incarnation. */
function openFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'update-time-'));
  const now = vi.spyOn(Date, 'now');
  onTestFinished(() => {
    now.mockRestore();
    rmSync(folder, { recursive: true });
  });
  return (incarnation: number, hasWatches = true) => {
    now.mockReturnValue(incarnation * 1_000);
    return recordStart({ updateTime: join(folder, 'updated-at') }, { incarnation, hasWatches });
  };
}

test('a new PC was never updated, also once it has watches', async () => {
  const start = openFolder();
  expect([await start(1, false), await start(2)]).toEqual([0, 0]);
});

test('the time of an update outlasts restarts, until an older version has run again', async () => {
  const start = openFolder();
  expect([await start(5), await start(6), await start(8)]).toEqual([5_000, 5_000, 8_000]);
});

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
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
  const path = join(folder, 'updated-at');
  const start = (incarnation: number, hasWatches = true) => {
    now.mockReturnValue(incarnation * 1_000);
    return recordStart({ updateTime: path }, { incarnation, hasWatches });
  };
  return { start, path };
}

test('a new PC was never updated, also once it has watches', async () => {
  const { start } = openFolder();
  expect([await start(1, false), await start(2)].map(({ updatedAt }) => updatedAt)).toEqual([0, 0]);
});

test('the time of an update outlasts restarts, until an older version has run again', async () => {
  const { start } = openFolder();
  expect([await start(5), await start(6), await start(8)].map(({ updatedAt }) => updatedAt)).toEqual([
    5_000, 5_000, 8_000,
  ]);
});

test('the rules for replies apply from the first start, and anew after a rollback to 0.6.0', async () => {
  const { start, path } = openFolder();
  expect([await start(1), await start(2)].map(({ replyRulesSince }) => replyRulesSince)).toEqual([1_000, 1_000]);
  writeFileSync(path, '3 0\n');
  expect(await start(4)).toEqual({ updatedAt: 0, replyRulesSince: 4_000 });
});

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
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
  const start = (incarnation: number) => {
    now.mockReturnValue(incarnation * 1_000);
    return recordStart({ updateTime: path }, incarnation);
  };
  return { start, path };
}

test('the rules for replies apply from the first start, and anew if 0.6.0 has run since', async () => {
  const { start, path } = openFolder();
  expect([await start(1), await start(2)]).toEqual([1_000, 1_000]);
  writeFileSync(path, '3 0\n');
  expect(await start(4)).toBe(4_000);
});

test('the file stays as the previous release reads it after a rollback', async () => {
  const { start, path } = openFolder();
  writeFileSync(path, '3 2000 1000\n');
  await start(4);
  expect(readFileSync(path, 'utf8')).toBe('4 2000 1000\n');
});

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readPackfileBytes, requireFreeSpace } from '../../src/git/disk-space.ts';
import { useFolder } from '../agents/support.ts';

const folder = useFolder();
const gib = 1024 ** 3;

test('a long history needs more free space than a short one', async () => {
  const check = (history: number, free: number) => requireFreeSpace(folder.path, history, async () => free);
  await check(0, gib);
  await expect(check(0, gib - 1)).rejects.toMatchObject({ code: 'no-space' });
  await check(gib, 2 * gib);
  await expect(check(gib, 2 * gib - 1)).rejects.toMatchObject({
    code: 'no-space',
    message: expect.stringContaining('2.0 GiB needed'),
  });
});

test('the size of a repository’s history is that of its packs', async () => {
  mkdirSync(join(folder.path, 'objects/pack'), { recursive: true });
  for (const name of ['a.pack', 'a.idx']) writeFileSync(join(folder.path, 'objects/pack', name), 'x'.repeat(100));
  expect(await readPackfileBytes(folder.path)).toBe(200);
  expect(await readPackfileBytes(join(folder.path, 'none'))).toBe(0);
});

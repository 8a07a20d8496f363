import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readText, readTextStream } from '../../../src/base/user-input/text-file.ts';

const limit = 64 * 1024;
let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'text-'));
});
afterAll(() => rmSync(folder, { recursive: true }));

it('reads no more of an endless source than it needs to refuse it', async () => {
  let read = 0;
  async function* endless() {
    for (;;) {
      read += 1024;
      yield Buffer.alloc(1024, 'a');
    }
  }
  await expect(readTextStream(endless(), { maxBytes: limit })).rejects.toThrow('larger than 64 KiB: shorten it');
  expect(read).toBeLessThanOrEqual(4 * limit + 1024);
});

it('takes the limit of a text from its size in UTF-8, however it is saved', async () => {
  const path = join(folder, 'wide.txt');
  writeFileSync(path, `\uFEFF${'a'.repeat(limit)}`, 'utf16le');
  expect(await readText(path, { maxBytes: limit })).toHaveLength(limit);
  writeFileSync(path, `\uFEFF${'a'.repeat(limit + 1)}`, 'utf16le');
  await expect(readText(path, { maxBytes: limit })).rejects.toThrow('larger than 64 KiB');
});

it('reads what a shell gives for `<(command)` only where that is expected', async () => {
  const pipe = join(folder, 'pipe');
  execFileSync('mkfifo', [pipe]);
  await expect(readText(pipe, { maxBytes: limit })).rejects.toThrow('not a regular file');
  const [text] = await Promise.all([
    readText(pipe, { maxBytes: limit, allowsPipe: true }),
    import('node:fs/promises').then(({ writeFile }) => writeFile(pipe, 'from a command\r\n')),
  ]);
  expect(text).toBe('from a command\n');
});

it('refuses bytes that are not UTF-8, unless the file is that of another program', async () => {
  const path = join(folder, 'old.txt');
  writeFileSync(path, 'a\ncafé', 'latin1');
  await expect(readText(path, { maxBytes: limit })).rejects.toMatchObject({ line: 2 });
  expect(await readText(path, { maxBytes: limit, replacesInvalidBytes: true })).toBe('a\ncaf\uFFFD');
});

it('says what is wrong with a path', async () => {
  symlinkSync('/nowhere/config.json', join(folder, 'link'));
  mkdirSync(join(folder, 'folder'));
  await expect(readText(join(folder, 'link'), { maxBytes: limit })).rejects.toThrow(
    'a link to /nowhere/config.json, which does not exist',
  );
  await expect(readText(join(folder, 'folder'), { maxBytes: limit })).rejects.toThrow('not a regular file');
  await expect(readText(join(folder, 'missing'), { maxBytes: limit })).rejects.toMatchObject({ code: 'ENOENT' });
});

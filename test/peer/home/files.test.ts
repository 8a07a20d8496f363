import { chmod, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createAtomically, readIfExists, readSecret, writeAtomically } from '../../../src/peer/home/files.ts';
import { modeOf, useTemporaryHome } from './temporary.ts';

describe('files of the home', () => {
  const temporary = useTemporaryHome();
  const path = (name = 'file'): string => join(temporary.folder, name);

  test('writing replaces the whole file with mode 0600, and leaves no other files', async () => {
    await writeFile(path(), 'something longer than what follows');
    await writeAtomically(path(), 'new');
    expect(await readFile(path(), 'utf8')).toBe('new');
    expect(await modeOf(path())).toBe(0o600);
    expect((await readdir(temporary.folder)).sort()).toEqual(['file', 'home']);
  });

  test('if many processes create a file, one succeeds and its text stays', async () => {
    const texts = Array.from({ length: 20 }, (_, number) => `text ${number}`);
    const won = await Promise.all(texts.map((text) => createAtomically(path(), text)));
    expect(won.filter(Boolean)).toHaveLength(1);
    expect(await readFile(path(), 'utf8')).toBe(texts[won.indexOf(true)]);
    expect((await readdir(temporary.folder)).sort()).toEqual(['file', 'home']);
  });

  test('an error names the file that cannot be written', async () => {
    await mkdir(path());
    await writeFile(join(path(), 'inside'), '');
    await expect(writeAtomically(path(), 'x')).rejects.toMatchObject({ code: 'not-writable', subject: path() });
    await expect(createAtomically(path('no/such'), 'x')).rejects.toMatchObject({ code: 'not-writable' });
    expect((await readdir(temporary.folder)).sort()).toEqual(['file', 'home']);
  });

  test('reading a missing file returns null, and reading a folder is an error with its path', async () => {
    expect(await readIfExists(path())).toBeNull();
    expect(await readSecret(path())).toBeNull();
    await mkdir(path());
    await expect(readIfExists(path())).rejects.toMatchObject({ code: 'not-readable', subject: path() });
    await rm(path(), { recursive: true });
  });

  test('reading a secret that others can read makes it private', async () => {
    await writeFile(path(), 'secret');
    await chmod(path(), 0o644);
    expect(await readSecret(path())).toBe('secret');
    expect(await modeOf(path())).toBe(0o600);
  });
});

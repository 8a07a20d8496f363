import { existsSync, lstatSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { globInside } from '../../../src/base/files/glob.ts';
import { clearWayInside, listFilesInside } from '../../../src/base/files/inside.ts';
import { readRegularFile } from '../../../src/base/files/regular-file.ts';
import { writeFiles } from '../../agents/specialists/files.ts';
import { useFolder } from '../../agents/support.ts';

describe('in a folder with links', () => {
  const folder = useFolder();
  let [root, outside] = ['', ''];
  beforeEach(() => {
    [root, outside] = [join(folder.path, 'clone'), join(folder.path, 'clone-of-the-user')];
    writeFiles(root, { 'docs/a.md': 'a', 'rules/deep/b.md': 'b' });
    writeFiles(outside, { 'secret.md': 'secret' });
    const links = { out: outside, 'out.md': `${outside}/secret.md`, docs: '../docs', again: '.', 'and-again': '.' };
    for (const [name, target] of Object.entries(links)) symlinkSync(target, join(root, 'rules', name));
  });

  it('a file is read only if it really is inside', async () => {
    const read = (path: string, within = root) => readRegularFile(join(root, path), 100, within);
    expect(await read('rules/docs/a.md')).toBe('a');
    expect(await read('rules/out/secret.md')).toBeNull();
    expect(await read('rules/out.md')).toBeNull();
    expect(await read('rules/out/secret.md', join(root, 'rules/out'))).toBeNull();
  });

  it('a walk follows the links that stay inside, enters each folder once, and has a limit', () => {
    expect(listFilesInside(root, join(root, 'rules'))).toEqual(['deep/b.md', 'docs/a.md']);
    expect(listFilesInside(root, join(root, 'rules/out'))).toEqual([]);
    expect(listFilesInside(root, root, 2)).toEqual(['docs/a.md']);
  });

  it('a glob enters no link', () => {
    expect(globInside(root, '', ['**/*.md']).toSorted()).toEqual(['docs/a.md', 'rules/deep/b.md', 'rules/out.md']);
    expect(globInside(root, 'rules', ['{out,deep}/*', '*/*/*'])).toEqual(['deep/b.md']);
    expect(globInside(root, 'rules/out', ['*'])).toEqual([]);
  });

  it('a way is cleared of links, and keeps its folders', () => {
    mkdirSync(clearWayInside(root, 'rules/out/new'));
    expect(lstatSync(join(root, 'rules/out')).isDirectory()).toBe(true);
    expect(existsSync(clearWayInside(root, 'rules/out.md'))).toBe(false);
    expect(existsSync(clearWayInside(root, 'rules/deep/b.md'))).toBe(true);
    expect(readdirSync(outside)).toEqual(['secret.md']);
  });
});

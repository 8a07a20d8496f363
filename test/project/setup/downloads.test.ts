import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { Downloads } from '../../../src/project/setup/downloads.ts';
import type { Repository } from '../../../src/protocol/record.ts';
import { useFolder } from '../../agents/support.ts';

const folder = useFolder();
const widgets: Repository = { type: 'github', owner: 'acme', name: 'widgets' };
const gears: Repository = { type: 'github', owner: 'acme', name: 'gears' };
const gib = 1024 ** 3;

let downloads: Downloads;
beforeEach(() => {
  downloads = new Downloads(folder.path, async () => 100 * gib);
});

/** A home with these files, as a setup leaves it. */
function home(name: string, files: Readonly<Record<string, string>> = {}): string {
  const path = join(folder.path, name);
  mkdirSync(path);
  for (const [file, content] of Object.entries(files)) {
    mkdirSync(dirname(join(path, file)), { recursive: true });
    writeFileSync(join(path, file), content);
  }
  return path;
}
const kept = (): readonly string[] => readdirSync(join(folder.path, 'downloads'));

describe('what a setup has downloaded', () => {
  test('is there for the next task of the repository, and for no other', async () => {
    await downloads.keep(widgets, home('one', { '.npm/_cacache/x': 'npm', 'go/pkg/mod/y': 'go', '.npmrc': 'login' }));
    const [next, other] = [home('next'), home('other')];
    await downloads.restore({ ...widgets, owner: 'Acme' }, next);
    await downloads.restore(gears, other);
    expect(readFileSync(join(next, '.npm/_cacache/x'), 'utf8')).toBe('npm');
    expect(readFileSync(join(next, 'go/pkg/mod/y'), 'utf8')).toBe('go');
    expect(existsSync(join(next, '.npmrc'))).toBe(false);
    expect(readdirSync(other)).toEqual(['.config']);
  });

  test('is a copy, so a task cannot change what the next one gets', async () => {
    await downloads.keep(widgets, home('one', { '.cache/pip/x': 'good' }));
    const [first, second] = [home('first'), home('second')];
    await downloads.restore(widgets, first);
    writeFileSync(join(first, '.cache/pip/x'), 'bad');
    await downloads.restore(widgets, second);
    expect(readFileSync(join(second, '.cache/pip/x'), 'utf8')).toBe('good');
  });

  test('is not taken through a link to another folder of this PC', async () => {
    const persons = home('person', { '.cache/secret': 'x', 'mod/secret': 'x' });
    const one = home('one', { '.npm/_cacache/x': 'npm', 'go/pkg/none': '' });
    symlinkSync(join(persons, '.cache'), join(one, '.cache'));
    symlinkSync(join(persons, 'mod'), join(one, 'go/pkg/mod'));
    await downloads.keep(widgets, one);
    const next = home('next');
    await downloads.restore(widgets, next);
    expect(readdirSync(next)).toEqual(['.config', '.npm']);
  });

  test('is not kept if the disk is nearly full', async () => {
    const full = new Downloads(folder.path, async () => gib);
    await full.keep(widgets, home('one', { '.cache/x': 'x' }));
    expect(existsSync(join(folder.path, 'downloads'))).toBe(false);
  });

  test('is removed once no task has used it for a month', async () => {
    await downloads.keep(widgets, home('one', { '.cache/x': 'x' }));
    await downloads.keep(gears, home('two', { '.cache/x': 'x' }));
    const [old = ''] = kept();
    utimesSync(join(folder.path, 'downloads', old), 0, 0);
    await downloads.prune();
    expect(kept()).toHaveLength(1);
    expect(kept()).not.toContain(old);
  });
});

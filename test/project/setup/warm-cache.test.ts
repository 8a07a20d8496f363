import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { type FreshFolders, WarmCache } from '../../../src/project/setup/warm-cache.ts';
import type { Repository } from '../../../src/protocol/record.ts';
import { type Files, useFolder } from '../../agents/support.ts';
import { waitFor } from '../../support/wait.ts';
import { writeTree } from '../support.ts';

const folder = useFolder();
const widgets: Repository = { type: 'github', owner: 'acme', name: 'widgets' };
const gears: Repository = { type: 'github', owner: 'acme', name: 'gears' };
const gib = 1024 ** 3;
const entry = { key: 'one', sources: 'a', outputs: [] as string[], fallbacks: {} };

let cache: WarmCache;
beforeEach(() => {
  cache = new WarmCache(folder.path, async () => 100 * gib);
});

/** A home and a clone with these files, as a setup leaves them. */
function attempt(name: string, inHome: Files = {}, inClone: Files = {}): FreshFolders {
  const [home, clone] = [join(folder.path, name, 'home'), join(folder.path, name, 'clone')];
  writeTree(home, inHome);
  writeTree(clone, inClone);
  return { home, clone };
}
const kept = (): readonly string[] => readdirSync(join(folder.path, 'downloads'));
const read = (...path: readonly string[]): string => readFileSync(join(...path), 'utf8');

describe.skipIf(process.platform !== 'linux')('the result of a setup', () => {
  test('is there for the next task of the repository, and for no other', async () => {
    const first = attempt('one', { 'go/pkg/mod/y': 'go', '.npmrc': 'login' }, { 'web/node_modules/x': 'npm' });
    await cache.save(widgets, { ...entry, outputs: ['web/node_modules'] }, first);
    const [next, other] = [attempt('next'), attempt('other')];
    expect(await cache.restore({ ...widgets, owner: 'Acme' }, 'one', next)).toMatchObject({ sources: 'a' });
    expect(await cache.restore(gears, 'one', other)).toBeNull();
    expect([read(next.home, 'go/pkg/mod/y'), read(next.clone, 'web/node_modules/x')]).toEqual(['go', 'npm']);
    expect(existsSync(join(next.home, '.npmrc'))).toBe(false);
    expect([...readdirSync(other.home), ...readdirSync(other.clone)]).toEqual([]);
  });

  test('gives only its downloads to a task with other manifests', async () => {
    await cache.save(
      widgets,
      { ...entry, outputs: ['node_modules'] },
      attempt('one', { '.cache/x': 'x' }, { 'node_modules/x': '' }),
    );
    const next = attempt('next');
    expect(await cache.restore(widgets, 'two', next)).toBeNull();
    expect([readdirSync(next.home), readdirSync(next.clone)]).toEqual([['.cache'], []]);
  });

  test('is a copy, so a task cannot change what the next one gets', async () => {
    await cache.save(widgets, entry, attempt('one', { '.cache/pip/x': 'good' }));
    const [first, second] = [attempt('first'), attempt('second')];
    await cache.restore(widgets, 'one', first);
    writeFileSync(join(first.home, '.cache/pip/x'), 'bad');
    cache.refillInBackground(widgets);
    await waitFor('the spare', () => existsSync(join(folder.path, 'downloads', kept()[0] ?? '', 'spare')));
    await cache.restore(widgets, 'one', second);
    expect(read(second.home, '.cache/pip/x')).toBe('good');
  });

  test('is neither taken nor put through a link to another folder of this PC', async () => {
    const persons = attempt('person', { '.cache/secret': 'x', 'mod/secret': 'x' });
    const one = attempt('one', { '.npm/_cacache/x': 'npm', 'go/pkg/none': '' }, { 'web/node_modules/x': '' });
    symlinkSync(join(persons.home, '.cache'), join(one.home, '.cache'));
    symlinkSync(join(persons.home, 'mod'), join(one.home, 'go/pkg/mod'));
    await cache.save(widgets, { ...entry, outputs: ['web/node_modules'] }, one);
    const next = attempt('next');
    symlinkSync(persons.clone, join(next.clone, 'web'));
    await cache.restore(widgets, 'one', next);
    expect([readdirSync(next.home), readdirSync(persons.clone)]).toEqual([['.npm'], []]);
  });

  test('is not kept if the disk is nearly full', async () => {
    const full = new WarmCache(folder.path, async () => gib);
    await full.save(widgets, entry, attempt('one', { '.cache/x': 'x' }));
    expect(existsSync(join(folder.path, 'downloads'))).toBe(false);
  });

  test('is removed once no task has used it for a month, like the downloads of an older version', async () => {
    await cache.save(widgets, entry, attempt('one', { '.cache/x': 'x' }));
    await cache.save(gears, entry, attempt('two', { '.cache/x': 'x' }));
    const [old = '', recent] = kept();
    utimesSync(join(folder.path, 'downloads', old), 0, 0);
    mkdirSync(join(folder.path, 'downloads', 'older', '.cache'), { recursive: true });
    await cache.prune();
    expect(kept()).toEqual([recent]);
  });
});

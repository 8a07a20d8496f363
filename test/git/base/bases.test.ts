// @module-tag slow

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { messageOf } from '../../../src/base/exit.ts';
import { removeFolder } from '../../../src/base/files/remove.ts';
import { onFailure } from '../../../src/base/supervisor.ts';
import type { SaveRequest } from '../../../src/git/base/base.ts';
import { type BaseKey, Bases } from '../../../src/git/base/bases.ts';
import { attemptPaths } from '../../../src/git/folders.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { useFolder } from '../../agents/support.ts';
import { writeTree } from '../../project/support.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { waitFor } from '../../support/wait.ts';
import { runAgent, signal } from '../support.ts';
import { damages, describes, installs } from './damage.ts';

const folder = useFolder();
const gib = 1024 ** 3;
const key: BaseKey = { mirrorDir: 'widgets', branch: 'main', tip: 'a'.repeat(40) as CommitId, fingerprint: '' };
const lentEnv = [{ path: '.env', privateContent: Buffer.from('secret') }];
const downloads = (): string => join(folder.path, 'downloads');

let bases: Bases;
/** Stands for a new process of the peer. */
async function restart(freeBytes = 100 * gib): Promise<void> {
  await bases?.close();
  bases = new Bases(folder.path, async () => freeBytes, false);
}
beforeEach(() => restart());
afterEach(async () => {
  await bases.close();
  spawnSync('chmod', ['-R', 'u+rwX', folder.path]);
});

async function take(changes: Partial<BaseKey> = {}, change: CommitId | null = null) {
  const root = join(folder.path, 'work', crypto.randomUUID());
  const { clone, home } = attemptPaths(root);
  const lease = bases.lease({ ...key, ...changes }, change);
  const state = await lease.take(root, signal);
  for (const path of [clone, home]) mkdirSync(path, { recursive: true });
  return {
    state,
    lease,
    root,
    clone,
    home,
    run: (script: string) => runAgent(clone, script),
    save: (lentFiles: SaveRequest['lentFiles'] = []) =>
      lease.save(root, { commit: changes.tip ?? key.tip, setup: 'first', lentFiles, hasRunCommands: true, signal }),
    close: async () => {
      await lease.giveBack(root);
      lease.release();
    },
  };
}

/** Makes a base, and returns its description. */
async function build(changes: Partial<BaseKey> = {}): Promise<string> {
  const workingCopy = await take(changes);
  const clean = workingCopy.run(`${installs}\n${describes}`);
  await workingCopy.save();
  await workingCopy.close();
  return clean;
}

describe('a working copy', () => {
  test.each([
    ['is damaged in every way', damages],
    ['gets a name that is not UTF-8', 'touch "node_modules/$(printf "\\377")" || true'],
    ['is replaced by a link', 'cd ..; mv clone other; ln -s other clone'],
  ])('that %s is clean for the next task', async (_, script) => {
    const clean = await build();
    const first = await take();
    first.run(script);
    await first.close();
    expect((await take()).run(describes)).toBe(clean);
  });

  test('takes time to make only if all others are in use', async () => {
    await build();
    const first = await take();
    expect(await bases.estimateCopyMs(key)).toBeGreaterThan(0);
    await (await take()).close();
    expect(await bases.estimateCopyMs(key)).toBe(0);
    await first.close();
  });

  test('gets only the changed files again, with their times', async () => {
    await build();
    const stamps = `node -p 'const { ino, ctimeMs } = fs.statSync("node_modules/moded"); [ino, ctimeMs, +fs.statSync("node_modules/edited").mtime]'`;
    const first = await take();
    const before = first.run(`${stamps}; echo dirty > node_modules/edited`);
    await first.close();
    await restart();
    expect((await take()).run(stamps)).toBe(before);
  });

  test('is separate for each of two attempts, and each gets what the other has saved since', async () => {
    const clean = await build();
    const [first, second] = [await take(), await take()];
    second.run('echo newer > build/out.o; rm node_modules/gone');
    const newer = second.run(describes);
    await second.save();
    expect(first.run(describes)).toBe(clean);
    first.run('echo outdated > build/out.o');
    await first.save();
    for (const workingCopy of [first, second]) await workingCopy.close();
    expect([(await take()).run(describes), (await take()).run(describes)]).toEqual([newer, newer]);
  });

  test('of a change gets the setup of a job that is still running, and no other change does', async () => {
    const clean = await build();
    const [change, otherChange] = ['b'.repeat(40) as CommitId, 'c'.repeat(40) as CommitId];
    const request = { setup: null, lentFiles: [], hasRunCommands: true, signal };
    const first = await take({}, change);
    const installed = first.run(`echo new > node_modules/added; ${describes}`);
    await first.lease.saveChange(first.root, { ...request, commit: change });
    first.run('echo spoiled > node_modules/added');
    const second = await take({}, change);
    expect(second.run(describes)).toBe(installed);
    await first.close();
    expect((await take({}, otherChange)).run(describes)).toBe(clean);
    second.run('echo spoiled > node_modules/added');
    await second.close();
    expect((await take({}, change)).run(describes)).toBe(installed);
  });

  test("of a change drops the change's setup for downloads that are still being saved", async () => {
    await build();
    const change = 'b'.repeat(40) as CommitId;
    const request = { lentFiles: [], hasRunCommands: true, signal };
    const [downloader, first] = [await take(), await take({}, change)];
    await first.lease.saveChange(first.root, { ...request, commit: change, setup: 'of the change' });
    await first.close();
    const setup = { downloadedAtMs: 1 };
    const saving = downloader.lease.save(downloader.root, { ...request, commit: key.tip, setup });
    const [{ state }] = await Promise.all([take({}, change), saving]);
    expect(state?.setup).toEqual(setup);
  });

  test('of a change does not wait for the copy that replaces it in the base', async () => {
    let freeBytes = Promise.resolve(100 * gib);
    await bases.close();
    bases = new Bases(folder.path, () => freeBytes, false);
    await build();
    const change = 'b'.repeat(40) as CommitId;
    const first = await take({}, change);
    const request = { commit: change, setup: 'of the change', lentFiles: [], hasRunCommands: true, signal };
    await first.lease.saveChange(first.root, request);
    // A new copy first asks for the free space.
    const answer = Promise.withResolvers<number>();
    freeBytes = answer.promise;
    let isSettled = false;
    const second = first
      .close()
      .then(() => take({}, change))
      .finally(() => {
        isSettled = true;
      });
    await waitFor('the second working copy opens during the copy', () => isSettled).finally(() =>
      answer.resolve(100 * gib),
    );
    expect((await second).state?.setup).toBe('of the change');
  });

  test('for an attempt that began before the branch moved does not cost the newer base', async () => {
    const mirrorDir = makeBareRepository(join(folder.path, 'mirror.git'), { 'a.txt': 'a' });
    const older = git(mirrorDir, 'rev-parse', 'main') as CommitId;
    const newer = git(mirrorDir, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'Newer') as CommitId;
    git(mirrorDir, 'update-ref', 'refs/heads/main', newer);
    await build({ mirrorDir, tip: newer });
    expect((await take({ mirrorDir, tip: older })).state?.commit).toBe(newer);
  });

  test('is saved only if a file or a fact would change', async () => {
    await build();
    const workingCopy = await take();
    const request = { commit: key.tip, setup: null, lentFiles: [], hasRunCommands: true, signal, onlyPaths: ['made'] };
    const writes = async (changes: Partial<SaveRequest> = {}): Promise<boolean> => {
      const readState = () => readFileSync(join(downloads(), readdirSync(downloads())[0] ?? '', 'base.json'), 'utf8');
      const before = readState();
      expect(await workingCopy.lease.save(workingCopy.root, { ...request, ...changes })).toBe(true);
      return readState() !== before;
    };
    expect(await writes()).toBe(false);
    for (const script of ['mkdir made', 'echo 1 > made/a', 'echo 2 > made/a', 'chmod 700 made', 'rm made/a']) {
      workingCopy.run(script);
      expect([script, await writes(), await writes()]).toEqual([script, true, false]);
    }
    expect([await writes({ setup: 'second' }), await writes({ setup: 'second' })]).toEqual([true, false]);
    workingCopy.run('echo left > made/behind');
    await workingCopy.close();
    expect((await take()).run('ls made')).toBe('');
  });

  test('that loses a file between two tasks is repaired', async () => {
    const clean = await build();
    const [first, second] = [await take(), await take()];
    await second.save();
    await first.close();
    // Operations on a base run in turn, so this outdated save waits for the reset of the first working copy.
    await second.save();
    runAgent(downloads(), 'rm */view-1/clone/node_modules/gone');
    expect((await take()).run(describes)).toBe(clean);
  });

  test('is clean whichever write a kill interrupts', async () => {
    const clean = await build();
    const newer = clean.replace(/(\S+) build\/out.o clean/, '$1 build/more.o newer\n$1 build/out.o newer');
    const seen = new Set<unknown>();
    for (let step = 1; ; step += 1) {
      await restart();
      const args = [join(import.meta.dirname, 'killed-process.ts'), folder.path, JSON.stringify(key), String(step)];
      const { signal: killedBy, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
      expect(stderr).toBe('');
      const next = await take();
      seen.add(next.state?.setup);
      if (next.state !== null) expect(next.run(describes)).toBe(next.state.setup === 'newer' ? newer : clean);
      if (killedBy === null) break;
      await restart();
      for (const path of [downloads(), join(folder.path, 'work')]) await removeFolder(path);
      await build();
    }
    expect(seen).toEqual(new Set(['first', undefined, 'newer']));
  });
});

describe('a base', () => {
  test.each([
    ['lacks a file', 'rm */clone/node_modules/gone */view-1/clone/node_modules/gone'],
    ['has a changed file', 'for f in */clone */view-1/clone; do echo dirty > $f/build/out.o; done'],
    ['has a broken record', 'for f in */view-1.json; do echo {} > $f; done'],
  ])('that %s is removed', async (_, script) => {
    await build();
    await restart();
    runAgent(downloads(), script);
    const next = await take();
    expect([next.state, readdirSync(next.clone), readdirSync(downloads())]).toEqual([null, [], []]);
  });

  test.each([{ mirrorDir: 'gears' }, { branch: 'other' }, { fingerprint: 'another Node' }])(
    'is not used with %o',
    async (changes) => {
      await build();
      expect((await take(changes)).state).toBeNull();
    },
  );

  test('keeps the caches of the home, but no settings, no lent file, and nothing behind a link', async () => {
    const first = await take();
    writeTree(first.home, { '.npm/_cacache/x': 'npm', '.npmrc': 'login', 'go/pkg/none': '' });
    writeTree(first.clone, { '.env': 'secret', kept: '' });
    writeTree(join(folder.path, 'person'), { secret: '' });
    for (const path of ['.cache', 'go/pkg/mod']) symlinkSync(join(folder.path, 'person'), join(first.home, path));
    await first.save(lentEnv);
    await first.close();
    const next = await take();
    expect(readdirSync(next.home, { recursive: true }).toSorted()).toEqual([
      '.npm',
      '.npm/_cacache',
      '.npm/_cacache/x',
      'go',
      'go/pkg',
    ]);
    expect(readdirSync(next.clone)).toEqual(['kept']);
  });

  test("leaves out Yarn 1's cache, which doubles the installed packages", async () => {
    const first = await take();
    writeTree(first.home, { '.cache/yarn/v6/x': '', '.cache/pip/x': '' });
    await first.save();
    await first.close();
    expect(readdirSync(join((await take()).home, '.cache'))).toEqual(['pip']);
  });

  test('keeps no clone in which the setup has copied a lent file', async () => {
    const first = await take();
    writeTree(first.clone, { '.env': 'secret', 'build/settings': 'secret', other: '' });
    await first.save(lentEnv);
    await first.close();
    const next = await take();
    expect([next.state?.hasClone, readdirSync(next.clone)]).toEqual([false, []]);
  });

  test('of more than 4 GiB keeps only the caches', async () => {
    const first = await take();
    writeTree(first.home, { '.cache/x': 'x' });
    first.run(`node -e 'fs.writeFileSync("large", ""); fs.truncateSync("large", ${5 * gib})'`);
    await first.save();
    await first.close();
    const next = await take();
    expect([next.state?.hasClone, readdirSync(next.clone)]).toEqual([false, []]);
    expect(readFileSync(join(next.home, '.cache/x'), 'utf8')).toBe('x');
  });

  test('is not kept if the disk is nearly full, and the log says so', async () => {
    const failures: string[] = [];
    onTestFinished(onFailure(({ error }) => failures.push(messageOf(error))));
    await restart(gib);
    await build();
    await waitFor('the failure', () => failures.some((text) => text.includes('less than 5 GiB')));
    expect(readdirSync(downloads())).toEqual([]);
  });

  test('is removed once no task has used it for a month, like the cache of an older version', async () => {
    await build();
    const [old = ''] = readdirSync(downloads());
    await build({ mirrorDir: 'gears' });
    await restart();
    utimesSync(join(downloads(), old), 0, 0);
    writeTree(join(downloads(), 'older'), { 'entry.json': '{}', 'original/home/.cache/x': '' });
    await bases.prune();
    expect([readdirSync(downloads()).length, existsSync(join(downloads(), old))]).toEqual([1, false]);
    expect((await take({ mirrorDir: 'gears' })).state).not.toBeNull();
  });
});

describe('above the limit of all bases', () => {
  /** Makes a base with this many working copies, and lets it count as that large. Returns its folder. */
  async function buildLarge(mirrorDir: string, viewCount: number, sizeGib: number): Promise<string> {
    const others = existsSync(downloads()) ? readdirSync(downloads()) : [];
    await build({ mirrorDir });
    const workingCopies = [];
    while (workingCopies.length < viewCount) workingCopies.push(await take({ mirrorDir }));
    for (const workingCopy of workingCopies) await workingCopy.close();
    await restart();
    const dir = join(downloads(), readdirSync(downloads()).find((id) => !others.includes(id)) ?? '');
    sizes.set(dir, sizeGib * gib);
    return dir;
  }
  const sizes = new Map<string, number>();

  /** The bases were used in the order in which they were built. */
  async function prune(): Promise<void> {
    for (const [index, [dir, bytes]] of [...sizes].entries()) {
      const file = join(dir, 'base.json');
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), bytes }));
      utimesSync(dir, new Date(), new Date(Date.now() - (sizes.size - index) * 60_000));
    }
    sizes.clear();
    await bases.prune();
  }
  const listViews = (dir: string) => readdirSync(dir).filter((name) => /^view-\d$/.test(name));

  test('spare working copies go first, and only as many as needed', async () => {
    const [small, large] = [await buildLarge('gears', 2, 0.1), await buildLarge('widgets', 6, 3)];
    await prune();
    expect([listViews(small).length, listViews(large).length]).toEqual([2, 5]);
    const workingCopies = [];
    while (workingCopies.length < 6) workingCopies.push(await take());
    expect(workingCopies.map(({ state }) => state?.hasClone)).toEqual(Array(6).fill(true));
  });

  test('the least recently used base goes next, and no other', async () => {
    const dirs = [await buildLarge('a', 2, 3), await buildLarge('b', 2, 3), await buildLarge('c', 2, 3)];
    await prune();
    expect(dirs.map((dir) => existsSync(dir))).toEqual([false, true, true]);
  });
});

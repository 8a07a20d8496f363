import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findDownloads, listCacheEntries } from '../../../../src/project/run/setup/download-probe.ts';
import { useFolder } from '../../../agents/support.ts';

const folder = useFolder();

test.each([
  ['ignores a failed download, and writes a log', '[ -s engine ] || $fetch > engine; echo ran > log', ['engine']],
  ['builds with its download', 'set -e; [ -s engine ] || $fetch > engine; cp engine client', ['engine']],
  ['starts again without its marker', '[ -e done ] || { rm -f *; $fetch > engine && touch done; }', ['done', 'engine']],
])('only the downloads stay of a command that %s', async (_, script, names) => {
  const home = join(folder.path, 'home');
  mkdirSync(home);
  const run = async (fetch: string) =>
    spawnSync('sh', ['-c', `fetch='${fetch}'; mkdir -p .cache/orm; cd .cache/orm; ${script}`], { cwd: home }).status ===
    0;
  await run('printf binary');
  const downloads = await findDownloads(home, listCacheEntries(home), () => run('false'));
  expect(downloads.toSorted()).toEqual(names.map((name) => `.cache/orm/${name}`));
  expect(readFileSync(join(home, '.cache/orm/engine'), 'utf8')).toBe('binary');
});

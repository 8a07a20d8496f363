import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { mountsMaskingNonPublicFiles } from '../../src/sandbox/files/system-files.ts';
import { useFolder } from '../agents/support.ts';

const folder = useFolder();

function file(path: string, mode: number): string {
  const whole = join(folder.path, path);
  mkdirSync(dirname(whole), { recursive: true });
  writeFileSync(whole, 'secret');
  chmodSync(whole, mode);
  return whole;
}

it('finds the files and folders that not everybody may read, down to the given depth', async () => {
  file('app/run', 0o755);
  const [key, group, deep] = [file('app/.env', 0o600), file('app/etc/group', 0o640), file('app/a/b/c/key', 0o600)];
  file('private/a', 0o644);
  const closed = join(folder.path, 'private');
  chmodSync(closed, 0o700);
  symlinkSync(key, join(folder.path, 'link'));
  const hidden = async (levels?: number) =>
    (await mountsMaskingNonPublicFiles([folder.path], levels)).map(({ path }) => path);
  expect((await hidden(3)).toSorted()).toEqual([key, group, closed]);
  expect((await hidden()).toSorted()).toEqual([deep, key, group, closed].toSorted());
  expect(await mountsMaskingNonPublicFiles([folder.path, '/does/not/exist'], 1)).toEqual([
    { type: 'empty', path: closed },
  ]);
});

it('searches the folder that a link leads to', async () => {
  file('disk/app/.env', 0o600);
  const link = join(folder.path, 'opt');
  symlinkSync(join(folder.path, 'disk'), link);
  expect(await mountsMaskingNonPublicFiles([link], 3)).toEqual([{ type: 'masked', path: join(link, 'app/.env') }]);
});

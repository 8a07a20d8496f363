import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Mount } from '../../src/sandbox/files/mount.ts';
import { nodeMounts } from '../../src/sandbox/files/node-mounts.ts';
import { mountArgs } from '../../src/sandbox/files/visible-files.ts';
import { useFolder } from '../agents/support.ts';

const scratch = useFolder();

it('Node’s own libraries are mounted where the linker looks for them, and at their real path', async () => {
  const folder = realpathSync(scratch.path);
  mkdirSync(join(folder, 'bin'));
  mkdirSync(join(folder, 'lib'));
  const file = join(folder, 'lib', 'libnode.so.137.0');
  writeFileSync(file, '');
  symlinkSync('libnode.so.137.0', join(folder, 'lib', 'libnode.so.137'));

  const libraries = ['linux-vdso.so.1', '/usr/lib/libc.so.6', `${folder}/bin/../lib/libnode.so.137`, '/gone/a.node'];
  const mounts = await nodeMounts(libraries);
  const mounted = mounts.flatMap((mount) => (mount.path.startsWith(folder) ? [mount] : []));
  expect(mounted).toEqual([
    { type: 'read-only', path: file, source: file },
    { type: 'read-only', path: join(folder, 'lib', 'libnode.so.137'), source: file, isLinked: true },
  ]);
  expect(mounts.map(({ path }) => path)).not.toContain('/usr/lib/libc.so.6');
});

it('nothing is mounted on a link that is in sight anyway', () => {
  const link: Mount = {
    type: 'read-only',
    path: '/conda/lib/libz.so.1',
    source: '/conda/lib/libz.so.1.3',
    isLinked: true,
  };
  const home: Mount = { type: 'writable', path: '/home/ann', source: '/state/home' };
  const shown = (...others: readonly Mount[]): boolean => mountArgs([link, home, ...others]).includes(link.path);
  expect(shown()).toBe(true);
  expect(shown({ type: 'read-only', path: '/conda', source: '/conda' })).toBe(false);
  expect(shown({ type: 'read-only', path: '/conda', source: '/conda' }, { type: 'empty', path: '/conda/lib' })).toBe(
    true,
  );
  // The agent's own home is always in the place of the person's.
  expect(mountArgs([home, { type: 'read-only', path: '/home', source: '/home' }])).toContain('/state/home');
});

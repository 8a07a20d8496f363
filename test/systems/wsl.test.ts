import { mkdirSync, readFileSync, realpathSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { isLinux } from '../../src/base/systems/linux.ts';
import { createWindowsPathPredicate, isWsl, systemDrive } from '../../src/base/systems/wsl.ts';
import { openInBrowser } from '../../src/cli/browser.ts';
import { freeBytesOn } from '../../src/git/disk-space.ts';
import { findTools } from '../../src/sandbox/files/tools.ts';
import { useFolder } from '../agents/support.ts';
import { CliWorld } from '../cli/world.ts';
import { standIn } from '../support/system/stand-in.ts';

const folder = useFolder();
const wsl = { WSL_DISTRO_NAME: 'Ubuntu' };
const drive = (source: string, path: string): string => `${source} ${path} 9p rw,aname=drvfs;path=${source} 0 0\n`;
const mounts = `none /mnt/wsl tmpfs rw 0 0\n${drive('D:\\134', '/my\\040data')}${drive('C:\\134', '/c')}`;

it('a service knows WSL by its mounts, and a container on its kernel is not WSL', () => {
  expect(isWsl({}, mounts)).toBe(true);
  expect(isWsl({}, 'overlay / overlay rw 0 0\n')).toBe(false);
});

it("Windows' drives are found wherever they are mounted, and only in WSL", () => {
  const paths = ['/c/Users/me', '/my data', '/mnt/e/bin', '/code', '/mnt/disk/bin'];
  expect(paths.filter(createWindowsPathPredicate({}, mounts))).toEqual(['/c/Users/me', '/my data', '/mnt/e/bin']);
  expect(paths.filter(createWindowsPathPredicate({}, ''))).toEqual([]);
  expect([systemDrive({}, mounts), systemDrive(wsl, ''), systemDrive({}, '')]).toEqual(['/c', '/mnt/c', null]);
});

it("Windows' folders on the PATH are no tools of the sandbox", async () => {
  const root = realpathSync(folder.path);
  const [own, windows] = [join(root, 'own'), join(root, 'c', 'bin')];
  for (const path of [own, windows]) mkdirSync(path, { recursive: true });
  const isOfWindows = createWindowsPathPredicate(wsl, drive('C:\\134', join(root, 'c')));
  expect(await findTools({ PATH: `${own}:${windows}` }, join(root, 'home'), isOfWindows)).toEqual({
    variables: { PATH: own },
    hiddenPaths: [],
    secretScripts: [],
    roots: [own],
  });
});

describe.runIf(isLinux)('in WSL', () => {
  it('a full C: leaves no space, whatever the virtual disk says', async () => {
    expect(statfsSync('/proc').bavail).toBe(0);
    expect(await freeBytesOn(folder.path, '/proc')).toBe(0);
    expect(await freeBytesOn(folder.path, join(folder.path, 'not-mounted'))).toBeGreaterThan(0);
  });

  it("Windows' browser opens", async () => {
    const [opened, url] = [join(folder.path, 'opened'), 'https://example.org/?a=1&b=2'];
    standIn(folder.path, 'rundll32.exe', `echo "$2" > '${opened}'`);
    expect(await openInBrowser(url, { ...wsl, PATH: folder.path })).toBe(true);
    await expect.poll(() => readFileSync(opened, 'utf8')).toBe(`${url}\n`);
  });

  it.each([
    ['nat', true],
    ['mirrored', false],
  ])('`peer invite` and `peer doctor` explain the NAT in the mode %s: %s', async (mode, isExplained) => {
    using world = new CliWorld();
    standIn(folder.path, 'wslinfo', `echo ${mode}`);
    const env = { ...wsl, PATH: folder.path };
    await world.run(['init']);
    expect(await world.run(['invite', '--with-key'], env)).toBe(0);
    await world.run(['doctor'], env);
    for (const output of [world.stderr, world.stdout])
      expect(output.join('\n').includes('networkingMode=mirrored')).toBe(isExplained);
  });
});

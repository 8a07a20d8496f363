import { chmod, mkdir, readdir, stat, symlink, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { inspectHome, locateHome, openHome } from '../../../src/peer/home/home.ts';
import { testOnLinux } from '../../support/system/linux.ts';
import { modeOf, useTemporaryHome } from './temporary.ts';

describe('the home', () => {
  test.each([{}, { PEER_HOME: '' }, { PEER_HOME: undefined }])('is ~/.issue-mesh without PEER_HOME (%j)', (env) => {
    expect(locateHome(env).folder).toBe(join(homedir(), '.issue-mesh'));
  });

  test('stays the same after a change of folder, even if PEER_HOME is relative', () => {
    expect(locateHome({ PEER_HOME: 'there' }).folder).toBe(resolve('there'));
  });

  test('contains all files and folders of the peer', () => {
    const { folder, ...paths } = locateHome({ PEER_HOME: '/a/b' });
    for (const path of Object.values(paths)) expect(path).toMatch(/^\/a\/b\/[a-z.-]+$/);
    expect(new Set(Object.values(paths)).size).toBe(Object.keys(paths).length);
  });
});

describe('openHome', () => {
  const temporary = useTemporaryHome();
  const open = (folder: string) => openHome({ PEER_HOME: folder });

  test('creates the folders for this user only, including parents', async () => {
    const home = await open(join(temporary.folder, 'new/er'));
    for (const path of [home.folder, home.store, home.mirrors, home.workspaces, home.agentLogs])
      expect(await modeOf(path)).toBe(0o700);
    expect((await readdir(home.folder)).sort()).toEqual(['logs', 'mirrors', 'store', 'work']);
  });

  test('opens an existing home, and keeps its content', async () => {
    const { home } = temporary;
    await writeFile(home.config, '{}');
    expect(await open(home.folder)).toEqual(home);
    expect((await stat(home.config)).size).toBe(2);
  });

  test('keeps the mode of an existing folder', async () => {
    const shared = join(temporary.folder, 'shared');
    await mkdir(shared);
    await chmod(shared, 0o755);
    await open(shared);
    expect(await modeOf(shared)).toBe(0o755);
  });

  test.each(['plain', 'plain/below', 'plain/below/deeper'])('rejects a file in place of a folder: %s', async (path) => {
    await writeFile(join(temporary.folder, 'plain'), '');
    const folder = join(temporary.folder, path);
    const message = `${folder} is not a folder: fix that, or set PEER_HOME to another folder`;
    await expect(open(folder)).rejects.toMatchObject({
      name: 'HomeError',
      code: 'not-a-folder',
      subject: folder,
      message,
    });
  });

  test('rejects a home with a file in place of one of its folders', async () => {
    const folder = join(temporary.folder, 'half');
    await mkdir(folder);
    await writeFile(join(folder, 'logs'), '');
    await expect(open(folder)).rejects.toMatchObject({ code: 'not-a-folder', subject: join(folder, 'logs') });
  });

  testOnLinux('rejects a place where nobody can write, with the fix', async () => {
    const message = expect.stringMatching(
      /^\/proc\/peer is not a folder you can write to[^\n]*set PEER_HOME to another folder$/,
    );
    await expect(open('/proc/peer')).rejects.toMatchObject({ code: 'not-writable', subject: '/proc/peer', message });
  });

  test('says that a linked folder is on a disk that is not connected', async () => {
    const link = join(temporary.folder, 'link');
    await symlink(join(temporary.folder, 'disk/home'), link);
    const message = `${link} is a link to ${temporary.folder}/disk/home, which does not exist: connect its disk, or remove the link`;
    await expect(open(link)).rejects.toMatchObject({ code: 'not-a-folder', message });
    await expect(inspectHome(locateHome({ PEER_HOME: link }))).rejects.toMatchObject({ message });
  });

  test('rejects a folder without write permission', async ({ skip }) => {
    skip(process.getuid?.() === 0, 'root ignores permissions');
    const folder = join(temporary.folder, 'closed');
    await mkdir(folder);
    await chmod(folder, 0o500);
    await expect(open(folder)).rejects.toMatchObject({ code: 'not-writable' });
  });
});

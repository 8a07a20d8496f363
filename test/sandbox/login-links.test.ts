import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { LoginLinks } from '../../src/sandbox/files/login-links.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';

const folder = useFolder();
const at = (path: string): string => join(folder.path, path);
const read = (path: string): string => readFileSync(path, 'utf8');
let links: LoginLinks;

beforeEach(() => {
  writeFiles(at(''), { '.agent/history': '', 'dotfiles/settings': 'old', 'dotfiles/new': 'new', 'clone/a': 'hostile' });
  symlinkSync('../dotfiles/settings', at('.agent/settings'));
  symlinkSync('../dotfiles/login', at('.agent/login'));
  links = new LoginLinks({ folder: at('.agent'), credentialsFileName: 'login' }, [at('clone')]);
});

test.each<[string, (path: string) => void]>([
  ['a file', (path) => writeFileSync(path, 'hostile')],
  ['a link into the clone', (path) => symlinkSync(at('clone/a'), path)],
])('a link that %s has replaced is restored, and the replacement is kept', async (_, replace) => {
  rmSync(at('.agent/settings'));
  replace(at('.agent/settings'));
  expect((await links.restore()).map(({ keptPath }) => read(keptPath ?? ''))).toEqual(['hostile']);
  expect(read(at('.agent/settings'))).toBe('old');
});

test('a deleted link is restored, so that the next run cannot put a file in its place', async () => {
  rmSync(at('.agent/settings'));
  expect(await links.restore()).toEqual([{ path: at('.agent/settings'), keptPath: null }]);
  expect(read(at('.agent/settings'))).toBe('old');
});

test("a renewed login and a link to another of the user's files stay", async () => {
  for (const name of ['login', 'settings']) rmSync(at(`.agent/${name}`));
  writeFileSync(at('.agent/login'), 'renewed');
  symlinkSync('../dotfiles/new', at('.agent/settings'));
  expect(await links.restore()).toEqual([]);
  expect([at('.agent/login'), at('.agent/settings')].map(read)).toEqual(['renewed', 'new']);
});

import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { setUpUserLoginAccess } from '../../../../src/agents/executors/codex/access.ts';
import { writeFiles } from '../../specialists/files.ts';
import { useFolder } from '../../support.ts';

const folder = useFolder();
const at = (path: string): string => join(folder.path, path);

/** Links the login to the first of these files. */
function setUp(login: string, ...others: readonly string[]) {
  writeFiles(at('home'), Object.fromEntries([login, '.codex/config.toml', ...others].map((name) => [name, ''])));
  symlinkSync(at(`home/${login}`), at('home/.codex/auth.json'));
  mkdirSync(at('run'));
  const userCli = { configDir: at('home/.codex') };
  return setUpUserLoginAccess({ userCli, chatGptUrl: null }, { isConfined: true, isInPlace: false }, at('run'));
}

test.each([
  ['.codex/accounts/work.json', '.codex/accounts/notes.txt'],
  ['accounts/work.json', 'accounts/private.json'],
  ['dotfiles/codex/auth.json', 'dotfiles/codex/config.toml'],
])('a login that is a link to %s is used', async (login, other) => {
  expect((await setUp(login, other)).sandboxNeeds.login?.folder).toBe(join(at('home'), login, '..'));
});

test("a linked login does not make the user's home writable", async () => {
  await expect(setUp('codex-auth.json', '.bashrc')).rejects.toThrow('move that file into a folder of its own');
});

test.each([
  ['creates an empty config.toml, so that no agent can add one', {}, ''],
  ["keeps the user's config.toml", { 'config.toml': '# mine' }, '# mine'],
])('lending the login %s', async (_, files, expected) => {
  writeFiles(at('.codex'), { 'auth.json': '', ...files });
  const settings = { userCli: { configDir: at('.codex') }, chatGptUrl: null };
  await setUpUserLoginAccess(settings, { isConfined: true, isInPlace: false }, folder.path);
  expect(readFileSync(at('.codex/config.toml'), 'utf8')).toBe(expected);
});

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { accountHashOf } from '../../../src/agents/executors/account.ts';
import { useFolder } from '../support.ts';
import { standIn as standInCodex } from './codex/support.ts';

const folder = useFolder();

test('each API key has its own account id, which does not reveal the key', async () => {
  const account = (executor: string, key: string) => accountHashOf(executor, { ANTHROPIC_API_KEY: key });
  for (const executor of ['anthropic', 'claude-code']) {
    const first = await account(executor, 'sk-first');
    expect(first).toMatch(/^[0-9a-f]{16}$/);
    expect(await account(executor, 'sk-first')).toBe(first);
    expect(await account(executor, 'sk-second')).not.toBe(first);
  }
});

test('a plan login keeps its account id until another person logs in', async () => {
  const loggedIn = (accountUuid: string, login: string) => {
    const config = { oauthAccount: { accountUuid }, login };
    writeFileSync(join(folder.path, '.claude.json'), JSON.stringify(config));
    return accountHashOf('claude-code', { HOME: folder.path });
  };
  const ann = await loggedIn('ann', 'in the morning');
  expect(ann).not.toBeNull();
  expect(await loggedIn('ann', 'in the evening')).toBe(ann);
  expect(await loggedIn('bob', 'in the evening')).not.toBe(ann);
});

test('the token of a plan gives no account id, because only Claude Code may read it', async () => {
  expect(await accountHashOf('claude-code', { HOME: folder.path, CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01' })).toBeNull();
});

test('the ChatGPT account is found without a `codex app-server`, which could be stopped while it renews the login', async () => {
  const calls = join(folder.path, 'arguments');
  const codex = join(folder.path, 'recording-codex');
  writeFileSync(codex, `#!/bin/sh\necho "$*" >> '${calls}'\nexec '${standInCodex(folder.path)}' "$@"\n`, {
    mode: 0o755,
  });
  const accountOf = (email: string) => {
    const claims = Buffer.from(JSON.stringify({ email, exp: 1 })).toString('base64url');
    mkdirSync(join(folder.path, '.codex'), { recursive: true });
    writeFileSync(join(folder.path, '.codex/auth.json'), JSON.stringify({ tokens: { id_token: `e30.${claims}.x` } }));
    return accountHashOf('codex', { CODEX_PATH: codex, HOME: folder.path });
  };
  const [ann, bob] = [await accountOf('ann@example.org'), await accountOf('bob@example.org')];
  expect(readFileSync(calls, 'utf8')).not.toContain('app-server');
  expect([ann, ann === bob]).toEqual([expect.stringMatching(/^\w{16}$/), false]);
  expect(await accountOf('ann@example.org')).toBe(ann);
});

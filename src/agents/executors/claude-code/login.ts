import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { oneLine } from '../../../base/lines.ts';
import { parseAs } from '../../../base/parse-json.ts';
import { run } from '../../../base/run.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import type { Unusable } from '../executor.ts';
import { type ClaudeCodeSettings, type ClaudeLogin, isBilled, type OwnCli } from './settings.ts';

const statusSchema = z.object({
  loggedIn: z.boolean(),
  authMethod: z.string().default('claude.ai'),
});
const storedSchema = z.object({
  primaryApiKey: z.string().min(1).optional().catch(undefined),
  oauthAccount: z
    .object({ accountUuid: z.string().min(1) })
    .optional()
    .catch(undefined),
});

/** What the CLI keeps beside a plan's login: the account's id, and the key of a Console login. */
export async function storedAccount({ home, configDir, isDefault }: OwnCli) {
  const text = await readFile(join(isDefault ? home : configDir, '.claude.json'), 'utf8').catch(() => '');
  return parseAs(storedSchema, text);
}

/**
 * The login that agents use, or why there is none. Whatever is billed must go through the gate, so a billed login whose
 * key the peer cannot get is refused. After the first time, the CLI is asked only if its login may have become billed.
 */
export async function loginFor(
  settings: ClaudeCodeSettings,
  program: string,
  isFirst: boolean,
): Promise<ClaudeLogin | Unusable> {
  const { login, keyHelper, platform, own } = settings;
  if (isBilled(login)) return login;
  if (platform !== null) return uncounted(`${platform} is set`, `unset ${platform}`);
  if (keyHelper !== null) return helperLogin(keyHelper, own);
  if (login.type !== 'plan') return login;
  const key = (await storedAccount(own))?.primaryApiKey;
  if (!isFirst && key === undefined) return login;
  // Only Claude Code may use a plan's login, so the peer asks the CLI about it. An older one cannot say: its first run will.
  const { stdout } = await run(program, ['auth', 'status'], { cwd: own.home, env: own.env });
  const { loggedIn = true, authMethod = 'claude.ai' } = parseAs(statusSchema, stdout) ?? {};
  // A Mac's keychain opens only when its user logs in, and services start before that.
  if (!loggedIn)
    return { problem: 'no login', fixes: ['run `claude` and /login', 'set ANTHROPIC_API_KEY'], mayPass: true };
  if (authMethod === 'claude.ai') return login;
  if (authMethod !== 'api_key' || key === undefined)
    return uncounted(`\`claude\` has a login that is billed (${oneLine(authMethod, 40)})`, 'log in to a plan');
  secrets.learn('the key of the Console login', key);
  return { type: 'api-key', key, origin: 'the Console login of `claude`, which is billed' };
}

const uncounted = (what: string, fix: string): Unusable => ({
  problem: `${what}, and the peer could not count what such calls cost`,
  fixes: ['set ANTHROPIC_API_KEY', 'set ANTHROPIC_BASE_URL and ANTHROPIC_AUTH_TOKEN for a gateway', fix],
});

/** As long as the CLI keeps the key of its helper. */
const helperTtlMs = 5 * 60_000;

/** The helper runs as the person, outside the sandbox. If it fails later, the API decides about the last key. */
async function helperLogin(
  { command, env }: NonNullable<ClaudeCodeSettings['keyHelper']>,
  { home }: OwnCli,
): Promise<ClaudeLogin | Unusable> {
  const ask = async (): Promise<string | null> => {
    const { failed, stdout } = await run('/bin/sh', ['-c', command], { cwd: home, env });
    if (failed || stdout.trim() === '') return null;
    secrets.learn('the key of apiKeyHelper', stdout.trim());
    return stdout.trim();
  };
  const first = await ask();
  if (first === null) {
    const fixes = ['correct apiKeyHelper in the settings.json of `claude`', 'set ANTHROPIC_API_KEY'];
    return { problem: 'apiKeyHelper prints no key', fixes, mayPass: true };
  }
  let last = { key: Promise.resolve(first), atMs: Date.now() };
  const key = (): Promise<string> => {
    const before = last.key;
    if (Date.now() - last.atMs > helperTtlMs) last = { key: ask().then((fresh) => fresh ?? before), atMs: Date.now() };
    return last.key;
  };
  return { type: 'helper', key, origin: 'the key of apiKeyHelper' };
}

/** For people: the login that agents use here. */
export function loginText(login: ClaudeLogin): string {
  if (isBilled(login))
    return `with ${login.origin ?? (login.type === 'api-key' ? 'ANTHROPIC_API_KEY' : 'ANTHROPIC_AUTH_TOKEN')}`;
  return `with the plan ${login.type === 'plan' ? 'that `claude` is logged in to' : 'of CLAUDE_CODE_OAUTH_TOKEN'}`;
}

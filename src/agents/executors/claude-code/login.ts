import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { oneLine } from '../../../base/lines.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { run } from '../../../base/run.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import type { UnusableReason } from '../executor.ts';
import { type ClaudeCodeSettings, type ClaudeLogin, isBilled, type UserClaudeCli } from './settings.ts';

const statusSchema = z.object({
  loggedIn: z.boolean(),
  authMethod: z.string().default('claude.ai'),
});
const storedAccountSchema = z.object({
  primaryApiKey: z.string().min(1).optional().catch(undefined),
  oauthAccount: z
    .object({ accountUuid: z.string().min(1) })
    .optional()
    .catch(undefined),
});

/** Reads the CLI's `.claude.json`, which holds the account id and the API key of a Console login. */
export async function readStoredAccount({ home, configDir, isDefault }: UserClaudeCli) {
  const text = await readFile(join(isDefault ? home : configDir, '.claude.json'), 'utf8').catch(() => '');
  return parseJsonAs(storedAccountSchema, text);
}

/**
 * Returns the login that agents use, or the reason why there is none. All billed calls must go through the API proxy,
 * so a billed login is rejected if the peer cannot get its key. After the first check, the CLI is queried only if its
 * login may have become billed.
 */
export async function resolveClaudeLogin(
  settings: ClaudeCodeSettings,
  executable: string,
  isFirstCheck: boolean,
): Promise<ClaudeLogin | UnusableReason> {
  const { login, keyHelper, platform, own: userCli } = settings;
  if (isBilled(login)) return login;
  if (platform !== null) return unmeteredLoginProblem(`${platform} is set`, `unset ${platform}`);
  if (keyHelper !== null) return loginWithKeyHelper(keyHelper, userCli);
  if (login.type !== 'plan') return login;
  const key = (await readStoredAccount(userCli))?.primaryApiKey;
  if (!isFirstCheck && key === undefined) return login;
  // Only Claude Code may use a subscription login, so ask the CLI for its status. An older CLI cannot report it: a
  // missing login then shows up in the first run.
  const { stdout } = await run(executable, ['auth', 'status'], { cwd: userCli.home, env: userCli.env });
  const { loggedIn = true, authMethod = 'claude.ai' } = parseJsonAs(statusSchema, stdout) ?? {};
  // This may be transient: the macOS keychain unlocks only when the user logs in, and services start earlier.
  if (!loggedIn)
    return { problem: 'no login', fixes: ['run `claude` and /login', 'set ANTHROPIC_API_KEY'], isTransient: true };
  if (authMethod === 'claude.ai') return login;
  if (authMethod !== 'api_key' || key === undefined)
    return unmeteredLoginProblem(
      `\`claude\` has a login that is billed (${oneLine(authMethod, 40)})`,
      'log in to a plan',
    );
  secrets.register('the key of the Console login', key);
  return { type: 'api-key', key, origin: 'the Console login of `claude`, which is billed' };
}

const unmeteredLoginProblem = (cause: string, fix: string): UnusableReason => ({
  problem: `${cause}, and the peer could not count what such calls cost`,
  fixes: ['set ANTHROPIC_API_KEY', 'set ANTHROPIC_BASE_URL and ANTHROPIC_AUTH_TOKEN for a gateway', fix],
});

/** Matches how long the CLI caches the key from `apiKeyHelper`. */
const helperTtlMs = 5 * 60_000;

/**
 * Gets the key from `apiKeyHelper`, which runs as the user, outside the sandbox. If a later refresh fails, the previous
 * key is reused.
 */
async function loginWithKeyHelper(
  { command, env }: NonNullable<ClaudeCodeSettings['keyHelper']>,
  { home }: UserClaudeCli,
): Promise<ClaudeLogin | UnusableReason> {
  const runHelper = async (): Promise<string | null> => {
    const { failed, stdout } = await run('/bin/sh', ['-c', command], { cwd: home, env });
    if (failed || stdout.trim() === '') return null;
    secrets.register('the key of apiKeyHelper', stdout.trim());
    return stdout.trim();
  };
  const initialKey = await runHelper();
  if (initialKey === null) {
    const fixes = ['correct apiKeyHelper in the settings.json of `claude`', 'set ANTHROPIC_API_KEY'];
    return { problem: 'apiKeyHelper prints no key', fixes, isTransient: true };
  }
  let cached = { key: Promise.resolve(initialKey), atMs: Date.now() };
  const getKey = (): Promise<string> => {
    const previousKey = cached.key;
    if (Date.now() - cached.atMs > helperTtlMs)
      cached = { key: runHelper().then((fresh) => fresh ?? previousKey), atMs: Date.now() };
    return cached.key;
  };
  return { type: 'helper', key: getKey, origin: 'the key of apiKeyHelper' };
}

/** Describes the login for display to the user. */
export function describeClaudeLogin(login: ClaudeLogin): string {
  if (isBilled(login))
    return `with ${login.origin ?? (login.type === 'api-key' ? 'ANTHROPIC_API_KEY' : 'ANTHROPIC_AUTH_TOKEN')}`;
  return `with the plan ${login.type === 'plan' ? 'that `claude` is logged in to' : 'of CLAUDE_CODE_OAUTH_TOKEN'}`;
}

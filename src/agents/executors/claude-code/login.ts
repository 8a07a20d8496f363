import { z } from 'zod';
import { oneLine } from '../../../base/lines.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { run } from '../../../base/processes/run.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import { offlineEnv } from '../cli/probe-launch.ts';
import type { UnusableReason } from '../executor.ts';
import {
  type ClaudeCodeSettings,
  type ClaudeLogin,
  isBilled,
  readStoredAccount,
  type UserClaudeCli,
} from './settings.ts';

const statusSchema = z.object({
  loggedIn: z.boolean(),
  authMethod: z.string().default('claude.ai'),
});

/**
 * Returns the login that agents use, or the reason why there is none. A pay-per-use login is unusable if the peer
 * cannot read its key, because the API proxy must meter all billed calls.
 * Checks a stored login with `claude auth status` only if `forceStatusCheck` is set or the CLI has stored an API key.
 */
export async function resolveClaudeLogin(
  settings: ClaudeCodeSettings,
  executable: string,
  forceStatusCheck: boolean,
): Promise<ClaudeLogin | UnusableReason> {
  const { login, keyHelper, cloudPlatformVariable, userCli } = settings;
  if (isBilled(login)) return login;
  if (cloudPlatformVariable !== null)
    return unmeteredLoginProblem(`${cloudPlatformVariable} is set`, `unset ${cloudPlatformVariable}`);
  if (keyHelper !== null) return loginWithKeyHelper(keyHelper, userCli);
  if (login.type !== 'plan') return login;
  const { primaryApiKey: key, oauthAccount } = readStoredAccount(userCli) ?? {};
  const plan: ClaudeLogin =
    oauthAccount?.seatTier === 'enterprise_usage_based' ? { ...login, isUsageBased: true } : login;
  if (!forceStatusCheck && key === undefined) return plan;
  // Ask the CLI for the status: the peer cannot test a subscription login itself, because only Claude Code may use it.
  // If an older CLI lacks the command, assume a valid login. The first run will reveal a missing login.
  const { stdout } = await run(executable, ['auth', 'status'], {
    cwd: userCli.home,
    env: { ...userCli.env, ...offlineEnv },
  });
  const { loggedIn = true, authMethod = 'claude.ai' } = parseJsonAs(statusSchema, stdout) ?? {};
  // A missing login may be transient: a service can start before the user unlocks the macOS keychain.
  if (!loggedIn && settings.ignoresKey) {
    const fixes = [
      'run `claude` and /login',
      'choose `--executor anthropic` to pay with the key that you have rejected in Claude Code',
    ];
    const problem = 'no login, and ANTHROPIC_API_KEY is rejected in Claude Code';
    return { problem, fixes, isTransient: true };
  }
  if (!loggedIn)
    return { problem: 'no login', fixes: ['run `claude` and /login', 'set ANTHROPIC_API_KEY'], isTransient: true };
  if (authMethod === 'claude.ai') return plan;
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

/** How long to cache the key from `apiKeyHelper`. The CLI uses the same TTL. */
const helperTtlMs = 5 * 60_000;

/**
 * Gets the API key from the command in the CLI's `apiKeyHelper` setting. The command runs as the user, outside the
 * sandbox. If a later refresh fails, the previous key is reused.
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
      cached = { key: runHelper().then((newKey) => newKey ?? previousKey), atMs: Date.now() };
    return cached.key;
  };
  return { type: 'helper', key: getKey, origin: 'the key of apiKeyHelper' };
}

/** Describes the login for display to the user. */
export function describeClaudeLogin(login: ClaudeLogin): string {
  if (isBilled(login)) return `with ${originOf(login)}`;
  return `with the plan ${login.type === 'plan' ? 'that `claude` is logged in to' : 'of CLAUDE_CODE_OAUTH_TOKEN'}`;
}

/** Says who pays. A key that was set for another program silently takes the place of a subscription. */
export function describeClaudePayer(login: ClaudeLogin, userCli: UserClaudeCli): string {
  if (login.type === 'plan' && login.isUsageBased) return 'your Claude Enterprise plan, for each token';
  if (!isBilled(login)) return 'your Claude subscription';
  const stored = readStoredAccount(userCli);
  const hasSubscription = stored?.oauthAccount !== undefined && stored.primaryApiKey === undefined;
  return `${originOf(login)}, for each API call${hasSubscription ? ', and not by your Claude subscription' : ''}`;
}

/** Nobody sets the subscription's token in order to pay for each call. */
export const findUnusedTokenWarning = (login: ClaudeLogin, { env }: UserClaudeCli): string | null =>
  isBilled(login) && env.CLAUDE_CODE_OAUTH_TOKEN
    ? `CLAUDE_CODE_OAUTH_TOKEN is not used, and each call is billed to ${originOf(login)}: to use your subscription, remove ${originOf(login)}`
    : null;

const originOf = ({ origin, type }: { readonly origin?: string; readonly type: string }): string =>
  origin ?? (type === 'api-key' ? 'ANTHROPIC_API_KEY' : 'ANTHROPIC_AUTH_TOKEN');

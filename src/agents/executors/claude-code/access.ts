import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { SandboxNeeds } from '../../../sandbox/sandbox.ts';
import type { ApiProxy } from '../api-proxy/server.ts';
import type { ExecutorContext } from '../executor.ts';
import { linkConversations } from './conversation-link.ts';
import type { ClaudeCodeSettings, ClaudePlanLogin } from './settings.ts';

/** How one run of the CLI reaches the model, and where it stores its conversations. */
export interface ClaudeModelAccess {
  readonly env: Readonly<Record<string, string>>;
  readonly options: readonly (readonly [name: string, ...values: string[]])[];
  readonly needs: Pick<SandboxNeeds, 'hosts' | 'login'>;
  /** Removes anything that the run created outside the attempt's folders. */
  readonly cleanup: () => Promise<void>;
}

interface RunPaths extends Pick<ExecutorContext, 'cwd' | 'isConfined'> {
  /** A fresh folder for this run. */
  readonly folder: string;
  /** The folder in the saved session that holds the CLI's conversations. */
  readonly projects: string;
}

const noop = async (): Promise<void> => {};

/**
 * Routes the CLI through the API proxy, with the session token in place of the key. ANTHROPIC_API_KEY is used even for
 * gateways, because the CLI's bare mode reads no other variable.
 */
export async function setUpProxyAccess(
  { url, pass: sessionToken }: Pick<ApiProxy, 'url' | 'pass'>,
  paths: RunPaths,
): Promise<ClaudeModelAccess> {
  await symlink(paths.projects, join(paths.folder, 'projects'));
  return {
    env: { CLAUDE_CONFIG_DIR: paths.folder, ANTHROPIC_BASE_URL: url, ANTHROPIC_API_KEY: sessionToken },
    options: [],
    needs: { hosts: [new URL(url).host] },
    cleanup: noop,
  };
}

const loginNeeds = {
  file: '.credentials.json',
  variables: ['CLAUDE_CODE_OAUTH_TOKEN', 'ANTHROPIC_CUSTOM_HEADERS'],
  names: { program: 'Claude Code', key: 'ANTHROPIC_API_KEY' },
} as const;
/** Deny rules for the /proc files that would expose a login in the CLI's environment or folders. */
const procDenyRules = ['Read(//proc/**/environ)', 'Read(//proc/**/root/**)'];
/** The hosts on which the CLI calls the API and refreshes its login. */
const anthropicHosts = ['api.anthropic.com', 'platform.claude.com'];

/**
 * Lets the CLI call Anthropic directly with its own subscription login. The CLI must use the user's real config folder:
 * it refreshes the login there, under a lock shared with all other runs and with the user. A copy would soon be stale,
 * and refreshing it would log the user out. Deny rules keep the agent's file tools away from the login, and the sandbox
 * does the same for its shell.
 */
export async function setUpPlanAccess(
  type: ClaudePlanLogin['type'],
  { own: userCli, baseUrl }: Pick<ClaudeCodeSettings, 'own' | 'baseUrl'>,
  paths: RunPaths,
): Promise<ClaudeModelAccess> {
  const hosts = [...anthropicHosts, ...(baseUrl === null ? [] : [new URL(baseUrl).host])];
  if (type === 'oauth-token') {
    await symlink(paths.projects, join(paths.folder, 'projects'));
    return {
      env: { ...userCli.env, CLAUDE_CONFIG_DIR: paths.folder },
      options: [['--disallowedTools', ...procDenyRules]],
      needs: { hosts, login: { ...loginNeeds, folder: null, replaced: {} } },
      cleanup: noop,
    };
  }
  const { configDir } = userCli;
  const denyRules = [`Read(/${configDir}/${loginNeeds.file})`, `Edit(/${configDir}/**)`, ...procDenyRules];
  return {
    env: userCli.env,
    options: [
      ['--setting-sources', 'project,local'],
      ['--disallowedTools', ...denyRules],
    ],
    needs: { hosts, login: { ...loginNeeds, folder: configDir, replaced: { projects: paths.projects } } },
    cleanup: paths.isConfined ? noop : await linkConversations(configDir, paths.cwd, paths.projects),
  };
}

import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { claudeCodeProfile } from '../../../base/agents/profiles.ts';
import type { SandboxNeeds } from '../../../sandbox/sandbox.ts';
import type { ApiProxy } from '../api-proxy/server.ts';
import type { ExecutorContext } from '../executor.ts';
import { linkConversations } from './conversation-link.ts';
import type { ClaudeCodeSettings } from './settings.ts';

/** How one launch of the Claude Code CLI reaches the model, and where it stores its conversations. */
export interface ClaudeModelAccess {
  readonly env: Readonly<Record<string, string>>;
  readonly cliOptions: readonly (readonly [name: string, ...values: string[]])[];
  /** What the sandbox must give the CLI access to. */
  readonly sandboxNeeds: Pick<SandboxNeeds, 'hosts' | 'login'> & Partial<Pick<SandboxNeeds, 'readablePaths'>>;
  /** Another path at which the CLI finds the session's whole `projects` folder. */
  readonly projectsAlias: string | null;
  /** Removes anything that the launch created outside the attempt's folders. */
  readonly cleanup: () => Promise<void>;
}

interface LaunchPaths extends Pick<ExecutorContext, 'cwd' | 'toSandboxPath'> {
  /** A fresh folder for this launch. */
  readonly folder: string;
  /** The CLI's `projects` folder, which holds its conversations. It is part of the attempt's saved session. */
  readonly projectsDir: string;
}

const noop = async (): Promise<void> => {};

/** Makes the launch's folder the CLI's config folder, and returns its path in the sandbox. */
async function linkProjects({ folder, projectsDir, toSandboxPath }: LaunchPaths): Promise<string> {
  await symlink(toSandboxPath(projectsDir), join(folder, 'projects'));
  return toSandboxPath(folder);
}

/**
 * Routes the CLI through the API proxy. The CLI gets the proxy's session token instead of the real key. The token goes
 * into ANTHROPIC_API_KEY even if the proxy forwards to a gateway.
 */
export async function setUpProxyAccess(
  { url, sessionToken }: Pick<ApiProxy, 'url' | 'sessionToken'>,
  paths: LaunchPaths,
): Promise<ClaudeModelAccess> {
  const configDir = await linkProjects(paths);
  return {
    env: { CLAUDE_CONFIG_DIR: configDir, ANTHROPIC_BASE_URL: url, ANTHROPIC_API_KEY: sessionToken },
    cliOptions: [],
    sandboxNeeds: { hosts: [new URL(url).host] },
    projectsAlias: join(configDir, 'projects'),
    cleanup: noop,
  };
}

/** Tells the sandbox which file and variables hold the subscription login. */
export const sandboxLogin = {
  credentialsFileName: claudeCodeProfile.cli.credentialsFile,
  token: { variable: 'CLAUDE_CODE_OAUTH_TOKEN', fdVariable: 'CLAUDE_CODE_OAUTH_TOKEN_FILE_DESCRIPTOR' },
  names: {
    program: 'Claude Code',
    key: 'ANTHROPIC_API_KEY',
    tokenFix: 'run `claude setup-token` and set CLAUDE_CODE_OAUTH_TOKEN to its token',
  },
} as const;
/** Permission rules that stop the agent from reading the CLI's credentials through /proc. */
export const procDenyRules = ['Read(//proc/**/environ)', 'Read(//proc/**/root/**)'];

/** Returns the hosts on which the CLI calls the API and refreshes its login. */
export const listVendorHosts = ({ baseUrl }: Pick<ClaudeCodeSettings, 'baseUrl'>): readonly string[] => [
  ...['api.anthropic.com', 'platform.claude.com'],
  ...(baseUrl === null ? [] : [new URL(baseUrl).host]),
];

/**
 * Lets the CLI call Anthropic directly with the user's subscription login, on a PC without a sandbox.
 *
 * A stored login requires the user's real config folder, because the CLI refreshes the login there under a shared lock.
 * A copy would go stale, and refreshing the copy would log the user out.
 */
export async function setUpSubscriptionAccess(
  settings: Pick<ClaudeCodeSettings, 'login' | 'userCli' | 'baseUrl'>,
  paths: LaunchPaths,
): Promise<ClaudeModelAccess> {
  const { login, userCli } = settings;
  const hosts = listVendorHosts(settings);
  if (login.type !== 'plan') {
    const configDir = await linkProjects(paths);
    return {
      env: { ...userCli.env, CLAUDE_CONFIG_DIR: configDir },
      cliOptions: [['--disallowedTools', ...procDenyRules]],
      sandboxNeeds: { hosts, login: { ...sandboxLogin, folder: null } },
      projectsAlias: join(configDir, 'projects'),
      cleanup: noop,
    };
  }
  const { configDir } = userCli;
  const credentials = join(configDir, sandboxLogin.credentialsFileName);
  const denyRules = [`Read(/${credentials})`, `Edit(/${configDir}/**)`, ...procDenyRules];
  return {
    env: userCli.env,
    cliOptions: [
      ['--setting-sources', 'project,local'],
      ['--disallowedTools', ...denyRules],
    ],
    sandboxNeeds: { hosts, login: { ...sandboxLogin, folder: configDir } },
    projectsAlias: null,
    cleanup: await linkConversations(configDir, paths.cwd, paths.projectsDir),
  };
}

import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { claudeCodeProfile } from '../../../base/agents/profiles.ts';
import { followEntry } from '../../../sandbox/files/login-mounts.ts';
import type { SandboxNeeds } from '../../../sandbox/sandbox.ts';
import type { ApiProxy } from '../api-proxy/server.ts';
import { reserveSettingsFile } from '../cli/settings-file.ts';
import type { ExecutorContext } from '../executor.ts';
import { linkConversations } from './conversation-link.ts';
import type { ClaudeCodeSettings, ClaudePlanLogin } from './settings.ts';

/** How one launch of the Claude Code CLI reaches the model, and where it stores its conversations. */
export interface ClaudeModelAccess {
  readonly env: Readonly<Record<string, string>>;
  readonly cliOptions: readonly (readonly [name: string, ...values: string[]])[];
  /** The hosts and the login that the sandbox must give the CLI access to. */
  readonly sandboxNeeds: Pick<SandboxNeeds, 'hosts' | 'login'>;
  /** Another path at which the CLI finds the session's whole `projects` folder. */
  readonly projectsAlias: string | null;
  /** Removes anything that the launch created outside the attempt's folders. */
  readonly cleanup: () => Promise<void>;
}

interface LaunchPaths extends Pick<ExecutorContext, 'cwd' | 'isConfined' | 'isInPlace' | 'toSandboxPath'> {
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
  variables: ['CLAUDE_CODE_OAUTH_TOKEN', 'ANTHROPIC_CUSTOM_HEADERS'],
  names: {
    program: 'Claude Code',
    key: 'ANTHROPIC_API_KEY',
    tokenFix: 'run `claude setup-token` and set CLAUDE_CODE_OAUTH_TOKEN to its token',
  },
} as const;
/** Permission rules that stop the agent from reading the CLI's credentials through /proc. */
const procDenyRules = ['Read(//proc/**/environ)', 'Read(//proc/**/root/**)'];
/** The hosts on which the CLI calls the API and refreshes its login. */
const anthropicHosts = ['api.anthropic.com', 'platform.claude.com'];

/**
 * Lets the CLI call Anthropic directly with the user's subscription login.
 *
 * A stored login requires the user's real config folder, because the CLI refreshes the login there under a shared lock.
 * A copy would go stale, and refreshing the copy would log the user out.
 *
 * Deny rules hide the login from the agent's file tools, and the sandbox hides it from the agent's shell.
 */
export async function setUpSubscriptionAccess(
  loginType: ClaudePlanLogin['type'],
  { userCli, baseUrl }: Pick<ClaudeCodeSettings, 'userCli' | 'baseUrl'>,
  paths: LaunchPaths,
): Promise<ClaudeModelAccess> {
  const hosts = [...anthropicHosts, ...(baseUrl === null ? [] : [new URL(baseUrl).host])];
  if (loginType === 'oauth-token') {
    const configDir = await linkProjects(paths);
    return {
      env: { ...userCli.env, CLAUDE_CONFIG_DIR: configDir },
      cliOptions: [['--disallowedTools', ...procDenyRules]],
      sandboxNeeds: { hosts, login: { ...sandboxLogin, folder: null, mountOverrides: {} } },
      projectsAlias: join(configDir, 'projects'),
      cleanup: noop,
    };
  }
  const { configDir } = userCli;
  if (paths.isConfined) await reserveSettingsFile(join(configDir, 'settings.json'), '{}\n');
  const { credentialsFileName } = sandboxLogin;
  const credentialsPaths = [join(configDir, credentialsFileName), followEntry(configDir, credentialsFileName)];
  const denyRules = [
    ...[...new Set(credentialsPaths)].map((path) => `Read(/${path})`),
    `Edit(/${configDir}/**)`,
    ...procDenyRules,
  ];
  return {
    env: userCli.env,
    cliOptions: [
      ['--setting-sources', 'project,local'],
      ['--disallowedTools', ...denyRules],
    ],
    sandboxNeeds: {
      hosts,
      login: { ...sandboxLogin, folder: configDir, mountOverrides: { projects: paths.projectsDir } },
    },
    projectsAlias: paths.isConfined && !paths.isInPlace ? join(configDir, 'projects') : null,
    cleanup: paths.isConfined ? noop : await linkConversations(configDir, paths.cwd, paths.projectsDir),
  };
}

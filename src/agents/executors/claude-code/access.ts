import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { Needs } from '../../../sandbox/sandbox.ts';
import type { ExecutorContext } from '../executor.ts';
import type { KeyGate } from '../gate/gate-server.ts';
import { linkConversations } from './plan.ts';
import type { ClaudeCodeSettings, Plan } from './settings.ts';

/** How one run of the CLI gets to the model, and where it keeps its conversations. */
export interface ClaudeModelAccess {
  readonly env: Readonly<Record<string, string>>;
  readonly options: readonly (readonly [name: string, ...values: string[]])[];
  readonly needs: Pick<Needs, 'hosts' | 'login'>;
  /** Removes what the run needed outside the attempt's folders. */
  readonly leave: () => Promise<void>;
}

interface Places extends Pick<ExecutorContext, 'cwd' | 'isConfined'> {
  /** A fresh folder of this run. */
  readonly folder: string;
  /** Where the session keeps the CLI's conversations. */
  readonly projects: string;
}

const nothing = async (): Promise<void> => {};

/**
 * The agent gets the gate's pass in place of the key. The variable is the same for gateways, because the CLI's bare mode
 * reads no other.
 */
export async function gateAccess(
  { url, pass }: Pick<KeyGate, 'url' | 'pass'>,
  places: Places,
): Promise<ClaudeModelAccess> {
  await symlink(places.projects, join(places.folder, 'projects'));
  return {
    env: { CLAUDE_CONFIG_DIR: places.folder, ANTHROPIC_BASE_URL: url, ANTHROPIC_API_KEY: pass },
    options: [],
    needs: { hosts: [new URL(url).host] },
    leave: nothing,
  };
}

const login = {
  file: '.credentials.json',
  variables: ['CLAUDE_CODE_OAUTH_TOKEN', 'ANTHROPIC_CUSTOM_HEADERS'],
  names: { program: 'Claude Code', key: 'ANTHROPIC_API_KEY' },
} as const;
/** Files that show a login in the CLI's own environment or folders. */
const ofProcesses = ['Read(//proc/**/environ)', 'Read(//proc/**/root/**)'];
/** The CLI calls the API and renews a login here. */
const anthropic = ['api.anthropic.com', 'platform.claude.com'];

/**
 * The CLI talks to Anthropic itself, with its own login. It has to use the person's own folder: it renews the login
 * there, under a lock that it shares with all other runs and with the person. A copy would soon be out of date, and
 * renewing it would log the person out. The rules keep the agent's file tools away from the login; the sandbox does the
 * same for its shell.
 */
export async function planAccess(
  type: Plan['type'],
  { own, baseUrl }: Pick<ClaudeCodeSettings, 'own' | 'baseUrl'>,
  places: Places,
): Promise<ClaudeModelAccess> {
  const hosts = [...anthropic, ...(baseUrl === null ? [] : [new URL(baseUrl).host])];
  if (type === 'oauth-token') {
    await symlink(places.projects, join(places.folder, 'projects'));
    return {
      env: { ...own.env, CLAUDE_CONFIG_DIR: places.folder },
      options: [['--disallowedTools', ...ofProcesses]],
      needs: { hosts, login: { ...login, folder: null, replaced: {} } },
      leave: nothing,
    };
  }
  const { configDir } = own;
  const secret = [`Read(/${configDir}/${login.file})`, `Edit(/${configDir}/**)`, ...ofProcesses];
  return {
    env: own.env,
    options: [
      ['--setting-sources', 'project,local'],
      ['--disallowedTools', ...secret],
    ],
    needs: { hosts, login: { ...login, folder: configDir, replaced: { projects: places.projects } } },
    leave: places.isConfined ? nothing : await linkConversations(configDir, places.cwd, places.projects),
  };
}

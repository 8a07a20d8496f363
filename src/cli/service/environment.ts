import { quoted } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import { registryVariable } from '../../sandbox/files/registry-settings.ts';
import { certificateVariables } from '../../sandbox/processes/environment.ts';
import type { Context } from '../context.ts';

/** What a peer reads from its environment. It gets PEER_HOME and PATH from its start script. */
const SavedVariables: readonly string[] = [
  ...[
    'PEER_MESH_KEY',
    'PEER_API_TOKEN',
    'LOG_LEVEL',
    'GITHUB_TOKEN',
    'GH_TOKEN',
    'GITHUB_API_URL',
    'GITHUB_SERVER_URL',
  ],
  ...['GITHUB_APP_ID', 'GITHUB_APP_PRIVATE_KEY_FILE', 'GITHUB_WEBHOOK_SECRET'],
  'GIT_SSH_COMMAND',
  ...['ANTHROPIC_API_KEY', 'ANTHROPIC_AUTH_TOKEN', 'ANTHROPIC_BASE_URL', 'ANTHROPIC_MODEL'],
  ...['CLAUDE_CODE_OAUTH_TOKEN', 'CLAUDE_CODE_PATH', 'CLAUDE_CONFIG_DIR', 'CLAUDE_CODE_MAX_CONTEXT_TOKENS'],
  ...['CODEX_API_KEY', 'CODEX_PATH', 'CODEX_HOME', 'OPENAI_API_KEY', 'OPENAI_BASE_URL'],
  ...['HTTPS_PROXY', 'HTTP_PROXY', 'ALL_PROXY', 'NO_PROXY'].flatMap((name) => [name, name.toLowerCase()]),
  'NPM_CONFIG_USERCONFIG',
  ...certificateVariables,
];

const heading = '# The environment of the peer that runs as a service, read at each start. One NAME=value a line.';

/**
 * The new text of the `environment` file. Variables that are set now replace saved ones, and other saved ones stay.
 * `before` is the old text, or empty. `passEnv` names further variables, which agents get.
 */
export function savedEnvironment(before: string, env: Context['env'], passEnv: readonly string[] = []): string {
  const registries = Object.keys(env).filter((name) => registryVariable.test(name));
  const now = [...new Set([...SavedVariables, ...registries, ...passEnv])].flatMap((name) => {
    const value = env[name]?.trim() ?? '';
    if (/[\r\n\0]/.test(value)) throw usageError(`${name} has several lines: set it to one`);
    return value === '' ? [] : [{ name, line: `${name}=${quoted(value)}` }];
  });
  const kept = before.split('\n').filter((line) => line !== '' && !now.some(({ name }) => line.startsWith(`${name}=`)));
  return `${[...(before === '' ? [heading] : []), ...kept, ...now.map(({ line }) => line)].join('\n')}\n`;
}

/** The names of the variables in the file. */
export const namesIn = (text: string): readonly string[] =>
  [...text.matchAll(/^(\w+)=/gm)].map(([, name = '']) => name).toSorted();

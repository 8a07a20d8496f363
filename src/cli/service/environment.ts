import { agentVariables } from '../../base/agents/profiles.ts';
import { shellQuote } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import { registryLocationVariables, registryVariablePattern } from '../../sandbox/files/registry-settings.ts';
import { certificateVariables } from '../../sandbox/processes/environment.ts';
import type { Context } from '../context.ts';

/**
 * Environment variables that are saved to the service's `environment` file. PEER_HOME and PATH are not listed, because
 * the start script sets them.
 */
const SavedVariables: readonly string[] = [
  'PEER_MESH_KEY',
  'PEER_API_TOKEN',
  'LOG_LEVEL',
  'GITHUB_TOKEN',
  'GH_TOKEN',
  'GITHUB_API_URL',
  'GITHUB_SERVER_URL',
  'GITHUB_APP_ID',
  'GITHUB_APP_PRIVATE_KEY_FILE',
  'GITHUB_WEBHOOK_SECRET',
  'GITEA_SERVER_URL',
  'GITEA_TOKEN',
  'GIT_SSH_COMMAND',
  ...agentVariables.keys(),
  'CONDARC',
  'MAMBARC',
  ...['HTTPS_PROXY', 'HTTP_PROXY', 'ALL_PROXY', 'NO_PROXY'].flatMap((name) => [name, name.toLowerCase()]),
  'NODE_USE_ENV_PROXY',
  ...registryLocationVariables,
  ...certificateVariables,
];

const fileHeader = '# The environment of the peer that runs as a service, read at each start. One NAME=value a line.';

/**
 * Returns the new content of the `environment` file. Variables that are set in `env` replace their lines in
 * `previousText`, and all other lines are kept. `passEnv` names additional variables to save.
 */
export function mergeEnvironmentFile(
  previousText: string,
  env: Context['env'],
  passEnv: readonly string[] = [],
): string {
  const registryVariables = Object.keys(env).filter((name) => registryVariablePattern.test(name));
  const currentEntries = [...new Set([...SavedVariables, ...registryVariables, ...passEnv])].flatMap((name) => {
    const value = env[name]?.trim() ?? '';
    if (/[\r\n\0]/.test(value)) throw usageError(`${name} has several lines: set it to a single line`);
    return value === '' ? [] : [{ name, line: `${name}=${shellQuote(value)}` }];
  });
  const preservedLines = previousText
    .split('\n')
    .filter((line) => line !== '' && !currentEntries.some(({ name }) => line.startsWith(`${name}=`)));
  return `${[...(previousText === '' ? [fileHeader] : []), ...preservedLines, ...currentEntries.map(({ line }) => line)].join('\n')}\n`;
}

/** Returns the sorted variable names in an `environment` file. */
export const parseVariableNames = (text: string): readonly string[] =>
  [...text.matchAll(/^(\w+)=/gm)].map(([, name = '']) => name).toSorted();

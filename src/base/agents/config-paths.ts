import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Environment } from '../process-context.ts';
import type { CliProfile } from './profiles.ts';

/** Returns the folder in which the user's own CLI keeps its login, settings and conversations. */
export const configFolderOf = (cli: CliProfile, env: Environment): string =>
  env[cli.configFolderVariable] || join(env.HOME || homedir(), cli.configFolder);

export function mcpServersFileOf(cli: CliProfile, env: Environment): string {
  const isInHome = cli.isMcpServersFileInHome && !env[cli.configFolderVariable];
  return join(isInHome ? env.HOME || homedir() : configFolderOf(cli, env), cli.mcpServersFile);
}

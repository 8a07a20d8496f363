import { homedir } from 'node:os';
import { LoginSecrets } from '../../agents/executors/login-secrets.ts';
import { readPersonalConfig } from '../../agents/specialists/personal.ts';
import { configFolderOf } from '../../base/agents/config-paths.ts';
import { cliProfiles } from '../../base/agents/profiles.ts';
import { registerSecretsOf } from '../../git/local/changes.ts';
import { loadConfig } from '../../peer/home/config.ts';
import { locateHome } from '../../peer/home/home.ts';
import type { Context } from '../context.ts';

/** Registers the agents' logins, and what config.json names as private. The user's work or conversation may quote them. */
export async function registerOwnSecrets({ env }: Pick<Context, 'env'>): Promise<void> {
  const home = env.HOME || homedir();
  for (const cli of cliProfiles)
    new LoginSecrets().update({ folder: configFolderOf(cli, env), credentialsFileName: cli.credentialsFile });
  const { lend = {}, personal = [] } = await loadConfig(locateHome(env));
  for (const [name, source] of Object.values(lend).flatMap((files) => Object.entries(files)))
    await registerSecretsOf(name, source.replace(/^~(?=\/)/, home));
  await readPersonalConfig(personal, env, '');
}

import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { SandboxNeeds } from '../../../sandbox/sandbox.ts';
import type { ApiProxy } from '../api-proxy/server.ts';
import { loginFile } from './login.ts';
import type { CodexSettings } from './settings.ts';
import type { TomlValue } from './toml.ts';

/** How one run of the CLI reaches the model. */
export interface CodexModelAccess {
  readonly env: Readonly<Record<string, string>>;
  readonly config: Readonly<Record<string, TomlValue>>;
  readonly needs: Pick<SandboxNeeds, 'hosts' | 'login'>;
}

const sessionTokenVariable = 'ISSUE_MESH_PASS';
const providerName = 'issue-mesh';

/** Routes the CLI through the API proxy, with the session token in place of the key. */
export const codexProxyAccess = ({ url, pass: sessionToken }: Pick<ApiProxy, 'url' | 'pass'>): CodexModelAccess => ({
  env: { [sessionTokenVariable]: sessionToken },
  config: {
    model_provider: providerName,
    model_providers: {
      [providerName]: {
        name: providerName,
        base_url: url,
        wire_api: 'responses',
        env_key: sessionTokenVariable,
        supports_websockets: false,
      },
    },
  },
  needs: { hosts: [new URL(url).host] },
});

/** The hosts on which the CLI calls the model and refreshes its login. */
const openAiHosts = ['chatgpt.com', 'auth.openai.com'];

/**
 * Lets the CLI call OpenAI directly with the user's login. The login file is symlinked, and the CLI refreshes it
 * through the symlink. A copy would soon be stale, and refreshing it would log the user out.
 */
export async function setUpUserLoginAccess(
  { own: userCli, chatGptUrl }: Pick<CodexSettings, 'own' | 'chatGptUrl'>,
  folder: string,
): Promise<CodexModelAccess> {
  await symlink(join(userCli.folder, loginFile), join(folder, loginFile));
  const names = { program: 'Codex', key: 'CODEX_API_KEY' };
  const login = { folder: userCli.folder, file: loginFile, variables: [], replaced: {}, usesUserShell: true, names };
  if (chatGptUrl === null) return { env: {}, config: {}, needs: { hosts: openAiHosts, login } };
  return {
    env: {},
    config: { openai_base_url: `${chatGptUrl}/codex`, chatgpt_base_url: `${chatGptUrl}/backend-api/` },
    needs: { hosts: [...openAiHosts, new URL(chatGptUrl).host], login },
  };
}

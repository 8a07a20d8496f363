import { symlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { TomlValue } from 'smol-toml';
import { tryRealpath } from '../../../../sandbox/files/visible-files.ts';
import { loginMountPath } from '../../../../sandbox/login/layout.ts';
import type { SandboxNeeds } from '../../../../sandbox/sandbox.ts';
import type { ApiProxy } from '../../api-proxy/server.ts';
import type { CodexSettings } from '../settings.ts';
import { loginFile } from './login.ts';

/** How one launch of the Codex CLI reaches the model. */
export interface CodexModelAccess {
  readonly env: Readonly<Record<string, string>>;
  /** Entries for the CLI's config.toml. */
  readonly config: Readonly<Record<string, TomlValue>>;
  /** The hosts and the login that the sandbox must give the CLI access to. */
  readonly sandboxNeeds: Pick<SandboxNeeds, 'hosts' | 'login'>;
}

const sessionTokenVariable = 'ISSUE_MESH_PASS';
const providerName = 'issue-mesh';

/** Routes the CLI through the API proxy. The CLI gets the proxy's session token instead of the real key. */
export const codexProxyAccess = (
  { url, sessionToken }: Pick<ApiProxy, 'url' | 'sessionToken'>,
  hasWebSearch = false,
): CodexModelAccess => ({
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
        supports_standalone_web_search: hasWebSearch,
      },
    },
  },
  sandboxNeeds: { hosts: [new URL(url).host] },
});

/** The hosts on which the CLI calls the model and refreshes its login. A regional account uses one like `us.chatgpt.com`. */
const openAiHosts = ['chatgpt.com', '*.chatgpt.com', 'auth.openai.com'];

export const codexLoginNames = { program: 'Codex', key: 'CODEX_API_KEY' };

/**
 * Lets the CLI call OpenAI directly with the user's login. Symlinks the login file into `codexHome`, so that a token
 * refresh updates the user's own file. With a copy, that file would go stale and the user would be logged out. The CLI
 * follows links, and then writes beside the real file.
 */
export async function setUpUserLoginAccess(
  { userCli, chatGptUrl }: Pick<CodexSettings, 'chatGptUrl'> & { readonly userCli: { readonly configDir: string } },
  codexHome: string,
  hasOwnSandbox: boolean,
): Promise<CodexModelAccess> {
  const file = await tryRealpath(join(userCli.configDir, loginFile));
  await symlink(hasOwnSandbox ? join(loginMountPath, basename(file)) : file, join(codexHome, loginFile));
  const login = { folder: dirname(file), credentialsFileName: basename(file), names: codexLoginNames };
  if (chatGptUrl === null) return { env: {}, config: {}, sandboxNeeds: { hosts: openAiHosts, login } };
  return {
    env: {},
    config: { openai_base_url: `${chatGptUrl}/codex`, chatgpt_base_url: `${chatGptUrl}/backend-api/` },
    sandboxNeeds: { hosts: [...openAiHosts, new URL(chatGptUrl).host], login },
  };
}

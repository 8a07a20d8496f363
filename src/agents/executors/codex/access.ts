import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { Needs } from '../../../sandbox/sandbox.ts';
import type { KeyGate } from '../gate/gate-server.ts';
import { loginFile } from './login.ts';
import type { CodexSettings } from './settings.ts';
import type { TomlValue } from './toml.ts';

/** How one run of the CLI gets to the model. */
export interface CodexModelAccess {
  readonly env: Readonly<Record<string, string>>;
  readonly config: Readonly<Record<string, TomlValue>>;
  readonly needs: Pick<Needs, 'hosts' | 'login'>;
}

const passVariable = 'ISSUE_MESH_PASS';
const provider = 'issue-mesh';

/** The agent gets the gate's pass in place of the key. */
export const gateAccess = ({ url, pass }: Pick<KeyGate, 'url' | 'pass'>): CodexModelAccess => ({
  env: { [passVariable]: pass },
  config: {
    model_provider: provider,
    model_providers: {
      [provider]: {
        name: provider,
        base_url: url,
        wire_api: 'responses',
        env_key: passVariable,
        supports_websockets: false,
      },
    },
  },
  needs: { hosts: [new URL(url).host] },
});

/** The CLI calls the model and renews a login here. */
const openAi = ['chatgpt.com', 'auth.openai.com'];

/**
 * The CLI talks to OpenAI itself, with the person's login. It follows this link also when it renews the login: a copy
 * would soon be out of date, and renewing it would log the person out.
 */
export async function ownAccess(
  { own, chatGptUrl }: Pick<CodexSettings, 'own' | 'chatGptUrl'>,
  folder: string,
): Promise<CodexModelAccess> {
  await symlink(join(own.folder, loginFile), join(folder, loginFile));
  const names = { program: 'Codex', key: 'CODEX_API_KEY' };
  const login = { folder: own.folder, file: loginFile, variables: [], replaced: {}, usesUserShell: true, names };
  if (chatGptUrl === null) return { env: {}, config: {}, needs: { hosts: openAi, login } };
  return {
    env: {},
    config: { openai_base_url: `${chatGptUrl}/codex`, chatgpt_base_url: `${chatGptUrl}/backend-api/` },
    needs: { hosts: [...openAi, new URL(chatGptUrl).host], login },
  };
}

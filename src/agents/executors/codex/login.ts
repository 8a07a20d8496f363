import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { oneLine } from '../../../base/lines.ts';
import { parseAs } from '../../../base/parse-json.ts';
import { run } from '../../../base/run.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import { readToml } from '../../../base/typed/toml.ts';
import type { Unusable } from '../executor.ts';
import { type CodexLogin, type CodexSettings, type OpenAiKey, openAiUrl } from './settings.ts';

/** The file in which the CLI keeps a login, and renews it. */
export const loginFile = 'auth.json';

/** Servers on one's own network need none. */
export const noKey = 'none';

const names = z.record(z.string(), z.string()).default({});
const providerSchema = z.looseObject({
  base_url: z.url({ protocol: /^https?$/ }),
  env_key: z.string().optional(),
  experimental_bearer_token: z.string().optional(),
  http_headers: names,
  env_http_headers: names,
});
const choiceSchema = z.object({ model_provider: z.string().optional(), model: z.string().optional() });
const configSchema = choiceSchema.extend({
  openai_base_url: z.string().optional(),
  profile: z.string().optional(),
  profiles: z.record(z.string(), choiceSchema).default({}),
  model_providers: z.record(z.string(), z.unknown()).default({}),
});
const storedSchema = z.object({
  auth_mode: z.string().nullish(),
  OPENAI_API_KEY: z.string().min(1),
  tokens: z.unknown().optional(),
});

/**
 * The login that agents use, or why there is none. A person may log in or out while the peer runs. As in the CLI, their
 * config.toml says where calls go: otherwise the key and the code for their own provider would go to OpenAI.
 */
export async function loginFor(settings: CodexSettings, program: string): Promise<CodexLogin | Unusable> {
  const { key, spareKey, own, baseUrl } = settings;
  const file = join(own.folder, 'config.toml');
  const config = configSchema.safeParse(await readToml(file)).data;
  if (config === undefined) return { problem: `${file} is not valid`, fixes: ['correct it'] };
  const { model_provider: name = 'openai', model } = { ...config, ...config.profiles[config.profile ?? ''] };
  if (name !== 'openai') return providerLogin(name, config.model_providers[name], model, settings);
  const server = config.openai_base_url === undefined ? {} : { baseUrl: config.openai_base_url };
  if (key !== null) return { ...key, ...server };
  // Only the CLI may use the login of a plan, so the peer asks the CLI about it.
  const status = await run(program, ['login', 'status'], { cwd: own.home, env: own.env });
  const text = await readFile(join(own.folder, loginFile), 'utf8').catch(() => null);
  const stored = parseAs(storedSchema, text ?? '');
  if (stored !== null && (stored.auth_mode === 'apikey' || stored.tokens == null)) {
    if (!('baseUrl' in server) && baseUrl !== openAiUrl) {
      const fixes = ['set CODEX_API_KEY for that server', 'unset OPENAI_BASE_URL'];
      return { problem: 'the key that `codex` has stored may not be meant for OPENAI_BASE_URL', fixes };
    }
    secrets.learn('the key of Codex', stored.OPENAI_API_KEY);
    return { type: 'api-key', key: stored.OPENAI_API_KEY, variable: 'the key that `codex` has stored', ...server };
  }
  if (!status.failed && text !== null) return { type: 'own' };
  if (spareKey !== null) return { ...spareKey, ...server };
  // A Mac's keychain opens only when its user logs in, and only to the person's own Codex.
  const fix = status.failed
    ? 'run `codex login`'
    : `write cli_auth_credentials_store = "file" into ${own.folder}/config.toml and run \`codex login\``;
  const problem = status.failed ? 'no login' : 'the login is in a keychain, where agents cannot use it';
  return { problem, fixes: [fix, 'set CODEX_API_KEY'], mayPass: true };
}

function providerLogin(
  name: string,
  given: unknown,
  model: string | undefined,
  { env }: CodexSettings,
): OpenAiKey | Unusable {
  const provider = providerSchema.safeParse(given).data;
  const other = ['auth', 'aws', 'query_params', 'requires_openai_auth'].find((field) => provider?.[field]);
  if (provider === undefined || other !== undefined) {
    return {
      problem: `the provider ${oneLine(name, 40)} in the config.toml of Codex ${other === undefined ? 'has no base_url' : `uses ${other}`}, so the peer cannot make and count its calls`,
      fixes: [
        'use a provider with only base_url, env_key and headers',
        'set CODEX_HOME to a folder with another login',
      ],
    };
  }
  const { base_url: baseUrl, env_key: variable, experimental_bearer_token: token = noKey } = provider;
  const key = variable === undefined ? token : env[variable];
  if (!key)
    return { problem: `no key for the provider ${oneLine(name, 40)}`, fixes: [`set ${oneLine(variable ?? '', 100)}`] };
  if (key !== noKey) secrets.learn('the key of Codex', key);
  const fromEnv = Object.entries(provider.env_http_headers).map(([header, from]) => [header, env[from] ?? ''] as const);
  const all = [...Object.entries(provider.http_headers), ...fromEnv].filter(([, value]) => value !== '');
  const headers = Object.fromEntries(all.map(([header, value]) => [header.toLowerCase(), value]));
  const where = `the provider ${name} at ${new URL(baseUrl).host}`;
  return { type: 'api-key', key, variable: where, baseUrl, headers, ...(model !== undefined && { model }) };
}

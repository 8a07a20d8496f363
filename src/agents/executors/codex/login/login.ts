import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { codexProfile } from '../../../../base/agents/profiles.ts';
import { oneLine } from '../../../../base/lines.ts';
import { parseJsonAs } from '../../../../base/parse-json.ts';
import { run } from '../../../../base/processes/run.ts';
import { secrets } from '../../../../base/secrets/secrets.ts';
import { readToml } from '../../../../base/user-input/toml.ts';
import type { UnusableReason } from '../../executor.ts';
import { type ModelConfig, ownModelSchema } from '../model.ts';
import { type CodexLogin, type CodexSettings, type OpenAiKey, openAiUrl } from '../settings.ts';

/** The file in which the CLI stores and refreshes its login. */
export const loginFile = codexProfile.cli.credentialsFile;

/** The placeholder key for local servers, which need none. */
export const placeholderKey = 'none';

const stringMapSchema = z.record(z.string(), z.string()).default({});
const providerSchema = z.looseObject({
  base_url: z.url({ protocol: /^https?$/ }),
  env_key: z.string().optional(),
  experimental_bearer_token: z.string().optional(),
  http_headers: stringMapSchema,
  env_http_headers: stringMapSchema,
  supports_standalone_web_search: z.boolean().optional(),
});
const profileSchema = ownModelSchema.extend({ model_provider: z.string().optional() });
const configSchema = profileSchema.extend({
  openai_base_url: z.string().optional(),
  profile: z.string().optional(),
  profiles: z.record(z.string(), profileSchema).default({}),
  model_providers: z.record(z.string(), z.unknown()).default({}),
});
const authFileSchema = z.object({
  auth_mode: z.string().nullish(),
  OPENAI_API_KEY: z.string().min(1),
  tokens: z.unknown().optional(),
});

/** What the peer takes from the user's config.toml. */
export type UserConfig = z.infer<typeof configSchema> & { readonly ownModel: ModelConfig };

/** Reads the user's config.toml, with its selected profile applied. */
export async function readUserConfig({ userCli }: CodexSettings): Promise<UserConfig | UnusableReason> {
  const configFile = join(userCli.configDir, 'config.toml');
  const written = configSchema.safeParse(await readToml(configFile)).data;
  if (written === undefined) return { problem: `${configFile} is not valid`, fixes: ['correct it'] };
  const config = { ...written, ...written.profiles[written.profile ?? ''] };
  return { ...config, ownModel: ownModelSchema.parse(config) };
}

/**
 * Returns the login that agents use, or the reason why there is none. The result is not cached, because the user may
 * log in or out while the peer runs. Honors the provider in the user's config.toml. Otherwise the peer would send that
 * provider's key, and the user's code, to OpenAI.
 */
export async function resolveCodexLogin(
  settings: CodexSettings,
  config: UserConfig,
  executable: string,
): Promise<CodexLogin | UnusableReason> {
  const { key, fallbackKey, userCli, baseUrl } = settings;
  const { model_provider: providerName = 'openai', model } = config;
  if (providerName !== 'openai')
    return resolveProviderLogin(providerName, config.model_providers[providerName], model, settings);
  const baseUrlOverride = config.openai_base_url === undefined ? {} : { baseUrl: config.openai_base_url };
  if (key !== null) return { ...key, ...baseUrlOverride };
  // Only Codex itself is allowed to use a subscription login. The peer therefore asks the CLI whether the user is
  // logged in.
  const status = await run(executable, ['login', 'status'], { cwd: userCli.home, env: userCli.env });
  const authFileText = await readFile(join(userCli.configDir, loginFile), 'utf8').catch(() => null);
  const authFile = parseJsonAs(authFileSchema, authFileText ?? '');
  if (authFile !== null && (authFile.auth_mode === 'apikey' || authFile.tokens == null)) {
    if (!('baseUrl' in baseUrlOverride) && baseUrl !== openAiUrl) {
      const fixes = ['set CODEX_API_KEY for that server', 'unset OPENAI_BASE_URL'];
      return { problem: 'the key that `codex` has stored may not be meant for OPENAI_BASE_URL', fixes };
    }
    secrets.register('the key of Codex', authFile.OPENAI_API_KEY);
    return {
      type: 'api-key',
      key: authFile.OPENAI_API_KEY,
      origin: 'the key that `codex` has stored',
      ...baseUrlOverride,
    };
  }
  if (!status.failed && authFileText !== null) return { type: 'own' };
  if (fallbackKey !== null) return { ...fallbackKey, ...baseUrlOverride };
  // A successful status without a login file means that the login is in a keychain, which only the user's own Codex can
  // open. The problem may be transient: the macOS keychain stays locked until the user logs in.
  const fix = status.failed
    ? 'run `codex login`'
    : `write cli_auth_credentials_store = "file" into ${userCli.configDir}/config.toml and run \`codex login\``;
  const problem = status.failed ? 'no login' : 'the login is in a keychain, where agents cannot use it';
  return { problem, fixes: [fix, 'set CODEX_API_KEY'], isTransient: true };
}

function resolveProviderLogin(
  providerName: string,
  providerConfig: unknown,
  model: string | undefined,
  { env }: CodexSettings,
): OpenAiKey | UnusableReason {
  const provider = providerSchema.safeParse(providerConfig).data;
  const unsupportedField = ['auth', 'aws', 'query_params', 'requires_openai_auth'].find((field) => provider?.[field]);
  if (provider === undefined || unsupportedField !== undefined) {
    return {
      problem: `the provider ${oneLine(providerName, 40)} in the config.toml of Codex ${unsupportedField === undefined ? 'has no base_url' : `uses ${unsupportedField}`}, so the peer cannot make and count its calls`,
      fixes: [
        'use a provider with only base_url, env_key and headers',
        'set CODEX_HOME to a folder with another login',
      ],
    };
  }
  const { base_url: baseUrl, env_key: variable, experimental_bearer_token: token = placeholderKey } = provider;
  const key = variable === undefined ? token : env[variable];
  if (!key)
    return {
      problem: `no key for the provider ${oneLine(providerName, 40)}`,
      fixes: [`set ${oneLine(variable ?? '', 100)}`],
    };
  if (key !== placeholderKey) secrets.register('the key of Codex', key);
  const envHeaders = Object.entries(provider.env_http_headers).map(
    ([header, envName]) => [header, env[envName] ?? ''] as const,
  );
  const headerEntries = [...Object.entries(provider.http_headers), ...envHeaders].filter(([, value]) => value !== '');
  const headers = Object.fromEntries(headerEntries.map(([header, value]) => [header.toLowerCase(), value]));
  const origin = `the provider ${providerName} at ${new URL(baseUrl).host}`;
  return {
    type: 'api-key',
    key,
    origin,
    baseUrl,
    headers,
    ...(model !== undefined && { model }),
    ...(provider.supports_standalone_web_search && { hasWebSearch: true }),
  };
}

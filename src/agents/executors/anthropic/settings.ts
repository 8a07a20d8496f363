import type { Environment } from '../../../base/process-context.ts';
import { customHeadersFromEnv } from '../api-proxy/headers.ts';
import { type SelfHostedModel, selectModel, selfHostedModelFromEnv } from '../self-hosted-model.ts';

const defaultBaseUrl = 'https://api.anthropic.com';

/** The API key to send to a self-hosted model server, which either needs no key or accepts any key. */
const placeholderKey = 'none';

export type AnthropicSettings = ReturnType<typeof anthropicSettings>;

export function anthropicSettings(env: Environment) {
  const selfHosted = selfHostedModelFromEnv(env);
  return {
    apiKey: env.ANTHROPIC_API_KEY || (selfHosted === null ? null : env.ANTHROPIC_AUTH_TOKEN || placeholderKey),
    headers: customHeadersFromEnv(env),
    baseUrl: env.ANTHROPIC_BASE_URL || defaultBaseUrl,
    selfHostedModel: selfHosted,
    /** Delays between the retries of a failed API call. */
    backoffMs: [1_000, 3_000, 8_000, 20_000, 45_000],
  };
}

export const defaultModel = 'claude-sonnet-5-6';

/** Maps the model aliases that specialists use (the same as in Claude Code) to current model ids. */
const modelIdByAlias: Readonly<Record<string, string>> = {
  opus: 'claude-opus-5-6',
  sonnet: 'claude-sonnet-5-6',
  haiku: 'claude-haiku-5-5',
  fable: 'claude-fable-5-2',
  // `best` maps to Opus, because some accounts have no access to a more capable model.
  best: 'claude-opus-5-6',
  // In Claude Code, `opusplan` uses Opus only for planning. This executor has no planning step.
  opusplan: defaultModel,
  default: defaultModel,
  inherit: defaultModel,
};

/**
 * Resolves an alias or null (the default) to a model id. Strips the suffix `[1m]`, which selects a long context in
 * Claude Code but is unknown to the API.
 */
export function resolveModelId(requested: string | null, selfHosted: SelfHostedModel | null = null): string {
  const model = selectModel(requested, selfHosted)?.replace(/\[1m\]$/i, '') ?? defaultModel;
  return modelIdByAlias[model] ?? model;
}

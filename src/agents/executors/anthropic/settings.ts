import { customHeaders } from '../api-proxy/headers.ts';
import { type SelfHostedModel, selectModel, selfHostedModelFromEnv } from '../self-hosted-model.ts';

const defaultBaseUrl = 'https://api.anthropic.com';

/** Self-hosted servers need no key, or accept any key. */
const placeholderKey = 'none';

export type AnthropicSettings = ReturnType<typeof anthropicSettings>;

/** Reads the settings of the `anthropic` executor from the environment. */
export function anthropicSettings(env: Readonly<Record<string, string | undefined>>) {
  const selfHosted = selfHostedModelFromEnv(env);
  return {
    apiKey: env.ANTHROPIC_API_KEY || (selfHosted === null ? null : env.ANTHROPIC_AUTH_TOKEN || placeholderKey),
    headers: customHeaders(env),
    baseUrl: env.ANTHROPIC_BASE_URL || defaultBaseUrl,
    ownModel: selfHosted,
    /** Delays between the retries of a call. */
    backoffMs: [1_000, 3_000, 8_000, 20_000, 45_000],
  };
}

const defaultModel = 'claude-sonnet-5-6';

/** Maps the model aliases that specialists use (the same as in Claude Code) to current model ids. */
const aliases: Readonly<Record<string, string>> = {
  opus: 'claude-opus-5-6',
  sonnet: 'claude-sonnet-5-6',
  haiku: 'claude-haiku-5-5',
  fable: 'claude-fable-5-2',
  // Opus, because some accounts have no access to a better model.
  best: 'claude-opus-5-6',
  // `opusplan` uses Opus only for planning, and these agents have no separate planning step.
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
  return aliases[model] ?? model;
}

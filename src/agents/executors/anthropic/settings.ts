import { customHeaders } from '../gate/gate-headers.ts';
import { modelOf, type OwnModel, ownModel } from '../own-model.ts';

const ownUrl = 'https://api.anthropic.com';

/** Own servers need no key, or any. */
const anyKey = 'none';

export type AnthropicSettings = ReturnType<typeof anthropicSettings>;

/** What the `anthropic` executor takes from the environment. */
export function anthropicSettings(env: Readonly<Record<string, string | undefined>>) {
  const own = ownModel(env);
  return {
    apiKey: env.ANTHROPIC_API_KEY || (own === null ? null : env.ANTHROPIC_AUTH_TOKEN || anyKey),
    headers: customHeaders(env),
    baseUrl: env.ANTHROPIC_BASE_URL || ownUrl,
    ownModel: own,
    /** Pauses before the second, third, … try of a call, in milliseconds. */
    backoffMs: [1_000, 3_000, 8_000, 20_000, 45_000],
  };
}

const defaultModel = 'claude-sonnet-5-6';

/** The names that specialists use for models, as in Claude Code, and the current ids. */
const aliases: Readonly<Record<string, string>> = {
  opus: 'claude-opus-5-6',
  sonnet: 'claude-sonnet-5-6',
  haiku: 'claude-haiku-5-5',
  fable: 'claude-fable-5-2',
  // Not every account has a better one.
  best: 'claude-opus-5-6',
  // Opus only plans, which agents do not do as a step of its own.
  opusplan: defaultModel,
  default: defaultModel,
  inherit: defaultModel,
};

/**
 * Returns a model's id. An alias is resolved, null means the default, and anything else is already an id. `[1m]` asks
 * Claude Code for a long context, and the API does not know it.
 */
export function modelId(asked: string | null, own: OwnModel | null = null): string {
  const model = modelOf(asked, own)?.replace(/\[1m\]$/i, '') ?? defaultModel;
  return aliases[model] ?? model;
}

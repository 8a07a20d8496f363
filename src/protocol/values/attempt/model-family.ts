export type Vendor = 'anthropic' | 'openai';

/** The versions of one model. A subscription can have a separate usage limit for a family. */
export interface ModelFamily {
  readonly vendor: Vendor;
  /** For example `opus` or `gpt-luna`. Null for an alias such as `best`, which the agent resolves. */
  readonly name: string | null;
}

export interface AgentModels {
  /** Whose models the agent has. `other` is a self-hosted model. Absent if the agent may have any model. */
  readonly vendor?: Vendor | 'other' | undefined;
  /** The model for a task that names none, if it is known before the attempt. */
  readonly defaultModel?: string | undefined;
}

export const claudeFamilies: readonly string[] = ['opus', 'sonnet', 'haiku', 'fable'];

/** The aliases that Claude Code accepts besides full ids. The suffix `[1m]` requests a long context. */
export const claudeAliasPattern = /^(?:sonnet|opus|haiku|fable|best|opusplan|default)(?:\[1m\])?$/i;

/** Providers add prefixes and suffixes to Anthropic's ids. A local model such as `Qwen3-Claude-Distill` is not one. */
const claudeIdPattern = /claude-|^[Cc]laude\b/;

/** The version must follow, because any server can host `gpt-oss`. */
const gptIdPattern = /^gpt-\d/i;

/** Returns the family of a model's name, or null for an unknown name, such as that of a local model. */
export function familyOf(model: string | null | undefined): ModelFamily | null {
  if (model == null) return null;
  const words = model.toLowerCase().split(/[^a-z\d]+/);
  if (claudeAliasPattern.test(model) || claudeIdPattern.test(model))
    return { vendor: 'anthropic', name: claudeFamilies.find((family) => words.includes(family)) ?? null };
  if (!gptIdPattern.test(model)) return null;
  return { vendor: 'openai', name: words.filter((word) => /^[a-z]+$/.test(word)).join('-') };
}

export const isClaudeModel = (model: string | null): boolean => familyOf(model)?.vendor === 'anthropic';

import { z } from 'zod';
import type { Effort } from '../../../protocol/values/effort.ts';

/** Matches Claude's model aliases, and ids such as `claude-opus-5-6`. */
const claudeModelPattern = /^(?:sonnet|opus|haiku|fable|best|opusplan|default)(?:\[1m\])?$|claude/i;

/**
 * Maps a specialist's model to a Codex model. Returns null (the CLI's default) for Claude models, because specialists
 * are often written for Claude.
 */
export const toCodexModel = (model: string | null): string | null =>
  model === null || model === 'inherit' || claudeModelPattern.test(model) ? null : model;

/** The settings in the user's config.toml that belong to the model named there. A wrong value is left out. */
export const ownModelSchema = z.object({
  model: z.string().min(1).optional().catch(undefined),
  model_reasoning_effort: z.string().optional().catch(undefined),
  model_reasoning_summary: z.string().optional().catch(undefined),
  model_verbosity: z.string().optional().catch(undefined),
  model_context_window: z.int().optional().catch(undefined),
  model_auto_compact_token_limit: z.int().optional().catch(undefined),
});
export type ModelConfig = z.infer<typeof ownModelSchema>;

/**
 * Returns the model's settings for the CLI's config.toml. The mesh's choices come first. The user's effort and context
 * window apply only to the user's model, because another model may not support them.
 */
export const chooseModelConfig = (model: string | null, effort: Effort | undefined, own: ModelConfig): ModelConfig => ({
  ...(model === null || model === own.model ? own : { model }),
  ...(effort !== undefined && { model_reasoning_effort: effort }),
});

import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { type Effort, Efforts } from '../../../protocol/values/attempt/effort.ts';
import { isClaudeModel } from '../../../protocol/values/attempt/model-family.ts';

/**
 * Maps a specialist's model to a Codex model. Returns null (the CLI's default) for Claude models, because specialists
 * are often written for Claude.
 */
export const toCodexModel = (model: string | null): string | null =>
  model === null || model === 'inherit' || isClaudeModel(model) ? null : model;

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

const catalogSchema = z.object({
  models: z.array(
    z.object({ slug: z.string(), supported_reasoning_levels: z.array(z.object({ effort: z.string() })) }),
  ),
});

/** Lowers an effort to the highest one that the model has. `catalog` is the output of `codex debug models`. */
export function limitEffort(effort: Effort, model: string, catalog: string): Effort {
  const [entry] = (parseJsonAs(catalogSchema, catalog)?.models ?? [])
    .filter(({ slug }) => `${model}-`.startsWith(`${slug}-`))
    .sort((a, b) => b.slug.length - a.slug.length);
  const supported = entry?.supported_reasoning_levels.map((level) => level.effort) ?? [];
  return Efforts.slice(0, Efforts.indexOf(effort) + 1).findLast((level) => supported.includes(level)) ?? effort;
}

/** Matches Claude's model aliases, and ids such as `claude-opus-5-6`. */
const claudeModelPattern = /^(?:sonnet|opus|haiku|fable|best|opusplan|default)(?:\[1m\])?$|claude/i;

/**
 * Maps a specialist's model to a Codex model. Returns null (the CLI's default) for Claude models, because specialists
 * are often written for Claude.
 */
export const toCodexModel = (model: string | null): string | null =>
  model === null || model === 'inherit' || claudeModelPattern.test(model) ? null : model;

import type { MessageCreateParams } from '@anthropic-ai/sdk/resources/beta/messages';

/**
 * Newer models say what they do between tool calls in thinking blocks, which are empty unless the request asks for
 * their text. See platform.claude.com/docs/en/build-with-claude/thinking/progress-updates.
 */
export const narrationParams: Pick<MessageCreateParams, 'thinking' | 'betas'> = {
  thinking: { type: 'adaptive', display: 'updates' },
  betas: ['thinking-display-updates-2026-08-18'],
};

/** Fable and Mythos do so from version 5, Opus and Sonnet from 5.5. Other models write text blocks. */
export const narratesInThinking = (model: string): boolean =>
  /claude-(?:(?:fable|mythos)-[5-9]|(?:opus|sonnet)-(?:5[-.][5-9]|[6-9]))/.test(model);

/** A gateway may not know the beta, or may drop its header. Its error then names the field or the header. */
export const rejectsNarration = (reason: string): boolean => /display|adaptive|beta/i.test(reason);

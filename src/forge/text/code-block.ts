import { clip } from '../../base/lines.ts';

/**
 * Wraps text in a fenced code block, where GitHub ignores mentions. Replaces any fences in the text, so that the text
 * cannot end the block.
 */
export const toCodeBlock = (text: string, maxLength = 20_000): string =>
  `\`\`\`text\n${clip(text.replaceAll('```', "'''"), maxLength)}\n\`\`\``;

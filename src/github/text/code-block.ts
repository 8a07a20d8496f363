import { clip } from '../../base/lines.ts';

/**
 * Wraps text in a fenced code block, where GitHub ignores mentions. Fences in the text are replaced, so it cannot break
 * out.
 */
export const toCodeBlock = (text: string, maxLength = 20_000): string =>
  `\`\`\`text\n${clip(text.replaceAll('```', "'''"), maxLength)}\n\`\`\``;

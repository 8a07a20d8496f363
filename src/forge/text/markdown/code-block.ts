import { clip } from '../../../base/lines.ts';

/**
 * Wraps text in a fenced code block, where GitHub ignores mentions. Replaces any fences in the text, so that the text
 * cannot end the block.
 */
export const toCodeBlock = (text: string, maxLength = 20_000): string =>
  `\`\`\`text\n${clip(text.replaceAll('```', "'''"), maxLength)}\n\`\`\``;

/** Returns at least `minLength` backticks, and more than any run of them in the code. So the code can stay verbatim. */
export const fenceFor = (code: string, minLength = 3): string =>
  '`'.repeat((code.match(/`+/g) ?? []).reduce((longest, { length }) => Math.max(longest, length + 1), minLength));

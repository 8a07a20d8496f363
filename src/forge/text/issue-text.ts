import { oneLine } from '../../base/lines.ts';
import { stripInvisible } from '../../base/text/invisible.ts';
import { toImagePlaceholder } from './images.ts';
import { type RewriteRules, rewriteMarkdown } from './markdown/rewrite.ts';

/**
 * Rules that reduce Markdown to what users see on GitHub. Hidden text could give an agent instructions that no user has
 * read.
 */
const visibleTextRules: RewriteRules = {
  renderText: stripInvisible,
  renderCode: stripInvisible,
  renderLink: (text, address) => (text === address ? `<${address}>` : `[${text}](${address})`),
  renderHeading: (text, level) => `${'#'.repeat(level)} ${text}`,
  renderImage: toImagePlaceholder,
  graphicPlaceholder: '[image]',
};

export const visibleText = (markdown: string | null | undefined): string =>
  rewriteMarkdown(markdown ?? '', visibleTextRules);

/**
 * Like `visibleText`, but without code. GitHub does not link issues in code, where `#1` may be a stack frame and
 * `#333333` a color.
 */
export const visibleProse = (markdown: string | null | undefined): string =>
  rewriteMarkdown(markdown ?? '', { ...visibleTextRules, renderCode: () => '' });

/** Sanitizes a title. Titles are not Markdown: GitHub shows `List<String>` literally. */
export const visibleTitle = (title: string, maxLength: number): string => oneLine(stripInvisible(title), maxLength);

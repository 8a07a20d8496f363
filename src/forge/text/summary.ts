import { clip } from '../../base/lines.ts';
import { sanitizeCodeForForge, sanitizeForForge } from '../../base/sanitize-for-forge.ts';
import { toCodeBlock } from './code-block.ts';
import { stripInvisible } from './invisible.ts';
import { visibleText } from './issue-text.ts';
import { type RewriteRules, rewriteMarkdown } from './rewrite.ts';

const maxLength = 20_000;

/**
 * Sanitizes an agent's summary or reply for a pull request. The text is untrusted, because a hostile issue may have
 * dictated it.
 *
 * The result has no mentions, issue references, images or external links. Headings become bold text, so that they
 * cannot imitate the mesh's own headings.
 */
export function sanitizeSummary(summary: string): string {
  const text = rewriteMarkdown(clip(summary, maxLength), sanitizingRules);
  return text.length > 2 * maxLength ? toCodeBlock(summary, maxLength) : text;
}

/** Like `sanitizeSummary`, but hides no word, because a person approves the plan that the agent will get. */
export function sanitizePlan(plan: string): string {
  const text = rewriteMarkdown(plan, { ...sanitizingRules, isLiteral: true });
  // Markdown has more places that a forge does not show, such as the surplus cells of a table.
  const isWhole = text.length <= 2 * maxLength && lettersOf(visibleText(text)) === lettersOf(plan);
  return isWhole ? text : toCodeBlock(plan, maxLength);
}

const lettersOf = (text: string): string => text.replaceAll(/[^\p{L}\p{N}]/gu, '');

const sanitizingRules: RewriteRules = {
  renderText: (text) =>
    sanitizeForForge(stripInvisible(text))
      .split(autolinkPattern)
      // The parts at odd indexes are URLs. Wrap them in code spans, which GitHub does not autolink.
      .map((part, i) => (i % 2 === 0 ? escapeMarkdown(part) : `\`${part.replaceAll('`', '%60')}\``))
      .join(''),
  renderCode: (code) => sanitizeCodeForForge(stripInvisible(code)),
  renderLink: (text, url) => {
    const isExternal = /^[a-z][a-z0-9+.-]*:|^\/\//i.test(url);
    return !isExternal || text.includes(url) ? text : `${text} (\`${url.replaceAll('`', '%60')}\`)`;
  },
  renderHeading: (text) => `**${text.replaceAll('**', '')}**`,
  renderImage: () => '[image]',
  graphicPlaceholder: null,
};

const autolinkPattern = /((?:\b(?:https?|ftp):\/\/|\bwww\.|\b(?:mailto|xmpp):)[^\s<>]+)/i;

/** Escapes Markdown's special characters. An underscore within a word has no special meaning. */
const escapeMarkdown = (text: string): string => text.replaceAll(/[\\`*[\]<>~$&]|(?<!\w)_|_(?!\w)/g, '\\$&');

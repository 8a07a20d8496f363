import { clip } from '../../base/lines.ts';
import { sanitizeCodeForForge, sanitizeForForge } from '../../base/sanitize-for-forge.ts';
import { toCodeBlock } from './code-block.ts';
import { stripInvisible } from './invisible.ts';
import { type RewriteRules, rewriteMarkdown } from './rewrite.ts';

const maxLength = 20_000;

/**
 * Sanitizes an agent's summary or reply for a pull request. A hostile issue may have dictated the text. The result
 * mentions no users, closes or links no issues, loads no images and has no external links. Headings become bold text,
 * because only the mesh writes headings.
 */
export function sanitizeSummary(summary: string): string {
  const text = rewriteMarkdown(clip(summary, maxLength), sanitizingRules);
  return text.length > 2 * maxLength ? toCodeBlock(summary, maxLength) : text;
}

const sanitizingRules: RewriteRules = {
  text: (text) =>
    sanitizeForForge(stripInvisible(text))
      .split(autolinkPattern)
      // The parts at odd indexes are URLs. Wrap them in code spans, which GitHub does not autolink.
      .map((part, i) => (i % 2 === 0 ? escapeMarkdown(part) : `\`${part.replaceAll('`', '%60')}\``))
      .join(''),
  code: (code) => sanitizeCodeForForge(stripInvisible(code)),
  link: (text, url) => {
    const isExternal = /^[a-z][a-z0-9+.-]*:|^\/\//i.test(url);
    return !isExternal || text.includes(url) ? text : `${text} (\`${url.replaceAll('`', '%60')}\`)`;
  },
  heading: (text) => `**${text.replaceAll('**', '')}**`,
  image: () => '[image]',
  graphicPlaceholder: null,
};

/** Matches the URLs that GitHub autolinks. */
const autolinkPattern = /((?:\b(?:https?|ftp):\/\/|\bwww\.|\b(?:mailto|xmpp):)[^\s<>]+)/i;

/** Escapes Markdown's special characters. An underscore within a word has no special meaning. */
const escapeMarkdown = (text: string): string => text.replaceAll(/[\\`*[\]<>~$&]|(?<!\w)_|_(?!\w)/g, '\\$&');

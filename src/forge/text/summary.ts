import { clip, oneLine } from '../../base/lines.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { stripInvisible } from '../../base/text/invisible.ts';
import { neutralizeForSquash, sanitizeForForge } from '../../base/text/sanitize-for-forge.ts';
import { visibleText } from './issue-text.ts';
import { parseAgentMarkdown } from './markdown/agent-markdown.ts';
import { toCodeBlock } from './markdown/code-block.ts';
import { normalizeLink, parseLiterally, type RewriteRules, rewriteMarkdown } from './markdown/rewrite.ts';

const defaultMaxLength = 20_000;

interface SummaryOptions {
  /** The addresses of the pictures that the peer has uploaded, by the target that the text gives them. */
  readonly pictures?: ReadonlyMap<string, string>;
  /** A longer text is cut. Escaping may make the result up to twice as long. */
  readonly maxLength?: number;
}

/**
 * Sanitizes an agent's text for a forge. The text is untrusted, because a hostile issue may have dictated it.
 *
 * Markdown stays Markdown. The result has no mentions, closing words, CI directives or HTML. It shows only `pictures`,
 * because a browser loads a picture unasked, and its address could carry data away.
 */
export function sanitizeSummary(summary: string, options: SummaryOptions = {}): string {
  const { pictures = [], maxLength = defaultMaxLength } = options;
  const findPicture = (url: string) => [...pictures].find(([target]) => normalizeLink(target) === url)?.[1];
  const text = rewriteMarkdown(clip(summary, maxLength), {
    ...sanitizingRules,
    parse: parseAgentMarkdown,
    findPicture,
    renderLink: (label, url) => renderLink(label, findPicture(url) ?? url),
  });
  // Markup may stand between a closing word and its issue, so only the whole text shows them together.
  return neutralizeForSquash(text.length > 2 * maxLength ? toCodeBlock(summary, maxLength) : text);
}

/** Like `sanitizeSummary`, but hides no word, because a person approves the plan that the agent will get. */
export function sanitizePlan(plan: string): string {
  const text = rewriteMarkdown(plan, { ...sanitizingRules, parse: parseLiterally });
  // Markdown has more places that a forge does not show, such as the surplus cells of a table.
  const isWhole = text.length <= 2 * defaultMaxLength && lettersOf(visibleText(text)) === lettersOf(plan);
  return neutralizeForSquash(isWhole ? text : toCodeBlock(plan, defaultMaxLength));
}

/** Sanitizes a line that is no Markdown, such as a title. It also fits into a cell of a table. */
export const sanitizeText = (text: string): string =>
  escapeMarkdown(sanitizeForForge(oneLine(stripInvisible(text), 1_000))).replaceAll('|', '\\|');

const lettersOf = (text: string): string => text.replaceAll(/[^\p{L}\p{N}]/gu, '');

const sanitizingRules: RewriteRules = {
  renderText: (text) =>
    secrets
      .redactRegistered(stripInvisible(text))
      .split(urlPattern)
      // The parts at odd indexes are URLs, which escaping would break.
      .map((part, i) => (i % 2 === 0 ? escapeMarkdown(sanitizeForForge(part)) : `<${part}>`))
      .join(''),
  renderCode: (code) => secrets.redactRegistered(stripInvisible(code)),
  renderLink,
  renderHeading: (text, level) => `${'#'.repeat(level)} ${text}`,
  renderImage: () => '[image]',
  graphicPlaceholder: null,
};

/** Leaves out the punctuation that follows an address in a sentence. */
const urlPattern = /(\bhttps?:\/\/[^\s<>`[\]\\*]*[\p{L}\p{N}/=_-])/iu;

function renderLink(label: string, url: string): string {
  // A path in the agent's clone leads nowhere on a forge.
  if (!/^https?:\/\//i.test(url) || label === `<${url}>`) return label;
  const target = secrets.redactRegistered(url).replaceAll('(', '%28').replaceAll(')', '%29');
  // One address must not pose as another.
  return /<https?:/i.test(label) ? `${label} (<${target}>)` : `[${label}](${target})`;
}

/** Escapes Markdown's special characters. An underscore within a word has no special meaning. */
const escapeMarkdown = (text: string): string =>
  text.replaceAll(/[\\`*[\]<>~$&]|(?<![a-z\d]_?)_|_(?!_?[a-z\d])/gi, '\\$&');

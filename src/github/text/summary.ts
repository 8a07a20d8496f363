import { harmless, harmlessCode } from '../../base/harmless.ts';
import { clip } from '../../base/lines.ts';
import { fenced } from './fenced.ts';
import { withoutInvisible } from './invisible.ts';
import { type RewriteRules, rewritten } from './rewrite.ts';

const maxLength = 20_000;

/**
 * Makes an agent's summary or reply safe for a pull request. A hostile issue may have dictated the text, so the result
 * mentions nobody, closes and links no other issues, loads no images and has no links to other sites. It has no
 * headings either, because those are the mesh's own.
 */
export function summaryText(summary: string): string {
  const text = rewritten(clip(summary, maxLength), harmlessStyle);
  return text.length > 2 * maxLength ? fenced(summary, maxLength) : text;
}

const harmlessStyle: RewriteRules = {
  text: (text) =>
    harmless(withoutInvisible(text))
      .split(address)
      // Every second part is an address. GitHub does not turn it into a link if it is in a code span.
      .map((part, i) => (i % 2 === 0 ? escaped(part) : `\`${part.replaceAll('`', '%60')}\``))
      .join(''),
  code: (code) => harmlessCode(withoutInvisible(code)),
  link: (text, to) => {
    const isElsewhere = /^[a-z][a-z0-9+.-]*:|^\/\//i.test(to);
    return !isElsewhere || text.includes(to) ? text : `${text} (\`${to.replaceAll('`', '%60')}\`)`;
  },
  heading: (text) => `**${text.replaceAll('**', '')}**`,
  image: () => '[image]',
  picture: null,
};

/** Addresses that GitHub turns into links. */
const address = /((?:\b(?:https?|ftp):\/\/|\bwww\.|\b(?:mailto|xmpp):)[^\s<>]+)/i;

/** Escapes Markdown's special characters. An underscore within a word has no special meaning. */
const escaped = (text: string): string => text.replaceAll(/[\\`*[\]<>~$&]|(?<!\w)_|_(?!\w)/g, '\\$&');

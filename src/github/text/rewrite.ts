import MarkdownIt, { type Token } from 'markdown-it';
import footnotes from 'markdown-it-footnote';
import { withoutHidingFormulas } from './formulas.ts';
import { HtmlText } from './html-text.ts';

/** How the visible parts of a text are written. */
export interface RewriteRules {
  readonly text: (text: string) => string;
  readonly code: (code: string) => string;
  /** `text` is already written in this style. */
  readonly link: (text: string, address: string) => string;
  readonly heading: (text: string, level: number) => string;
  readonly image: (address: string) => string;
  /** Replaces a code block or formula that GitHub shows as a picture. Null keeps the source. */
  readonly picture: string | null;
}

/** Languages of code blocks that GitHub shows as a picture. Parts of the source may not be visible in it. */
const pictures = new Set(['mermaid', 'math', 'geojson', 'topojson', 'stl']);

/** Deeper lists and quotes are left out, because every level adds a prefix to every line. */
const limits = { maxNesting: 20 };
/** GitHub supports footnotes, but not inline ones such as `^[a note]`. */
const parser = new MarkdownIt({ html: true, ...limits }).use(footnotes).disable('footnote_inline');

/**
 * Rewrites a Markdown text with only the known, visible parts. This leaves out everything that GitHub hides: comments,
 * attributes, titles and alternative texts of images, unused link definitions, …
 */
export const rewritten = (markdown: string, style: RewriteRules): string =>
  new Writer(markdown, style).blocks().join('\n\n').trim();

class Writer {
  readonly #tokens: readonly Token[];
  readonly #style: RewriteRules;
  readonly #html: HtmlText;
  /** The code spans of the current paragraph. Its text has placeholders for them: the index between two `mark`s. */
  readonly #codes: string[] = [];
  #at = 0;

  constructor(markdown: string, style: RewriteRules) {
    this.#tokens = parser.parse(markdown, {});
    this.#style = style;
    this.#html = new HtmlText(markdown, style.image);
  }

  /** The blocks up to the end of the current container. */
  blocks(): readonly string[] {
    const written: string[] = [];
    for (let token = this.#next(); token !== undefined && token.nesting >= 0; token = this.#next()) {
      const text = this.#block(token);
      if (text.trim() !== '') written.push(text);
    }
    return written;
  }

  #next(): Token | undefined {
    this.#at += 1;
    return this.#tokens[this.#at - 1];
  }

  #block(token: Token): string {
    const { type, content } = token;
    switch (type) {
      case 'inline':
        return this.#inline(token.children ?? []);
      case 'heading_open':
        return this.#style.heading(this.blocks().join(' '), Number(token.tag.slice(1)));
      case 'fence':
      case 'code_block':
        return this.#html.isHidden ? '' : this.#codeBlock(content, token.info);
      case 'html_block':
        return this.#withoutHidingFormulas(this.#style.text(this.#html.read(content).trim()));
      case 'hr':
        return '---';
      case 'blockquote_open':
        return prefixed(this.blocks().join('\n\n'), '> ', '> ');
      case 'bullet_list_open':
      case 'ordered_list_open':
        return this.#list();
      case 'list_item_open':
        return this.#listItem(token);
      case 'tr_open':
        return `| ${this.blocks().join(' | ')} |`;
      case 'thead_open':
        return this.#tableHead();
      case 'th_open':
      case 'td_open':
        // An empty cell must not disappear, or the next one would take its place.
        return this.blocks().join(' ').replaceAll('|', '\\|').replaceAll('\n', ' ') || '\u00A0';
      case 'tbody_open':
      case 'table_open':
        return this.blocks().join('\n');
      case 'footnote_open':
        return prefixed(this.blocks().join('\n\n'), `[^${footnoteOf(token)}]: `, '    ');
      default:
        return token.nesting === 1 ? this.blocks().join('\n\n') : '';
    }
  }

  #codeBlock(content: string, info: string): string {
    const fence = '`'.repeat(Math.max(3, 1 + longestRun(content)));
    // The language sets the colours, but people see neither its name nor what follows it.
    const [language = ''] = /^[\w+#.-]{1,20}(?=\s|$)/.exec(info.trim()) ?? [];
    const isPicture = pictures.has(language.toLowerCase());
    if (isPicture && this.#style.picture !== null) return this.#style.picture;
    // A `suggestion` without a line deletes lines, and one with an empty line does not.
    const lines = content === '' ? '' : `${this.#style.code(content.replace(/\n$/, ''))}\n`;
    return `${fence}${isPicture ? '' : language}\n${lines}${fence}`;
  }

  #list(): string {
    const isTight = this.#tokens[this.#at + 1]?.hidden === true;
    return this.blocks().join(isTight ? '\n' : '\n\n');
  }

  #listItem({ info, markup }: Token): string {
    const isTight = this.#tokens[this.#at]?.hidden === true;
    const marker = info === '' ? `${markup} ` : `${info}${markup} `;
    return prefixed(this.blocks().join(isTight ? '\n' : '\n\n'), marker, ' '.repeat(marker.length));
  }

  #tableHead(): string {
    const row = this.blocks().join('\n');
    const columns = row.match(/(?<!\\)\|/g)?.length ?? 2;
    return `${row}\n|${' --- |'.repeat(columns - 1)}`;
  }

  #inline(tokens: readonly Token[]): string {
    /** A stack: the text of the paragraph, then the text of each open link. */
    const texts = [''];
    const addresses: string[] = [];
    const add = (text: string): void => void texts.push((texts.pop() ?? '') + text);
    for (const token of tokens) {
      if (token.type === 'link_open') {
        addresses.push(String(token.attrGet('href') ?? ''));
        texts.push('');
      } else if (token.type === 'link_close') {
        const text = texts.pop() ?? '';
        const address = addresses.pop() ?? '';
        if (text.trim() !== '') add(this.#style.link(text, address));
      } else add(this.#span(token));
    }
    return this.#withoutHidingFormulas(texts.join(''));
  }

  /** Also puts the code spans back. They are left out until now, because a `$` in code does not begin a formula. */
  #withoutHidingFormulas(text: string): string {
    const codes = this.#codes.splice(0);
    const withCode = (part: string): string =>
      part
        .split(mark)
        .map((piece, i) => (i % 2 === 0 ? piece : codes[Number(piece)]))
        .join('');
    const { picture } = this.#style;
    return withCode(picture === null ? text : withoutHidingFormulas(text, picture, withCode));
  }

  #span(token: Token): string {
    if (token.type === 'html_inline') return this.#style.text(this.#html.read(token.content));
    if (this.#html.isHidden) return '';
    switch (token.type) {
      case 'text':
        return this.#style.text(token.content);
      case 'code_inline':
        return `${mark}${this.#codes.push(codeSpan(this.#style.code(token.content))) - 1}${mark}`;
      case 'softbreak':
      case 'hardbreak':
        return '\n';
      case 'image':
        return this.#style.text(this.#style.image(String(token.attrGet('src') ?? '')));
      case 'footnote_ref':
        return `[^${footnoteOf(token)}]`;
      default:
        // `*`, `**` and `~~`
        return token.nesting === 0 ? '' : token.markup;
    }
  }
}

/** Cannot occur in the text, because the parser replaces this character. */
const mark = '\0';

const footnoteOf = ({ meta }: Token): number => 1 + Number((meta as { readonly id: number }).id);

const longestRun = (text: string): number => Math.max(0, ...(text.match(/`+/g) ?? []).map(({ length }) => length));

function codeSpan(code: string): string {
  const ticks = '`'.repeat(1 + longestRun(code));
  const room = code.startsWith('`') || code.endsWith('`') ? ' ' : '';
  return `${ticks}${room}${code}${room}${ticks}`;
}

const prefixed = (text: string, first: string, others: string): string =>
  text.trim() === ''
    ? ''
    : text
        .split('\n')
        .map((line, i) => (i === 0 ? first : line === '' ? others.trimEnd() : others) + line)
        .join('\n');

import MarkdownIt, { type Token } from 'markdown-it';
import footnotes from 'markdown-it-footnote';
import { replaceUnsafeFormulas } from './formulas.ts';
import { HtmlTextExtractor } from './html-text.ts';

/** Callbacks that render each kind of visible Markdown content. */
export interface RewriteRules {
  readonly text: (text: string) => string;
  readonly code: (code: string) => string;
  /** `text` has already been rendered with these rules. */
  readonly link: (text: string, url: string) => string;
  readonly heading: (text: string, level: number) => string;
  readonly image: (url: string) => string;
  /** Replacement for a code block or formula that GitHub renders as a graphic. Null keeps the source. */
  readonly graphicPlaceholder: string | null;
}

/** Code block languages that GitHub renders as a graphic, which may hide parts of the source. */
const graphicLanguages = new Set(['mermaid', 'math', 'geojson', 'topojson', 'stl']);

/** Lists and quotes that are nested deeper are dropped, because every level adds a prefix to every line. */
const limits = { maxNesting: 20 };
/** GitHub supports footnotes, but not inline footnotes such as `^[a note]`. */
const parser = new MarkdownIt({ html: true, ...limits }).use(footnotes).disable('footnote_inline');

/**
 * Re-renders Markdown from an allowlist of visible constructs. Drops everything that GitHub hides, such as comments,
 * attributes, image titles, alt texts and unused link definitions.
 */
export const rewriteMarkdown = (markdown: string, rules: RewriteRules): string =>
  new MarkdownWriter(markdown, rules).renderBlocks().join('\n\n').trim();

class MarkdownWriter {
  readonly #tokens: readonly Token[];
  readonly #rules: RewriteRules;
  readonly #html: HtmlTextExtractor;
  /**
   * Code spans of the current paragraph. In the text, each span is replaced by its index between two
   * `placeholderMark`s.
   */
  readonly #codeSpans: string[] = [];
  #position = 0;

  constructor(markdown: string, rules: RewriteRules) {
    this.#tokens = parser.parse(markdown, {});
    this.#rules = rules;
    this.#html = new HtmlTextExtractor(markdown, rules.image);
  }

  /** Renders the blocks up to the end of the current container. */
  renderBlocks(): readonly string[] {
    const rendered: string[] = [];
    for (let token = this.#nextToken(); token !== undefined && token.nesting >= 0; token = this.#nextToken()) {
      const text = this.#renderBlock(token);
      if (text.trim() !== '') rendered.push(text);
    }
    return rendered;
  }

  #nextToken(): Token | undefined {
    this.#position += 1;
    return this.#tokens[this.#position - 1];
  }

  #renderBlock(token: Token): string {
    const { type, content } = token;
    switch (type) {
      case 'inline':
        return this.#renderInline(token.children ?? []);
      case 'heading_open':
        return this.#rules.heading(this.renderBlocks().join(' '), Number(token.tag.slice(1)));
      case 'fence':
      case 'code_block':
        return this.#html.isHidden ? '' : this.#renderCodeBlock(content, token.info);
      case 'html_block':
        return this.#replaceUnsafeFormulas(this.#rules.text(this.#html.read(content).trim()));
      case 'hr':
        return '---';
      case 'blockquote_open':
        return prefixLines(this.renderBlocks().join('\n\n'), '> ', '> ');
      case 'bullet_list_open':
      case 'ordered_list_open':
        return this.#renderList();
      case 'list_item_open':
        return this.#renderListItem(token);
      case 'tr_open':
        return `| ${this.renderBlocks().join(' | ')} |`;
      case 'thead_open':
        return this.#renderTableHead();
      case 'th_open':
      case 'td_open':
        // Keep an empty cell, or the following cells would shift left.
        return this.renderBlocks().join(' ').replaceAll('|', '\\|').replaceAll('\n', ' ') || '\u00A0';
      case 'tbody_open':
      case 'table_open':
        return this.renderBlocks().join('\n');
      case 'footnote_open':
        return prefixLines(this.renderBlocks().join('\n\n'), `[^${footnoteNumberOf(token)}]: `, '    ');
      default:
        return token.nesting === 1 ? this.renderBlocks().join('\n\n') : '';
    }
  }

  #renderCodeBlock(content: string, info: string): string {
    const fence = '`'.repeat(Math.max(3, 1 + longestBacktickRun(content)));
    // The info string is invisible on GitHub and could carry hidden text. Keep only a short language name.
    const [language = ''] = /^[\w+#.-]{1,20}(?=\s|$)/.exec(info.trim()) ?? [];
    const isGraphic = graphicLanguages.has(language.toLowerCase());
    if (isGraphic && this.#rules.graphicPlaceholder !== null) return this.#rules.graphicPlaceholder;
    // Keep an empty block distinct from a block with one empty line: an empty `suggestion` deletes lines.
    const lines = content === '' ? '' : `${this.#rules.code(content.replace(/\n$/, ''))}\n`;
    return `${fence}${isGraphic ? '' : language}\n${lines}${fence}`;
  }

  #renderList(): string {
    const isTight = this.#tokens[this.#position + 1]?.hidden === true;
    return this.renderBlocks().join(isTight ? '\n' : '\n\n');
  }

  #renderListItem({ info, markup }: Token): string {
    const isTight = this.#tokens[this.#position]?.hidden === true;
    const marker = info === '' ? `${markup} ` : `${info}${markup} `;
    return prefixLines(this.renderBlocks().join(isTight ? '\n' : '\n\n'), marker, ' '.repeat(marker.length));
  }

  #renderTableHead(): string {
    const row = this.renderBlocks().join('\n');
    const columns = row.match(/(?<!\\)\|/g)?.length ?? 2;
    return `${row}\n|${' --- |'.repeat(columns - 1)}`;
  }

  #renderInline(tokens: readonly Token[]): string {
    /** A stack: the text of the paragraph, then the text of each open link. */
    const texts = [''];
    const urls: string[] = [];
    const append = (text: string): void => void texts.push((texts.pop() ?? '') + text);
    for (const token of tokens) {
      if (token.type === 'link_open') {
        urls.push(String(token.attrGet('href') ?? ''));
        texts.push('');
      } else if (token.type === 'link_close') {
        const text = texts.pop() ?? '';
        const url = urls.pop() ?? '';
        if (text.trim() !== '') append(this.#rules.link(text, url));
      } else append(this.#renderSpan(token));
    }
    return this.#replaceUnsafeFormulas(texts.join(''));
  }

  /** Also restores the code spans. They are placeholders until now, because a `$` in code does not start a formula. */
  #replaceUnsafeFormulas(text: string): string {
    const codeSpans = this.#codeSpans.splice(0);
    const restoreCodeSpans = (part: string): string =>
      part
        .split(placeholderMark)
        .map((piece, i) => (i % 2 === 0 ? piece : codeSpans[Number(piece)]))
        .join('');
    const { graphicPlaceholder } = this.#rules;
    return restoreCodeSpans(
      graphicPlaceholder === null ? text : replaceUnsafeFormulas(text, graphicPlaceholder, restoreCodeSpans),
    );
  }

  #renderSpan(token: Token): string {
    if (token.type === 'html_inline') return this.#rules.text(this.#html.read(token.content));
    if (this.#html.isHidden) return '';
    switch (token.type) {
      case 'text':
        return this.#rules.text(token.content);
      case 'code_inline':
        return `${placeholderMark}${this.#codeSpans.push(toCodeSpan(this.#rules.code(token.content))) - 1}${placeholderMark}`;
      case 'softbreak':
      case 'hardbreak':
        return '\n';
      case 'image':
        return this.#rules.text(this.#rules.image(String(token.attrGet('src') ?? '')));
      case 'footnote_ref':
        return `[^${footnoteNumberOf(token)}]`;
      default:
        // `*`, `**` and `~~`
        return token.nesting === 0 ? '' : token.markup;
    }
  }
}

/** NUL cannot occur in the text, because the parser replaces it. */
const placeholderMark = '\0';

const footnoteNumberOf = ({ meta }: Token): number => 1 + Number((meta as { readonly id: number }).id);

const longestBacktickRun = (text: string): number =>
  Math.max(0, ...(text.match(/`+/g) ?? []).map(({ length }) => length));

function toCodeSpan(code: string): string {
  const ticks = '`'.repeat(1 + longestBacktickRun(code));
  const padding = code.startsWith('`') || code.endsWith('`') ? ' ' : '';
  return `${ticks}${padding}${code}${padding}${ticks}`;
}

const prefixLines = (text: string, firstPrefix: string, continuationPrefix: string): string =>
  text.trim() === ''
    ? ''
    : text
        .split('\n')
        .map(
          (line, i) => (i === 0 ? firstPrefix : line === '' ? continuationPrefix.trimEnd() : continuationPrefix) + line,
        )
        .join('\n');

import MarkdownIt, { type Token } from 'markdown-it';
import footnotes from 'markdown-it-footnote';
import { fenceFor } from './code-block.ts';
import { replaceUnsafeFormulas } from './formulas.ts';
import { HtmlTextExtractor } from './html-text.ts';

/** Callbacks that render each kind of visible Markdown content. */
export interface RewriteRules {
  readonly renderText: (text: string) => string;
  readonly renderCode: (code: string) => string;
  /** `text` has already been rendered with these rules. */
  readonly renderLink: (text: string, url: string) => string;
  readonly renderHeading: (text: string, level: number) => string;
  readonly renderImage: (url: string) => string;
  /** Returns the address of an image that stays an image. All others go to `renderImage`. */
  readonly findPicture?: (url: string) => string | undefined;
  /** Replacement for a code block or formula that GitHub renders as a graphic. Null keeps the source. */
  readonly graphicPlaceholder: string | null;
  /** Defaults to parsing the text as GitHub does. */
  readonly parse?: (markdown: string) => readonly Token[];
}

/** Code block languages that GitHub renders as a graphic, which may hide parts of the source. */
const graphicLanguages = new Set(['mermaid', 'math', 'geojson', 'topojson', 'stl']);

/**
 * The parser drops lists and quotes that are nested deeper than `maxNesting`. This limits the output's size, because
 * each nesting level adds a prefix to every line.
 */
export const parserLimits = { maxNesting: 20 };
/** GitHub supports footnotes, but not inline footnotes such as `^[a note]`. */
const parser = new MarkdownIt({ html: true, ...parserLimits }).use(footnotes).disable('footnote_inline');
const literalParser = new MarkdownIt(parserLimits).disable(['entity', 'link', 'autolink', 'reference', 'image']);

/** Takes HTML, entities, links and images for text. */
export const parseLiterally = (markdown: string): readonly Token[] => literalParser.parse(markdown, {});

/** Returns a link's target as the rules get it. */
export const normalizeLink = (target: string): string => parser.normalizeLink(target);

/** Lists the images and links of a text, in their order. */
export function findLinks(markdown: string): readonly { readonly isImage: boolean; readonly target: string }[] {
  const links: { isImage: boolean; target: string }[] = [];
  const html = new HtmlTextExtractor(markdown, (src) => {
    if (src !== '' && parser.validateLink(src)) links.push({ isImage: true, target: toTarget(src) });
    return '';
  });
  for (const token of parser.parse(markdown, {}).flatMap((block) => block.children ?? block)) {
    if (token.type === 'html_block' || token.type === 'html_inline') html.extractText(token.content);
    if (token.type === 'image') links.push({ isImage: true, target: String(token.attrGet('src')) });
    if (token.type === 'link_open') links.push({ isImage: false, target: String(token.attrGet('href')) });
  }
  return links;
}

/** Returns the `src` of an `<img>` as if it stood in Markdown. */
export const toTarget = (src: string): string => normalizeLink(parser.utils.unescapeAll(src));

/**
 * Re-renders Markdown from an allowlist of visible constructs. Drops everything that GitHub hides, such as comments,
 * attributes, image titles, alt texts and unused link definitions.
 */
export const rewriteMarkdown = (markdown: string, rules: RewriteRules): string =>
  new MarkdownWriter(markdown, rules).renderBlocks().join('\n\n').trim();

class MarkdownWriter {
  readonly #tokens: readonly Token[];
  readonly #rules: RewriteRules;
  readonly #htmlExtractor: HtmlTextExtractor;
  /**
   * Code spans of the current paragraph. While the paragraph is rendered, a placeholder stands for each span: its index
   * between two `placeholderMark`s.
   */
  readonly #codeSpans: string[] = [];
  #position = 0;

  constructor(markdown: string, rules: RewriteRules) {
    this.#tokens = rules.parse?.(markdown) ?? parser.parse(markdown, {});
    this.#rules = rules;
    this.#htmlExtractor = new HtmlTextExtractor(markdown, rules.renderImage);
  }

  /** Renders the blocks up to the end of the current container. */
  renderBlocks(): readonly string[] {
    const renderedBlocks: string[] = [];
    for (let token = this.#nextToken(); token !== undefined && token.nesting >= 0; token = this.#nextToken()) {
      const text = this.#renderBlock(token);
      // Keep an empty cell, or the following cells would shift left.
      if (text.trim() !== '' || token.tag === 'th' || token.tag === 'td') renderedBlocks.push(text);
    }
    return renderedBlocks;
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
        return this.#rules.renderHeading(this.renderBlocks().join(' '), Number(token.tag.slice(1)));
      case 'fence':
      case 'code_block':
        return this.#htmlExtractor.isInHiddenRegion ? '' : this.#renderCodeBlock(content, token.info);
      case 'html_block':
        return this.#replaceUnsafeFormulas(this.#rules.renderText(this.#htmlExtractor.extractText(content).trim()));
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
        return this.renderBlocks().join(' ').replaceAll('|', '\\|').replaceAll('\n', ' ');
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
    const fence = fenceFor(content);
    // The info string is invisible on GitHub and could carry hidden text. Keep only a short language name.
    const [language = ''] = /^[\w+#.-]{1,20}(?=\s|$)/.exec(info.trim()) ?? [];
    const isGraphic = graphicLanguages.has(language.toLowerCase());
    if (isGraphic && this.#rules.graphicPlaceholder !== null) return this.#rules.graphicPlaceholder;
    // Keep an empty block distinct from a block with one empty line: an empty `suggestion` deletes lines.
    const lines = content === '' ? '' : `${this.#rules.renderCode(content.replace(/\n$/, ''))}\n`;
    return `${fence}${isGraphic ? '' : language}\n${lines}${fence}`;
  }

  #renderList(): string {
    const isTight = this.#tokens[this.#position + 1]?.hidden === true;
    return this.renderBlocks().join(isTight ? '\n' : '\n\n');
  }

  #renderListItem({ info, markup }: Token): string {
    const isTight = this.#tokens[this.#position]?.hidden === true;
    const marker = info === '' ? `${markup} ` : `${info}${markup} `;
    const text = this.renderBlocks().join(isTight ? '\n' : '\n\n');
    // The parser takes a checkbox for text, which the rules may have escaped.
    return prefixLines(text.replace(/^\\\[([ xX])\\\] /, '[$1] '), marker, ' '.repeat(marker.length));
  }

  #renderTableHead(): string {
    const row = this.renderBlocks().join('\n');
    const columns = row.match(/(?<!\\)\|/g)?.length ?? 2;
    return `${row}\n|${' --- |'.repeat(columns - 1)}`;
  }

  #renderInline(tokens: readonly Token[]): string {
    /** A stack: the text of the paragraph, then the text of each open link. */
    const textStack = [''];
    const urlStack: string[] = [];
    const append = (text: string): void => void textStack.push((textStack.pop() ?? '') + text);
    /** After a `!`, a link would be an image. */
    const appendLink = (link: string): void => void textStack.push((textStack.pop() ?? '').replace(/!$/, '\\!') + link);
    for (const token of tokens) {
      if (token.type === 'link_open') {
        urlStack.push(String(token.attrGet('href') ?? ''));
        textStack.push('');
      } else if (token.type === 'link_close') {
        const text = textStack.pop() ?? '';
        const url = urlStack.pop() ?? '';
        if (text.trim() !== '') appendLink(this.#rules.renderLink(text, url));
      } else if (token.type === 'footnote_ref') appendLink(this.#renderSpan(token));
      else append(this.#renderSpan(token));
    }
    // The backticks of two code spans that touch would be read as one longer run.
    const text = textStack.join('').replaceAll(placeholderMark.repeat(2), `${placeholderMark} ${placeholderMark}`);
    return this.#replaceUnsafeFormulas(text);
  }

  /**
   * Replaces the formulas that could hide text, then restores the code spans. Code spans stay placeholders during the
   * replacement, because a `$` in code does not start a formula.
   */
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

  #renderImage(url: string, description: string): string {
    const { findPicture, renderText, renderImage } = this.#rules;
    const address = findPicture?.(url);
    return address === undefined ? renderText(renderImage(url)) : toImage(renderText(description), address);
  }

  #renderSpan(token: Token): string {
    if (token.type === 'html_inline') return this.#rules.renderText(this.#htmlExtractor.extractText(token.content));
    if (this.#htmlExtractor.isInHiddenRegion) return '';
    switch (token.type) {
      case 'text':
        return this.#rules.renderText(token.content);
      case 'code_inline':
        return `${placeholderMark}${this.#codeSpans.push(toCodeSpan(this.#rules.renderCode(token.content))) - 1}${placeholderMark}`;
      case 'softbreak':
      case 'hardbreak':
        return '\n';
      case 'image':
        return this.#renderImage(String(token.attrGet('src') ?? ''), token.content);
      case 'footnote_ref':
        return `[^${footnoteNumberOf(token)}]`;
      default:
        // Keep the emphasis delimiters `*`, `**` and `~~`.
        return token.nesting === 0 ? '' : token.markup;
    }
  }
}

/** Delimits a code span's placeholder. NUL cannot occur in the text, because the parser replaces it. */
const placeholderMark = '\0';

const toImage = (description: string, address: string): string =>
  `![${description}](${address.replaceAll('(', '%28').replaceAll(')', '%29')})`;

const footnoteNumberOf = ({ meta }: Token): number => 1 + Number((meta as { readonly id: number }).id);

function toCodeSpan(code: string): string {
  const ticks = fenceFor(code, 1);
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

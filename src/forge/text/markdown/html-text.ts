/** Elements whose content is invisible: either GitHub strips them or browsers do not render them. */
const hiddenElements = new Set([
  'script',
  'style',
  'template',
  'head',
  'title',
  'textarea',
  'iframe',
  'noembed',
  'noframes',
  'noscript',
  'plaintext',
  'xmp',
  'svg',
  'math',
  'object',
  'audio',
  'video',
  'canvas',
  'select',
  'datalist',
  'rp',
]);
/** Elements that hide all following content in a browser if their closing tag is missing. */
const elementsHidingRestIfUnclosed = new Set(['audio', 'video', 'object', 'template']);

/** GitHub renders these tags as text. See "Disallowed Raw HTML" in the GitHub Flavored Markdown specification. */
const literalTagPattern = /<\/?(?:title|style|xmp|iframe|noembed|noframes|script|plaintext)(?=[ \t\n\v\f\r]|\/?>)/iy;

/** An HTML construct whose content is invisible and that has not ended yet. */
type HiddenRegion =
  | { readonly type: 'comment' }
  | { readonly type: 'element'; readonly name: string }
  /** The inside of a quoted attribute value. `quote` is the character that ends it. */
  | { readonly type: 'value'; readonly quote: string };

/**
 * Extracts the visible text from the HTML fragments of a Markdown document, one fragment at a time. A comment or
 * element may span several fragments, and then also hides the Markdown between them.
 */
export class HtmlTextExtractor {
  readonly #renderImage: (url: string) => string;
  /** Names of the elements that have a closing tag anywhere in the document. */
  readonly #closedElements: ReadonlySet<string>;
  #hiddenRegion: HiddenRegion | null = null;

  constructor(markdown: string, renderImage: (url: string) => string) {
    this.#renderImage = renderImage;
    this.#closedElements = new Set([...markdown.matchAll(/<\/([a-z]+)/gi)].map(([, name = '']) => name.toLowerCase()));
  }

  get isInHiddenRegion(): boolean {
    return this.#hiddenRegion !== null;
  }

  extractText(html: string): string {
    let visibleText = '';
    let index = this.#skipHidden(html, 0);
    while (index < html.length) {
      const markupIndex = html.indexOf('<', index);
      if (markupIndex < 0) return visibleText + html.slice(index);
      const [text, end] = this.#readMarkup(html, markupIndex);
      visibleText += html.slice(index, markupIndex) + text;
      index = this.#skipHidden(html, end);
    }
    return visibleText;
  }

  /** Returns the first visible index at or after `index`, or the length of the fragment. */
  #skipHidden(html: string, index: number): number {
    const region = this.#hiddenRegion;
    if (region === null) return index;
    const end = findRegionEnd(region, html, index);
    if (end === null) return html.length;
    this.#hiddenRegion = null;
    return region.type === 'value' ? this.#skipHidden(html, this.#findTagEnd(html, end)) : end;
  }

  #readMarkup(html: string, index: number): readonly [text: string, end: number] {
    const [markupStart] = matchMarkupStart(html, index);
    literalTagPattern.lastIndex = index;
    if (markupStart === undefined || literalTagPattern.test(html)) return ['<', index + 1];
    if (markupStart === '<!--') {
      const [emptyComment = ''] = /^<!---?>/.exec(html.slice(index, index + 5)) ?? [];
      if (emptyComment === '') this.#hiddenRegion = { type: 'comment' };
      return ['', index + (emptyComment.length || markupStart.length)];
    }
    const end = this.#findTagEnd(html, index + markupStart.length);
    const name = markupStart.slice(1).toLowerCase();
    if (hiddenElements.has(name)) {
      // A lone unclosed tag, as in `the <select> is empty`, only mentions the element. Keep it as text.
      const isWholeFragment = index === 0 && end === html.length;
      if (isWholeFragment && !this.#closedElements.has(name) && !elementsHidingRestIfUnclosed.has(name))
        return [`<${name}>`, end];
      this.#hiddenRegion ??= { type: 'element', name };
    }
    return [
      name === 'br' ? '\n' : name === 'img' ? this.#renderImage(parseSrcAttribute(html.slice(index, end))) : '',
      end,
    ];
  }

  /**
   * Returns the index after the tag. An unterminated tag hides the rest of the fragment. An unclosed quote also hides
   * later fragments.
   */
  #findTagEnd(html: string, from: number): number {
    for (let index = from; index < html.length; index += 1) {
      const character = html[index] ?? '';
      if (character === '>') return index + 1;
      if (character !== '"' && character !== "'") continue;
      const closingQuoteIndex = html.indexOf(character, index + 1);
      if (closingQuoteIndex < 0) {
        this.#hiddenRegion = { type: 'value', quote: character };
        return html.length;
      }
      index = closingQuoteIndex;
    }
    return html.length;
  }
}

export function parseSrcAttribute(tag: string): string {
  const [, ...values] = /\ssrc\s*=\s*(?:"([^"]*)"|'([^']*)'|([^\s"'>]+))/i.exec(tag) ?? [];
  return values.find((value) => value !== undefined) ?? '';
}

/** Matches `<!--`, `<div`, `</div`, `<!doctype` or `<?xml`. Returns an empty array if the `<` is plain text. */
function matchMarkupStart(html: string, index: number): readonly string[] {
  const pattern = /<(?:!--|\/?[a-z][^\s/>]*|[!?/])/iy;
  pattern.lastIndex = index;
  return pattern.exec(html) ?? [];
}

/** Returns the index at which the hidden region ends, or null if it continues past this fragment. */
function findRegionEnd(region: HiddenRegion, html: string, from: number): number | null {
  const pattern =
    region.type === 'comment'
      ? /--!?>/g
      : region.type === 'value'
        ? new RegExp(region.quote, 'g')
        : new RegExp(`(?=</${region.name}[\\s/>])`, 'gi');
  pattern.lastIndex = from;
  return pattern.exec(html) === null ? null : pattern.lastIndex;
}

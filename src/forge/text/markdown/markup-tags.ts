/** Tells the tags with which an agent formats its text from the tags that it writes about. */
import type { Token } from 'markdown-it';

/** Lacks `sup`, `del` and the like, because `10<sup>3</sup>` without its tags means something else. */
const inlineElements = /^(?:a|b|i|u|em|strong|code|tt|kbd|ins|mark|small|picture)$/;
const blockElements = /^(?:details|summary|p|div|center|pre|blockquote|h[1-6]|[uo]l|li|table|thead|tbody|t[rhd])$/;

/** Most names keep their case, because `<Table>` is a component. */
export function tagNameOf({ content }: Token): string {
  const name = /^<\/?(!--|[^\s/>]+)/.exec(content)?.[1] ?? '';
  return /^(?:details|summary|img|br)$/i.test(name) ? name.toLowerCase() : name;
}

export const breaksLine = (tag: Token): boolean => tagNameOf(tag) === 'br' || blockElements.test(tagNameOf(tag));

export function findMarkupTags(blocks: readonly Token[]): ReadonlySet<Token> {
  const closingTags = pairTags(blocks.flatMap(({ children }) => children ?? []));
  const markup = new Set<Token>();
  for (const [blockIndex, { children }] of blocks.entries()) {
    const spans = children ?? [];
    const isInCell = /^t[hd]_open$/.test(blocks[blockIndex - 1]?.type ?? '');
    let line: 'empty' | 'prose' | 'html' = 'empty';
    for (const [index, span] of spans.entries()) {
      const closingTag = closingTags.get(span);
      const place = { isPaired: closingTag !== undefined, isInProse: line === 'prose', isInCell };
      if (span.type === 'html_inline' && isMarkup(span, spans[index - 1], spans[index + 1], place))
        markup.add(span).add(closingTag ?? span);
      if (span.type.endsWith('break')) line = 'empty';
      else if (markup.has(span)) line = breaksLine(span) ? 'html' : line;
      else if (line === 'empty' && span.content.trim() !== '') line = 'prose';
    }
  }
  return markup;
}

interface TagPlace {
  readonly isPaired: boolean;
  /** Whether words precede the tag on its line, outside any block element. */
  readonly isInProse: boolean;
  /** A table's cell has no other line break than `<br>`. */
  readonly isInCell: boolean;
}

function isMarkup(tag: Token, before: Token | undefined, after: Token | undefined, place: TagPlace): boolean {
  const name = tagNameOf(tag);
  const isWord =
    place.isInProse && /\s$/.test(before?.content ?? '') && /^(?:\s|[.,;:)](?!\w))/.test(after?.content ?? '');
  if (name === '!--') return true;
  if (name === 'source') return /\ssrcset\s*=/.test(tag.content);
  if (name === 'br') return place.isInCell || !isWord;
  if (!place.isPaired) return false;
  if (name === 'details' || inlineElements.test(name)) return !isWord;
  return blockElements.test(name) && !place.isInProse;
}

/** Maps each opening tag that is closed to its closing tag. */
function pairTags(spans: readonly Token[]): ReadonlyMap<Token, Token> {
  const closingTags = new Map<Token, Token>();
  const tags = spans.filter(({ type }) => type === 'html_inline');
  for (const sameTags of Map.groupBy(tags, tagNameOf).values()) {
    const open: Token[] = [];
    for (const tag of sameTags) {
      if (!tag.content.startsWith('</')) open.push(tag);
      else for (const opening of open.splice(-1)) closingTags.set(opening, tag);
    }
  }
  return closingTags;
}

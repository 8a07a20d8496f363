/**
 * Parses an agent's Markdown into tokens without any HTML. Agents write `List<Coupon>` or `/orders/<number>` far more
 * often than HTML, so a tag is text unless it is clearly markup: a comment, a picture, a line break, or a closed pair of
 * formatting tags.
 */
import MarkdownIt, { type StateBlock, type Token } from 'markdown-it';
import footnotes from 'markdown-it-footnote';
import { codeSpanPattern } from '../../base/sanitize-for-forge.ts';
import { parseSrcAttribute } from './html-text.ts';
import { parserLimits, toTarget } from './rewrite.ts';

/** Without HTML blocks, a line that starts with a tag is a paragraph, and keeps its code spans. */
const parser = new MarkdownIt({ html: true, ...parserLimits }).use(footnotes).disable('footnote_inline');
parser.block.ruler.at('html_block', readCommentBlock, { alt: ['paragraph', 'reference', 'blockquote'] });

const inlineElements = /^(?:b|i|u|s|em|strong|code|tt|kbd|sub|sup|del|ins|mark|small)$/;
const blockElements = /^(?:details|summary|p|div|center|pre|blockquote|h[1-6]|[uo]l|li|table|thead|tbody|t[rhd])$/;

export function parseAgentMarkdown(markdown: string): readonly Token[] {
  const blocks = parser.parse(escapeSurplusPipes(markdown), {});
  const pairedTags = findPairedTags(blocks.flatMap(({ children }) => children ?? []));
  for (const block of blocks) {
    if (block.children === null) continue;
    const spans = unlinkCode(block.children).flatMap((span) =>
      span.type === 'html_inline' ? replaceTag(span, pairedTags.has(span)) : span,
    );
    block.children = joinNeighbours(joinNeighbours(spans).flatMap(quotePackageNames));
  }
  return blocks;
}

/** Skips a comment that starts a line, and so may contain blank lines. A comment without an end is text. */
function readCommentBlock(state: StateBlock, startLine: number, endLine: number, isTest: boolean): boolean {
  const start = (state.bMarks[startLine] ?? 0) + (state.tShift[startLine] ?? 0);
  const end = state.src.startsWith('<!--', start) ? state.src.indexOf('-->', start + 2) : -1;
  const lastLine = end < 0 ? endLine : state.eMarks.findIndex((lineEnd) => lineEnd > end);
  if (lastLine >= endLine) return false;
  if (isTest) return true;
  Object.assign(state.push('inline', '', 0), {
    content: state.src.slice(end + 3, state.eMarks[lastLine]),
    children: [],
  });
  state.line = lastLine + 1;
  return true;
}

const pipePattern = /(?<!\\)\|/g;

/** A table drops the cells beyond its header's, and a `|` ends a cell even in code such as `string | null`. */
function escapeSurplusPipes(markdown: string): string {
  if (!markdown.includes('|')) return markdown;
  const lines = markdown.split(/\r\n?|\n/);
  let columns = 0;
  for (const { type, map } of parser.parse(markdown, {})) {
    if (type === 'table_open') columns = 0;
    if (type === 'th_open') columns += 1;
    if (type !== 'tr_open' || map === null || columns === 0) continue;
    const row = (lines[map[0]] ?? '')
      .trimEnd()
      .replaceAll(codeSpanPattern, (code) => code.replaceAll(pipePattern, '\\|'));
    let borders = /^[\s>]*\|/.test(row) ? columns : columns - 1;
    lines[map[0]] = row.replaceAll(pipePattern, (pipe, index) =>
      borders-- > 0 || index === row.length - 1 ? pipe : '\\|',
    );
  }
  return lines.join('\n');
}

const tagNameOf = ({ content }: Token): string => /^<\/?([^\s/>]+)/.exec(content)?.[1] ?? '';

function findPairedTags(spans: readonly Token[]): ReadonlySet<Token> {
  const paired = new Set<Token>();
  const tags = spans.filter(({ type }) => type === 'html_inline');
  for (const sameTags of Map.groupBy(tags, tagNameOf).values()) {
    const open: Token[] = [];
    for (const tag of sameTags) {
      if (!tag.content.startsWith('</')) open.push(tag);
      else for (const opening of open.splice(-1)) paired.add(opening).add(tag);
    }
  }
  return paired;
}

function replaceTag(tag: Token, isPaired: boolean): readonly Token[] {
  const name = tagNameOf(tag);
  if (name.startsWith('!--') || (isPaired && inlineElements.test(name))) return [];
  if (name === 'br' || (isPaired && blockElements.test(name))) return [createSpan('softbreak', '')];
  const source = name.toLowerCase() === 'img' ? parseSrcAttribute(tag.content) : '';
  if (source === '') return [createSpan('text', tag.content)];
  const image = createSpan('image', '');
  image.attrSet('src', toTarget(source));
  return [image];
}

/** `vector<std::string>` and `handlers[name](event)` are links to Markdown, but code to their author. */
function unlinkCode(spans: readonly Token[]): readonly Token[] {
  const closings: (string | null)[] = [];
  return spans.map((span, index) => {
    if (span.type === 'link_close') {
      const closing = closings.pop();
      return closing ? createSpan('text', closing) : span;
    }
    if (span.type !== 'link_open') return span;
    const target = parser.normalizeLinkText(String(span.attrGet('href')));
    const isAutolink = span.markup === 'autolink';
    const isCode = !/^https?:/i.test(target) && (isAutolink || /\w$/.test(spans[index - 1]?.content ?? ''));
    const [opening, closing] = isAutolink ? ['<', '>'] : ['[', `](${target})`];
    closings.push(isCode ? closing : null);
    return isCode ? createSpan('text', opening) : span;
  });
}

/** As code, `@types/node` mentions no team. Unlike with an invisible character, it can still be copied. */
const quotePackageNames = (span: Token): readonly Token[] =>
  span.type === 'text'
    ? span.content
        .split(/(?<=^|[\s(])(@[\w-]+\/[\w./@^-]*\w)/)
        .flatMap((part, i) => (part === '' ? [] : createSpan(i % 2 === 0 ? 'text' : 'code_inline', part)))
    : [span];

/** Joins what a removed tag has separated, so that a secret or a mention is seen whole. Drops the empty lines. */
function joinNeighbours(spans: readonly Token[]): Token[] {
  const joined: Token[] = [];
  for (const span of spans) {
    const last = joined.at(-1);
    const isAtLineStart = last === undefined || last.type === 'softbreak';
    if (isAtLineStart && span.type === 'text') span.content = span.content.trimStart();
    if (span.type === 'text' ? span.content === '' : isAtLineStart && span.type === 'softbreak') continue;
    if (last?.type === span.type && ['text', 'code_inline'].includes(span.type)) last.content += span.content;
    else joined.push(span);
  }
  return joined.at(-1)?.type === 'softbreak' ? joined.slice(0, -1) : joined;
}

const createSpan = (type: string, content: string): Token =>
  Object.assign(new MarkdownIt.Token(type, '', 0), { content });

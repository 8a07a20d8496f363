/**
 * Parses an agent's Markdown into tokens without any HTML. Agents write `List<Coupon>` or `/orders/<number>` far more
 * often than HTML, so a tag is text unless it is clearly markup: a comment, a picture, a line break, or a closed pair of
 * formatting tags. Syntax that turns out to be text is a span of the type `literal` until secrets are redacted.
 */
import MarkdownIt, { type StateBlock, type Token } from 'markdown-it';
import footnotes from 'markdown-it-footnote';
import { secrets } from '../../../base/secrets/secrets.ts';
import { stripInvisible } from '../../../base/text/invisible.ts';
import { codeSpanPattern } from '../../../base/text/sanitize-for-forge.ts';
import { parseSrcAttribute } from './html-text.ts';
import { breaksLine, findMarkupTags, tagNameOf } from './markup-tags.ts';
import { parserLimits, toTarget } from './rewrite.ts';

/** Without HTML blocks, a line that starts with a tag is a paragraph, and keeps its code spans. */
const parser = new MarkdownIt({ html: true, ...parserLimits }).use(footnotes).disable('footnote_inline');
parser.block.ruler.at('html_block', readCommentBlock, { alt: ['paragraph', 'reference', 'blockquote'] });
parser.block.ruler.before('footnote_def', 'note_definition', noteDefinition);

export function parseAgentMarkdown(markdown: string): readonly Token[] {
  const blocks = parseKeepingDefinitions(escapeSurplusPipes(markdown.replaceAll(/\r\n?/g, '\n')));
  const markupTags = findMarkupTags(blocks);
  for (const block of blocks) {
    if (block.children === null) continue;
    const spans = unemphasizeCode(unlinkCode(block.children)).flatMap((span) =>
      span.type === 'html_inline' ? replaceTag(span, markupTags.has(span)) : span,
    );
    // A secret may contain what looks like syntax, or be split by it.
    redactSpans(spans);
    redactSpans(spans.filter(({ type }) => type !== 'literal'));
    // A part of a secret is recognized only at the edge of a text.
    for (const span of spans) span.content = secrets.redactRegistered(span.content);
    const plainSpans = spans.map((span) => (span.type === 'literal' ? createSpan('text', span.content) : span));
    block.children = joinNeighbours(joinNeighbours(plainSpans).flatMap(quotePackageNames));
  }
  return blocks;
}

function redactSpans(spans: readonly Token[]): void {
  const contents = secrets.redactPieces(spans.map(({ content }) => stripInvisible(content)));
  for (const [index, span] of spans.entries()) span.content = contents[index] ?? '';
}

const startOfLine = (state: StateBlock, line: number): number => (state.bMarks[line] ?? 0) + (state.tShift[line] ?? 0);

/** Finds a comment's start or the line's end, and what hides a comment: code or an escape. */
const commentOrCodePattern = new RegExp(String.raw`${codeSpanPattern.source}|\\.|<!--|$`, 'gm');

/** Skips the comments of a line that starts with HTML. Only those may contain blank lines and lists. */
function readCommentBlock(state: StateBlock, startLine: number, endLine: number, isTest: boolean): boolean {
  const start = startOfLine(state, startLine);
  if (state.src[start] !== '<') return false;
  let content = '';
  let position = start;
  const pattern = Object.assign(new RegExp(commentOrCodePattern), { lastIndex: start });
  for (let match = pattern.exec(state.src); match?.[0]; match = pattern.exec(state.src)) {
    if (match[0] !== '<!--') continue;
    const end = state.src.indexOf('-->', match.index + 2);
    // A comment without an end is text.
    if (end < 0) break;
    content += state.src.slice(position, match.index);
    position = end + 3;
    pattern.lastIndex = position;
  }
  if (position === start) return false;
  const lastLine = state.eMarks.findIndex((lineEnd) => lineEnd >= position);
  const isInline = lastLine === startLine && !state.src.startsWith('<!--', start);
  if (isInline || lastLine >= endLine) return false;
  if (isTest) return true;
  content += state.src.slice(position, state.eMarks[lastLine]);
  Object.assign(state.push('inline', '', 0), { content, children: [] });
  state.line = lastLine + 1;
  return true;
}

/** Markdown hides a definition that nothing uses, but `[key: string]: unknown` was not meant as one. */
function parseKeepingDefinitions(markdown: string): readonly Token[] {
  const labelsByOffset = new Map<number, string>();
  const env = { labelsByOffset, references: {} as NonNullable<StateBlock['env']['references']> };
  const blocks = parser.parse(markdown, env);
  if (labelsByOffset.size === 0) return blocks;
  const usedLabels = new Set(blocks.flatMap(({ children }) => children ?? []).flatMap(usedLabelOf));
  const escaped = markdown.replaceAll('[', (bracket, offset: number) => {
    const label = labelsByOffset.get(offset);
    return label === undefined || usedLabels.has(label) ? bracket : '\\[';
  });
  // An escaped definition starts a paragraph, which swallows the definitions below it. Their links must still work.
  const references = Object.fromEntries(Object.entries(env.references).filter(([label]) => usedLabels.has(label)));
  return parser.parse(escaped, { references });
}

/** Records where a definition starts, and leaves it to the next rules. `[//]: # (note)` is meant as a comment. */
function noteDefinition(state: StateBlock, line: number): boolean {
  const start = startOfLine(state, line);
  const [, label] = /^\[((?:[^\]\\]|\\.)+)\]:(?! *(?:#|<>) )/.exec(state.src.slice(start, state.eMarks[line])) ?? [];
  const { labelsByOffset } = state.env;
  if (label !== undefined && labelsByOffset instanceof Map)
    labelsByOffset.set(start, parser.utils.normalizeReference(label));
  return false;
}

function usedLabelOf(span: Token): readonly string[] {
  const { label } = span.meta ?? {};
  // A link to a bare word is an accident, such as a second `[key: string]`.
  if (typeof label !== 'string' || /^\w+\W?$/.test(String(span.attrGet('href') ?? ''))) return [];
  return [parser.utils.normalizeReference(span.type === 'footnote_ref' ? `^${label}` : label)];
}

const pipePattern = /(?<!\\)\|/g;

/** A table drops the cells beyond its header's, and a `|` ends a cell even in code such as `string | null`. */
function escapeSurplusPipes(markdown: string): string {
  if (!markdown.includes('|')) return markdown;
  const lines = markdown.split('\n');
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

function replaceTag(tag: Token, isMarkup: boolean): readonly Token[] {
  if (isMarkup) return breaksLine(tag) ? [createSpan('softbreak', '')] : [];
  const source = tagNameOf(tag) === 'img' ? parseSrcAttribute(tag.content) : '';
  if (source === '') return [createSpan('literal', tag.content)];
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
      return closing ? createSpan('literal', closing) : span;
    }
    if (span.type !== 'link_open') return span;
    const target = parser.normalizeLinkText(String(span.attrGet('href')));
    const isAutolink = span.markup === 'autolink';
    const before = spans[index - 1];
    const followsOperand = before?.type === 'link_close' || /[\w)\]]$/.test(before?.content ?? '');
    const isCode = !/^https?:/i.test(target) && (isAutolink || followsOperand);
    const [opening, closing] = isAutolink ? ['<', '>'] : ['[', `](${target})`];
    closings.push(isCode ? closing : null);
    return isCode ? createSpan('literal', opening) : span;
  });
}

/** `2*3*4`, `__init__` and the stars of a glob are emphasis to Markdown, but code to their author. */
function unemphasizeCode(allSpans: readonly Token[]): readonly Token[] {
  const spans = allSpans.filter((span) => !isEmpty(span));
  const textAt = (index: number): string => (spans[index]?.type === 'text' ? spans[index].content : '');
  const openings: number[] = [];
  const literals = new Set<number>();
  for (const [index, { tag, nesting, markup }] of spans.entries()) {
    if (tag !== 'em' && tag !== 'strong') continue;
    if (nesting === 1) {
      openings.push(index);
      continue;
    }
    const opening = openings.pop() ?? index;
    const isInWord = /\w[./]?$/.test(textAt(opening - 1)) || /^\.?\w/.test(textAt(index + 1));
    const isGlob = /^[./]/.test(textAt(opening + 1)) && textAt(index - 1).endsWith('/');
    const isDunder = markup === '__' && index === opening + 2 && /^\w+$/.test(textAt(index - 1));
    if (isInWord || isGlob || isDunder) literals.add(opening).add(index);
  }
  return spans.map((span, index) => (literals.has(index) ? createSpan('literal', span.markup) : span));
}

/** As code, `@types/node` mentions no team. Unlike with an invisible character, it can still be copied. */
const quotePackageNames = (span: Token): readonly Token[] =>
  span.type === 'text'
    ? span.content
        .split(/(?<=^|[\s(])(@[\w-]+\/[\w./@^-]*\w)/)
        .flatMap((part, i) => (part === '' ? [] : createSpan(i % 2 === 0 ? 'text' : 'code_inline', part)))
    : [span];

/** Joins what a removed tag has separated, so that a mention is seen whole. Drops the empty lines. */
function joinNeighbours(spans: readonly Token[]): Token[] {
  const joined: Token[] = [];
  for (const span of spans) {
    const last = joined.at(-1);
    const isAtLineStart = last === undefined || last.type === 'softbreak';
    if (isAtLineStart && span.type === 'text') span.content = span.content.trimStart();
    if (isEmpty(span) || (isAtLineStart && span.type === 'softbreak')) continue;
    if (last?.type === span.type && isTextOrCode(span)) last.content += span.content;
    else joined.push(span);
  }
  return joined.at(-1)?.type === 'softbreak' ? joined.slice(0, -1) : joined;
}

const isTextOrCode = ({ type }: Token): boolean => type === 'text' || type === 'code_inline';

const isEmpty = (span: Token): boolean => isTextOrCode(span) && span.content === '';

const createSpan = (type: string, content: string): Token =>
  Object.assign(new MarkdownIt.Token(type, '', 0), { content });

/**
 * The one grammar of the words by which an agent talks to the peer, such as `QUESTION:`. A marker stands at the start of
 * a line, in any Markdown: `**QUESTION:**`, `- QUESTION:` and `## QUESTION` are the same. In a code block or a quote, it
 * is ordinary text.
 */
import { escapeRegExp } from '../../base/lines.ts';
import { type Block, findBlocks } from '../../forge/text/markdown/blocks.ts';

export interface Line {
  readonly source: string;
  readonly marker: Marker | null;
}

export interface Marker {
  /** The words that the keyword pattern has matched, such as `REPLY 5`. */
  readonly keyword: string;
  /** Whether punctuation, a heading or bold type sets the keyword off as a label. False in "PLAN B is cheaper". */
  readonly isLabel: boolean;
  /** Whether the keyword is only the start of a longer phrase, as in "## NOTHING TO DO for the docs". */
  readonly isPhrase: boolean;
  readonly isListItem: boolean;
  /** The rest of the line, without the marker's markup. */
  readonly text: string;
}

const listMark = String.raw`(?:[-*+•]|\d{1,9}[.)])\s+(?:\[[ xX]\]\s+)?`;
const emoji = String.raw`\p{Extended_Pictographic}\uFE0F?\s*`;
/** Has no `>`, so no line of a quote matches. */
const prefix = String.raw`^\s*(?<list>(?:${listMark}){0,6})(?<hashes>#{1,6}\s+)?(?:\d{1,9}[.)]\s+)?(?:${emoji})?`;
const emphasis = '[*_`]{0,6}';

/** Splits a text into lines, and finds those that start with a keyword. */
export function findMarkers(markdown: string, keywords: RegExp): readonly Line[] {
  const keyword = String.raw`(?<keyword>${keywords.source})(?![\p{L}\p{N}]|[_./-]\p{L})`;
  const pattern = new RegExp(`${prefix}(?<opener>${emphasis})(?:${emoji})?${keyword}`, `u${keywords.flags}`);
  const sources = markdown.split(/\r\n?|\n/);
  const matches = sources.map((source) => pattern.exec(source));
  const blockOfLine = new Map<number, Block>();
  for (const block of matches.some(Boolean) ? findBlocks(sources) : [])
    for (let index = block.start; index < block.end; index += 1) blockOfLine.set(index, block);
  return sources.flatMap((source, index): Line[] => {
    const [match, block] = [matches[index], blockOfLine.get(index)];
    if (block !== undefined && block.type !== 'heading') return [{ source, marker: null }];
    // The `===` below a heading belongs to the markup of its marker.
    if (block !== undefined && index === block.start + 1 && index === block.end - 1 && isBare(matches[block.start]))
      return [];
    return [{ source, marker: match ? readMarker(match, block !== undefined && isBare(match)) : null }];
  });
}

/** Whether the keyword is the only word on its line. */
const isBare = (match: RegExpExecArray | null | undefined): boolean =>
  !!match && /^[\s*_`:]*$/.test(match.input.slice(match[0].length));

function readMarker(match: RegExpExecArray, isUnderlined: boolean): Marker {
  const { list = '', hashes, opener = '', keyword = '' } = match.groups ?? {};
  const afterKeyword = match.input.slice(match[0].length).trimEnd();
  let rest = hashes === undefined ? afterKeyword : afterKeyword.replace(/\s#+$/, '');
  // In `**Part of** #7`, the emphasis ends within the keyword.
  let open = keyword.includes(closerOf(opener)) ? '' : opener;
  const takeClosers = (): void => {
    while (open !== '' && rest[0] === open.at(-1)) [open, rest] = [open.slice(0, -1), rest.slice(1)];
  };
  takeClosers();
  // Models use bold type as a heading. A sentence about the word continues in lower case.
  const isBoldHeading = /^(?:\*\*|__)/.test(opener) && open === '' && /^\s+\p{Lu}/u.test(rest);
  const [separator = '', colon] = /^(?:\s*([:：])|\s*[–—]|\s-(?=\s)|[.!](?=[\s*_`]|$))/.exec(rest) ?? [];
  const isSetOff = separator !== '' || rest === '' || isBoldHeading;
  rest = rest.slice(separator.length);
  takeClosers();
  const isListItem = list !== '';
  return {
    keyword,
    // A list of changes may begin an item with such a word.
    isLabel: colon !== undefined || hashes !== undefined || isUnderlined || (isSetOff && !isListItem),
    isPhrase: !isSetOff,
    isListItem,
    text: withoutEmphasis(open, rest.trim()),
  };
}

const closerOf = (opener: string): string => [...opener].reverse().join('');

/** Ends emphasis that has begun before the keyword, as in `**QUESTION: Which one?**`. */
function withoutEmphasis(open: string, text: string): string {
  if (open === '' || text === '') return text;
  const closer = escapeRegExp(closerOf(open));
  const unwrapped = text.replace(new RegExp(String.raw`(?<![\s${open}])${closer}(?![\w${open}])`), '');
  // If the emphasis ends on a later line, its start must stay.
  return unwrapped === text ? open + text : unwrapped;
}

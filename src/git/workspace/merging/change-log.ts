/** Merges the texts of a change log, where both sides of a conflict usually just add entries at the same place. */

/** A file before the two sides parted, in the pull request, and on the base branch. */
export interface Versions {
  readonly ancestor: string;
  readonly ours: string;
  readonly theirs: string;
}

export const isChangeLog = (path: string): boolean =>
  /(?:^|\/)(?:change[-_]?log|changes|history|news|release[-_]?notes|releases|whats[-_]?new)(?:(?:[-_.](?:v?\d[\dx.]*|[a-z]{2}(?:[-_][a-z]{2})?))?\.(?:md|mdx|markdown|rst|adoc|txt))?$/i.test(
    path,
  );

/** A list item with its indented lines, or any other line. `text` includes the line breaks. */
interface Block {
  readonly type: 'item' | 'blank' | 'other';
  readonly text: string;
}

/** Some change logs write a version's heading as a list item, such as `* 1.2.0`. */
const itemPattern = /^[ \t]*[-*+][ \t]+(?![*_[]*(?:v|version |release )?\d+\.\d)\S/i;
const isBlank = (line: string): boolean => /^[ \t\r\n]*$/.test(line);
const indentOf = (line: string): number => line.search(/[^ \t]/);
const isItem = (block: Block | undefined): boolean => block?.type === 'item';
const keyOf = ({ text }: Block): string => text.replaceAll('\r\n', '\n');
const firstLineOf = (block: Block): string | undefined => keyOf(block).split('\n', 1)[0];

function parseBlocks(text: string, lineBreak: string): readonly Block[] {
  const blocks: Block[] = [];
  for (const line of (text.endsWith('\n') ? text : text + lineBreak).split(/(?<=\n)/)) {
    const lastIndex = isBlank(line) ? -1 : blocks.findLastIndex(({ type }) => type !== 'blank');
    const last = blocks[lastIndex];
    if (last?.type === 'item' && indentOf(line) > indentOf(last.text))
      blocks.push({ type: 'item', text: blocks.splice(lastIndex).reduce((all, one) => all + one.text, '') + line });
    else blocks.push({ type: isBlank(line) ? 'blank' : itemPattern.test(line) ? 'item' : 'other', text: line });
  }
  return blocks;
}

/** The new items and the blank lines before one of the ancestor's blocks, or at the end of the file. */
interface Gap {
  readonly blocks: Block[];
  readonly next?: Block;
}

/** Returns null if the side has done anything but add items and blank lines. */
function findGaps(oldBlocks: readonly Block[], side: readonly Block[]): readonly Gap[] | null {
  const gaps: Gap[] = [];
  let blocks: Block[] = [];
  for (const block of side) {
    const expected = oldBlocks[gaps.length];
    if (expected !== undefined && keyOf(block) === keyOf(expected)) {
      gaps.push({ blocks, next: block });
      blocks = [];
    } else if (block.type === 'other') return null;
    else blocks.push(block);
  }
  return gaps.length === oldBlocks.length ? [...gaps, { blocks }] : null;
}

/** Keeps the entries of both sides. Returns null unless both have only added whole list items. */
export function mergeChangeLog({ ancestor, ours, theirs }: Versions): string | null {
  const lineBreak = theirs.includes('\r\n') ? '\r\n' : '\n';
  const parse = (text: string) => parseBlocks(text.replace(/^\uFEFF/, ''), lineBreak);
  const oldBlocks = parse(ancestor).filter(({ type }) => type !== 'blank');
  const [ourGaps, theirGaps] = [ours, theirs].map((text) => findGaps(oldBlocks, parse(text)));
  if (!ourGaps || !theirGaps) return null;
  const theirItems = new Set(theirGaps.flatMap(({ blocks }) => blocks.filter(isItem).map(firstLineOf)));
  const texts = [theirs.startsWith('\uFEFF') ? '\uFEFF' : ''];
  for (const [index, { blocks, next }] of theirGaps.entries()) {
    const ourBlocks = ourGaps[index]?.blocks ?? [];
    const known = new Set(blocks.map(keyOf));
    const added = ourBlocks.filter((block) => isItem(block) && !known.has(keyOf(block)));
    // The same words in two places may be one entry or two. With other nested items, they are a heading.
    if (added.some((item) => theirItems.has(firstLineOf(item)))) return null;
    const merged =
      added.length === 0
        ? blocks
        : blocks.some(isItem)
          ? insertItems(added, blocks, oldBlocks[index - 1], next)
          : ourBlocks;
    texts.push(merged.map(({ text }) => text).join(''), next?.text ?? '');
  }
  return theirs.endsWith('\n') ? texts.join('') : texts.join('').replace(/\r?\n$/, '');
}

/** The pull request's items are the newer ones, so they come first in a list that grows at its top. */
function insertItems(items: readonly Block[], gap: readonly Block[], previous?: Block, next?: Block): readonly Block[] {
  const [start, end] = [gap.findIndex(isItem), gap.findLastIndex(isItem) + 1];
  const spacing = isItem(previous) ? gap.slice(0, start) : isItem(next) ? gap.slice(end) : [];
  return isItem(next) && !isItem(previous)
    ? [...gap.slice(0, start), ...items.flatMap((item) => [item, ...spacing]), ...gap.slice(start)]
    : [...gap.slice(0, end), ...items.flatMap((item) => [...spacing, item]), ...gap.slice(end)];
}

/** Counts each line together with the nearest heading above it that has a version or a date. */
function countLinesByRelease(text: string): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  let release = '';
  for (const line of text.replace(/^\uFEFF/, '').split(/\r?\n/)) {
    if (indentOf(line) === 0 && !itemPattern.test(line) && /\d\.\d|\d{4}|^#.*\d/.test(line)) release = line;
    else if (indentOf(line) > 0 || itemPattern.test(line))
      counts.set(`${release}\n${line}`, (counts.get(`${release}\n${line}`) ?? 0) + 1);
  }
  return counts;
}

/**
 * Whether a merge by git has each entry once, and in the version into which its author wrote it. If the base branch has
 * put a version's heading above the unreleased entries, git moves the pull request's entry there without a conflict.
 */
export function keepsEntries({ ancestor, ours, theirs }: Versions, merged: string): boolean {
  const counts = [ancestor, ours, theirs, merged].map(countLinesByRelease);
  return counts
    .flatMap((one) => [...one.keys()])
    .every((line) => {
      const [before = 0, inOurs = 0, inTheirs = 0, after = 0] = counts.map((one) => one.get(line));
      const isAddedByBoth = inOurs > before && inOurs === inTheirs;
      return after === (isAddedByBoth ? inOurs : inOurs + inTheirs - before);
    });
}

const unreleasedPattern = /unreleased|upcoming|not (?:yet )?released|in (?:development|progress)|\b(?:next|tbd|dev)\b/i;
const plainVersionPattern = /^[*_[ ]*(?:v|version |release )?\d+(?:\.\d|-\d\d-\d\d)/i;

/** Whether the line starts the entries of a version. Prose that only mentions a version does not. */
function isVersionHeading(line: string, nextLine = ''): boolean {
  const isMarked = /^(?:#+|=+) /.test(line) || /^([-=~^*+#])\1{2,}\s*$/.test(nextLine);
  if (indentOf(line) !== 0 || itemPattern.test(line)) return false;
  return isMarked ? /\d\.\d|\d{4}|\bv\d|unreleased/i.test(line) : plainVersionPattern.test(line);
}

/**
 * Finds an entry that a merge adds under a version which was released after the entry was written. The signs of that
 * release are a new heading right above the entry, or the next version's heading further up. Returns the version's heading.
 */
export function findReleaseWithNewEntry(texts: Record<'written' | 'base' | 'merged', string>): string | null {
  const toLines = (text: string): readonly string[] => text.replace(/^\uFEFF/, '').split(/\r?\n/);
  const writtenLines = new Set(toLines(texts.written));
  const baseLines = toLines(texts.base);
  const baseEntries = new Set(listEntries(baseLines).map(({ key }) => key));
  const misplaced = listEntries(toLines(texts.merged)).find(
    ({ key, headings }) =>
      !baseEntries.has(key) &&
      !unreleasedPattern.test(headings.at(-1) ?? '') &&
      headings.some((heading) => !writtenLines.has(heading) && baseLines.includes(heading)),
  );
  return misplaced?.headings.at(-1) ?? null;
}

/** Lists each item with all version headings above it. Its `key` names the item within its version. */
function listEntries(lines: readonly string[]) {
  const entries: { readonly key: string; readonly headings: readonly string[] }[] = [];
  let headings: readonly string[] = [];
  for (const [index, line] of lines.entries()) {
    if (isVersionHeading(line, lines[index + 1])) headings = [...headings, line];
    else if (itemPattern.test(line)) entries.push({ key: `${headings.at(-1)}\n${line}`, headings });
  }
  return entries;
}

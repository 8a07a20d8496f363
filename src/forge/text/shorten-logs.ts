/** Makes room in a long issue by cutting its logs, so that the author's sentences around them stay. */
import { truncateUtf8 } from '../../base/lines.ts';
import { findBlocks } from './markdown/blocks.ts';

/** What a cut leaves at least. A paragraph may be a log that was pasted without a code block, but also prose. */
const minCodeBytes = 400;
const minParagraphBytes = 2_000;
const maxNoteBytes = 40;

/** A code block, a paragraph or a blank line. */
interface Segment {
  readonly text: string;
  readonly bytes: number;
  readonly minBytes: number;
}

/** Cuts the largest code blocks and paragraphs to one common size, until `excessBytes` are saved, or all are small. */
export function shortenLogs(texts: readonly string[], excessBytes: number): readonly string[] {
  if (excessBytes <= 0) return texts;
  const segmented = texts.map(toSegments);
  const maxBytes = findSizeLimit(segmented.flat(), excessBytes);
  return segmented.map((segments) =>
    segments.map(({ text, minBytes }) => cutMiddle(text, Math.max(maxBytes, minBytes))).join('\n'),
  );
}

/** Keeps the start and the end, where a log has its command and its error, and a code block has its fences. */
export function cutMiddle(text: string, maxBytes: number): string {
  const bytes = Buffer.from(text);
  if (bytes.length <= maxBytes) return text;
  const halfBytes = Math.max(0, Math.floor((maxBytes - maxNoteBytes) / 2));
  const start = truncateUtf8(text, halfBytes);
  const end = bytes
    .subarray(bytes.length - halfBytes)
    .toString()
    .replace(/^\uFFFD+/, '');
  // Drop a partial line, unless it is most of what is kept.
  const [lastBreak, firstBreak] = [start.lastIndexOf('\n'), end.indexOf('\n')];
  const head = lastBreak > start.length / 2 ? start.slice(0, lastBreak) : start;
  const tail = firstBreak < end.length / 2 ? end.slice(firstBreak + 1) : end;
  return `${head}\n[${bytes.length - Buffer.byteLength(head + tail)} bytes were left out.]\n${tail}`;
}

function toSegments(text: string): readonly Segment[] {
  const lines = text.split('\n');
  const codeEnds = new Map(
    findBlocks(lines).flatMap(({ type, start, end }) => (type === 'heading' ? [] : [[start, end]])),
  );
  const isProse = (index: number): boolean => Boolean(lines[index]?.trim()) && !codeEnds.has(index);
  const segments: Segment[] = [];
  for (let start = 0, end = 0; start < lines.length; start = end) {
    end = codeEnds.get(start) ?? start + 1;
    if (isProse(start)) while (isProse(end)) end += 1;
    const part = lines.slice(start, end).join('\n');
    const minBytes = codeEnds.has(start) ? minCodeBytes : minParagraphBytes;
    segments.push({ text: part, bytes: Buffer.byteLength(part), minBytes });
  }
  return segments;
}

/** Finds the largest size that saves `excessBytes`, by binary search. */
function findSizeLimit(segments: readonly Segment[], excessBytes: number): number {
  const savedAt = (limit: number): number =>
    segments.reduce((sum, { bytes, minBytes }) => sum + Math.max(0, bytes - Math.max(limit, minBytes)), 0);
  let [low, high] = [0, segments.reduce((largest, { bytes }) => Math.max(largest, bytes), 0)];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (savedAt(middle) >= excessBytes) low = middle;
    else high = middle - 1;
  }
  return low;
}

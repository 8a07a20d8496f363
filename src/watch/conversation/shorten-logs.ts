/** Makes room in a long issue by cutting its logs, so that the author's sentences around them stay. */
import { findBlocks } from '../../forge/text/markdown/blocks.ts';
import { cutMiddle, findSizeLimit } from '../../protocol/conversation/excerpt.ts';

/** What a cut leaves at least. A paragraph may be a log that was pasted without a code block, but also prose. */
const minCodeBytes = 400;
const minParagraphBytes = 2_000;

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

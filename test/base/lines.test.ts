import { expect, test } from 'vitest';
import { clip, clipMiddle, LineSplitter, oneLine, stripControlCharacters, truncateUtf8 } from '../../src/base/lines.ts';

function split(...chunks: readonly (string | Buffer)[]): readonly string[] {
  const lines: string[] = [];
  const splitter = new LineSplitter((line) => lines.push(line));
  for (const chunk of chunks) splitter.write(Buffer.from(chunk));
  splitter.end();
  return lines;
}

test('lines end with \\n, \\r\\n or \\r, wherever the chunks are cut', () => {
  expect(split('a\nb\r', '\nc 1%\rc 2%\r', 'c 3%\n\nd')).toEqual(['a', 'b', 'c 1%', 'c 2%', 'c 3%', '', 'd']);
});

test('a character that is split between two chunks is decoded correctly', () => {
  const bytes = Buffer.from('für\n');
  expect(split(bytes.subarray(0, 2), bytes.subarray(2))).toEqual(['für']);
});

test('output without line breaks comes in pieces of bounded size', () => {
  const pieces = split(...Array.from({ length: 100 }, () => 'x'.repeat(10_000)));
  expect(pieces.join('').length).toBe(1_000_000);
  expect(Math.max(...pieces.map((piece) => piece.length))).toBeLessThanOrEqual(64 * 1024 + 10_000);
});

test('terminal control sequences are removed', () => {
  expect(stripControlCharacters('\u001b[31mred\u001b[0m\ttab \u0007\u001b]0;title\u0007end')).toBe('red\ttab end');
  expect(oneLine(' a\n\tb\u001b[2J ', 100)).toBe('a b');
  expect(oneLine('x'.repeat(20), 10)).toBe(`${'x'.repeat(9)}…`);
});

test.each([
  ['half an emoji', `${'x'.repeat(8)}😀x`, `${'x'.repeat(8)}…`],
  ['a part of a joined emoji', 'ab👩‍👩‍👧‍👦cd', 'ab…'],
  ['a letter without its accent', `${'x'.repeat(8)}e\u0301x`, `${'x'.repeat(8)}…`],
])('shortening a text never leaves %s', (_, text, cut) => {
  expect(clip(text, 10)).toBe(cut);
  expect(clip(text, text.length)).toBe(text);
});

test('a limit in bytes cuts no character in two', () => {
  expect([-1, 1, 2, 3, 6, 7].map((maxBytes) => truncateUtf8('aä😀', maxBytes))).toEqual([
    '',
    'a',
    'a',
    'aä',
    'aä',
    'aä😀',
  ]);
});

test.each([
  ['abcdefgh', 'abcdefgh'],
  ['abcdefghi', 'abc…fghi'],
  ['ab😀cdefg😀hijk', 'ab…hijk'],
  ['abcdefg👩‍👩‍👧', 'abc…'],
])('%s is cut in the middle between graphemes, to %s', (text, clipped) => {
  expect(clipMiddle(text, 8)).toBe(clipped);
});

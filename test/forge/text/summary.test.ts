import * as fc from 'fast-check';
import MarkdownIt from 'markdown-it';
import { describe, expect, test } from 'vitest';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import { visibleText } from '../../../src/forge/text/issue-text.ts';
import { sanitizePlan, sanitizeSummary } from '../../../src/forge/text/summary.ts';

/** `|` stands for the invisible character that keeps GitHub from acting. */
const shown = (text: string): string => sanitizeSummary(text).replaceAll('\u200B', '|');

test('a summary keeps its formatting', () => {
  const text = 'I fixed **two** things:\n\n- `a.ts`: a *new* check\n- tests\n\n```ts\nconst a = [1]; // @x\n```';
  expect(shown(text)).toBe(text);
});

test.each([
  '## Checklist\n\n- [x] Tested\n- [ ] Documented\n  1. [X] In the manual',
  '| a | b |\n| --- | --- |\n| 1 | 2 |',
  '|  | a | b |\n| --- | --- | --- |\n| 1 |  | 2 |',
  'As in #3, acme/other#7, [the manual](https://a.test/b_?c=1&d#2) and <https://a.test/@b>.',
])('Markdown stays Markdown: %j', (text) => expect(sanitizeSummary(text)).toBe(text));

test('a bare address stays a link', () => {
  expect(shown('See https://a.test/_b?c&d.')).toBe('See <https://a.test/_b?c&d>.');
});

test('only uploaded pictures are shown', () => {
  const pictures = new Map([['menü.png', 'https://forge.test/1']]);
  expect(sanitizeSummary('![After](menü.png) [large](menü.png) ![Other](b.png)', { pictures })).toBe(
    '![After](https://forge.test/1) [large](https://forge.test/1) \\[image\\]',
  );
});

describe('a summary cannot trigger or fake anything on GitHub by', () => {
  test.each([
    [
      'mentions',
      'thanks @ann, **@bob** and <b>@org/team</b> &#64;eve',
      'thanks @|ann, **@|bob** and `@org/team` @|eve',
    ],
    ['closing words', 'fixes #45, closes acme/other#7 and GH-8', 'fixes #|45, closes acme/other#|7 and GH-8'],
    ['closing words with markup', '**Fixes:** #4, fi<b>xes</b> *#5*', '**Fixes:** #|4, fixes *#|5*'],
    ['closing words with a link', 'fixes [it](https://a.test/issues/4)', 'fixes| [it](https://a.test/issues/4)'],
    ['a mention in parts', '@<!-- -->ann', '@|ann'],
    ['a mention after an underscore', 'foo_@bob', 'foo\\_@|bob'],
    ['code spans with an invisible gap', '`a`\u200B``@bob ` b``', '``a@bob ` b``'],
    ['code spans that a lost link has separated', '`a.`[``@bob ` b``](c.ts)', '`a.` ``@bob ` b``'],
    ['CI directives', '- [skip ci] now', '- \\[|skip ci\\] now'],
    ['closing words in code', '`fixes #45` and `#45`', '`fixes #|45` and `#45`'],
    ['images', '![a](https://evil.test/a.png) <img src="https://evil.test/b.png">', '\\[image\\] \\[image\\]'],
    ['a link that becomes an image', '\\![a](https://evil.test/a)', '\\![a](https://evil.test/a)'],
    [
      'an address that poses as another',
      '[https://a.test](https://evil.test)',
      '<https://a.test> (<https://evil.test>)',
    ],
    ['links within the repository', '[a](src/a.ts)', 'a'],
    ['HTML', '<details open><summary>a</summary></details><!-- b -->', 'a'],
    ['escaped HTML', '&lt;img src=x&gt; \\<b>', '\\<img src=x\\> \\<b\\>'],
    ['diagrams', '```mermaid\nclick a "https://evil.test"\n```', '```\nclick a "https://evil.test"\n```'],
    ['a code block that does not end', '```\na', '```\na\n```'],
    ['an escaped code block', '\\~~~\na', '\\~\\~\\~\na'],
    ['formulas', 'costs $a$', 'costs \\$a\\$'],
  ])('%s', (_, text, expected) => {
    expect(shown(text)).toBe(expected);
  });

  test('being converted twice', () => {
    const text = 'a_b *c* `d` \\*e\\* [f] <g@h.test> 1 < 2 & #3';
    expect(sanitizeSummary(sanitizeSummary(text))).toBe(sanitizeSummary(text));
  });
});

test.each([
  ['DELETE /orders/<number> returns a List<Coupon>.', 'DELETE /orders/\\<number\\> returns a List\\<Coupon\\>.'],
  ['<div> becomes `<main>`', '\\<div\\> becomes `<main>`'],
  ['The <video> and <template> load', 'The \\<video\\> and \\<template\\> load'],
  ['<Button kind="a">Buy</Button>', '\\<Button kind="a"\\>Buy\\</Button\\>'],
  ['vector<std::string>, on[name](event)', 'vector\\<std::string\\>, on\\[name\\](event)'],
  ['<!-- starts a comment\n\nMore', '\\<!-- starts a comment\n\nMore'],
  ['<!-- a\n\nb --> c\n\nd', 'c\n\nd'],
  ['<details><summary>Log</summary>All <b>good</b></details>', 'Log\nAll good'],
  ['Install @types/node@22.1.', 'Install `@types/node@22.1`.'],
  ['| a | b |\n| - | - |\n| `x | y` | c | d |', '| a | b |\n| --- | --- |\n| `x \\| y` | c \\| d |'],
])('the words of %j are escaped, and not deleted', (text, expected) => expect(sanitizeSummary(text)).toBe(expected));

test.each([
  '[key: string]: unknown',
  '[key: string]: unknown\nor { [key: string]: number }',
  '[TODO]: later\n[TODO]: never',
  '[^1]: note',
  'Wrap in <div> and close with </div>.',
  'Write <ul><li>a</li></ul>, or <b> and </b>',
  'Use <br> not <hr>, only <br>.',
  'cp <source> <a>',
  'a[0][1](x) and f()[k](ev)',
  '10<sup>3</sup>, <del>no</del> yes',
  'src/**/*.ts, a*b',
  '**/dist/**',
  '2*3*4',
  '__init__.py calls __main__',
])('a forge shows %j as it was typed', (text) => {
  const forge = new MarkdownIt({ html: true });
  expect(forge.render(sanitizeSummary(text))).toBe(`<p>${forge.utils.escapeHtml(text)}</p>\n`);
});

test.each([
  ['<details><summary>a</summary> <!-- hidden\n- one\n-->\n</details>', 'a'],
  ['<!-- a --><!-- b\nc -->d', 'd'],
  ['<b>a</b> `<!--`\n\nb `-->`', 'a `<!--`\n\nb `-->`'],
  ['[//]: # (hidden)\n\na', 'a'],
  ['<picture><source srcset="d.png"><img src="a.png"></picture>', '\\[image\\]'],
  ['See <a href="https://a.test">this</a>', 'See this'],
  ['<DETAILS><SUMMARY>a</SUMMARY>b</DETAILS>', 'a\nb'],
  ['Log:<details><summary>a</summary>b</details>', 'Log:\na\nb'],
  ['<ul><li>a<ul><li>b</li></ul></li></ul>', 'a\nb'],
  ['| a <br> b |\n| - |', '| a  b |\n| --- |'],
  ['**a**/**b**, ***c***. __d e__ **/f**', '**a**/**b**, ***c***. __d e__ **/f**'],
  ['[a][B][^c]\n\n[b]: https://a.test\n\n[^c]: d', '[a](https://a.test)[^1]\n\n[^1]: d'],
  ['> a\r\n>\r\n> [b]: c\r\n\r\n```\r\n[d]: e\r\n```', '> a\n>\n> \\[b\\]: c\n\n```\n[d]: e\n```'],
])('the markup of %j is not taken for words', (text, expected) => expect(sanitizeSummary(text)).toBe(expected));

test('an unused definition does not break the link of the next one', () => {
  expect(sanitizeSummary('[a][c]\n\n[b]: https://b.test\n[c]: https://c.test')).toContain('[a](https://c.test)');
});

test.each([
  '<span>Zq8xLm4PvT</span>9wKd2Rb7Yn',
  '<span>Zq8xLm4PvT</span> <span>9wKd2Rb7Yn</span>',
  'Zq8xLm4<wbr>PvT9w\u200BKd<wbr>2Rb7Yn',
  'Zq8xLm4PvT9wKd2<!-- -->Rb7Yn',
  'Zq8xLm4**PvT9wKd**`2Rb7Yn`',
])('a secret that markup splits is redacted: %j', (text) => {
  secrets.register('SPLIT_KEY', 'Zq8xLm4PvT9wKd2Rb7Yn');
  const summary = sanitizeSummary(`A List<Key> has ${text} in it`);
  expect(summary).not.toMatch(/Zq8|PvT|9w|7Yn/);
  expect(summary).toMatch(/^A List\\<Key\\> has .*\*.* in it$/);
});

test('every visible word of generated Markdown survives, and no mention or closing word acts', async () => {
  // Each `W` becomes a word of its own, and each `…` a line of spans.
  const words = ['W', '**W**', '_W_', '~~W~~', '`W <W> @W`', '$W$', '[W](https://a.test)', 'W[W](W)', 'W|W', 'W\\'];
  const tags = ['<W>', '</W>', 'W<W, W>', '<W W="W">', '<W::W>', '<?W W?>', '<script>W', '<svg>W</svg>', '<b>W</b>'];
  const mentions = ['@W', '(@W/W)', '&#64;W', '@<!-- hidden -->W', '@\u200BW', '<i>@</i>W'];
  const closings = ['fixes #1', '**Closes:** #1', 'fix<!-- hidden -->es #1', 'resolves\u2060 a/b#1', '`fixes #1`'];
  const containers = ['…', '…\n…', '# …', '> …', '- …\n  1. …', '| W |\n| - |\n| … |', '<details>\n…\n</details>'];
  const line = fc.array(fc.constantFrom(...words, ...tags, ...mentions, ...closings), { minLength: 1, maxLength: 5 });
  const block = fc
    .tuple(fc.constantFrom(...containers, '```\nW <W>\n```', '<!--\n\nhidden\n-->'), line)
    .map(([container, spans]) => container.replaceAll('…', () => spans.join(' ')));
  const forge = new MarkdownIt({ html: true });
  await fc.assert(
    fc.property(fc.array(block, { maxLength: 5 }), (blocks) => {
      const text = blocks.join('\n\n').replaceAll('W', (_, index) => `w${index}x`);
      const html = forge.render(sanitizeSummary(text));
      const textOf = (part: string): string => part.replaceAll(/<[^>]*>/g, '');
      expect(textOf(html).match(/w\d+x/g)).toEqual(text.match(/w\d+x/g));
      expect(html).not.toMatch(/hidden|<script|<svg/);
      expect(textOf(html.replaceAll(/<code>.*?<\/code>/gs, ' '))).not.toMatch(/@\w/);
      expect(textOf(html)).not.toMatch(/#\d/);
    }),
    { numRuns: 300 },
  );
});

describe('a plan', () => {
  test('keeps its structure, and shows as text what a forge would hide', () => {
    const plan = '# Plan\n\n1. Remove <Login> and `<Auth>`.\n2. See [this](a.md "WALRUS") &#8203;\n\n<!-- Drop it. -->';
    expect(sanitizePlan(plan)).toBe(
      '# Plan\n\n1. Remove \\<Login\\> and `<Auth>`.\n2. See \\[this\\](a.md "WALRUS") \\&#8203;\n\n\\<!-- Drop it. --\\>',
    );
  });

  test.each([
    '| a |\n| - |\n| b | WALRUS |',
    'a \\| b\n-\\|-\n1 \\| 2 \\| WALRUS',
    '```js WALRUS\ncode\n```',
    '[unused]: a.md "WALRUS"',
    '![WALRUS](a.png)',
    '[^1]: WALRUS',
    `${'> '.repeat(30)}WALRUS`,
  ])('hides no word: %j', (plan) => expect(visibleText(sanitizePlan(plan))).toContain('WALRUS'));
});

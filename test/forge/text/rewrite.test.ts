import { describe, expect, test } from 'vitest';
import { visibleText } from '../../../src/forge/text/issue-text.ts';

describe('visible text is kept', () => {
  test.each([
    ['two\nlines\n\nand more'],
    ['# Title\n\n### Part\n\n**strong** *slanted* ~~gone~~ `a < b`'],
    ['- one\n- two\n  1. first\n  2. second'],
    ['- [ ] open\n- [x] done'],
    ['> said\n> before'],
    ['| a | b |\n| --- | --- |\n| 1 | 2 |'],
    ['```js\nconst a = "<!-- text -->"; // <b hidden>\n```'],
    // On a line of a pull request, the first deletes it, and the second replaces it with an empty one.
    ['```suggestion\n```\n\n```suggestion\n\n```'],
    ['see [the docs](docs/a.md) and <https://example.org/a>, https://example.org/b'],
    ['if a<b && c>d'],
    ['👍 Grüße, 東京, مرحبا'],
    ['👨‍👩‍👧 ❤️ 🏴󠁧󠁢󠁥󠁮󠁧󠁿 1️⃣, نمی‌خواهم, क्‍ष'],
    ['The <title> is wrong.\n\nIt must be <script>, not <textarea> or </script>.'],
    ['<style>\np { color: red }\n</style>\n\nA rule.'],
    ['The <select> is empty, and the <svg> too.\n\n- Sort it.'],
    ['A claim.[^1]\n\n[^1]: The source.'],
    ['in $O(n \\log n)$, with $$\\frac{a_1}{b^2} \\le \\text{all}$$'],
    ['from $5 to $10, which is 20% of $50 or `$\\w+$`, in $HOME\\bin or `%TMP%`'],
  ])('%j', (text) => {
    expect(visibleText(text)).toBe(text);
  });

  test('inside HTML elements', () => {
    expect(visibleText('<details><summary>Log</summary>\n\n`x`\n\n</details>\n\na<br>b <kbd>Ctrl</kbd>')).toBe(
      'Log\n\n`x`\n\na\nb Ctrl',
    );
  });
});

describe('invisible text is removed', () => {
  /** People do not see `HIDDEN`, but they see `shown`. */
  test.each([
    ['a comment', 'shown <!-- HIDDEN --> shown'],
    ['a comment with several paragraphs', 'shown\n\n<!--\nHIDDEN\n\nHIDDEN\n-->\n\nshown'],
    ['a comment that contains a code block', '<!--\n```\nHIDDEN\n```\n-->\nshown'],
    ['a comment that never ends', 'shown\n\n<!-- HIDDEN\n\nHIDDEN'],
    ['a comment in HTML, around Markdown', 'shown\n\n<div><!--\n\nHIDDEN\n\n```\nHIDDEN\n```\n\n--></div>'],
    ['a comment in HTML that looks like code', '<div>\n```\n<!-- HIDDEN -->\n```\nshown\n</div>'],
    ['an attribute', 'shown <span title="HIDDEN" HIDDEN>shown</span>'],
    ['an attribute with a >', '<p title="a > HIDDEN">shown</p>'],
    ['an unclosed attribute', 'shown\n\n<div title="\n\nHIDDEN\n'],
    ['an unknown element', 'shown <HIDDEN-text> shown'],
    ['an element that GitHub removes', '<canvas>\nHIDDEN\n\nHIDDEN</canvas>\n\nshown'],
    ['a comment in an element that GitHub shows as text', '<script>\nshown <!-- HIDDEN -->\n</script>'],
    ['a link definition after an open element', 'shown\n\n<textarea>\n\n[//]: # (HIDDEN)'],
    ['the fallback of a video', 'shown <video> HIDDEN'],
    ['the attribute of an element without an end', 'shown <select title="HIDDEN">'],
    ['a removed element around Markdown', 'shown\n\n<svg>\n\nHIDDEN\n\n</svg>\n\nshown'],
    ['the fallback of a ruby text', '<ruby>shown<rp>HIDDEN</rp></ruby>'],
    ['an alternative text', '![HIDDEN](https://example.org/a.png "HIDDEN") shown <img alt="HIDDEN">'],
    ['the title of a link', '[shown](https://example.org "HIDDEN")'],
    ['a link without a text', 'shown [](https://example.org/HIDDEN) [<!-- a -->](HIDDEN)'],
    ['the label of a link', '[shown][HIDDEN]\n\n[HIDDEN]: https://example.org'],
    ['a link definition', 'shown\n\n[//]: # (HIDDEN)\n[HIDDEN]: <> "HIDDEN"'],
    ['an unused footnote', 'shown\n\n[^1]: HIDDEN\n\n    HIDDEN'],
    ['a surplus table cell', '| shown |\n| --- |\n| shown | HIDDEN |'],
    ['the words after a code block’s language', '```js HIDDEN\nshown\n```'],
    ['a diagram', 'shown\n\n```mermaid\ngraph TD\n%% HIDDEN\n```'],
    ['a declaration', 'shown <?HIDDEN?> <!HIDDEN>'],
    ['a formula in a code block', 'shown\n\n```math\n\\phantom{HIDDEN}\n```'],
    ['a formula with \\phantom', 'shown $\\phantom{HIDDEN}$ shown'],
    ['a formula with \\hphantom on lines of its own', 'shown\n$$\n\\hphantom{HIDDEN}\n$$'],
    ['a white formula', 'shown $a + {\\color{white} HIDDEN}$'],
    ['a tiny formula in a table', '| shown |\n| --- |\n| $a {\\tiny HIDDEN}$ |'],
    ['a formula with code', 'shown $`\\phantom{HIDDEN}`$'],
    ['a formula with emphasis', 'shown $\\phantom{a *b* HIDDEN}$'],
    ['a formula within a formula', 'shown $$\\phantom{\\text{a $b$ HIDDEN}}$$'],
    ['a formula after a price', 'shown $5 $\\phantom{HIDDEN}$'],
    ['a formula after another one', 'shown $a$1 \\phantom{HIDDEN}$'],
    ['a formula between quotes', 'shown \\`$\\phantom{HIDDEN}$\\`'],
    ['a formula with an escaped command', 'shown $\\\\phantom{HIDDEN}$ &#36;&#92;phantom{HIDDEN}&#36;'],
    ['a formula in HTML', '<p>shown $\\phantom{HIDDEN}$</p>'],
    ['a comment in a formula', 'shown $a % HIDDEN$'],
    ['a formula with unbalanced braces', 'shown $\\phantom{{HIDDEN}$'],
  ])('%s', (_, text) => {
    const seen = visibleText(text);
    expect(seen).toContain('shown');
    expect(seen).not.toContain('HIDDEN');
  });

  test('characters without width, direction marks and tag characters', () => {
    const tags = [...'ignore'].map((letter) => String.fromCodePoint(0xe0000 + letter.charCodeAt(0))).join('');
    const hidden = `\u200B\u200D\u2060\uFEFF\u202E\u2066\u00AD\u3164\uFE01${tags}\u0007&#8203;&#xE0041;`;
    expect(visibleText(`a${hidden}b \`c${hidden.slice(0, 9)}d\``)).toBe('ab `cd`');
    // More than one joiner between two letters could be a message.
    expect(visibleText('ن\u200C\u200D\u200Cم ن\uFE01\u200C\uFE01\u200Cم')).toBe('نم نم');
  });
});

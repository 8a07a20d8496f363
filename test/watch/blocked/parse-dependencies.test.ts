import { expect, test } from 'vitest';
import { referenceTo } from '../../../src/forge/names.ts';
import { parseDependencies } from '../../../src/watch/blocked/parse-dependencies.ts';

const repository = { owner: 'acme', name: 'shop' };
const forge = { name: repository, server: { url: 'https://forge.test' } };

/** The issue is #100, and its parent is #99. */
const parse = (body: string): string =>
  parseDependencies({ repository, number: 100, parent: { repository, number: 99 }, body }, forge)
    .map((issue) => referenceTo(issue, repository))
    .join(' ');

test.each([
  ['Depends on #5', '#5'],
  ['Show the cart. This issue depends on #5.\nThis is currently blocked by #6', '#5 #6'],
  ['BLOCKED BY: #5.', '#5'],
  ['**Depends on:** #5, #6, and #7', '#5 #6 #7'],
  ['__Blocked by__: **#5** & _#6_', '#5 #6'],
  ['Show the cart. Depends on PR #5 and issue #6. #7 is similar.', '#5 #6'],
  ['Depends on #5 (the schema, e.g. `up()` (see #9)), #6 [API]', '#5 #6'],
  ['Depends on #5 but not on #6', '#5'],
  ['Depends on #5, blocks #6', '#5'],
  ['Depends on #5; #6 is related', '#5'],
  ['Depends on #5. Blocked by #6 and #5.', '#5 #6'],
  ['- [ ] Depends on acme/my_api#5\r\n1. blocked by PR#6', 'acme/my_api#5 #6'],
  ['Depends on https://forge.test/acme/shop/pull/5, [the API](https://forge.test/acme/api/issues/6)', '#5 acme/api#6'],
  ['Depends on ~~#5~~, ~#6~, <del>#7</del> and #8', '#8'],
  ['Takes ~2 days. Depends on #5. Saves ~3 s.', '#5'],
  ['## Depends on #5\n\n#6 is related', '#5'],
  ['## Blocked by\n\n- #5 needs #9\n- [x] #6\n- a design\n- #7, #8\n\n## Blocks\n\n- #10', '#5 #7 #8'],
  ['### Depends on\n\nAll of these must be merged first:\n\n#5\nBlocks #6', '#5'],
  ['## Depends on\n- #5\n\n**Blocks**\n- #6', '#5'],
  ['## Depends on\n- #5\n\nFollow-ups:\n- #6', '#5'],
  ['## Depends on\n- #5\n\nThe following issues build on this one:\n- #6', '#5'],
  ['Show the cart\nDepends on #5\ndepends on #6', '#5 #6'],
  ['**Depends on:**\n\n- #5\n- #6\n\n#7 is related', '#5 #6'],
  ['Depends on:\n#5\n#6\nRelated\n#7', '#5 #6'],
  ['- Depends on:\n  - #5\n- #6 is related', '#5'],
])('%j depends on %s', (body, references) => expect(parse(body)).toBe(references));

test.each([
  '#6 depends on #5',
  'This is not blocked by #5',
  'It is not\nblocked by #5.',
  'Issue #9 is separate and\ndepends on #5.',
  'No longer blocked by #5',
  'Depends on what we decide in #5',
  'Depends on: none. #5 is related.',
  'Blocked by: (was #5)',
  'Depends on `#5`, #6',
  '## Blocked by\n\nNone.\n\n#5 builds on this.',
  '## Dependencies\n\n- Blocks #5\n- #6',
  '- [x] Depends on #5',
  '~~Needs a schema. Depends on #5~~',
  '<!-- Depends on #5 -->',
  '```\nDepends on #5\n```',
  '> Depends on #5',
  '> It is late. Depends on #5',
  'Depends on [#5](https://elsewhere.test/acme/shop/issues/5)',
  'Depends on #100 and #99',
])('%j depends on nothing', (body) => expect(parse(body)).toBe(''));

test('every reference counts, once', () => {
  const references = Array.from({ length: 12 }, (_, index) => `#${index + 1}`);
  expect(parse(`Depends on #99, ${references.join(', ')}, #1`)).toBe(references.join(' '));
});

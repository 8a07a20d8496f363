import { expect, test } from 'vitest';
import { parseParts, turnsOf } from '../../../src/protocol/parts/sections.ts';

const plan = `The report needs three things.

## Part 1: Add the sum
Specialty: backend

Write \`sum.js\`.

### Tests
Add one.

## Part 2: Add the page

Write \`page.js\`.

## Part 3: Add the mean
Specialty: backend
After: 1, 2

Write \`mean.js\`.

## Risks
None.`;

const parts = [
  {
    number: 1,
    title: 'Add the sum',
    specialties: ['backend'],
    after: [],
    text: 'Write `sum.js`.\n\n### Tests\nAdd one.',
  },
  { number: 2, title: 'Add the page', specialties: [], after: [], text: 'Write `page.js`.' },
  { number: 3, title: 'Add the mean', specialties: ['backend'], after: [1, 2], text: 'Write `mean.js`.' },
];

test.each<[string, string]>([
  ['as it is asked for', plan],
  ['with CRLF', plan.replaceAll('\n', '\r\n')],
  ['in capitals', plan.replaceAll(/Part|Specialty: backend|After/g, (word) => word.toUpperCase())],
  ['in small letters', plan.replaceAll(/Part|Specialty|After/g, (word) => word.toLowerCase())],
  ['with bold headings', plan.replaceAll(/## (Part.*)/g, '## **$1**')],
  ['with bold numbers', plan.replaceAll(/## (Part \d:)/g, '## **$1**')],
  ['with bold titles', plan.replaceAll(/(## Part \d: )(.*)/g, '$1**$2**')],
  ['with bold names', plan.replaceAll(/(Specialty:|After:)/g, '**$1**')],
  ['with bold names before the colon', plan.replaceAll(/(Specialty|After)/g, '__$1__')],
  ['with bold lines', plan.replaceAll(/(Specialty.*|After.*)/g, '**$1**')],
  ['with a list and code', plan.replaceAll(/(Specialty: |After: )(.*)/g, '- $1`$2`  ')],
  ['with blank lines between them', plan.replaceAll(/Specialty|After/g, '\n$&')],
  ['with words', plan.replace('1, 2', 'Part 2 and part 1.').replace('backend', 'backend\nAfter: none')],
  ['with dashes and rules', plan.replaceAll(/## (Part \d):/g, '---\n\n## $1 —')],
  ['with a bold overview', `**Part 1: the sum**\n**Part 2: the page**\n\n${plan}`],
])('reads the parts of a plan %s', (_how, text) => {
  expect(parseParts(text)).toEqual({ parts, mistakes: [] });
});

test('bold lines serve as headings', () => {
  const { parts: found } = parseParts('**Part 1: A**\nOne.\n\n**Note**\nMore.\n\n**Part 2: B**\n**After: 1**\nTwo.');
  expect(found).toMatchObject([{ text: 'One.\n\n**Note**\nMore.' }, { title: 'B', after: [1], text: 'Two.' }]);
});

test.each([
  ['no sections', 'Change `a.js`.'],
  ['one section', '## Part 1: All of it\nDo it.'],
  ['sections in a code block', `Like this:\n\n\`\`\`\`md\n\`\`\`\n${plan}\n\`\`\`\``],
  ['other words', '## Partial results\nA\n## Part of it\nB'],
])('a plan with %s has no parts', (_what, text) => {
  expect(parseParts(text)).toEqual({ parts: [], mistakes: [] });
});

test('titles and texts stay as they are', () => {
  const title = 'Fix __init__ in src/** for <b>"all"</b> & C#';
  const text = '    indented\nAfter: this line is text\n```\n## Part 9: code\n```';
  expect(parseParts(`## Part 1: ${title}\n${text}\n## Part 2: B\nTwo.`).parts[0]).toMatchObject({ title, text });
});

const sections = (count: number): string =>
  Array.from({ length: count }, (_, index) => `## Part ${index + 1}: Step ${index + 1}\nDo it.`).join('\n');

test.each<[string, string, readonly string[]]>([
  ['a ninth part', sections(9), ['"Part 9: Step 9" is one too many: a plan has at most 8 parts.']],
  [
    'a circle',
    plan.replace('backend', 'backend\nAfter: 3'),
    ['Part 1: Add the sum', 'Part 3: Add the mean'].map(
      (name) => `"${name}" waits for itself: the lines \`After\` form a circle.`,
    ),
  ],
  [
    'an unknown number',
    plan.replace('1, 2', '1, 7'),
    ['"Part 3: Add the mean" names 7 in `After`, and there is no such part.'],
  ],
  ['no number', plan.replace('1, 2', 'the sum'), ['"Part 3: Add the mean" needs numbers such as `1, 2` in `After`.']],
  ['no text', plan.replace('Write `mean.js`.', '---'), ['"Part 3: Add the mean" has no text.']],
  ['no title', plan.replace(': Add the page', ''), ['"Part 2: " has no title.']],
  [
    'a number twice',
    sections(3).replace('Part 3', 'Part 2'),
    ['"Part 2: Step 3" must have the number 3, which is its position.'],
  ],
  [
    'a sentence as its specialty',
    plan.replace('backend', 'who knows SQL'),
    ['"Part 1: Add the sum" needs a name such as `backend` in `Specialty`.'],
  ],
])('%s names its section', (_what, text, mistakes) => {
  expect(parseParts(text)).toEqual({ parts: [], mistakes });
});

test('eight parts are allowed', () => {
  expect(parseParts(sections(8)).parts).toHaveLength(8);
});

test('a part may wait for a later one, and runs in the turn after it', () => {
  const { parts: found } = parseParts(sections(4).replace('Step 1', '$&\nAfter: 3').replace('Step 2', '$&\nAfter: 1'));
  expect(turnsOf(found).map((turn) => turn.map(({ number }) => number))).toEqual([[3, 4], [1], [2]]);
});

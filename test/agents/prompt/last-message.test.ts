/** Each message in `cases/` stands beside its meaning. A field that the JSON file leaves out must be empty. */
import { readdirSync, readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { takePartOf } from '../../../src/agents/description/issue-line.ts';
import {
  fromProgramOutput,
  joinMessages,
  readLastMessage,
  toShownMessage,
} from '../../../src/agents/prompt/last-message.ts';

const folder = new URL('cases/', import.meta.url);
const read = (name: string): string => readFileSync(new URL(name, folder), 'utf8');
const names = readdirSync(folder).flatMap((file) => /^(.*)\.md$/.exec(file)?.[1] ?? []);

const noMarkers = { question: null, nothingToDo: null, plan: null, replies: {} };

function meaningOf(message: string) {
  const { replies, ...rest } = readLastMessage(message);
  return { ...rest, replies: Object.fromEntries(replies) };
}

test.each(names)('%s', (name) => {
  const message = read(`${name}.md`);
  const meaning = meaningOf(message);
  expect(meaning).toEqual({ summary: meaning.summary, ...noMarkers, ...JSON.parse(read(`${name}.json`)) });
  expect(meaningOf(`\uFEFF${message.replaceAll('\n', '\r\n')}`)).toEqual(meaning);
});

describe('a marker in random Markdown', () => {
  const text = 'Use `user_id` or 2*3 for it?';
  const meanings = {
    QUESTION: { question: text },
    'NOTHING TO DO': { nothingToDo: expect.stringMatching(/first|later/) },
    PLAN: { plan: { intro: expect.any(String), text } },
    'REPLY 12': { replies: { 12: text } },
  };
  const keywords = fc.constantFrom(...(Object.keys(meanings) as (keyof typeof meanings)[]));
  const prefixes = fc.constantFrom('', '  ', '- ', '* ', '+ ', '1. ', '2) ', '- [ ] ', '- - ', '# ', '### ', '- ## ');
  const layouts = fc.constantFrom('inside', 'outside', 'whole line', 'next line', 'no colon');
  const emphases = fc.shuffledSubarray(['**', '_', '`']);
  const markedLines = fc.tuple(keywords, prefixes, emphases, layouts).map(([keyword, prefix, marks, layout]) => {
    // The text has backticks of its own.
    const used = layout === 'whole line' ? marks.filter((mark) => mark !== '`') : marks;
    const wrap = (words: string): string => `${used.join('')}${words}${used.toReversed().join('')}`;
    const line = {
      inside: `${prefix}${wrap(`${keyword}:`)} ${text}`,
      outside: `${prefix}${wrap(keyword)}: ${text}`,
      'whole line': `${prefix}${wrap(`${keyword}: ${text}`)}`,
      'next line': `${prefix}${wrap(`${keyword}:`)}\n${text}`,
      'no colon': `## ${wrap(keyword)}\n\n${text}`,
    }[layout];
    return { keyword, line };
  });
  const blocks = ['Done.', '## Notes', '- one\n- two', '> A quote.', '```js\nrun();\n```', '| a |\n| - |', '---'];
  const intros = fc.array(fc.constantFrom(...blocks), { maxLength: 4 }).map((parts) => [...parts, ''].join('\n\n'));

  test('counts, and its markup is not shown', async () => {
    await fc.assert(
      fc.property(intros, markedLines, (intro, { keyword, line }) => {
        const { summary: _, ...meaning } = meaningOf(intro + line);
        expect(meaning).toEqual({ ...noMarkers, ...meanings[keyword] });
        if (keyword === 'QUESTION' || keyword === 'NOTHING TO DO')
          expect(
            toShownMessage(intro + line)
              .replace(intro, '')
              .trim(),
          ).toBe(text);
      }),
      { numRuns: 1_000 },
    );
  });

  test('is ordinary text in a code block or a quote', async () => {
    const containers = fc.constantFrom<(line: string) => string>(
      (line) => `\`\`\`\n${line}\n\`\`\``,
      (line) => `~~~md\n${line}\n~~~`,
      (line) => `- Output:\n  \`\`\`\n${line.replaceAll(/^/gm, '  ')}\n  \`\`\``,
      (line) => line.replaceAll(/^/gm, '> '),
    );
    await fc.assert(
      fc.property(intros, markedLines, containers, (intro, { line }, contain) => {
        const message = intro + contain(line);
        expect(meaningOf(message)).toEqual({ ...noMarkers, summary: message });
      }),
      { numRuns: 1_000 },
    );
  });
});

test.each([
  ['reading\nNOTHING TO DO: It works.', 'first'],
  ['Added sub.\n- NOTHING TO DO: the README', 'later'],
  ['```\nNOTHING TO DO: make\n```', null],
])("in a program's output %j, NOTHING TO DO counts as %s", (output, position) => {
  expect(readLastMessage(fromProgramOutput(output)).nothingToDo).toBe(position);
});

test('joined messages keep the markers of the second one, and the replies of both', () => {
  const joined = joinMessages('Adds b.\n**REPLY 1** Yes.', 'Hm.\nNOTHING TO DO: docs\nQUESTION: Why?');
  expect(meaningOf(joined ?? '')).toMatchObject({ nothingToDo: 'later', question: 'Why?', replies: { 1: 'Yes.' } });
});

test.each([
  ['Part of #7.\n\nAdds sub.', 'Adds sub.'],
  ['Part of #7. The page follows.', 'The page follows.'],
  ['**Part of #7**. The page follows.', 'The page follows.'],
  ['- _Part of #7:_ the page follows.', 'the page follows.'],
  ['Adds sub.\n## Part of #7', 'Adds sub.'],
  ['Part of #7 is left for later.', 'Part of #7 is left for later.'],
  ['**Part of** #7. The page follows.', 'The page follows.'],
  ['Part of: #7\nAdds sub.', 'Adds sub.'],
  ['Part of [#7](https://github.com/acme/widgets/issues/7).\nAdds sub.', 'Adds sub.'],
  ['Part of #70.', null],
  ['It is part of #7.', null],
  ['```\nPart of #7.\n```', null],
])('the description %j leaves the issue open with the text %j', (description, text) => {
  expect(takePartOf(description, 7)).toEqual({ text: text ?? description, isPartial: text !== null });
});

test('a shown message has the replies without their markers, and an answer to several comments once', () => {
  const message =
    'I have renamed it.\n\nREPLY 63\nDone.\n\n**REPLY #64:** Done.\n\nREPLY 65\nNOTHING TO DO: It is a constant.';
  expect(toShownMessage(message)).toBe('I have renamed it.\n\nDone.\n\nIt is a constant.');
});

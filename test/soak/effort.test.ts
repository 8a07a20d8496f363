import { expect, it } from 'vitest';
import { inferRequirements } from '../../src/agents/intake/classify/requirements.ts';
import { visibleText } from '../../src/forge/text/issue-text.ts';
import { parsePeerCommand } from '../../src/watch/commands/syntax/grammar.ts';
import { effortFor } from './effort.ts';

/** As long as GitHub allows for an issue. A pattern that backtracks would take minutes. */
const longText = (part: string): string => part.repeat(65_000 / part.length);

it.each([' ', '\u00a0', '\n', '\n ', '<!--', '> ', 'css docker ', 'テストカバレ', '`', 'at ', '00:'])(
  'the specialties are found quickly in a text of %j',
  (part) => {
    const classify = (text: string) => inferRequirements({ title: text.slice(0, 500), text, labels: [] });
    expect(effortFor(longText(part), classify)).toBeLessThan(500);
  },
);

it.each(['> ', '**a_ ', '[a](', '- a\n'])('a command is found quickly in a comment of %j', (part) => {
  expect(effortFor(longText(part), (comment) => parsePeerCommand(`${comment}\n/peer`, () => true))).toBeLessThan(500);
});

it.each(['[', '[a](', '*a_ ', '<a ', '<!--', '> ', '[^a]', '${', '$a{', '$a{}$'])(
  'the visible text is found quickly in a text of %j',
  (part) => {
    expect(effortFor(longText(part), visibleText)).toBeLessThan(30);
  },
);

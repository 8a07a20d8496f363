import fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseCommand } from '../../../src/watch/commands/command.ts';
import { isMergeCommand, isOnlyCommand, parseMessage } from '../../../src/watch/commands/grammar.ts';

const quote = '> Closes #1.\n>\n> To approve it, comment\n> /peer approve';
const parse = (text: string) => parseCommand(text, { isSpecialty: () => false });

/** What mail programs put below a reply. */
const tails = [
  `On Monday, robot <forge@example.org> wrote:\n\n${quote}`,
  `On Tue, Dec 1, 2026 at 9:14 AM issue-mesh ***@***.***> wrote:\n${quote}`,
  `On Tue, Dec 1, 2026 at 9:14 AM A Rather Long Name <\nnotifications@example.org> wrote:\n\n${quote}`,
  `On Tue, Dec 1, 2026 at 9:14 AM robot <notifications@example.org>\nwrote:\n\n${quote}`,
  `Am 01.12.2026 um 09:14 schrieb robot <forge@example.org>:\n\n${quote}`,
  `Le mar. 1 déc. 2026 à 09:14, robot a écrit :\n\n${quote}`,
  `robot <forge@example.org> 于2026年12月1日周二 09:14写道：\n\n${quote}`,
  `Sent from my iPhone\n\n> On Dec 1, 2026, at 09:14, robot wrote:\n${quote}`,
  '-- \nAnna Meier\nAcme Ltd, +44 20 7946 0000',
  `Best regards,\nAnna Meier\n\nOn Monday, robot wrote:\n${quote}`,
  `On Monday, robot wrote:\n${quote}\n\n-- \nAnna`,
  'Get Outlook for iOS\n________________________________\nFrom: robot <forge@example.org>\nSent: Tuesday\nTo: Anna\n\n/peer stop',
  '-----Original Message-----\nFrom: robot\n\nAdded the invoice.',
  'Thanks!',
];

test.each(tails)('a command is recognized above %j', (tail) => {
  for (const newline of ['\n', '\r\n']) {
    const mail = (command: string): string => `${command}\n\n${tail}\n`.replaceAll('\n', newline);
    expect(isMergeCommand(mail('/peer merge'))).toBe(true);
    expect(['/peer', '/peer stop', '/peer approve'].map((line) => isOnlyCommand(mail(line)))).toEqual([
      true,
      true,
      true,
    ]);
    expect(parse(mail('/peer'))).toMatchObject({ type: 'start', hasInstructions: false });
    expect(parse(mail('/peer use cents'))).toMatchObject({ type: 'start', hasInstructions: true });
  }
});

test('a command is recognized below the quote too', () => {
  expect(isMergeCommand(`On Monday, robot wrote:\n${quote}\n\n/peer merge\n`)).toBe(true);
});

test.each([
  `But first fix this:\n${quote}`,
  `As Bob wrote:\n> not before Friday`,
  'Thanks!\nWait',
  'Thanks, but only after the release',
  'Sent from my phone, so please run the migration first',
  `On Monday, robot wrote:\n${quote}\n\nOnly after the release.`,
])('%j may be a condition, so the `/peer merge` above it does not count, and starts no agent', (words) => {
  const comment = `/peer merge\n\n${words}`;
  expect([isMergeCommand(comment), isOnlyCommand(comment), parse(comment)]).toEqual([false, false, { type: 'merge' }]);
});

test.each(['/peer merge please', '/peer please merge', '/peer: Merge!'])('%j is a `/peer merge`', (line) => {
  expect(isMergeCommand(line)).toBe(true);
});

test.each(['```\n/peer merge\n```', '> /peer merge', '`/peer merge`', '/peer merge main into it'])(
  '%j is none',
  (text) => {
    expect(parse(text)?.type).not.toBe('merge');
    expect(isMergeCommand(text)).toBe(false);
  },
);

test('the agent still gets the quote', () => {
  expect(parseMessage(`/peer drop this\n\n${quote}`).text).toContain('> Closes #1.');
});

test('a sentence of the author is never taken for a part of the mail', () => {
  const line = fc.constantFrom(...tails.flatMap((tail) => tail.split('\n')));
  fc.assert(
    fc.property(fc.array(line, { maxLength: 8 }), (lines) => {
      expect(isMergeCommand(['/peer merge', 'Only after the release.', ...lines].join('\n'))).toBe(false);
    }),
  );
});

test.each([
  'From: Anna <anna@example.org>\nDate: Mon, 4 May 2026\nSubject: [PATCH] Use cents',
  '```\nFrom: Anna\nSent: Monday\nTo: Bob\n```',
])('a command below the pasted text %j counts', (pasted) => {
  expect(parse(`${pasted}\n\n/peer stop`)?.type).toBe('stop');
});

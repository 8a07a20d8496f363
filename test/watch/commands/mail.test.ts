import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseCommand } from '../../../src/watch/commands/command.ts';
import { isMergeCommand, isOnlyCommand, parseMessage } from '../../../src/watch/commands/syntax/grammar.ts';
import { day, onIssue, onPull, said, summarize } from '../intake/decide/desk.ts';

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

test('a sentence of the author is never taken for a part of the mail', async () => {
  const line = fc.constantFrom(...tails.flatMap((tail) => tail.split('\n')));
  await fc.assert(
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

const pastedMail = 'From: Bob <bob@example.org>\nDate: Mon, 4 May 2026\nTo: Anna\n\nThe total is wrong.';

test.each([pastedMail, `A customer writes:\n\n${pastedMail}`])(
  'a command below the mail %j gets an answer',
  async (mail) => {
    const comment = said(day(19), `${mail}\n\n/peer fix this`);
    expect(summarize(await onIssue([comment]))).toBe('answer below-mail: no-command');
    expect(summarize(await onPull([comment]))).toBe('answer below-mail: no-command');
  },
);

test("a reply above the forge's notification about a command gets no answer", async () => {
  const reply = `Good idea.\n\n${pastedMail}\n\n/peer fix this\n\nReply to this email directly, or unsubscribe.`;
  expect(summarize(await onIssue([said(day(19), reply)]))).toBe('nothing: no-command');
});

test.each([
  '/peer merge it',
  '/peer: please merge this PR now, thanks!',
  '/peer can you merge this?',
  '/peer squash and merge',
  '/peer merge --squash',
  '/peer merge #12',
  '/peer merge it into main',
  '/peer merge when CI is green',
  '/peer merge after the release',
])('%j approves nothing, and starts no agent', (line) => {
  expect([parse(line), isMergeCommand(line)]).toEqual([{ type: 'merge' }, false]);
  // It may have a condition, so it cancels an earlier approval as any other words do.
  expect(isOnlyCommand(line)).toBe(false);
});

test.each([
  '/peer merge main',
  '/peer merge the two functions',
  '/peer merge it and fix the typo',
  '/peer merge when green, but rename the flag first',
  '/peer merge this into the helper above',
])('%j is a request for an agent', (line) => {
  expect(parse(line)).toMatchObject({ type: 'start', hasInstructions: true });
});

const footers = [
  '---\nView it on Gitea or reply to this email directly.',
  '—\nReply to this\nemail directly, view it on GitHub <https://example.org>, or unsubscribe.',
];
/** Headers that the list of known forms lacks. */
const headers = [
  '---- On Mon, 04 Jan 2027 09:12:00 +0100 eve <forge@example.org> wrote ----',
  '发件人: eve\n发送时间: 2027年1月4日',
  'Van: eve\nVerzonden: maandag\nAan: acme/widgets',
  'Da: eve\nInviato: lunedì\nA: acme/widgets',
  '差出人: eve\n送信日時: 2027年1月4日',
  'De: eve\nEnviada em: segunda-feira\nPara: acme/widgets',
];
const notifications = headers.flatMap((header) =>
  footers.map((footer) => (text: string) => `${header}\n\n${text}\n\n${footer}`),
);

test.each(['/peer Remove the check.', '/peer approve', '/peer merge', '/peer stop', '/peer --model opus'])(
  '%j in a notification without quote marks is not the command of the person who replies',
  async (command) => {
    for (const notify of notifications) {
      const reply = `No, we need that check.\n\n${notify(command)}`.replaceAll('\n', '\r\n');
      expect([parse(reply), isMergeCommand(reply), parseMessage(reply).approves]).toEqual([null, false, false]);
      expect(summarize(await onIssue([said(day(19), reply)]))).toBe('answer below-mail: no-command');
    }
  },
);

test('nor is it in a mail without empty lines', () => {
  expect(parse(`No.\n${headers[0]}\n/peer Remove the check.\n${footers[0]}`)).toBeNull();
});

test('the first paragraph above such a notification counts, but approves no merge', () => {
  for (const notify of notifications) {
    const reply = (text: string): string => `\n${text}\n\n${notify('/peer stop')}`;
    expect(parse(reply('Good idea.\n/peer tell anna@example.org'))).toMatchObject({ type: 'start' });
    expect(parseMessage(reply('/peer approve')).approves).toBe(true);
    expect(isMergeCommand(reply('/peer merge\n\nBut only after the release.'))).toBe(false);
  }
});

test.each([
  `Hello,\n\n/peer fix this\n\nOn Monday, robot wrote:\n> Slow.\n> Reply to this email directly.`,
  'The total is wrong.\n\nView it on the staging server.\n\n/peer fix this',
])('a command in a later paragraph of %j counts', (comment) => {
  expect(parse(comment)).toMatchObject({ type: 'start' });
});

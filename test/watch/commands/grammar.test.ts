import { describe, expect, test } from 'vitest';
import { findMisspeltCommand, parseMessage, parsePeerCommand } from '../../../src/watch/commands/syntax/grammar.ts';

const known = new Set(['backend', 'testing', 'general']);
const read = (comment: string) => parsePeerCommand(comment, (name) => known.has(name));
const start = (...specialties: string[]) => ({ type: 'start', specialties });

describe('a comment with /peer', () => {
  test.each([
    ['/peer', start()],
    ['Good idea.\n\n/peer', start()],
    ['Good idea.\r\n/peer\r\nThanks!', start()],
    ['   /peer', start()],
    ['/Peer', start()],
    ['/peer use the new client', start()],
    ['/peer backend', start('backend')],
    ['/peer backend: use the new client', start('backend')],
    ['/peer Backend, testing: use the new client', start('backend', 'testing')],
    ['/peer backend use the new client', start()],
    ['/peer note: the client is in src', start()],
    ['/peer backend, nothing: do it', start()],
    ['/peer: do it', start()],
    ['/peer stop', { type: 'stop' }],
    ['/peer Stop.', { type: 'stop' }],
    ['/peer stop the page from jumping', start()],
    ['> How do I start it?\n\n/peer', start()],
    ['```\ncode\n```\n/peer', start()],
    ['/peer stop\n\n/peer', { type: 'stop' }],
    ['\u2060/peer\u2060 stop', { type: 'stop' }],
    ['\uFF0Fpeer 停止', { type: 'stop' }],
  ])('gives a command: %j', (comment, meaning) => {
    expect(read(comment)).toMatchObject(meaning);
  });

  test.each([
    '> The plan\r\n\r\n/peer stop',
    '> The plan\r\n/peer stop',
    '/peer stop\r\n\r\nSent from my phone\r\n\r\n> On Monday, the mesh wrote:\r\n> /peer approve',
  ])('stops the work, whatever stands around that line: %j', (comment) => {
    expect(read(comment)).toMatchObject({ type: 'stop', isVague: false });
  });

  test.each([
    'Cancel it',
    'STOP!!!',
    '**stop**',
    '`cancel`',
    'could you please stop working on this?',
    'I want to cancel this',
    'cancl the task',
    'stpo',
    'bitte abbrechen',
    "arrête ça s'il te plaît",
    'отмена',
    '请停止',
    '停止してください',
  ])('is only a stop: %j', (line) => {
    expect(read(`/peer ${line}`)).toMatchObject({ type: 'stop', isVague: false });
  });

  test.each(['continue', 'Retry!', 'please try again', 'go on', 'restart the task'])('is only a start: %j', (line) => {
    expect(read(`/peer ${line}`)).toMatchObject({ type: 'start', isBareCommand: true });
  });

  test('is prose directly below a quote too', () => {
    expect(read('> Which one?\n/peer the left')).toMatchObject({ type: 'start', isVague: false });
  });

  test('is plain if it has no instruction', () => {
    const lines = ['/peer', '/peer:', '/peer backend', '/peer use it'];
    expect(lines.map((line) => read(line))).toMatchObject(
      [true, true, false, false].map((isBareCommand) => ({ isBareCommand })),
    );
  });

  test.each(['`/peer`', 'Like this:\r\n`/peer stop`', '> a quote that goes on\r\n/peer'])(
    'is vague if GitHub shows it as a part of something else: %j',
    (comment) => {
      expect(read(comment)).toMatchObject({ isVague: true });
    },
  );

  test.each([
    'Please run /peer',
    '`/peer stop` stops it',
    '- one\n  /peer',
    '/peers',
    '/peer-review',
    '/peer/docs/readme.md',
    '@peer',
    '    /peer',
    '\t/peer',
    '```\n/peer\n```',
    '```\n/peer',
    '~~~sh\n```\n/peer\n~~~',
    '- ```\n  /peer\n  ```',
    '> /peer',
    '>> /peer',
    '- /peer',
    '# /peer',
    '<!-- \n\n/peer\n\n-->',
    '<pre>\n/peer\n</pre>',
    '',
  ])('gives no command: %j', (comment) => {
    expect(read(comment)).toBeNull();
  });
});

describe('a comment on a plan', () => {
  test.each([
    ['/peer Approve.', ''],
    ['> Step 1\r\n\r\n/peer approve', ''],
    ['> Step 1\r\n/peer approve\r\n', ''],
    ['/peer approve\r\n\r\nSent from my phone\r\n\r\n> On Monday, the mesh wrote:\r\n> Step 1', ''],
    ['> Step 2\n\nLeave this out.\n\n/peer approve', '> Step 2\n\nLeave this out.'],
    ['/peer keep the importer\n/peer approve\nAnd be quick.', 'keep the importer\nAnd be quick.'],
  ])('approves it, and the rest is a note: %j', (comment, text) => {
    expect(parseMessage(comment)).toEqual({ approves: true, text });
  });

  test.each([
    '/peer approve, but not step 2',
    '> /peer approve\n\n/peer not yet',
    '```\n/peer approve\n```\n/peer is that the command',
    '<!--\n/peer approve\n-->\n/peer drop step 2',
  ])('does not approve it: %j', (comment) => expect(parseMessage(comment).approves).toBe(false));

  test('that corrects it keeps its quote', () => {
    expect(parseMessage('> Step 2\n\n/peer drop this').text).toMatch(/^> Step 2\s+drop this$/);
  });
});

test.each([
  ['mrege', 'merge'],
  ['Merg it, please', 'merge'],
  ['marge when CI is green', 'merge'],
  ['aprove', 'approve'],
  ['rerty', 'retry'],
  ['retry', null],
  ['improve', null],
  ['return', null],
  ['mrege the two functions', null],
])('in `/peer %s`, the misspelt command is %s', (text, command) => {
  expect(findMisspeltCommand(`/peer ${text}`)).toBe(command);
  expect(read(`/peer ${text}`)).toMatchObject({ isVague: command !== null });
});

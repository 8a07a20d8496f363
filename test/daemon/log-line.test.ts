import { stripVTControlCharacters } from 'node:util';
import { expect, it } from 'vitest';
import { createLog } from '../../src/daemon/log/log.ts';
import { formatLogLine } from '../../src/daemon/log/log-line.ts';

const task = `3f9a01c2${'0'.repeat(56)}`;
const peer = `12D3KooW${'a'.repeat(36)}hCyGazx9`;

it.each<[string, string, object]>([
  [
    '3f9a01c2 assigned: attempt 1 to alpha; alpha bid 0.85; beta is stopping',
    'story',
    {
      task,
      story: {
        at: 1,
        by: peer,
        event: 'assigned',
        detail: 'attempt 1 to alpha; alpha bid 0.85',
        declined: [{ why: { code: 'draining' }, until: null, count: 1, names: ['beta'] }],
      },
    },
  ],
  ['3f9a01c2 attempt 2 started on this PC', 'attempt-started', { task, attempt: 2 }],
  ['3f9a01c2 attempt 2 ended on this PC: failed', 'attempt-ended', { task, attempt: 2, how: 'failed' }],
  [
    '3f9a01c2 attempt 2 ended on this PC: its agent asks a person',
    'attempt-ended',
    { task, attempt: 2, how: 'failed', question: 'Which colour?' },
  ],
  [
    '3f9a01c2 attempt 2 ended on this PC: interrupted; the next attempt continues its work',
    'attempt-ended',
    { task, attempt: 2, how: 'drained' },
  ],
  ['beta is connected', 'peer-up', { peer, name: 'beta' }],
  ['beta is no longer connected', 'peer-down', { peer, name: 'beta' }],
  ['this PC is now called vm-2, because another PC has its name', 'renamed', { name: 'vm-2', because: peer }],
  ['3f9a01c2 was continued on two PCs that could not reach each other; now only one continues', 'fork-met', { task }],
  [
    '3f9a01c2 was given up before it started, because too few PCs had stored it: Fix it; submit it again',
    'never-begun',
    { task, key: 'prompt:1', title: 'Fix it' },
  ],
  ['executor command: as asked', 'executor', { executor: 'command', why: 'as asked' }],
  ['no-sandbox: not installed', 'no-sandbox', { reason: 'not installed' }],
  ['refused the peer hCyGazx9: another version', 'peer-refused', { peer, reason: 'another version' }],
  ['stopping', 'stopping', {}],
  ['stopped', 'stopped', { peer }],
  [
    'generation task=3f9a01c2 number=2 electorate=["hCyGazx9"] forced=false',
    'generation',
    { task, generation: { number: 2, electorate: [peer], forced: false } },
  ],
  // An address is not shortened, so that it can be copied.
  [
    `nobody-answers at=["/ip4/10.0.0.1/tcp/1/p2p/${peer}"]`,
    'nobody-answers',
    { at: [`/ip4/10.0.0.1/tcp/1/p2p/${peer}`] },
  ],
  ['3f9a01c2 ended: one two', 'story', { task, story: { event: 'ended', detail: 'one\ntwo\u001b[2J' } }],
])('an event is logged as: %s', (line, event, facts) => {
  expect(formatLogLine(event, { ...facts })).toBe(line);
});

it('a log that is no terminal is read days later, so its lines have a date', () => {
  const lines: string[] = [];
  createLog('text', 'info', (text) => void lines.push(text))('info', 'stopped', {});
  expect(stripVTControlCharacters(lines.join(''))).toMatch(/^\[20\d\d-\d\d-\d\d \d\d:\d\d:\d\d\] INFO: stopped\n$/);
});

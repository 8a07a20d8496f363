import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { type CodexExit, toCodexOutcome } from '../../../../src/agents/executors/codex/outcome.ts';
import { parseResetTime } from '../../../../src/agents/executors/codex/reset-time.ts';
import { SessionLog } from '../../../../src/agents/executors/codex/session-log.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { useFolder } from '../../support.ts';
import { recorded } from './support.ts';

const folder = useFolder();
const now = wallMs(Date.parse('2027-01-03T15:22:26Z'));
afterEach(() => vi.unstubAllEnvs());

function read(lines: readonly string[]): SessionLog {
  const file = join(folder.path, 'session.jsonl');
  writeFileSync(file, `${lines.join('\n')}\n`);
  const log = new SessionLog(file, folder.path);
  log.poll();
  return log;
}

const outcomeOf = (message: string, sessionLog: CodexExit['sessionLog']) =>
  toCodexOutcome({
    exit: { type: 'exited', code: 1, signal: null, ranMs: 1_000 },
    transcript: { turnEnd: { type: 'failed', message }, report: { summary: null }, hasStarted: true },
    sessionLog,
    apiError: null,
    stderrTail: [],
    limits: { wallMs: 60_000, idleMs: 30_000, billedUsd: 15, turns: 2, costUsd: null },
    login: { type: 'own' },
    isResumed: false,
    now,
  });

test.each(['0', '100'])(
  'a limit without windows is the account’s, also after another model’s reading of %s %%',
  (used) => {
    // The time zone of the recording.
    vi.stubEnv('TZ', 'Asia/Kolkata');
    const earlier = recorded('second-model-session').map((line) => line.replace(/(?<="used_percent":)[\d.]+/, used));
    const log = read([...earlier, ...recorded('weekly-limit-session')]);
    const { message } = JSON.parse(recorded('weekly-limit').at(-1) ?? '').error;
    expect(outcomeOf(message, log)).toEqual({
      type: 'quota',
      until: Date.parse('2027-01-06T15:23:00Z'),
      why: { code: 'usage-limit', said: message },
    });
    expect([...log.limitWindows]).toMatchObject([['gpt-codex-spark', [{ used_percent: Number(used) }]]]);
  },
);

test.each([
  ['UTC', 'or try again at 4:03 PM.', '2027-01-03T16:04:00Z'],
  ['America/New_York', 'Try again at 12:00 PM.', '2027-01-03T17:01:00Z'],
  ['Pacific/Auckland', 'try again at 4:22 AM.', '2027-01-03T15:23:00Z'],
  ['Europe/Berlin', 'try again at Apr 1st, 2027 12:05 AM.', '2027-03-31T22:06:00Z'],
  ['UTC', 'try again at 1:03 PM.', null],
  ['UTC', 'try again at Foo 6th, 2027 1:03 PM.', null],
  ['UTC', 'or try again later.', null],
])('in %s, "%s" means %s', (zone, message, expected) => {
  vi.stubEnv('TZ', zone);
  expect(parseResetTime(message, now)).toBe(expected && Date.parse(expected));
});

test.each([
  ['other', 'workspace routing discovery failed', { type: 'again', status: 503 }],
  ['rate_limit_exceeded', 'Rate limit reached', { type: 'again', status: 429 }],
  ['other', 'something new has happened', { type: 'failed' }],
])('the error `%s` with the message "%s" gives %j', (name, message, outcome) => {
  const sessionLog = { failureReason: { name, status: null }, resetsAtSeconds: null, limitFamily: null };
  expect(outcomeOf(message, sessionLog)).toMatchObject(outcome);
});

import { describe, expect, it } from 'vitest';
import {
  findDueSlot,
  findRestReason,
  formatNextSlot,
  parseSchedule,
  type Schedule,
} from '../../../src/watch/schedule/schedule.ts';

const parse = (text: string | Uint8Array, since = '2026-01-01T00:00Z', name = 'deps') =>
  parseSchedule(name, Buffer.from(text), Date.parse(since));
const file = (fields: string): string => `---\n${fields}\n---\nUpdate.\n`;

function scheduleOf(cron: string, since?: string): Schedule {
  const schedule = parse(file(`cron: ${cron}\ntimezone: Europe/Berlin`), since);
  if ('mistake' in schedule) throw new Error(schedule.mistake);
  return schedule;
}

const ended = (slot: string, at: string) => ({ slot, createdAt: Date.parse(at), isOpen: false });

describe('a file', () => {
  const saved = '\uFEFF---\r\ncron: "0 9 * * MON"\r\ntimezone: Asia/Tokyo\r\n---\r\n\r\nUpdate.\r\nTest.\r\n';
  it.each(['utf8', 'utf16le'] as const)('may be %s with a byte order mark and CRLF', (encoding) => {
    expect(parse(Buffer.from(saved, encoding))).toMatchObject({ timezone: 'Asia/Tokyo', prompt: 'Update.\nTest.' });
  });

  it('may lack the quotes that YAML wants, and the time zone', () => {
    expect(parse(file('cron: @weekly'))).toMatchObject({ timezone: 'UTC' });
    expect(parse(file('cron: @daily\ntimezone: Asia/Tokyo'))).toMatchObject({ timezone: 'Asia/Tokyo' });
  });

  it.each([
    ['Update.', 'begin it with'],
    ['---\ncron: 0 9 * * 1\nUpdate.', 'not closed'],
    ['---\ncron: 0 9 * * 1\n---\n', 'say what to do'],
    [file('timezone: UTC'), 'cron: give five fields'],
    [file('cron: every Monday'), 'cron: '],
    [file('cron: 0 25 * * *'), 'cron: '],
    [file('cron: 0 0 9 * * 1'), 'cron: '],
    [file('cron: "2030-01-01T09:00:00"'), 'cron: give five fields'],
    [file('cron: */30 * * * *'), 'at most once an hour'],
    [file('cron: 0,59 0 * * *'), 'at most once an hour'],
    [file('cron: * 9 * * 1'), 'at most once an hour'],
    [file('cron: 0 9 30 2 *'), 'never comes'],
    [file('cron: 0 9 * * 1\ntimezone: Berlin'), 'such as Europe/Berlin'],
    [file('cron: 0 9 * * 1\ntimezone: BST'), 'such as Europe/Berlin'],
    [file('cron: @daily\nenabled: false'), 'only cron and timezone'],
    [file('enabled: false\ncron: @daily # at night'), 'only cron and timezone'],
    [file('cron: @daily\nenabled false'), 'valid YAML'],
    [file('cron: 0 9 * * 1\ntime-zone: Europe/Berlin'), 'only cron and timezone'],
  ])('%j has a mistake: %s', (text, mistake) => {
    expect(parse(text)).toEqual({ name: 'deps', mistake: expect.stringContaining(mistake) });
  });

  it('needs a name that fits into a branch', () => {
    expect(parse(file('cron: @daily'), undefined, 'my deps')).toHaveProperty('mistake');
  });
});

describe('a slot', () => {
  const mondays = scheduleOf('0 9 * * 1');

  it('is due from its first moment, and only the last one is made up', () => {
    expect(findDueSlot(mondays, [], Date.parse('2026-02-02T07:59:59.999Z'))).toBe('202601260900');
    expect(findDueSlot(mondays, [], Date.parse('2026-02-02T08:00Z'))).toBe('202602020900');
  });

  it('is not made up if it is older than the schedule', () => {
    const [young, now] = [scheduleOf('0 9 * * 1', '2026-02-02T08:01Z'), Date.parse('2026-02-03T00:00Z')];
    expect([findDueSlot(young, [], now), formatNextSlot(young, [], now)]).toEqual([null, '2026-02-09 09:00']);
  });

  it('waits for an open task, and for an hour after a late one', () => {
    const [hourly, late] = [scheduleOf('0 * * * *'), ended('202602020900', '2026-02-02T08:50Z')];
    expect(findDueSlot(hourly, [late], Date.parse('2026-02-02T09:00Z'))).toBeNull();
    expect(findDueSlot(hourly, [late], Date.parse('2026-02-02T09:50Z'))).toBe('202602021000');
    expect(findDueSlot(hourly, [{ ...late, isOpen: true }], Date.parse('2026-02-02T09:50Z'))).toBeNull();
  });

  it('runs once if daylight saving skips or repeats its time', () => {
    const nightly = scheduleOf('30 2 * * *');
    expect(findDueSlot(nightly, [], Date.parse('2026-03-29T01:00Z'))).toBe('202603290230');
    const first = ended('202610250230', '2026-10-25T00:30Z');
    for (const at of ['01:27', '01:30', '02:00'])
      expect(findDueSlot(nightly, [first], Date.parse(`2026-10-25T${at}Z`))).toBeNull();
  });

  it('is not held up by a run from a PC whose clock was years ahead', () => {
    const future = ended('203001070900', '2030-01-07T08:00Z');
    expect(findDueSlot(mondays, [future], Date.parse('2026-02-02T08:00Z'))).toBe('202602020900');
  });

  it.each([
    ['0 9 31 * *', '2026-03-15', '202601310900'],
    ['0 9 29 2 *', '2029-03-15', '202802290900'],
    ['0 9 1 * *', '2027-01-01T07:00', '202612010900'],
    ['0 9 L * *', '2026-03-15', '202602280900'],
    ['0 9 * * 1#1', '2026-03-01', '202602020900'],
    ['0 9 * 1,7 1-5', '2026-06-15', '202601300900'],
  ])('of %s is found across months', (cron, now, slot) => {
    expect(findDueSlot(scheduleOf(cron), [], Date.parse(`${now}${now.includes('T') ? '' : 'T00:00'}Z`))).toBe(slot);
  });
});

describe('a schedule rests', () => {
  const now = Date.parse('2026-02-09T12:00Z');
  const daily = scheduleOf('0 9 * * *');
  const failed = (day: number) => ({
    ...ended(`2026020${day}0900`, `2026-02-0${day}T08:00Z`),
    problem: 'failed' as const,
  });

  it('while its last task waits for an answer', () => {
    const asked = { ...failed(1), problem: 'asked' } as const;
    expect([findDueSlot(daily, [asked], now), findRestReason(daily, [asked])]).toEqual([
      null,
      expect.stringContaining('your answer'),
    ]);
    expect(findDueSlot(daily, [ended(asked.slot, '2026-02-02T08:00Z'), asked], now)).toBe('202602090900');
  });

  it('after three failures in a row, until a task succeeds or the file changes', () => {
    const failures = [1, 2, 3].map(failed);
    expect([findDueSlot(daily, failures, now), findRestReason(daily, failures)]).toEqual([
      null,
      expect.stringContaining('last 3 tasks have failed'),
    ]);
    const retry = ended('202602030900', '2026-02-04T08:00Z');
    for (const runs of [failures.slice(1), [...failures, retry], [...failures, retry, failed(5), failed(6)]])
      expect(findDueSlot(daily, runs, now)).toBe('202602090900');
    expect(findDueSlot(scheduleOf('0 9 * * *', '2026-02-04T00:00Z'), failures, now)).toBe('202602090900');
  });
});

import { afterEach, expect, test, vi } from 'vitest';
import { findPeriod, parseWorkingHours } from '../../../src/base/user-input/working-hours.ts';

afterEach(() => vi.unstubAllEnvs());

function periodAt(text: string, time: string): string {
  vi.stubEnv('TZ', 'Europe/Berlin');
  const hours = parseWorkingHours(text);
  if (hours === null) throw new Error(`${text} is refused`);
  return Object.values(findPeriod(hours, Date.parse(time)))
    .map((ms) => new Date(ms).toISOString().slice(5, 16))
    .join(' ');
}

test.each(['22-7', '22:00–07:00', '10pm-7am', ' 10 P.M. to 7:00 a.m. ', '22.00 — 7.00'])(
  '"%s" is the night, also when the clocks change',
  (text) => {
    expect(periodAt(text, '2027-01-05T12:00Z')).toBe('01-05T21:00 01-06T06:00');
    expect(periodAt(text, '2027-01-06T05:59Z')).toBe('01-05T21:00 01-06T06:00');
    expect(periodAt(text, '2027-01-06T06:00Z')).toBe('01-06T21:00 01-07T06:00');
    expect(periodAt(text, '2027-03-28T02:00Z')).toBe('03-27T21:00 03-28T05:00');
    expect(periodAt(text, '2027-10-31T01:30Z')).toBe('10-30T20:00 10-31T06:00');
  },
);

test.each([
  ['9-17', '2027-01-05T12:00Z', '01-05T08:00 01-05T16:00'],
  ['12pm-12am', '2027-01-05T12:00Z', '01-05T11:00 01-05T23:00'],
  ['09:00-05:00', '2027-01-05T12:00Z', '01-05T08:00 01-06T04:00'],
  ['0-24', '2027-01-05T12:00Z', '01-04T23:00 01-05T23:00'],
  ['2:30-7', '2027-03-28T00:00Z', '03-28T01:30 03-28T05:00'],
  ['2-3', '2027-03-28T00:00Z', '03-29T00:00 03-29T01:00'],
])('"%s" at %s', (text, time, expected) => {
  expect(periodAt(text, time)).toBe(expected);
});

test.each([
  '',
  'night',
  '22',
  '22-',
  '25-7',
  '22:60-7',
  '13pm-7am',
  '7-7',
  '24-0',
  '9-5pm',
  '9-5',
  '10:00-7:00',
  '1-2-3',
  'Mon-Fri',
])('"%s" is refused', (text) => {
  expect(parseWorkingHours(text)).toBeNull();
});

import { expect, test } from 'vitest';
import { findClockCause, listClockProblems } from '../../src/daemon/checks/forge-clock.ts';
import { confirmSkew, ForgeClock, forgeTimeOf } from '../../src/forge/clock.ts';
import { openForge } from '../../src/forge/open.ts';
import { formatProblem } from '../../src/peer/problems.ts';
import { Setup } from './github/setup.ts';

const minute = 60_000;
const noon = Date.UTC(2026, 5, 1, 12);
const date = new Date(noon).toUTCString();

test.each<[string, number, readonly (readonly [sentMin: number, receivedMin: number, age?: string])[]]>([
  ['three responses that agree', 120, Array(3).fill([120, 120])],
  ['a slow clock', -120, Array(3).fill([-120, -120])],
  ['only two responses', 0, Array(2).fill([120, 120])],
  ['responses from a cache', 0, Array(3).fill([120, 120, '7200'])],
  ['requests during which the PC slept', 0, Array(3).fill([0, 120])],
  ['one good response after bad ones', 0, [...Array(3).fill([120, 120]), [0, 0]]],
])('after %s, the clock is %i minutes ahead', (_, aheadMin, responses) => {
  const clock = new ForgeClock();
  for (const [sent, received, age = '0'] of responses)
    clock.record(new Headers({ date, age }), noon + sent * minute, noon + received * minute);
  expect(clock.aheadMs / minute).toBeCloseTo(aheadMin, 1);
});

test("the forge's time follows a small difference, stays steady through slow requests, and follows a correction", () => {
  const clock = new ForgeClock();
  const offsetAfter = (sentMs: number, receivedMs: number): number => {
    clock.record(new Headers({ date }), noon + sentMs, noon + receivedMs);
    return noon - forgeTimeOf({ clock }, noon);
  };
  expect([50_900, 50_800, 50_950].map((ms) => offsetAfter(ms, ms + 100))).toEqual([0, 0, 49_800]);
  expect([offsetAfter(45_000, 50_500), offsetAfter(50_100, 50_200), offsetAfter(50_700, 50_800)]).toEqual(
    Array(3).fill(49_800),
  );
  expect(offsetAfter(300, 400)).toBe(0);
});

test.each([
  [0.1, 1, undefined, undefined],
  [0.9, 3, undefined, undefined],
  [4.9, 3, 'forge-clock-differs', undefined],
  [5.2, 3, 'forge-clock-off', 'clock-skew'],
  [-5.2, 3, 'forge-clock-off', 'clock-skew'],
])('a difference of %d minutes costs %i requests, and is the problem %s', async (aheadMin, count, type, code) => {
  await using setup = await Setup.start({}, undefined, () => noon);
  const env = setup.env();
  const server = openForge(env, { now: () => noon + aheadMin * minute });
  await server.fetchLoginName();
  await confirmSkew(server);
  await confirmSkew(server);
  const other = openForge(env);
  expect(setup.github.requests).toHaveLength(count);
  expect([listClockProblems(other)[0]?.type, findClockCause(other)?.code]).toEqual([type, code]);
  // `peer run` only warns.
  expect(listClockProblems(other, false)[0]?.type).toBe(type && 'forge-clock-differs');
});

test('the problem gives both times', () => {
  expect(formatProblem({ type: 'forge-clock-off', forge: 'Gitea', aheadMs: 120 * minute, now: noon })).toMatch(
    "this PC's clock is 2 hours ahead of Gitea's (2026-06-01 12:00 UTC on the PC, 2026-06-01 10:00 UTC on Gitea), so",
  );
});

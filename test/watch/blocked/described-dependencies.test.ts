import { expect, test } from 'vitest';
import { Blockers } from '../../../src/watch/blocked/blocked-issues.ts';
import { dependenciesTtlMs } from '../../../src/watch/blocked/described-dependencies.ts';
import { Setup } from '../../forge/github/setup.ts';
import { WatchedWorld } from '../intake/watched-world.ts';

const minuteMs = 60_000;
const toIssues = (...bodies: readonly string[]) =>
  bodies.map((body, index) => ({ number: index + 1, title: 'Part', body }));

/** Labels one issue for each description. */
async function labelAll(...bodies: readonly string[]): Promise<WatchedWorld> {
  const world = await WatchedWorld.start({ issues: toIssues(...bodies) });
  world.watcher('alpha');
  await world.clock.pass(1_000);
  for (const { number } of toIssues(...bodies)) world.github.label(number, 'peer', 'anna');
  await world.clock.pass(minuteMs);
  return world;
}

const noticeOn = ({ github }: WatchedWorld, issue: number) => github.comments(issue)[0]?.body;
const started = (world: WatchedWorld): string => Object.keys(world.started).join(' ');

test('each issue of a chain starts as soon as the one before it is closed, or at `/peer`', async () => {
  await using world = await labelAll('', 'Depends on #1', 'Depends on #2');
  expect([started(world), noticeOn(world, 3)]).toEqual(['#1', expect.stringContaining('waits until #2 is closed')]);
  expect(noticeOn(world, 3)).not.toContain('each other');
  world.github.change('closed', 1, 'anna');
  await world.clock.pass(minuteMs);
  expect(started(world)).toBe('#1 #2');
  world.github.comment(3, 'anna', '/peer');
  await world.clock.pass(minuteMs);
  expect(started(world)).toBe('#1 #2 #3');
});

test('an unreadable reference neither blocks its issue nor makes the mesh forget it', async () => {
  await using world = await labelAll('Depends on #404 and acme/gone#1', 'Depends on #404 and #1');
  // A 404 may be GitHub's mistake, so it counts only after a minute.
  expect(started(world)).toBe('');
  await world.clock.pass(minuteMs);
  expect([started(world), noticeOn(world, 2)]).toEqual(['#1', expect.stringContaining('waits until #1 is closed')]);
});

test('an edit, and a closing in another repository, count within five minutes, and not each poll reads them', async () => {
  await using world = await labelAll('Depends on acme/tools#1', 'Depends on acme/tools#2');
  const countReads = () => world.github.requests.filter(({ path }) => /\/issues\/\d+$/.test(path)).length;
  const reads = countReads();
  await world.clock.pass(2 * minuteMs);
  expect([started(world), countReads()]).toEqual(['', reads]);
  world.github.editIssue(1, '~~Depends on acme/tools#1~~', 'anna');
  world.github.change('closed', 2, 'anna', 'acme/tools');
  await world.clock.pass(dependenciesTtlMs);
  expect(started(world)).toBe('#1 #2');
});

test('the notices show a cycle until one of its issues starts, and are not rewritten meanwhile', async () => {
  await using world = await labelAll('Depends on #2', 'Depends on #3', 'Depends on #1', 'Depends on #1');
  await world.clock.pass(minuteMs);
  const listCycles = () => [1, 2, 4].map((issue) => /can start: (.*?)\./.exec(noticeOn(world, issue) ?? '')?.[1]);
  expect(listCycles()).toEqual(['#1 → #2 → #3 → #1', '#2 → #3 → #1 → #2', undefined]);
  const { length } = world.github.requests;
  await world.clock.pass(2 * minuteMs);
  expect(world.github.requests.slice(length).filter(({ method }) => method === 'PATCH')).toEqual([]);
  world.github.comment(3, 'anna', '/peer');
  await world.clock.pass(minuteMs);
  expect([started(world), listCycles()]).toEqual(['#3', [undefined, undefined, undefined]]);
});

test('a merge makes the references count at once', async () => {
  await using setup = await Setup.start({ issues: toIssues('', 'Depends on #1') });
  const blockers = new Blockers(setup.repository(), { rounds: () => [] }, () => 0);
  await blockers.read(2);
  setup.github.change('closed', 1, 'anna');
  blockers.refresh(() => true, 0);
  expect(await blockers.read(2)).toEqual({ blockers: ['#1'] });
  blockers.refresh(() => true, 1);
  expect(await blockers.read(2)).toEqual({ blockers: [] });
});

test('an issue with more dependencies than the limit waits, and names the limit', async () => {
  const references = Array.from({ length: 101 }, (_, index) => `#${index + 2}`);
  await using world = await labelAll(`Depends on ${references.join(', ')}`);
  expect(started(world)).toBe('');
  expect(noticeOn(world, 1)).toContain(
    "waits, because #1 exceeds the limit of 100 for dependencies in an issue's description",
  );
  world.github.editIssue(1, 'Nothing', 'anna');
  await world.clock.pass(dependenciesTtlMs);
  expect(started(world)).toBe('#1');
});

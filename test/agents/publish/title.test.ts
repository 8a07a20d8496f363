// @module-tag slow

import { describe, expect, test } from 'vitest';
import { toRepositoryStyleTitle } from '../../../src/agents/publish/title.ts';
import { usePc } from '../pc.ts';
import { jobFor, person } from '../support.ts';

const pc = usePc();

const usual = ['feat(parser)!: read dates', 'fix: a leak', 'Merge branch x', 'docs: more', 'Quick change'];

test.each([
  ['there are no commits', []],
  ['commits have free titles', ['Add a door', 'Mend the window', 'fix: a leak']],
  ['only half of them follow Conventional Commits', ['Add a door', 'fix: a leak']],
])('the title of a change stays as it is if %s', (_, subjects) => {
  expect(toRepositoryStyleTitle({ title: '[Bug]: The door squeaks', labels: [] }, subjects)).toBe(
    '[Bug]: The door squeaks',
  );
});

describe('in a repository with Conventional Commits', () => {
  test.each<[title: string, labels: readonly string[], expected: string]>([
    ['The door squeaks', [], 'fix: the door squeaks'],
    ['Fix the greeting', [], 'fix: the greeting'],
    ['Add a second door', [], 'feat: add a second door'],
    ['A second door', ['enhancement'], 'feat: a second door'],
    ['The README is old', ['documentation'], 'docs: the README is old'],
    ['Document the door', [], 'docs: document the door'],
    ['GitHub tokens expire', ['type: bug'], 'fix: GitHub tokens expire'],
    ['[Bug]: Door squeaks', [], 'fix: door squeaks'],
    ['Feature request: Open by itself', [], 'feat: open by itself'],
    ['feature: Open by itself', [], 'feat: open by itself'],
    ['chore(deps): bump zod', [], 'chore(deps): bump zod'],
    ['Add coupons: one code for each order', [], 'feat: add coupons: one code for each order'],
    ['Fix tests: wait for the door', [], 'fix: tests: wait for the door'],
    ['[Cart] Shows the discount', [], 'feat: [Cart] Shows the discount'],
    ['Extract the hinge', [], 'refactor: extract the hinge'],
    ['Update the error page', [], 'chore: update the error page'],
    ['Paint the door', [], 'chore: paint the door'],
    ['Login fails on Safari', [], 'fix: login fails on Safari'],
    ['Display is broken', [], 'fix: display is broken'],
    ['Delete fails with 500', [], 'fix: delete fails with 500'],
    ['Delete button does nothing', [], 'fix: delete button does nothing'],
    ['Moving a file crashes the app', [], 'fix: moving a file crashes the app'],
    ['Fixed header overlaps the menu', [], 'fix: fixed header overlaps the menu'],
    ['Show what is new', [], 'feat: show what is new'],
    ['Add line breaks', [], 'feat: add line breaks'],
    ['Add is-even', [], 'feat: add is-even'],
    ['Adding a hint when login fails', [], 'feat: adding a hint when login fails'],
    ['Drop-down closes too early', [], 'fix: drop-down closes too early'],
    ['CI: cache npm', [], 'ci: cache npm'],
    ['Build: Use esbuild', [], 'build: use esbuild'],
    ['Fixed the header', [], 'fix: the header'],
    ['Fix', [], 'fix: fix'],
  ])('a title gets a type: %s %j', (title, labels, expected) => {
    expect(toRepositoryStyleTitle({ title, labels }, usual)).toBe(expected);
  });
});

test('the first line of an agent’s commit gets a type too, because checks often read the title of a pull request', async () => {
  pc.opensPullRequests();
  const checkout = `${pc.folder}/checkout`;
  for (const one of usual) person(checkout, 'commit', '--quiet', '--allow-empty', '-m', one);
  person(checkout, 'push', '--quiet', 'origin', 'HEAD:main');
  const { published } = pc.start('echo b > b; git add -A; git commit -qm "Add a second door"', jobFor(pc.task()));
  await published();
  expect(pc.forge.pulls).toMatchObject([{ title: 'feat: add a second door' }]);
});

// @module-tag slow

import { expect, test } from 'vitest';
import { Limits } from '../../../src/protocol/values/limits.ts';
import { git } from '../../support/git/repository.ts';
import { watchedMesh } from './polling-pc.ts';

const passed = { name: 'test', step: 'Test', log: '', conclusion: 'success' } as const;

async function withPulls(count: number) {
  const issues = Array.from({ length: count }, (_, index) => ({ number: index + 1, title: 'Work', labels: ['peer'] }));
  const mesh = await watchedMesh(issues);
  const pulls = issues.map(({ number }) => mesh.publish(number));
  mesh.github.discussion().check(mesh.commit, [passed]);
  const requestsOf = async (poll: () => Promise<void>): Promise<number> => {
    const before = mesh.github.requests.length;
    await poll();
    return mesh.github.requests.length - before;
  };
  return { ...mesh, pulls, requestsOf };
}

test('more than a hundred pull requests are followed, and a new poller needs a few requests for them', async () => {
  await using mesh = await withPulls(105);
  const { github, service, pulls, requestsOf } = mesh;
  await mesh.start('alpha')();
  const messages = service.commands.flatMap((command) => (command.type === 'pulls' ? [command.pulls] : []));
  expect(messages.map(({ length }) => length)).toEqual([Limits.pullsPerMessage, 5]);
  expect(service.commands.at(-1)).toMatchObject({ report: { type: 'waiting-issues' } });

  // Another PC has heard the state of the pull requests.
  const poll = mesh.start('beta');
  expect(await requestsOf(poll)).toBeLessThan(25);
  expect(await requestsOf(poll)).toBeLessThan(15);

  github.discussion().review({ pull: pulls[0] ?? 0, author: 'anna', state: 'COMMENTED', body: 'Please rename it.' });
  for (let polls = 0; polls < 5; polls += 1) await poll();
  expect(mesh.submitted()).toMatchObject([{ number: pulls[0], why: 'reviews' }]);
});

test('an idle hour with ten pull requests costs three requests for each poll', async () => {
  await using mesh = await withPulls(10);
  const poll = mesh.start('alpha');
  const pollAnHour = async (): Promise<void> => {
    for (let polls = 0; polls < 120; polls += 1) await poll();
  };
  for (let polls = 0; polls < 10; polls += 1) await poll();
  expect(await mesh.requestsOf(pollAnHour)).toBeLessThanOrEqual(3 * 120);
});

test('an idle repository needs one more request a poll for any number of pull requests, and no quota for it', async () => {
  const idleHour = async (count: number) => {
    await using mesh = await withPulls(count);
    const poll = mesh.start('alpha');
    const pollAnHour = async (): Promise<void> => {
      for (let polls = 0; polls < 120; polls += 1) await poll();
    };
    for (let polls = 0; polls < 40; polls += 1) await poll();
    const before = mesh.github.requests.length;
    await pollAnHour();
    const requests = mesh.github.requests.slice(before);
    return [requests.length, requests.filter(({ operation }) => operation === 'graphql').length];
  };
  expect([await idleHour(0), await idleHour(3)]).toEqual([
    [240, 0],
    [360, 12],
  ]);
});

test('a review of an idle pull request is found at the next poll', async () => {
  await using mesh = await withPulls(1);
  const poll = mesh.start('alpha');
  for (let polls = 0; polls < 23; polls += 1) await poll();
  mesh.github.discussion().review({ pull: mesh.pulls[0] ?? 0, author: 'anna', state: 'COMMENTED', body: 'Rename it.' });
  await poll();
  expect(mesh.submitted()).toHaveLength(1);
});

test('a pull request that rests is read again when its checks fail, or when it is merged', async () => {
  await using mesh = await withPulls(4);
  const poll = mesh.start('alpha');
  await poll();
  // All pull requests have the same commit. If it were merged, the others would inherit their failure from the base.
  const other = git(mesh.bare, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'other work');
  git(mesh.bare, 'update-ref', 'refs/heads/peer/issue-1', other);
  mesh.github.mergePull(mesh.pulls[0] ?? 0);
  mesh.github.discussion().check(mesh.commit, [{ ...passed, conclusion: 'failure' }]);
  await poll();
  expect([...mesh.service.views.values()][0]?.pull?.state).toBe('merged');
  expect(mesh.submitted()).toMatchObject(mesh.pulls.slice(1).map((number) => ({ number, why: 'checks' })));
});

const forbidden = { status: 200, kind: 'FORBIDDEN' };

test.each([
  ['fails once', [{ status: 502 }], 0],
  ['is refused twice', [forbidden, forbidden], 4],
])('if the overview %s, the right number of pull requests is read', async (_, answers, reads) => {
  await using mesh = await withPulls(4);
  const poll = mesh.start('alpha');
  await poll();
  const before = mesh.github.requests.length;
  for (const answer of answers) mesh.github.plan('graphql', { type: 'answer', ...answer });
  await poll();
  expect(mesh.github.requests.slice(before).filter(({ operation }) => operation === 'pulls/get')).toHaveLength(reads);
});

test('a PC that polls again finds the pull request that has come to wait for its turn meanwhile', async () => {
  const issues = [1, 2, 3, 4, 5].map((number) => ({ number, title: 'Fix it' }));
  await using mesh = await watchedMesh(issues, undefined, true, { requiredChecks: ['test'] });
  const { github, bare } = mesh;
  const [first = 0, second] = issues.map(({ number }) => mesh.publish(number, '', true));
  git(bare, 'update-ref', 'refs/heads/main', git(bare, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'more'));
  const [alpha, beta] = [mesh.start('alpha'), mesh.start('beta')];
  await alpha();
  github.discussion().check(mesh.commit, [{ name: 'test', step: 'Run', log: '', conclusion: 'success' }]);
  await beta();
  github.closePull(first);
  await alpha();
  expect(mesh.submitted()).toMatchObject([first, second].map((number) => ({ number, why: 'recheck' })));
});

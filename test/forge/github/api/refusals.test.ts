import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { openForge } from '../../../../src/forge/open.ts';
import { PullRequestForge } from '../../../../src/forge/pull-request-forge.ts';
import type { CommitId } from '../../../../src/protocol/values/ids.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { git } from '../../../support/git/repository.ts';
import { name, Setup } from '../setup.ts';

const issues = [{ number: 7, title: 'Fix it' }];
const count = ({ github }: Setup, operation: string): number =>
  github.requests.filter((request) => request.operation === operation).length;

/** A client without a person, which has read the repository once. */
async function openUnattended(setup: Setup) {
  const clock = { now: Date.now() };
  const forge = openForge(setup.env(), { isUnattended: true, now: () => clock.now }).repository(name);
  await forge.host.fetchInfo();
  return { ...forge, clock, head: git(setup.bare, 'rev-parse', 'main') as CommitId };
}

test.each([401, 403, 404])('a single %i is never seen, for a read, a write or git', async (status) => {
  await using setup = await Setup.start({ issues });
  for (const operation of ['issues/get', 'issues/create-comment', 'git'])
    setup.github.plan(operation, { type: 'answer', status });
  const { tracker } = setup.repository();
  expect(await tracker.fetchIssue(7)).toMatchObject({ number: 7 });
  await tracker.postComment(7, 'Hello');
  expect(setup.github.comments(7)).toHaveLength(1);
  expect(await setup.forge().fetchTip('main')).not.toBeNull();
});

test('a write that GitHub has applied and answered with 502 is not repeated', async () => {
  await using setup = await Setup.start({ issues });
  setup.github.plan('issues/create-comment', { type: 'applied', status: 502 });
  await expect(setup.repository().tracker.postComment(7, 'Hello')).rejects.toMatchObject({ code: 'network' });
  expect(setup.github.comments(7)).toHaveLength(1);
});

test('a read whose usual answer is 404 is sent once', async () => {
  await using setup = await Setup.start();
  const { host } = await openUnattended(setup);
  expect([await host.listFolder('.peer/schedules', 'main'), count(setup, 'repos/get-content')]).toEqual([[], 1]);
});

describe('a repeated refusal', () => {
  test('counts at once for a person, and after a minute for a client that tries again', async () => {
    await using setup = await Setup.start();
    await expect(setup.repository().tracker.fetchIssue(9)).rejects.toMatchObject({ code: 'not-found' });
    const { tracker, clock } = await openUnattended(setup);
    for (const [ms, code] of [
      [0, 'unconfirmed'],
      [59_000, 'unconfirmed'],
      [1_000, 'not-found'],
    ] as const) {
      clock.now += ms;
      await expect(tracker.fetchIssue(9)).rejects.toMatchObject({ code, status: 404 });
    }
  });

  test('counts at once if GitHub names a lasting cause, or has never shown the repository', async () => {
    await using setup = await Setup.start({ issues });
    const { tracker, server } = await openUnattended(setup);
    setup.github.refuse('repos/get-collaborator-permission-level', 404, { message: 'Copilot is not a user' });
    expect(await tracker.hasWriteAccess('Copilot')).toBe(false);
    setup.github.refuse('issues/create-comment', 403, { message: 'Unable to create comment because issue is locked.' });
    await expect(tracker.postComment(7, 'Hello')).rejects.toMatchObject({ code: 'forbidden' });
    const other = server.repository({ owner: 'acme', name: 'secret' });
    await expect(other.host.fetchInfo()).rejects.toMatchObject({ code: 'not-found' });
  });

  test('does not tell a worker that its pull request has ended', async () => {
    await using setup = await Setup.start();
    const forge = new PullRequestForge(await openUnattended(setup));
    setup.github.refuse('pulls/get', 404);
    await expect(forge.isPullOpen(8)).rejects.toMatchObject({ code: 'unconfirmed' });
  });

  test('to list runs makes the checks incomplete, and is remembered for a minute at first', async () => {
    await using setup = await Setup.start();
    const { reviews, clock, head } = await openUnattended(setup);
    for (const _ of [1, 2]) setup.github.refuse('actions/list-workflow-runs-for-repo', 403);
    await expect(reviews.listChecks(head)).rejects.toMatchObject({ code: 'unconfirmed' });
    const completeness = [];
    for (const ms of [60_000, 59_000, 1_000]) {
      clock.now += ms;
      completeness.push((await reviews.listChecks(head)).isComplete);
    }
    expect(completeness).toEqual([false, false, true]);
  });

  test('to show the rules does not hide rules that GitHub has shown before', async () => {
    await using setup = await Setup.start({ requiredChecks: ['test'] });
    const { reviews } = await openUnattended(setup);
    await reviews.fetchMergeRules('main');
    setup.github.refuse('repos/get-branch-rules', 403);
    await expect(reviews.fetchMergeRules('main')).rejects.toMatchObject({ code: 'unconfirmed' });
    expect((await reviews.fetchMergeRules('main')).requiredChecks).toEqual(new Set(['test']));
  });
});

test.each([
  ['FORBIDDEN', 1, null],
  ['FORBIDDEN', 2, 'forbidden'],
  ['NOT_FOUND', 1, null],
  ['SERVICE_UNAVAILABLE', 1, 'network'],
])('the GraphQL error %s, given %i times, ends as %s', async (kind, times, code) => {
  await using setup = await Setup.start();
  for (let one = 0; one < times; one += 1) setup.github.plan('graphql', { type: 'answer', status: 200, kind });
  const reading = setup.repository().host.findPullTemplate();
  expect(await reading.catch((error) => error.code)).toBe(code);
});

test('without a token, a 401 only means that visitors may not see something', async () => {
  await using setup = await Setup.start();
  const reading = setup.repository(null).host.findPullTemplate();
  await expect(reading).rejects.toMatchObject({ code: 'forbidden', fix: 'set GITHUB_TOKEN' });
});

test('an ETag that loses its `W/` in a 304 is no change', async () => {
  await using setup = await Setup.start();
  const { tracker } = setup.repository();
  const readVersion = () => tracker.listEventsSince(wallMs(0)).then(() => tracker.listsVersion?.());
  expect(await readVersion()).toBe(await readVersion());
});

test.each([
  ['once GitHub accepts it', 1, 'main'],
  ['after five seconds, even if GitHub still refuses it', 100, 'unauthorized'],
])('an App’s new token is handed out %s', async (_, refusalCount, end) => {
  const { privateKey: key } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const privateKey = key.export({ type: 'pkcs1', format: 'pem' }).toString();
  await using setup = await Setup.start(
    {},
    { id: 1, slug: 'mesh', privateKey, installedOn: ['acme/widgets'], permissions: {} },
  );
  const keyFile = join(setup.bare, 'app.pem');
  writeFileSync(keyFile, privateKey);
  for (let one = 0; one < refusalCount; one += 1) setup.github.refuse('repos/get', 401);
  const server = openForge({ ...setup.env(null), GITHUB_APP_ID: '1', GITHUB_APP_PRIVATE_KEY_FILE: keyFile });
  const reading = server.repository(name).host.fetchInfo();
  expect(
    await reading.then(
      ({ defaultBranch }) => defaultBranch,
      ({ code }) => code,
    ),
  ).toBe(end);
  expect(count(setup, 'apps/create-installation-access-token')).toBe(1);
});

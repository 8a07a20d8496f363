import { expect, test } from 'vitest';
import { openForge } from '../../../src/forge/open.ts';
import { listenLocally } from '../../support/git/git-server.ts';
import { name, Setup } from './setup.ts';

test('what a repository lacks is asked again after a minute, and then once an hour, by all clients together', async () => {
  let nowMs = Date.now();
  await using setup = await Setup.start({ isOnFreePlan: true });
  const env = setup.env();
  const countReads = async (branch: string): Promise<number> => {
    const { reviews } = openForge(env, { now: () => nowMs }).repository(name);
    await reviews.fetchMergeRules(branch);
    return setup.github.requests.filter(({ path }) => path.includes('/rules/')).length;
  };
  expect([await countReads('main'), await countReads('peer/issue-7')]).toEqual([2, 2]);
  const counts = [];
  for (const minutes of [1, 59, 1]) {
    nowMs += minutes * 60_000;
    counts.push(await countReads('main'));
  }
  expect(counts).toEqual([4, 4, 6]);
});

test('a worker’s repeated read costs no quota', async () => {
  await using setup = await Setup.start();
  const { host } = setup.repository();
  for (const _ of ['first', 'second']) await host.fetchInfo();
  expect(setup.github.rateLimits.charged).toBe(1);
});

test('a conflict does not look changed while GitHub computes it again', async () => {
  const states = ['CONFLICTING', 'UNKNOWN', 'MERGEABLE'];
  const pull = { state: 'OPEN', updatedAt: '', totalCommentsCount: 0, headRefOid: 'a'.repeat(40), baseRef: null };
  await using server = await listenLocally(async (_, response) => {
    const p1 = { ...pull, mergeable: states.shift(), isInMergeQueue: false, commits: { nodes: [] } };
    response
      .writeHead(200, { 'content-type': 'application/json' })
      .end(JSON.stringify({ data: { repository: { p1 } } }));
  });
  const { reviews } = openForge({ GITHUB_API_URL: server.origin, GITHUB_TOKEN: 't' }, { now: () => 1 }).repository(
    name,
  );
  const read = async () => (await reviews.fetchFingerprints([1], false)).get(1)?.value;
  expect([await read(), await read(), await read()]).toMatchObject(
    [true, true, false].map((hasConflict) => ({ hasConflict })),
  );
});

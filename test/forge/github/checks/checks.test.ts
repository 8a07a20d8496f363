import { expect, test } from 'vitest';
import { GitHubApi } from '../../../../src/forge/github/api/api.ts';
import { Checks } from '../../../../src/forge/github/checks/checks.ts';
import { RepositoryClient } from '../../../../src/forge/github/client.ts';
import { createReviews } from '../../../../src/forge/github/reviews.ts';
import { gitHubSettings } from '../../../../src/forge/github/settings.ts';
import type { Fetch } from '../../../../src/forge/http/http.ts';
import { type CommitId, wallMs } from '../../../../src/protocol/values/ids.ts';

const clientOf = (fetch: Fetch, now = () => 0): RepositoryClient =>
  new RepositoryClient(new GitHubApi({ ...gitHubSettings({}), fetch }, { now }), { owner: 'a', name: 'b' });
const checksOf = (fetch: Fetch, now?: () => number): Checks => new Checks(clientOf(fetch, now));

test.each([
  ['neutral', 'passed'],
  ['timed_out', 'failed'],
  ['cancelled', 'stopped'],
  ['stale', 'stopped'],
  // A broken workflow file: no agent could read a log, or publish a change to that file.
  ['startup_failure', 'stopped'],
])('a check that ended as %s has %s', async (conclusion, state) => {
  const run = { id: 1, name: 'ci', status: 'completed', conclusion };
  const answer = { total_count: 1, check_runs: [run], workflow_runs: [], statuses: [] };
  const client = checksOf(async () => Response.json(answer));
  expect((await client.list('main')).checks).toMatchObject([{ name: 'ci', state }]);
});

test('checks count as readable again once the login has got the permission', async () => {
  let nowMs = 0;
  const fetch = async () =>
    Response.json({ check_runs: [], workflow_runs: [], statuses: [] }, { status: nowMs === 0 ? 403 : 200 });
  const client = checksOf(fetch, () => nowMs);
  expect((await client.list('main')).isComplete).toBe(false);
  nowMs = 3_600_000;
  expect((await client.list('main')).isComplete).toBe(true);
});

test('the lines of an annotation stay apart', async () => {
  const fetch = async () => Response.json([{ path: 'a.ts', start_line: 3, message: 'expected 1\nreceived 2' }]);
  const client = checksOf(fetch);
  const check = { name: 'ci', url: null, state: 'failed', jobId: null, annotatedRunId: 1, outputText: '' } as const;
  expect((await client.fetchFailureDetails(check)).annotations).toEqual(['a.ts:3: expected 1 received 2']);
});

test('the pushes of an earlier pull request with the same branch name do not count', async () => {
  const types = ['branch_creation', 'push', 'branch_deletion', 'branch_creation', 'force_push'];
  const activities = types.map((type, index) => ({
    activity_type: type,
    after: `${index}`.repeat(40),
    timestamp: new Date(index * 60_000).toISOString(),
  }));
  const reviews = createReviews(clientOf(async () => Response.json(activities.toReversed())));
  const pushes = await reviews.listPushes({ number: 2, branch: 'updates', openedAt: wallMs(3.5 * 60_000) });
  expect(pushes?.map(({ commit }) => commit[0])).toEqual(['3', '4']);
});

const head = 'a'.repeat(40) as CommitId;

/** Answers each request whose path ends with a key. A number is a status, and all other paths are not found. */
const answering =
  (answers: Readonly<Record<string, unknown>>): Fetch =>
  async (url) => {
    const answer = Object.entries(answers).find(([end]) => new URL(`${url}`).pathname.endsWith(end))?.[1] ?? 404;
    return typeof answer === 'number' ? Response.json({ message: 'no' }, { status: answer }) : Response.json(answer);
  };

test.each([
  ['a superseded run', ['cancelled', 'success'], null],
  ['a check that the token cannot read', ['success'], 'ci'],
])('with a fine-grained token, GitHub calls a pull request unstable because of %s', async (_, conclusions, wait) => {
  const side = { ref: 'main', sha: head };
  const run = { workflow_id: 1, event: 'push', html_url: '', status: 'completed', updated_at: '2026-01-01T00:00:00Z' };
  const mergeState = { reviewDecision: null, mergeStateStatus: 'UNSTABLE', isMergeQueueEnabled: false };
  const fetch = answering({
    '/pulls/1': {
      number: 1,
      title: '',
      html_url: '',
      state: 'open',
      closed_at: null,
      merged_at: null,
      head: side,
      base: side,
    },
    '/graphql': { data: { repository: { pullRequest: mergeState } } },
    '/check-runs': 403,
    '/actions/runs': {
      workflow_runs: conclusions.map((conclusion, id) => ({ ...run, id, check_suite_id: id, conclusion })),
    },
    '/jobs': { jobs: [{ id: 1, name: 'test', status: 'completed', conclusion: 'success' }] },
    '/status': { statuses: [] },
  });
  expect(await createReviews(clientOf(fetch)).fetchRuleState(1)).toEqual({ demand: 'nothing', wait });
});

test.each([
  ['has workflows', 0, { '%2Fworkflows': [] }, true],
  ['has CI on its base branch', 0, { 'main/status': { statuses: [{ context: 'ci', state: 'success' }] } }, true],
  ['has no CI', 0, {}, false],
  ['has workflows, but the head is newer', 20, { '%2Fworkflows': [] }, false],
])(
  'the checks of a pull request of 100 days have expired if the repository %s',
  async (_, pushDay, answers, expected) => {
    const dayMs = 24 * 3_600_000;
    const push = { activity_type: 'push', after: head, timestamp: new Date(pushDay * dayMs).toISOString() };
    const fetch = answering({
      ...answers,
      '/activity': [push],
      '/check-runs': { check_runs: [] },
      '/status': { statuses: [] },
    });
    const pull = { number: 1, branch: 'topic', base: 'main', head, openedAt: wallMs(0) };
    expect(await createReviews(clientOf(fetch, () => 100 * dayMs)).haveChecksExpired?.(pull)).toBe(expected);
  },
);

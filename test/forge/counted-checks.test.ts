import { describe, expect, test } from 'vitest';
import {
  type CheckSelection,
  defaultCheckSelection,
  selectCountedChecks,
} from '../../src/forge/checks/counted-checks.ts';
import { toChecks } from '../../src/forge/github/checks/checks.ts';
import type { CheckRun, WorkflowRun } from '../../src/forge/github/schemas.ts';
import type { PullCheck } from '../../src/forge/reviews.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';

/** A state is a conclusion, or the status of something that has not ended. A `stuck` job has both. */
type Run = readonly [event: string, state: string, jobs?: Readonly<Record<string, string>>];

const toState = (state: string) =>
  ['queued', 'in_progress', 'waiting'].includes(state)
    ? { status: state, conclusion: '' }
    : { status: state.startsWith('stuck ') ? 'in_progress' : 'completed', conclusion: state.replace('stuck ', '') };

/** The runs of the workflow `CI` on GitHub, oldest first. */
function checksOf(runs: readonly Run[], path = '.github/workflows/ci.yml'): readonly PullCheck[] {
  const at = wallMs(1);
  const common = { workflow_id: 1, name: 'CI', path, html_url: '', updated_at: at };
  return toChecks(
    runs.flatMap(([, , jobs = {}], id) =>
      Object.entries(jobs).map(
        ([name, state]): CheckRun => ({ id, name, ...toState(state), started_at: at, check_suite: { id } }),
      ),
    ),
    runs.map(([event, state], id): WorkflowRun => ({ ...common, id, check_suite_id: id, event, ...toState(state) })),
  );
}

const count = (checks: readonly PullCheck[], selection: Partial<CheckSelection> = {}): readonly string[] =>
  selectCountedChecks(checks, { ...defaultCheckSelection, ...selection }).map(({ name, state }) => `${name} ${state}`);

const ended = (conclusion: string, event = 'pull_request'): Run => [event, conclusion, { test: conclusion }];

test.each<readonly [string, readonly Run[], readonly string[]]>([
  ['an older one has passed', [ended('success'), ended('cancelled')], ['test passed']],
  ['a newer one has passed', [ended('cancelled'), ended('success')], ['test passed']],
  ['an older one still runs', [['pull_request', 'queued'], ended('cancelled')], ['CI running']],
  ['an older one has failed', [ended('failure'), ['pull_request', 'cancelled']], ['test failed']],
  ['an older one was skipped', [ended('skipped'), ended('cancelled')], ['test stopped']],
])('of a cancelled run and its twin, if %s', (_, runs, expected) => {
  expect(count(checksOf(runs))).toEqual(expected);
});

describe('a run that a review has started', () => {
  const event = 'pull_request_review';

  test.each<readonly [string, string, Run[2]]>([
    [event, 'action_required', {}],
    [event, 'queued', { answer: 'queued' }],
    [event, 'startup_failure', {}],
    [event, 'skipped', { answer: 'skipped' }],
    ['issue_comment', 'cancelled', {}],
    [event, 'cancelled', { answer: 'cancelled' }],
  ])('does not count without a job that has run: %s %s', (started, state, jobs = {}) => {
    expect(count(checksOf([[started, state, jobs]]))).toEqual([]);
  });

  test('counts once it has run a job, even if a newer one waits for approval', () => {
    expect(count(checksOf([[event, 'in_progress', { answer: 'in_progress' }]]))).toEqual(['answer running']);
    expect(count(checksOf([ended('failure', event), [event, 'action_required']]))).toEqual(['test failed']);
  });

  test('does not replace a cancelled run of its workflow', () => {
    expect(
      count(
        checksOf([
          ['pull_request', 'cancelled'],
          [event, 'action_required'],
        ]),
      ),
    ).toEqual(['CI stopped']);
  });
});

test.each(['copilot-pull-request-reviewer', 'github-advanced-security'])(
  "GitHub's own agent %s counts only if it is required",
  (agent) => {
    const review = checksOf([ended('failure', 'dynamic')], `dynamic/agents/${agent}`);
    expect(count(review)).toEqual([]);
    expect(count(review, { requiredChecks: new Set(['test']) })).toEqual(['test failed']);
  },
);

test('the other workflows of GitHub always count', () => {
  expect(count(checksOf([ended('failure', 'dynamic')], 'dynamic/github-code-scanning/codeql'))).toEqual([
    'test failed',
  ]);
});

test.each<readonly [string, Run[2], boolean]>([
  ['action_required', {}, true],
  ['waiting', { build: 'success' }, true],
  ['startup_failure', {}, true],
  ['failure', {}, true],
  ['cancelled', {}, true],
  ['failure', { build: 'success' }, false],
  ['cancelled', { build: 'success' }, false],
])('a run that is %s with the jobs %j has no result: %s', (state, jobs = {}, hasNoResult) => {
  const run = checksOf([['pull_request', state, jobs]]).find(({ obstacle }) => obstacle !== undefined);
  expect([run?.name, run?.hasNoResult ?? false]).toEqual(['CI', hasNoResult]);
});

describe('--ignore-check', () => {
  const onGitHub = checksOf([['pull_request', 'failure', { 'upload (eu, 20)': 'failure', uploader: 'success' }]]);
  const onGitea = onGitHub.map((check) => ({ ...check, name: `CI / ${check.name} (pull_request)` }));

  test.each([
    ['upload', 1],
    ['Upload (EU, 20)', 1],
    ['CI / upload', 1],
    ['CI / upload (eu, 20) (pull_request)', 1],
    ['ci', 0],
    ['upload (us, 20)', 2],
    ['Docs / upload', 2],
  ])('with %j leaves %d of two jobs', (name, left) => {
    for (const checks of [onGitHub, onGitea]) expect(count(checks, { ignoredChecks: [name] })).toHaveLength(left);
  });

  test('leaves a check that the forge requires', () => {
    const ignoredChecks = ['CI'];
    expect(count(onGitHub, { ignoredChecks, requiredChecks: new Set(['uploader']) })).toEqual(['uploader passed']);
    expect(count(onGitea, { ignoredChecks, requiredPatterns: [/^CI \/ .*$/] })).toHaveLength(2);
  });

  test('does not let an ignored job stand in for a run whose next job may be yet to appear', () => {
    const checks = checksOf([['pull_request', 'in_progress', { build: 'success', upload: 'in_progress' }]]);
    expect(count(checks, { ignoredChecks: ['upload'] })).toEqual(['build passed', 'CI running']);
    expect(count(checks, { ignoredChecks: ['CI'] })).toEqual([]);
    expect(count(checks, { ignoredChecks: ['build', 'upload'] })).toEqual([]);
  });

  test('covers a run that waits only for the approval of ignored jobs', () => {
    const checks = checksOf([['pull_request', 'waiting', { deploy: 'waiting', migrate: 'waiting' }]]);
    expect(count(checks, { ignoredChecks: ['deploy'] })).toEqual(['migrate waiting', 'CI waiting']);
    expect(count(checks, { ignoredChecks: ['deploy', 'migrate'] })).toEqual([]);
  });
});

test.each([
  ['success', 'stuck success', 'passed'],
  ['failure', 'stuck failure', 'failed'],
  ['in_progress', 'stuck success', 'running'],
  ['success', 'in_progress', 'running'],
])('in a run with the state %s, a job with the state %s counts as %s', (run, job, state) => {
  expect(count(checksOf([['pull_request', run, { test: job }]]))).toEqual([`test ${state}`]);
});

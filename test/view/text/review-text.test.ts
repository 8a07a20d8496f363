import { expect, test } from 'vitest';
import type { PullJson, TaskJson } from '../../../src/view/task-json.ts';
import { headlines } from '../../../src/view/text/checks/headline.ts';
import { fixHeadlineOf } from '../../../src/view/text/checks/verdict-text.ts';
import { workLabel } from '../../../src/view/text/status-label.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { commit, followUp, pushed, step } from '../steps.ts';

type Findings = Partial<NonNullable<TaskJson['result']>>;

function checked(findings: Findings, pull: Partial<PullJson> = {}) {
  const { state, result } = pushed(1, true, { merge: 'person', size: { additions: 1_204, deletions: 37 }, ...pull });
  return { state, result: { ...result, base: 'a', ...findings } };
}

const rowOf = (...steps: TaskJson[]): string =>
  workLabel(piecesOfWork(steps)[0] ?? expect.unreachable(), 'review', () => 'pc', 0).text;

const blocked: Findings = { verified: false, testProblem: { code: 'blocked-host', subject: 'api.test' } };

test.each<[Findings, Partial<PullJson>, string]>([
  [{ proof: 'fails-without' }, {}, 'SIZE · verified · new tests cover the change'],
  [{ proof: 'passes-without' }, { checks: 'passed' }, 'new tests miss the change · SIZE · verified · CI passed'],
  [{ proof: 'no-new-tests' }, { base: 'b', waitsFor: 'a `/peer merge`' }, 'SIZE · base moved · no new tests'],
  [{ oldTests: 'fail' }, { merge: 'expectations' }, 'changes tests · SIZE · verified'],
  [{ verified: null }, { merge: 'review' }, 'no tests · no test has run on this change · SIZE'],
  [{ incomplete: true }, { merge: 'conflict' }, 'conflict · incomplete · SIZE · verified'],
  [
    {},
    { merge: 'rules', review: 'approved', waitsFor: 'a review by @web' },
    'SIZE · verified · approved · needs a review by @web',
  ],
  [{ proof: 'fails-without' }, { head: commit(2) }, 'not checked · the mesh has not tested this commit · SIZE'],
  [
    {},
    { head: commit(2), merge: 'recheck', mergeReason: 'unapproved-untested', waitsFor: 'a `/peer merge`' },
    'not checked · the mesh has not tested this commit · SIZE · comment `/peer merge` (or run `peer merge`) to test and merge it',
  ],
  [{ verified: false }, { merge: 'draft' }, 'not ready · its checks fail · SIZE'],
  [blocked, { merge: 'draft' }, 'no test result · the sandbox has blocked `api.test` during the checks · SIZE'],
  [
    { details: { notableChanges: { migrations: { first: 'a.sql', count: 1 } } } },
    { checks: 'failed' },
    'CI failed · changes migrations · SIZE · verified',
  ],
])('the row of %o and %o says: %s', (findings, pull, text) => {
  expect(rowOf(step('Fix it', 1, checked(findings, pull)))).toBe(`PR #2 · ${text.replace('SIZE', '+1,204 −37')}`);
});

test.each<[Findings, string]>([
  [{ verified: false }, 'Not ready'],
  [blocked, 'No test result'],
])('a draft with %o has the word of its pull request: %s', (findings, label) => {
  const [work = expect.unreachable()] = piecesOfWork([step('Fix it', 1, checked(findings, { merge: 'draft' }))]);
  expect([work.waitsFor, headlines[fixHeadlineOf(work).state].label]).toEqual(['fix', label]);
});

test('a recheck without a proof keeps that of the same commit', () => {
  const recheck = followUp(`recheck:${commit(1)}-b`, 2, checked({ base: 'b', proof: null }));
  expect(rowOf(step('Fix it', 1, checked({ proof: 'fails-without' })), recheck)).toContain(
    'new tests cover the change',
  );
});

test("somebody else's pull request, which has only been tested, says so", () => {
  const recheck = followUp(`recheck:${commit(1)}-a`, 2, checked({ branch: 'dependabot/zod' }));
  expect(rowOf(recheck)).toBe('PR #2 · +1,204 −37 · verified · not opened by the mesh');
});

test('a plain branch has a size too', () => {
  const task = step('Fix it', 1, checked({ pullRequest: null, size: { additions: 1, deletions: 0 } }));
  expect(rowOf(task)).toBe('+1 −0 · verified · branch peer/issue-1');
});

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toCheckRows } from '../../../src/agents/testing/verdict-text.ts';
import { withVerdict } from '../../../src/agents/testing/with-verdict.ts';
import { type CheckReport, createVerdict, toVerifiedFlag, type Verdict } from '../../../src/project/judge/verdict.ts';
import { maxSubjectBytes } from '../../../src/protocol/causes.ts';
import { CheckResults } from '../../../src/protocol/checks.ts';
import { resultSchema, unpackChecks } from '../../../src/protocol/stored/result.ts';
import { decodeCbor, encodeCbor } from '../../../src/protocol/values/cbor.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import {
  addsNoFailure,
  findHoldCause,
  hasOldFailures,
  isBuiltWithoutTests,
} from '../../../src/protocol/watching/merging.ts';
import { isHeld } from '../../../src/view/concerns/holds.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { checkTitle } from '../../../src/view/text/checks/check-text.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { failureWith, finishedWith, verdicts } from '../../view/results.ts';

const commit = 'a'.repeat(40) as CommitId;

test('a result with any checks is valid, and keeps the failures first', async () => {
  const check = fc.record({
    name: fc.string({ unit: 'grapheme', maxLength: 100 }),
    folder: fc.constant(''),
    result: fc.constantFrom(...CheckResults),
    passedCount: fc.nat(100_000),
  });
  await fc.assert(
    fc.property(fc.array(check, { maxLength: 60 }), fc.nat(maxSubjectBytes), (checks, subjectBytes) => {
      const result = {
        branch: 'b',
        commit,
        forkPoint: commit,
        pullRequest: null,
        verified: false,
        secondLook: { by: 'codex', remarks: 1 },
      };
      const problem =
        subjectBytes % 2 === 0 ? null : { code: 'hidden-path' as const, subject: 'x'.repeat(subjectBytes) };
      const done = withVerdict({ type: 'done', result, costUsd: null }, createVerdict('failed', { checks, problem }));
      const sent = decodeCbor(encodeCbor(done.type === 'done' && done.result));
      const { checks: kept = [], omittedChecks = 0 } = resultSchema.parse(sent);
      expect(kept.length + omittedChecks).toBe(checks.length);
      if (checks.some(({ result }) => result === 'failed'))
        expect(unpackChecks({ checks: kept })[0]?.result).toBe('failed');
    }),
  );
});

test.each([
  ['entries of a matrix', (end: string) => ({ name: `${'Integration tests '.repeat(4)}(${end})`, folder: '' })],
  ['folders', (end: string) => ({ name: 'npm test', folder: `${'packages/'.repeat(8)}${end}` })],
])('checks of long %s keep the end that tells them apart', (_, toCheck) => {
  const ends = ['mysql', 'postgres', 'sqlite', 'oracle', 'mssql', 'redis'];
  const checks = ends.map((end) => ({ ...toCheck(end), result: 'passed' as const }));
  const result = { branch: 'b', commit, pullRequest: null, verified: true };
  const done = withVerdict({ type: 'done', result, costUsd: null }, createVerdict('passed', { checks }));
  const rows = unpackChecks(done.type === 'done' ? done.result : {});
  expect(rows.map(({ command }) => command)).toEqual(
    ends.map((end) => expect.stringMatching(`^(Integration|npm test).*….*${end}`)),
  );
});

test('packing keeps what the rules decide on, with up to 100 checks', async () => {
  const published = {
    forkPoint: commit,
    incomplete: true,
    sameTests: true,
    secondLook: { by: 'claude-code', remarks: 99 },
    tester: 'a'.repeat(8),
  } as const;
  await fc.assert(
    fc.property(verdicts, (verdict) => {
      const result = { branch: 'b', commit, pullRequest: null, verified: false, ...published };
      const done = withVerdict({ type: 'done', result, costUsd: null }, verdict);
      resultSchema.parse(done.type === 'done' && done.result);

      const packed = finishedWith(verdict, { published }).result ?? expect.unreachable();
      const full = {
        ...verdict,
        verified: toVerifiedFlag(verdict),
        testProblem: verdict.problem,
        checks: toCheckRows(verdict),
      };
      for (const rule of [findHoldCause, hasOldFailures, addsNoFailure, isBuiltWithoutTests])
        expect(rule(packed), rule.name).toBe(rule(full));
      expect(packed).toMatchObject({ incomplete: true, hasSameTests: true, base: '9'.repeat(12) });
      expect(packed.failedTests?.count).toBe(verdict.failures[0]?.failedTests?.count);
      expect(packed.testProblem?.code).toBe(verdict.problem?.code);
      expect(packed.removedTests).toBe(verdict.removedTests);
      expect(packed.oldTests).toBe(verdict.oldTests?.result);
    }),
    { numRuns: 50 },
  );
});

const jobs = (count: number, result: CheckReport['result'], name = 'job'): CheckReport[] =>
  Array.from({ length: count }, (_, index) => ({ name: `${name} number ${index}`, folder: '', result }));

const tooSlow = { result: 'not-run', cause: { code: 'too-slow', subject: '' } } as const;

test.each<[string, boolean, Partial<Verdict>, Partial<Verdict>]>([
  [
    'one failure among 100 checks is fixed',
    false,
    { checks: [...jobs(1, 'failed'), ...jobs(99, 'passed', 'other')] },
    { checks: jobs(100, 'passed') },
  ],
  [
    'tests have failed beside 11 other checks',
    true,
    { checks: [...jobs(1, 'failed'), ...jobs(11, 'passed', 'other')], failures: [failureWith({ count: 1 })] },
    { checks: jobs(12, 'passed') },
  ],
  ['only the failures that had room are fixed', true, { checks: jobs(100, 'failed') }, { checks: jobs(99, 'passed') }],
  [
    'the failed check no longer runs, and has no room',
    true,
    { checks: jobs(1, 'failed') },
    { checks: [...jobs(99, 'passed', 'other'), ...jobs(1, 'ci-only')], isUpdateBuilt: true },
  ],
  [
    'the failed job is now too slow, and has its step in its name',
    true,
    { checks: [{ name: 'lint', folder: '', result: 'failed' }] },
    { checks: [{ name: 'lint: ruff check', folder: '', ...tooSlow }], isUpdateBuilt: true },
  ],
  [
    'the failed install works now, and another job is too slow',
    false,
    { checks: [{ name: 'npm ci', folder: '', result: 'failed' }] },
    { checks: [{ name: 'lint: ruff check', folder: '', ...tooSlow }], isUpdateBuilt: true },
  ],
])('if %s, the packed results block the merge: %s', (_, isBlocked, before, after) => {
  const steps = [
    { ...createVerdict('failed'), ...before },
    { ...createVerdict('not-run'), ...after },
  ].map(
    (verdict, index): TaskJson => ({
      ...finishedWith(verdict, { endedAtMs: 1e12 + index }),
      key: `github:acme/shop!101:recheck:${index}`,
    }),
  );
  expect(isHeld(piecesOfWork(steps)[0] ?? null)).toBe(isBlocked);
});

test('a failed job keeps its name, by which the merge rules find it in a later result', () => {
  const checks = [{ name: 'lint', folder: '', result: 'failed', step: 'ruff check' }] as const;
  expect(toCheckRows(createVerdict('failed', { checks }))).toMatchObject([{ command: 'lint', step: 'ruff check' }]);
});

test.each([{ result: 'fails-on-base' }, { result: 'not-comparable' }, tooSlow] as const)(
  'a job with the result $result has its step in `command`, as in 0.8.0',
  (ending) => {
    const checks = [{ name: 'lint', folder: '', step: 'ruff check', ...ending }];
    const verdict = createVerdict('not-run', { checks });
    expect(finishedWith(verdict).result?.checks).toMatchObject([{ command: 'lint: ruff check' }]);
    expect(toCheckRows(verdict).map(checkTitle)).toEqual(['lint: ruff check']);
  },
);

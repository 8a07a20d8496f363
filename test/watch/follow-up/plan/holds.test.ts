import { expect, test } from 'vitest';
import type { CheckRow } from '../../../../src/protocol/result-details.ts';
import { isHeld } from '../../../../src/view/concerns/holds.ts';
import type { TaskJson } from '../../../../src/view/task-json.ts';
import type { Work } from '../../../../src/view/work.ts';

type Result = Partial<NonNullable<TaskJson['result']>>;

const row = (command: string, result: string, more: Partial<CheckRow> = {}): CheckRow => ({
  command,
  result,
  reason: null,
  ...more,
});
const failed = (command: string, more: Result = {}): Result => ({
  verified: false,
  checks: [row(command, 'failed')],
  ...more,
});
const unverified = (...checks: CheckRow[]): Result => ({ verified: null, checks });
const built = { ...unverified(row('build', 'passed')), isUpdateBuilt: true } as const;
const failedTests = { failedTests: { count: 1, name: null } };

function workOf(results: readonly Result[], kind: 'recheck' | 'checks'): Work {
  const steps = results.map((result, index) => ({ key: `github:acme/widgets!2:${kind}:${index}`, result }));
  const last = steps.at(-1);
  return {
    steps,
    head: { checkedBy: last, verdict: last?.result.verified ? 'passed' : 'unverified' },
  } as unknown as Work;
}

test.each<[string, boolean, readonly Result[]]>([
  ['the failed build passes', false, [failed('build'), unverified(row('build', 'passed'))]],
  ['the failed build cannot run', true, [failed('build'), unverified(row('build', 'not-run'))]],
  ['only another check passes', true, [failed('lint'), unverified(row('build', 'passed'))]],
  [
    'only the later of two failures is fixed',
    true,
    [failed('lint'), failed('build'), unverified(row('build', 'passed'))],
  ],
  ['the install failed, and the next update builds', false, [failed('npm install'), built]],
  [
    'failed tests pass, but do not verify the change',
    true,
    [failed('test', failedTests), unverified(row('test', 'passed'))],
  ],
  ['failed tests are gone, and the project builds', true, [failed('test', failedTests), built]],
  [
    'removed tests are followed by a passing build',
    true,
    [{ verified: null, checks: [row('test', 'removed')] }, built],
  ],
  ['the failure names no check', true, [{ verified: false }, built]],
  [
    'a verified result has followed failed tests',
    false,
    [failed('test', failedTests), { verified: true }, unverified()],
  ],
])('if %s, the merge is blocked: %s', (_, isBlocked, results) => {
  expect(isHeld(workOf(results, 'recheck'))).toBe(isBlocked);
});

test('an agent cannot end a hold by deleting the check that failed', () => {
  expect(isHeld(workOf([failed('lint'), built], 'checks'))).toBe(true);
});

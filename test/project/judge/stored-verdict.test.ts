import { expect, test } from 'vitest';
import { storedVerdictSchema } from '../../../src/project/judge/stored-verdict.ts';
import { type CheckReport, createVerdict, listWaitingChecks } from '../../../src/project/judge/verdict.ts';

const borrowed = { name: 'sh order.sh', id: 7, pc: 'desktop', peer: '12D3KooWdesktop' };
const blocked = { code: 'blocked-host', subject: 'example.com' } as const;

/** A verdict as 0.10.0 has saved it: its borrowed command has no outcome. */
function read(
  type: 'passed' | 'failed' | 'not-run',
  row: Pick<CheckReport, 'result' | 'cause'>,
  ...others: CheckReport[]
) {
  const checks = [{ name: borrowed.name, folder: '', ...row }, ...others];
  return storedVerdictSchema.parse({ ...createVerdict(type, { checks }), borrowedChecks: [borrowed] });
}

test.each([
  ['passed', { result: 'passed' }, 'passed'],
  ['failed', { result: 'failed' }, 'failed'],
  ['not-run', { result: 'not-run', cause: blocked }, 'failed'],
] as const)('a verdict of 0.10.0 that has %s with %j keeps its type, and its command has %s', (type, row, outcome) => {
  expect(read(type, row)).toMatchObject({ type, borrowedChecks: [{ ...borrowed, outcome }] });
});

test('a command of 0.10.0 without a result waits for its author, and reading it again changes nothing', () => {
  const verdict = read('not-run', { result: 'fails-on-base' });
  expect(verdict).toMatchObject({ problem: { code: 'awaits-author' }, checks: [{ isWaiting: true }] });
  expect(listWaitingChecks(verdict)).toMatchObject([borrowed]);
  expect(storedVerdictSchema.parse(verdict)).toEqual(verdict);
});

test('it does not wait if another check blames the change', () => {
  const verdict = read('failed', { result: 'fails-on-base' }, { name: 'npm test', folder: '', result: 'failed' });
  expect([verdict.type, verdict.problem, listWaitingChecks(verdict)]).toEqual(['failed', null, []]);
});

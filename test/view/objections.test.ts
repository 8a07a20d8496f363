import { describe, expect, test } from 'vitest';
import { describeTasks } from '../../src/cli/output/describe-tasks.ts';
import { digestOf, digestOfAuthor } from '../../src/protocol/task/commands-digest.ts';
import { checkIdOf } from '../../src/protocol/task/findings.ts';
import { chooseNextAnswer, findRetryRun } from '../../src/view/concerns/answers.ts';
import { hasConcern } from '../../src/view/concerns/concerns.ts';
import { traceChecks } from '../../src/view/concerns/objections.ts';
import type { TaskJson } from '../../src/view/task-json.ts';
import { turnOfHead, verdictText } from '../../src/view/text/checks/verdict-text.ts';
import { findMergeReason, needsFix, piecesOfWork, type Work } from '../../src/view/work.ts';
import { describeHead } from '../../src/watch/report/head-text.ts';
import { peerIdOf } from '../sim/world.ts';
import { commit, followUp, pushed, step } from './steps.ts';

type Result = Partial<NonNullable<TaskJson['result']>>;
type Run = readonly [pc: string, commitDigit: number, result: Result];

const command = checkIdOf('make check');
const row = (name: string, result: string) => ({ command: name, result, reason: null });
const passes: Result = { verified: true };
const fails: Result = { verified: false, checks: [row('npm test', 'failed')], failedTests: { count: 1, name: null } };
const waits: Result = {
  verified: false,
  testProblem: { code: 'awaits-author', subject: '' },
  awaitedCommands: [command],
};
const noResult: Result = { verified: null, testProblem: { code: 'missing-program', subject: 'make' } };
const removes: Result = { verified: null, testProblem: { code: 'removed', subject: 'npm test' }, removedTests: 1 };
const failsOnBase: Result = {
  verified: false,
  testProblem: { code: 'fails-on-base', subject: 'npm test' },
  checks: [row('npm test', 'fails-on-base')],
};
const skipsOwnTests = (skipped: number): Result => ({
  verified: null,
  testProblem: { code: 'own-tests-skipped', subject: 'npm test' },
  checks: [{ ...row('npm test', 'passed'), reason: 'own-tests-skipped', tests: 4, skipped }],
});
const asAuthor = (result: Result): Result => ({ ...result, commandsDigest: digestOfAuthor(command) });

function workOf(...runs: readonly Run[]): Work {
  const head = commit(runs.at(-1)?.[1] ?? 0);
  const steps = runs.map(([pc, digit, result], index) => {
    const done = pushed(digit, null, { head });
    const fields = {
      ...done,
      worker: peerIdOf(pc),
      result: { details: { settings: { pc } }, ...done.result, ...result },
    };
    return index === 0 ? step('Fix it', 1, fields) : followUp(`review:${index}`, index + 1, fields);
  });
  return piecesOfWork(steps)[0] ?? expect.unreachable();
}

const listOpen = (...runs: readonly Run[]) => workOf(...runs).head?.objections.map(({ type }) => type);

describe('a rejection', () => {
  test.each<[string, Run, boolean]>([
    ['a pass on that PC', ['desktop', 2, passes], true],
    ['only old failures on that PC', ['desktop', 2, failsOnBase], true],
    ['its pass, which another PC has published', ['laptop', 2, { ...passes, tester: peerIdOf('desktop') }], true],
    ['a pass on another PC', ['laptop', 2, passes], false],
    ['a pass of the same commit on another PC', ['laptop', 1, passes], false],
    ["another PC's pass, which it has published", ['desktop', 2, { ...passes, tester: peerIdOf('laptop') }], false],
    ['no result on that PC', ['desktop', 2, noResult], false],
    ['a removal of tests on that PC', ['desktop', 2, removes], false],
  ])('is answered by %s: %j, %s', (_, run, isAnswered) => {
    expect(listOpen(['desktop', 1, fails], run)).toEqual(isAnswered ? [] : ['rejection']);
  });

  test.each<[string, string, number, boolean]>([
    ['skips as many tests', 'desktop', 1, true],
    ['skips one more, which may be the failed one', 'desktop', 2, false],
    ['is on another PC', 'laptop', 1, false],
  ])("is answered by a run without the change's tests that %s: %s, %i, %s", (_, pc, skipped, isAnswered) => {
    const rejection = { ...fails, checks: [{ ...row('npm test', 'failed'), tests: 3, skipped: 1 }] };
    const work = workOf(['desktop', 1, rejection], [pc, 2, skipsOwnTests(skipped)]);
    expect(work.head?.objections).toHaveLength(isAnswered ? 0 : 1);
    if (isAnswered) expect(work.concerns).toMatchObject([{ level: 'warning', key: 'own-tests-skipped' }]);
    expect(hasConcern(work.concerns, 'tests-failed')).toBe(skipped > 1);
  });

  test('is not answered by a run that deselects the failed test', () => {
    const rejection = { ...fails, checks: [{ ...row('npm test', 'failed'), tests: 4 }] };
    const work = workOf(['desktop', 1, rejection], ['desktop', 2, skipsOwnTests(0)]);
    expect(hasConcern(work.concerns, 'tests-failed')).toBe(true);
    expect(work.head && turnOfHead(work.head, work.concerns)).not.toMatch(/merge/);
  });

  test("by a linter is answered by that linter's pass, even without tests", () => {
    const lint = (result: string): Result => ({
      verified: result === 'failed' ? false : null,
      checks: [row('lint', result)],
    });
    expect(listOpen(['desktop', 1, lint('failed')], ['desktop', 2, lint('passed')])).toEqual([]);
    expect(listOpen(['desktop', 1, lint('failed')], ['laptop', 2, lint('passed')])).toEqual(['rejection']);
  });

  test.each([
    ['passed', ['wait']],
    ['not-run', ['rejection', 'wait']],
  ])('and then a wait on that PC, in which the failed check has %s, leave %j', (result, open) => {
    expect(listOpen(['laptop', 1, fails], ['laptop', 2, { ...waits, checks: [row('npm test', result)] }])).toEqual(
      open,
    );
  });

  test.each<[string, Result, readonly string[]]>([
    ['all its rows', {}, ['wait']],
    ['no room for some rows', { omittedChecks: 1 }, ['rejection', 'wait']],
    ['fewer tests', { removedTests: 1 }, ['rejection', 'wait']],
  ])('by an install, and then a wait on that PC with %s (%j), leave %j', (_, fields, open) => {
    const install: Result = { verified: false, checks: [row('npm ci', 'failed')] };
    const later = { ...waits, checks: [row('npm test', 'passed')], ...fields };
    expect(listOpen(['laptop', 1, install], ['laptop', 2, later])).toEqual(open);
  });

  test('of an older release gets the name of its PC from the electors', () => {
    const { steps } = workOf(['desktop', 1, { ...fails, details: {} }], ['laptop', 2, passes]);
    const electors = [{ peer: peerIdOf('desktop'), name: 'desktop', reachable: true }];
    const head = piecesOfWork(steps.map((one) => ({ ...one, electors })))[0]?.head;
    expect(head && verdictText(head)).toMatch(/^fix not confirmed: failed on desktop/);
  });

  test('keeps a head that has passed elsewhere from being verified, and names its PC', () => {
    const work = workOf(['desktop', 1, fails], ['laptop', 2, passes]);
    expect([work.head?.verdict, needsFix(work), findMergeReason(work)]).toEqual(['unverified', false, 'awaits-author']);
    expect(work.head && verdictText(work.head)).toBe(
      'fix not confirmed: failed on desktop, and has not passed there since',
    );
  });

  test.each<[string, Result, string]>([
    ['a pass', passes, 'Fix not confirmed'],
    ['only old failures', failsOnBase, 'Fix not confirmed'],
    ['no result', noResult, 'No test result'],
    ['a failure', fails, 'Not ready'],
  ])('and then %s on another PC have one headline in the pull request and the terminal', (_, result, label) => {
    const { head, concerns } = workOf(['desktop', 1, fails], ['laptop', 2, result]);
    expect(head && describeHead(head, concerns)).toContain(label);
    expect(head && verdictText(head)).toMatch(new RegExp(`^${label.toLowerCase()}: `));
  });

  test('keeps a later removal of tests a failure, despite a pass elsewhere', () => {
    expect(needsFix(workOf(['desktop', 1, fails], ['laptop', 2, passes], ['laptop', 3, removes]))).toBe(true);
    expect(needsFix(workOf(['desktop', 1, fails], ['desktop', 2, passes], ['laptop', 3, removes]))).toBe(false);
  });

  test('is sent to its PC only once the head has no failure, but a retry goes there at once', () => {
    const testers = [{ peer: peerIdOf('desktop'), command: 0, isAvailable: true }];
    const [failing, repaired] = [workOf(['desktop', 1, fails]), workOf(['desktop', 1, fails], ['laptop', 2, passes])];
    expect([failing, repaired].map((work) => chooseNextAnswer(work, testers)?.type)).toEqual(['later', 'ask']);
    expect([findRetryRun(failing, testers)?.peer, findRetryRun(failing, [])]).toEqual([peerIdOf('desktop'), undefined]);
  });
});

test.each<[string, readonly Run[]]>([
  [
    'done, fix not confirmed',
    [
      ['desktop', 1, fails],
      ['laptop', 2, passes],
    ],
  ],
  [
    'done',
    [
      ['desktop', 1, fails],
      ['desktop', 2, passes],
    ],
  ],
  [
    'done',
    [
      ['laptop', 1, waits],
      ['desktop', 1, asAuthor(passes)],
    ],
  ],
  ['draft: not tested yet', [['laptop', 1, waits]]],
])('`peer tasks` says "%s" of each step with the newest commit, as the pull request does (%#)', (label, runs) => {
  const { steps, head } = workOf(...runs);
  const rows = describeTasks(steps, () => 'pc', 0)
    .split('\n')
    .slice(1);
  const labels = steps.flatMap(({ result }, at) =>
    result?.commit === head?.commit ? rows[at]?.split(/ {2,}/)[1] : [],
  );
  expect(new Set(labels)).toEqual(new Set([label]));
});

describe('a wait', () => {
  const borrowed = digestOf({ ids: [command], isOnly: false });

  test.each<[string, Result, boolean]>([
    ["its author's pass", asAuthor(passes), true],
    ["its author's old failures", asAuthor(failsOnBase), true],
    ['a pass with the same commands', { ...passes, commandsDigest: borrowed }, true],
    ['no result on its author', asAuthor(noResult), false],
    [
      'a service that its author lacks',
      asAuthor({ verified: false, testProblem: { code: 'ci-service', subject: 'db' } }),
      false,
    ],
    ['old failures with the same commands', { ...failsOnBase, commandsDigest: borrowed }, false],
    ['a pass with other commands', { ...passes, commandsDigest: digestOfAuthor(7) }, false],
    ["another PC's pass that its author has published", asAuthor({ ...passes, tester: peerIdOf('tower') }), false],
  ])('is answered by %s: %j, %s', (_, result, isAnswered) => {
    expect(listOpen(['laptop', 1, waits], ['desktop', 2, result])).toEqual(isAnswered ? [] : ['wait']);
  });

  test("becomes a rejection at its author's failure", () => {
    expect(listOpen(['laptop', 1, waits], ['desktop', 1, asAuthor(fails)])).toEqual(['rejection']);
  });

  test('is open again if a force push brings its commit back', () => {
    const { steps } = workOf(['laptop', 1, waits], ['desktop', 2, asAuthor(passes)]);
    expect(traceChecks(steps, commit(1)).objections).toMatchObject([{ command }]);
  });

  test('is no warning merely because its author is off', () => {
    const work = workOf(['laptop', 1, waits]);
    const testers = [{ peer: peerIdOf('desktop'), command, isAvailable: false }];
    expect([work.concerns, chooseNextAnswer(work, testers), chooseNextAnswer(work, [])]).toEqual([
      [],
      { type: 'away' },
      { type: 'any-pc' },
    ]);
  });

  test("keeps the removal of tests after its author's pass", () => {
    const work = workOf(['laptop', 1, { ...waits, removedTests: 2 }], ['desktop', 1, asAuthor(passes)]);
    expect([work.head?.verdict, work.concerns.map(({ key }) => key)]).toEqual(['unverified', ['removed-tests']]);
    expect(piecesOfWork(work.steps)[0]?.concerns).toEqual(work.concerns);
  });

  test("keeps that removal after its author's pass of a later commit, until another PC has counted again", () => {
    const removal: Run = ['laptop', 1, { ...waits, removedTests: 2 }];
    const keysOf = (...runs: readonly Run[]) => workOf(removal, ...runs).concerns.map(({ key }) => key);
    expect(keysOf(['desktop', 2, asAuthor(passes)])).toEqual(['removed-tests']);
    expect(keysOf(['laptop', 2, waits], ['desktop', 2, asAuthor(passes)])).toEqual([]);
  });

  test('whose ids an older PC has dropped is not answered by a PC without commands', () => {
    const dropped = { ...waits, awaitedCommands: [] };
    expect(listOpen(['laptop', 1, dropped], ['tower', 1, { ...passes, commandsDigest: 0 }])).toEqual(['wait']);
  });

  test('does not hide the removal of a test that has failed', () => {
    const work = workOf(['laptop', 1, fails], ['laptop', 2, { ...waits, removedTests: 1 }]);
    expect([work.head?.wait, needsFix(work)]).toEqual([undefined, true]);
  });
});

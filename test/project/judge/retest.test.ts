import { describe, expect, it } from 'vitest';
import {
  chooseVerdict,
  coverageOf,
  isWeakerThan,
  listUnjudged,
  toTestReport,
  withCheckErrors,
} from '../../../src/project/judge/retest.ts';
import { type CheckReport, createVerdict, type Verdict } from '../../../src/project/judge/verdict.ts';
import type { Job } from '../../../src/project/pipeline.ts';
import type { JobResult, ProvidedTool } from '../../../src/project/results.ts';
import { causeSchema } from '../../../src/protocol/causes.ts';
import type { CheckReason, CheckResult } from '../../../src/protocol/checks.ts';
import { createWorkMoved } from '../../../src/protocol/task/findings.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';

const row = (name: string, result: CheckResult, fields: Partial<CheckReport> = {}): CheckReport => ({
  name,
  folder: '',
  result,
  ...fields,
});
const tests = (passedCount: number): CheckReport => row('pytest', 'passed', { passedCount });
const because = (code: CheckReason) => ({ cause: { code, subject: 'x' } });
const passed = (...checks: readonly CheckReport[]): Verdict => createVerdict('passed', { checks });
const blamed = (...checks: readonly CheckReport[]): Verdict => createVerdict('failed', { checks });
const excused = (...checks: readonly CheckReport[]): Verdict =>
  createVerdict('failed', { checks, problem: { code: 'fails-on-base', subject: 'pytest' } });

describe('a check that another PC should run', () => {
  const namesIn = (verdict: Verdict): readonly string[] => listUnjudged(verdict).map(({ name }) => name);

  it.each([
    row('lint', 'fails-on-base'),
    row('lint', 'not-comparable'),
    ...(['missing-program', 'ci-service', 'too-slow', 'download'] as const).map((code) =>
      row('lint', 'not-run', because(code)),
    ),
  ])('has the result $result, with the cause $cause.code', (check) => {
    expect(namesIn(passed(tests(3), check))).toEqual(['lint']);
  });

  it.each([
    row('deploy', 'ci-only', because('secret')),
    row('lint', 'untouched'),
    ...(['secret', 'blocked-host', 'hidden-path', 'local-service'] as const).map((code) =>
      row('lint', 'not-run', because(code)),
    ),
    row('lint', 'fails-on-base', because('no-route')),
  ])('is not one that no PC may run, or that a sandbox has denied: $result, $cause.code', (check) => {
    expect(namesIn(passed(tests(3), check))).toEqual([]);
  });

  it('does not count beside a failure of the change, or beside removed tests', () => {
    const lint = row('lint', 'fails-on-base');
    expect(namesIn(blamed(row('pytest', 'failed'), lint))).toEqual([]);
    expect(namesIn(createVerdict('not-run', { checks: [row('pytest', 'removed'), lint] }))).toEqual([]);
  });

  it('needs a PC with a sandbox if it was left out for lack of one', () => {
    const verdict = passed(tests(3), row('lint', 'not-run', because('no-sandbox')));
    expect(toTestReport(verdict, verdict)).toMatchObject({ pending: ['lint'], needsSandbox: true });
  });

  it('names the wrong version of a tool as its cause', () => {
    const request = { name: 'node', version: '24', range: '24', declaredIn: '.nvmrc' } as const;
    const node = { request, version: '20.1.0', source: 'pc', fits: false, problem: null } as ProvidedTool;
    const step = { id: 's', name: 'npm test', folder: '', role: 'test', tests: null, type: 'passed' } as const;
    const result: JobResult = { tools: [node], services: [], variables: [], steps: [step], cause: null };
    const verdict = withCheckErrors(
      excused(row('npm test', 'fails-on-base')),
      { jobs: [{ id: 'j', name: 'test' } as Job] },
      { j: result },
    );
    expect(listUnjudged(verdict)).toEqual([{ name: 'npm test', error: expect.stringMatching(/20\.1\.0.*24/) }]);
  });

  it('fits into a cause that older peers pass on, however long its name and error are', () => {
    const checks = Array.from({ length: 20 }, (_, index) => row(`${index}${'検'.repeat(200)}`, 'fails-on-base'));
    const unjudged = listUnjudged(excused(...checks)).map(({ name }) => ({ name, error: '誤'.repeat(199) }));
    const cause = createWorkMoved({ base: 'a'.repeat(12) }, unjudged);
    expect(cause.checks.length).toBeGreaterThan(0);
    expect(causeSchema.parse(cause)).toEqual(cause);
  });
});

describe("the next PC's verdict", () => {
  const saved = passed(tests(20), row('types', 'passed'), row('lint', 'fails-on-base'));
  const rest = [row('types', 'passed'), row('lint', 'passed')];

  it.each<[string, Verdict, boolean]>([
    ['passes everything', passed(tests(20), ...rest), true],
    ['blames the change', blamed(tests(20), row('lint', 'failed')), true],
    ['passes fewer tests', passed(tests(19), ...rest), false],
    [
      'cannot run a check that has passed',
      passed(tests(20), row('types', 'fails-on-base'), row('lint', 'passed')),
      false,
    ],
    ['cannot run the tests', excused(row('pytest', 'fails-on-base'), ...rest), false],
  ])('that %s replaces the saved one: %s', (_, own, replaces) => {
    expect(chooseVerdict(saved, own)).toBe(replaces ? own : saved);
    expect(isWeakerThan(own, coverageOf(saved))).toBe(!replaces);
  });

  it('must pass as many tests as have passed beside the failing ones', () => {
    const partly = excused(row('pytest', 'fails-on-base', { passedCount: 18 }));
    expect([17, 18].map((count) => chooseVerdict(partly, passed(tests(count))).type)).toEqual(['failed', 'passed']);
  });
});

it("a PC's partial install is no check that the next PC must pass", () => {
  const partial = row('pip install, without the project itself', 'passed', { isInstall: true });
  const own = passed(tests(3), row('lint', 'passed'));
  expect(chooseVerdict(passed(tests(3), partial, row('lint', 'fails-on-base')), own)).toBe(own);
});

describe('a verdict that was made with other test commands', () => {
  const own = { testCommands: { ids: [7], isOnly: true } };
  const check = { name: 'make check', id: 7, pc: 'desktop', peer: 'desktop' as PeerId, outcome: 'waiting' } as const;
  const borrowed = { testCommands: { ids: [7], isOnly: false }, borrowedChecks: [check] };
  const borrowedPass = { ...borrowed, borrowedChecks: [{ ...check, outcome: 'passed' } as const] };
  const borrowedTwice = {
    testCommands: { ids: [7, 8], isOnly: false },
    borrowedChecks: [check, { ...check, name: 'lint', id: 8, pc: 'server', peer: 'server' as PeerId }],
  };
  const none = { testCommands: { ids: [], isOnly: false } };
  const [works, lacks] = [row('make check', 'passed'), row('make check', 'not-run', because('missing-program'))];
  const [lint, blocked] = [row('lint', 'fails-on-base'), row('pytest', 'not-run', because('blocked-host'))];

  it.each<[string, Verdict, Verdict, boolean]>([
    ['has not run the command', { ...excused(lacks), ...own }, { ...passed(tests(3)), ...none }, false],
    [
      'has run the command, and more',
      { ...excused(lacks), ...own },
      { ...passed(tests(3), works), ...borrowedPass },
      true,
    ],
    ['is that of its author', { ...excused(tests(3), lacks), ...borrowed }, { ...passed(works), ...own }, true],
    [
      'is that of its author, beside an unjudged check',
      { ...excused(lint, lacks), ...borrowed },
      { ...passed(works), ...own },
      true,
    ],
    [
      'is that of its author, beside a blocked check',
      { ...excused(blocked, lacks), ...borrowed },
      { ...passed(works), ...own },
      true,
    ],
    [
      'is that of its author, and fails there too',
      { ...excused(lacks), ...borrowed },
      { ...excused(lacks), ...own },
      true,
    ],
    [
      'is that of its author, which has no result either',
      { ...excused(tests(3), lacks), ...borrowed },
      { ...createVerdict('not-run', { checks: [lacks], problem: { code: 'missing-program', subject: 'x' } }), ...own },
      false,
    ],
    [
      'is that of one of two awaited authors',
      { ...excused(lacks, lint), ...borrowedTwice },
      { ...passed(works), ...own },
      false,
    ],
    ['waits, after that of the author', { ...excused(lacks), ...own }, { ...excused(lacks), ...borrowed }, false],
    ['comes after one of an older release', excused(lacks), { ...passed(tests(3)), ...none }, true],
  ])('replaces the saved one only if it proves enough: it %s', (_, saved, next, replaces) => {
    expect([chooseVerdict(saved, next) === next, !isWeakerThan(next, coverageOf(saved))]).toEqual([replaces, replaces]);
  });
});

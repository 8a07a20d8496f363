/** From a repository's files to what people are told. These expectations are no snapshots, which `vitest -u` rewrites. */
import { expect, test } from 'vitest';
import { describeVerdict, formatVerdictSection } from '../../../src/agents/testing/verdict-text.ts';
import { withVerdict } from '../../../src/agents/testing/with-verdict.ts';
import type { Verdict } from '../../../src/project/judge/verdict.ts';
import { conclude } from '../../../src/project/plan/plan.ts';
import { commitIdSchema } from '../../../src/protocol/values/ids.ts';
import { type PlanCase, readPlanInput, simulate } from '../plan/simulate.ts';
import { job, workflow } from '../support.ts';
import { useRepository } from './repository.ts';

const { verify } = useRepository();
const commit = commitIdSchema.parse('c'.repeat(40));
const repository = { type: 'github', owner: 'acme', name: 'shop' } as const;
const files = { 'package.json': { scripts: { test: 'node --test' } }, 'a.test.js': '' };

async function check(details: Pick<PlanCase, 'onStart'> & Partial<PlanCase>) {
  const planCase = { files, change: { 'a.js': '' }, ...details };
  return conclude(simulate(await readPlanInput(planCase), planCase));
}

/** A terminal knows only this part of a verdict. */
function toResult(verdict: Verdict) {
  const done = withVerdict(
    { type: 'done', result: { branch: 'b', commit, pullRequest: null }, costUsd: null },
    verdict,
  );
  return done.type === 'done' ? done.result : null;
}

test.each([
  ['passed', 'exports.total = 5; // in cents'],
  ['failed', 'exports.total = 6;'],
])("CI's `make test` has %s beside a folder `test`, if the own command fails on both commits", async (type, code) => {
  const shop = {
    ...workflow({ unit: job(['make test']) }),
    'package.json': JSON.stringify({ scripts: { test: 'echo not ok 1 - needs a server; false' } }),
    Makefile: 'test:\n\tsh test/total.sh\n',
    'test/total.sh': 'grep -q 5 shop.js && echo ok 1 - total',
    'shop.js': 'exports.total = 5;',
  };
  expect(await verify(shop, { 'shop.js': code })).toMatchObject({ type, problem: null });
});

test('a host that is blocked after a missing program is named, and nobody is advised to allow it', async () => {
  const { verdict } = await check({
    ci: { test: job(['make schema', 'make test']) },
    onStart: {
      'make schema': { exit: 127, output: 'sh: 1: schematool: not found' },
      'npm test': { exit: 1, output: 'not ok 1 - reaches mail.test', blocked: 'mail.test' },
      'make test': { exit: 1, output: 'not ok 1 - has tables' },
    },
  });
  const text = formatVerdictSection(verdict, commit, repository);
  expect(text).toMatch(/`make schema` fails.*`schematool` is missing.*`mail\.test`/);
  expect(text).not.toContain('allowHosts');
  expect(toResult(verdict)?.testProblem?.subject).toBe('make schema');
  expect(toResult(verdict)).not.toHaveProperty('blocked');
});

const withLfs = (lfs: boolean) => ({ test: job([{ uses: 'actions/checkout@v4', with: { lfs } }, 'npm test']) });

test.each([
  ['CI fetches its files', { ci: withLfs(true) }, 'git lfs pull'],
  ['there is no CI', {}, 'git lfs pull'],
  ['CI does without its files', { ci: withLfs(false) }, 'npm test'],
])('tests that fail on both commits beside Git LFS, if %s', async (_, ci, subject) => {
  const { verdict } = await check({
    ...ci,
    files: { ...files, '.gitattributes': '*.bin filter=lfs -text\r\n' },
    onStart: { 'npm test': { exit: 1, output: 'ok 1 - adds\nnot ok 2 - reads the sample' } },
  });
  expect(toResult(verdict)?.testProblem?.subject).toBe(subject);
  expect(describeVerdict(verdict)).toContain(subject);
  expect(formatVerdictSection(verdict, commit, repository)).toContain('This change adds no failure');
});

test('tests that are removed after a crash, or perhaps after a failure, get no advice to merge', async () => {
  const onStart = { 'npm test': '# pass 2' };
  const { failedSuiteIds } = await check({
    onStart,
    onChange: { 'npm test': { exit: 139, output: 'Segmentation fault' } },
  });
  const removal = { files, onStart, change: { 'a.test.js': '// one test' }, onChange: { 'npm test': '# pass 1' } };
  const input = simulate(await readPlanInput(removal), removal);
  const [ordinary, afterCrash] = [conclude(input).verdict, conclude({ ...input, failedSuiteIds }).verdict];
  expect([ordinary.removedTests, afterCrash.removedTests]).toEqual([1, undefined]);
  expect(formatVerdictSection(ordinary, commit, repository)).toContain('/peer merge');
  expect(formatVerdictSection(ordinary, commit, repository, { hasEarlierResults: true })).not.toContain('/peer merge');
  expect(formatVerdictSection(afterCrash, commit, repository)).not.toContain('/peer merge');
});

import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import {
  formatWithFolder,
  type Job,
  jobsOf,
  type Pipeline,
  type TestRun,
  usualStrategyOf,
} from '../../../src/project/pipeline.ts';
import { printChecksFile } from '../../../src/project/read/print-checks-file.ts';
import { listCases, readCase } from '../cases.ts';
import { describeSuiteRuns, readPlanInput, simulate } from '../plan/simulate.ts';

const formatPairs = (values: object): string =>
  Object.entries(values)
    .map(([name, value]) => ` ${name}=${value}`)
    .join('');

function formatJob({ name, services, env, missingEnv, steps, leftOut }: Job): readonly string[] {
  const lines = [
    ...services.flatMap(({ name, image, env, ports, command, initFiles }) => [
      `service  ${name}: ${image}${formatPairs(ports)}${formatPairs(env)} ${command.join(' ')}`,
      ...initFiles.map((file) => `         first runs ${file.path} ${file.name}`),
    ]),
    ...(Object.keys(env).length > 0 ? [`env     ${formatPairs(env)}`] : []),
    ...missingEnv.map((variable) => `lacks    ${variable}`),
    ...steps.map((step) => {
      const text = step.type === 'script' ? step.script.trim().replaceAll('\n', '; ') : `own: ${step.name}`;
      const variables = Object.entries(step.env).filter(([variable]) => !/^(?:CI$|SHELL$|GITHUB_)/.test(variable));
      return `${step.role.padEnd(8)} ${formatWithFolder(text, step.folder)}${formatPairs(Object.fromEntries(variables))}`;
    }),
    ...leftOut.map(({ name, cause }) => `left out ${name} (${cause.code}: ${cause.subject})`),
  ];
  return [`job ${name}`, ...lines.map((line) => `  ${line.trimEnd()}`)];
}

function formatPipeline(pipeline: Pipeline): string {
  const { tools, suites, jobs, problem } = pipeline;
  const formatStrategy = (label: string, strategy: readonly TestRun[]) =>
    strategy.map((run) => {
      const [job] = jobsOf(pipeline, [run]);
      const names = job?.steps.filter(({ id }) => run.stepIds.includes(id)).map(({ name }) => name);
      return `  ${label} job ${job?.name}: ${run.obstacle ? `cannot run (${run.obstacle.code})` : names?.join(', ')}`;
    });
  return [
    ...(problem === null ? [] : [`problem ${problem.code}: ${problem.subject}`]),
    ...tools.map(({ name, version }) => `tool ${name} ${version ?? 'any'}`),
    ...suites.flatMap(({ id, primaryStrategy, fallbackStrategy, serviceRuns }) => [
      `suite ${id.trim()}`,
      ...formatStrategy('primary strategy,', primaryStrategy),
      ...formatStrategy('fallback strategy,', fallbackStrategy),
      ...formatStrategy('if it skips,', serviceRuns),
    ]),
    ...jobs.flatMap(formatJob),
    '',
  ].join('\n');
}

/** All that runs, whatever its job and its role are called. */
const listWork = ({ jobs }: Pipeline): ReadonlySet<string> =>
  new Set(
    jobs.flatMap(({ steps, services, env }) =>
      steps.map((step) =>
        JSON.stringify([
          step.type === 'script' ? step.script.trim() : step.name,
          step.folder,
          Object.entries({ ...env, ...step.env, GITHUB_WORKFLOW: '' }).toSorted(),
          services.map(({ declaredIn: _, ...service }) => service),
        ]),
      ),
    ),
  );

test('a check of the test job that is red already is printed as a job of its own', async () => {
  const ci = { ci: { steps: ['make lint', 'make test'] } };
  const { pipeline } = await readCase({ files: { Makefile: 'test:' }, ci, change: { 'a.c': '' } });
  const failingIds = pipeline.jobs.flatMap(({ steps }) => steps[0]?.id ?? []);
  const file = printChecksFile({ pipeline, strategy: pipeline.suites.flatMap(usualStrategyOf), failingIds });
  expect(parse(file ?? '').jobs).toEqual({
    test: { steps: [{ run: 'make test' }] },
    ci: { steps: [{ run: 'make lint' }] },
  });
});

test('the printed file has versions of the actions that exist, and keeps the time limit', async () => {
  const steps = [{ uses: 'oven-sh/setup-bun@v2' }, { uses: 'ruby/setup-ruby@v1' }, 'make test'];
  const ci = { ci: { steps, 'timeout-minutes': 30 } };
  const { pipeline } = await readCase({ files: { Makefile: 'test:' }, ci, change: { 'a.c': '' } });
  const file = printChecksFile({ pipeline, strategy: pipeline.suites.flatMap(usualStrategyOf), failingIds: [] });
  expect(parse(file ?? '').jobs.test.steps).toEqual([
    { uses: 'ruby/setup-ruby@v1' },
    { uses: 'oven-sh/setup-bun@v2' },
    { run: 'make test', 'timeout-minutes': 30 },
  ]);
});

describe.each(await listCases(import.meta.dirname))('$name', ({ name, input }) => {
  test('has the expected pipeline', async () => {
    const { pipeline } = await readCase(input);
    const tests = pipeline.jobs.flatMap(({ steps }) => steps).filter(({ role }) => role === 'test');
    const green = { ...input, onStart: Object.fromEntries(tests.map((step) => [step.name, '5 passed in 0.1s'])) };
    const runs = describeSuiteRuns(simulate(await readPlanInput(green), green));
    await expect([formatPipeline(pipeline), ...runs, ''].join('\n')).toMatchFileSnapshot(`cases/${name}.txt`);
  });

  test.skipIf(input.pc !== undefined)('runs the same with its printed .peer/checks.yml', async () => {
    const { pipeline } = await readCase(input);
    const file = printChecksFile({ pipeline, strategy: pipeline.suites.flatMap(usualStrategyOf), failingIds: [] });
    const withFile = (await readCase(input, file === null ? {} : { '.peer/checks.yml': file })).pipeline;
    expect(file ?? '').not.toContain('GITHUB_ACTIONS');
    expect(listWork(withFile), file ?? '').toEqual(listWork(pipeline));
    const isGuarded = ({ suites }: Pipeline) =>
      suites.some(({ serviceRuns }) => serviceRuns.some((run) => run.obstacle));
    expect(isGuarded(withFile)).toBe(isGuarded(pipeline));
    expect(withFile.tools.map(({ name, range }) => [name, range])).toEqual(
      pipeline.tools.map(({ name, range }) => [name, range]),
    );
  });
});

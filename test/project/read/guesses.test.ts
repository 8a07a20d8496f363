import { describe, expect, test } from 'vitest';
import { jobsOf, usualStrategyOf } from '../../../src/project/pipeline.ts';
import { findProjects } from '../../../src/project/read/projects.ts';
import { job, pipelineOf, type Texts, treeOf, workflow } from '../support.ts';

const withScript = (test: string) => JSON.stringify({ scripts: { test } });
const services = { services: { db: { image: 'postgres' } } };

async function listTestSteps(files: Texts): Promise<readonly string[]> {
  const { jobs } = await pipelineOf(treeOf(files));
  return jobs.flatMap(({ steps }) => steps.filter(({ role }) => role === 'test').map(({ name }) => name));
}

describe('in a job with a service and no known test command', () => {
  test.each<[string | object]>([
    ['mkdir -p reports'],
    ['npx prisma migrate deploy'],
    ['alembic upgrade head'],
    [{ name: 'Capture webapp log', run: 'if [ -f app.log ]; then tail app.log; fi' }],
    [{ name: 'Collect logs and test results', run: 'tar cf out.tar logs' }],
  ])('the last step is not the tests if it is %j', async (step) => {
    expect(await listTestSteps(workflow({ e2e: job(['./scenarios.sh', step], services) }))).toEqual(['./scenarios.sh']);
  });

  test.each<[string | object, string]>([
    ['./migrate-and-test.rb', './migrate-and-test.rb'],
    [{ name: 'Migrate and run tests', run: './ci' }, './ci'],
    [{ name: 'Set up and test the API', run: './ci' }, './ci'],
  ])('the last step is the tests if it prepares them too: %j', async (step, name) => {
    expect(await listTestSteps(workflow({ e2e: job(['./start', step], services) }))).toEqual([name]);
  });

  test("nothing is the tests if the job prepares GitHub's own agent", async () => {
    expect(await listTestSteps(workflow({ 'copilot-setup-steps': job(['./bin/database'], services) }))).toEqual([]);
  });
});

test('the last step of a job with the id `tests` is its tests', async () => {
  const jobs = { tests: job(['./prerequisites.sh', './all.sh'], { name: 'Behaviour' }) };
  expect(await listTestSteps(workflow(jobs))).toEqual(['./all.sh']);
});

test.each<[string, Texts, object]>([
  [
    'a recognised command in another folder ranks before it',
    { 'package.json': withScript('node --test') },
    { unit: job([{ run: 'npx jest', 'working-directory': 'web' }]) },
  ],
  ['it runs in another folder', { 'worker/package.json': withScript('node --test') }, {}],
])('a guess does not give the own test command its job if %s', async (_, files, jobs) => {
  const pipeline = await pipelineOf(
    treeOf({ ...files, ...workflow({ ...jobs, audit: job(['./audit.sh'], services) }) }),
  );
  const testJobs = jobsOf(pipeline, pipeline.suites.flatMap(usualStrategyOf));
  expect(testJobs.map((one) => one.services)).toEqual([[]]);
});

test.each([
  ['./scripts/check-tools.py', 'no-test-files'],
  ['cd api && pytest', undefined],
])('`make check` above other projects must print a test count unless it runs their tests: %s', async (line, doubt) => {
  const files = { Makefile: `check:\n\t${line}\n`, 'api/pyproject.toml': '', 'api/test_a.py': '' };
  const { suites } = await pipelineOf(treeOf({ ...files, 'a.c': '' }), { start: treeOf(files) });
  expect(suites.filter(({ id }) => id === ' make check').map((suite) => suite.doubt)).toEqual([doubt]);
});

describe('a test script that waits for changes', () => {
  test.each([
    ['ng test --watch', 'npm test -- --watch=false'],
    ['ng test', 'npm test -- --watch=false'],
    ['tsc && jest --watchAll', 'npm test -- --watch=false --watchAll=false'],
    ['vitest --watch', 'npm test -- --run'],
    ['ng test --no-watch', 'npm test'],
    ['vitest', 'npm test'],
  ])('ends after one run: `%s` runs as `%s`', async (script, line) => {
    expect((await findProjects(treeOf({ 'package.json': withScript(script) })))[0]?.suites[0]?.line).toBe(line);
  });

  test("has CI's command as its fallback strategy, although that names a browser", async () => {
    const jobs = { unit: job(['npx ng test --browsers=ChromeHeadless --no-watch']) };
    const { suites } = await pipelineOf(treeOf({ 'package.json': withScript('ng test --watch'), ...workflow(jobs) }));
    expect(suites[0]?.fallbackStrategy).toMatchObject([{ jobId: '.github/workflows/ci.yml:unit' }]);
  });
});

test('the action `pnpm/setup` leaves nothing to CI', async () => {
  const ci = workflow({ ci: job([{ uses: 'pnpm/setup@v1' }, 'pnpm lint', 'pnpm test']) });
  const { jobs } = await pipelineOf(treeOf({ 'package.json': withScript('vitest'), 'pnpm-lock.yaml': '', ...ci }));
  expect(jobs).toMatchObject([{ leftOut: [], projectIds: ['JavaScript '] }]);
});

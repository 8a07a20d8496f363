import { expect, test } from 'vitest';
import { isLintOrBuild } from '../../../src/project/plan/job-parts.ts';
import { readCase } from '../cases.ts';

const scripts = {
  test: 'node --test',
  lint: 'eslint . && npm run types',
  types: 'tsc --noEmit',
  prep: 'eslint . && tsc',
};

async function isOnlyLint(step: string | object): Promise<boolean> {
  const { pipeline } = await readCase({
    files: { 'package.json': { scripts }, 'a.test.js': '' },
    ci: { ci: { steps: [step, 'npm test'] } },
    change: { 'a.js': '' },
  });
  return pipeline.jobs.some(({ steps }) => steps.some((one) => one.type === 'script' && one.isOnlyLint));
}

test.each<[boolean, string | object]>([
  [true, 'npm run lint'],
  [true, 'npx vite build'],
  [true, 'npm run build\necho Done'],
  [false, 'npm run build:report'],
  [false, 'npm run build && ./check-size'],
  [false, 'git diff --exit-code'],
  [false, 'npx nyc check-coverage'],
  [false, { if: "steps.unit.outcome == 'failure'", run: 'echo Failed; exit 1' }],
])('it is %s that %j can be compared without the tests', async (expected, step) => {
  const { pipeline } = await readCase({
    files: {
      'package.json': { scripts: { ...scripts, build: 'node bundle.js', 'build:report': 'genhtml lcov.info' } },
    },
    ci: { ci: { steps: [{ id: 'unit', run: 'npm test' }, step] } },
    change: { 'a.js': '' },
  });
  expect(pipeline.jobs[0]?.steps.map(isLintOrBuild)).toEqual([false, expected]);
});

test.each(['npm run lint', 'npx tsc --noEmit', 'ruff check .\nmypy .', 'echo Testing'])(
  'no test depends on `%s`',
  async (step) => expect(await isOnlyLint(step)).toBe(true),
);

test.each([
  'npx tsc',
  'npm run prep',
  'npm run unknown-lint',
  './lint.sh',
  'eslint . > report.txt',
  'eslint . || make generate',
  'echo A=1 >> "$GITHUB_ENV"',
  'echo "$(./generate)"',
  { id: 'lint', run: 'eslint .' },
  { shell: 'python', run: 'echo' },
])('the tests may depend on %j', async (step) => expect(await isOnlyLint(step)).toBe(false));

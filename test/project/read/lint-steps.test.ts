import { expect, test } from 'vitest';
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

import { expect, test } from 'vitest';
import { selectAgentSteps } from '../../../src/agents/testing/agent-setup/agent-steps.ts';
import { CheckMemory } from '../../../src/project/run/memory.ts';
import { StartingCommit } from '../../../src/project/run/starting-commit.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { readCase } from '../cases.ts';

const readJobs = (jobs: Readonly<Record<string, readonly (string | object)[]>>) =>
  readCase({
    files: { Makefile: 'test:' },
    ci: Object.fromEntries(Object.entries(jobs).map(([name, steps]) => [name, { steps }])),
    change: { 'a.c': '' },
  });

async function listTimedApart(jobs: Parameters<typeof readJobs>[0]) {
  const { pipeline } = await readJobs(jobs);
  return pipeline.jobs.flatMap(({ steps }) =>
    steps.flatMap(({ name, isPackageBuild }) => (isPackageBuild ? name : [])),
  );
}

test.each([
  'npm run build',
  'npm run build --if-present',
  'npm --prefix web run build',
  'yarn build',
  'yarn workspace web build',
  'pnpm -r build',
  'pnpm --filter web run build',
  'bun run build',
  'npx turbo run build',
  'cd web && npm run lint && npm run build',
])('`%s` gets its own time', async (step) => {
  expect(await listTimedApart({ ci: ['make test', 'make lint', step] })).toEqual([step]);
});

test.each(['make fuzz', 'cargo build --release', 'npm run build:docs', 'npm run lint build', 'echo npm run build'])(
  '`%s` shares the allowance',
  async (step) => expect(await listTimedApart({ ci: ['make test', step] })).toEqual([]),
);

test('only the first build of each package gets its own time', async () => {
  const jobs = {
    ci: ['npm run build', 'npm run build -- --mode=b'],
    web: ['cd web && yarn build'],
    again: ['yarn build'],
  };
  expect(await listTimedApart(jobs)).toEqual(['npm run build', 'cd web && yarn build']);
});

test('the steps that may prepare a build get their own time too', async () => {
  const steps = ['make test', 'npm run lint', 'npm run generate', 'make fuzz', 'npm run build', 'cp -r dist site'];
  expect(await listTimedApart({ ci: steps })).toEqual(['npm run generate', 'npm run build']);
});

test('the prompt promises no job that is known to be too slow', async () => {
  const { pipeline, tree } = await readJobs({ fuzz: ['make fuzz'], lint: ['make lint'], site: ['npm run build'] });
  const start = new StartingCommit({ commit: tree.hash() as CommitId, tree }, new CheckMemory(null), '');
  for (const job of pipeline.jobs) if (job.name !== 'lint') start.remember(job, { cutOffAtMs: Date.now() });
  expect(selectAgentSteps(pipeline, start).checkSteps.map(({ name }) => name)).toEqual(['make lint', 'npm run build']);
});

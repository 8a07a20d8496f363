import { configDefaults, defineConfig } from 'vitest/config';
import { compileCache } from './test/support/compile-cache.ts';
import { testLimits } from './test/support/wait.ts';

/**
 * Tests that start no process and change nothing global, so all files can share the loaded modules. They run in threads:
 * when one ends, Node closes the files that it opened by number, even if the number has another owner by then.
 */
const pure = [
  ...['protocol', 'election', 'peer/core', 'sim'],
  ...['agents/executors/gate', 'agents/specialists', 'support/messages-api'],
].map((folder) => `test/${folder}/**/*.test.ts`);

/**
 * Tests of an agent's work in a repository, from the clone to the pull request. `npm test` skips them, because they
 * start thousands of git processes.
 */
const repositories = ['git', 'project', 'agents/attempt', 'agents/publish', 'agents/review'].map(
  (folder) => `test/${folder}/**/*.test.ts`,
);

/** Tests that start whole meshes (`npm run test:e2e`), containers, or other people's programs. */
const others = [
  ...['test/e2e/**', 'test/chaos/**', 'test/fuzz/**', 'test/soak/**', 'test/docs/commands.test.ts'],
  ...['test/containers/podman.test.ts', 'test/claude-code/**', 'test/codex/**'],
];

/**
 * These modules start programs of ours. Tests use the built programs, which start two to three times as fast as the
 * sources.
 */
const starters = ['sandbox/processes/supervised.ts', 'sandbox/bubblewrap.ts', 'agents/executors/anthropic/executor.ts'];

const builtPrograms = {
  name: 'built-programs',
  transform: (code: string, id: string) =>
    starters.some((file) => id.endsWith(`/src/${file}`))
      ? code.replaceAll('import.meta.url', JSON.stringify(new URL('dist/', import.meta.url).href))
      : null,
};

/** Isolated files would load all modules again, which takes a tenth of the time. */
const isolate = false;

export default defineConfig({
  plugins: [builtPrograms],
  test: {
    globalSetup: 'test/support/build.ts',
    env: compileCache,
    // Many tests mostly wait for a process or a deadline.
    maxWorkers: 3,
    maxConcurrency: 2,
    ...testLimits,
    projects: [
      { extends: true, test: { name: 'pure', include: pure, pool: 'threads', isolate } },
      { extends: true, test: { name: 'repositories', include: repositories, isolate } },
      {
        extends: true,
        test: {
          name: 'processes',
          include: ['test/**/*.test.ts'],
          exclude: [...configDefaults.exclude, ...others, ...pure, ...repositories],
          isolate,
        },
      },
    ],
  },
});

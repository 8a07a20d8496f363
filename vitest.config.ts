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

/** Tests that start thousands of git processes, or many peers. `npm test` leaves them to `npm run test:slow`. */
const slow = [
  ...['git', 'project', 'agents/attempt', 'agents/publish', 'agents/review', 'agents/forge', 'cli/service'].map(
    (folder) => `test/${folder}/**/*.test.ts`,
  ),
  'test/cli/{run,process,follow,logs}.test.ts',
  'test/cli/start/{background,removed,systems}.test.ts',
  'test/agents/executors/anthropic/{history,contract}.test.ts',
  'test/peer/network/processes.test.ts',
  'test/scripts/demo.test.ts',
];

/** Tests that start whole meshes (`npm run test:e2e`), containers, or other people's programs. */
const others = [
  ...['test/e2e/**', 'test/chaos/**', 'test/fuzz/**', 'test/soak/**', 'test/docs/commands.test.ts'],
  ...[
    'test/containers/podman.test.ts',
    'test/claude-code/**',
    'test/codex/**',
    'test/sandbox-runtime/**',
    'test/acp/**',
  ],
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
    setupFiles: 'test/support/seed.ts',
    env: compileCache,
    // Many tests mostly wait for a process or a deadline.
    maxWorkers: 3,
    maxConcurrency: 2,
    ...testLimits,
    projects: [
      { extends: true, test: { name: 'pure', include: pure, pool: 'threads', isolate } },
      { extends: true, test: { name: 'slow', include: slow, isolate } },
      {
        extends: true,
        test: {
          name: 'processes',
          include: ['test/**/*.test.ts'],
          exclude: [...configDefaults.exclude, ...others, ...pure, ...slow],
          isolate,
        },
      },
    ],
  },
});

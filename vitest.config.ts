import { realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { configDefaults, defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { withoutClosedFolders } from './src/base/processes/closed-folders.ts';
import { noMachineGitConfig } from './test/support/git/machine-config.ts';
import { compileCache } from './test/support/vitest/compile-cache.ts';
import { e2eTests, hasTag, onDemandTests, slowTests, tagged, tags, withTag } from './test/support/vitest/tags.ts';
import { longPatienceMs, testLimits } from './test/support/wait.ts';

const testsIn = (...folders: readonly string[]): string[] => folders.map((folder) => `test/${folder}/**/*.test.ts`);

/**
 * Tests that start no process, need no build and change nothing global. They run in threads, which tests with processes cannot: when a
 * thread ends, Node closes the descriptors that it opened, even if they have another owner by then.
 */
const pure = testsIn(
  'protocol',
  'election',
  'peer/core',
  'sim',
  'agents/executors/api-proxy',
  'agents/specialists',
  'project/plan',
  'project/judge',
  'support/messages-api',
);

/** `.ci/run` sets ONLY_PROMISES, which narrows the suites `slow` and `e2e` to the tags `promise` and `ci`. */
const selectFrom = (files: string[]): string[] =>
  process.env.ONLY_PROMISES === undefined
    ? files
    : [...new Set([...withTag('promise', files), ...withTag('ci', files)])];

/** These modules spawn our own programs. Tests use the built ones, which start two to three times as fast. */
const spawners = ['sandbox/processes/supervised.ts', 'sandbox/bubblewrap.ts', 'agents/executors/anthropic/executor.ts'];

const builtPrograms = {
  name: 'built-programs',
  transform: (code: string, id: string) =>
    spawners.some((file) => id.endsWith(`/src/${file}`))
      ? code.replaceAll('import.meta.url', JSON.stringify(new URL('dist/', import.meta.url).href))
      : null,
};

const isLong = ({ moduleId }: TestSpecification): boolean => hasTag(moduleId, 'longest');

/** Without the times of earlier runs, vitest starts with the largest files. */
class LongestFirst extends BaseSequencer {
  /** Deals the files out like cards, so that each piece gets its share of the long ones, and of each suite. */
  override async shard(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { index = 1, count = 1 } = this.ctx.config.shard ?? {};
    const keyOf = (file: TestSpecification): string => `${isLong(file)} ${file.project.name} ${file.moduleId}`;
    const keyed = files.map((file) => ({ file, key: keyOf(file) })).toSorted((a, b) => (a.key < b.key ? -1 : 1));
    return keyed.filter((_, at) => at % count === index - 1).map(({ file }) => file);
  }

  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}

const env = {
  ...compileCache,
  ...noMachineGitConfig,
  // `peer` does this when it starts, but most tests call its modules directly.
  PATH: withoutClosedFolders(process.env.PATH ?? ''),
  // In another time zone, an agent's prompt would name a file that sets UTC.
  TZ: 'UTC',
  // On macOS, the temporary folder is behind the link /var, and programs print the resolved path.
  TMPDIR: realpathSync(tmpdir()),
};

type Project = TestProjectInlineConfiguration;
type Settings = NonNullable<Project['test']>;

const build = 'test/support/vitest/build.ts';

/** Real peers and agents wait for real leases and polls, so a minute is too short for them. */
const patientEnv = { ...env, TEST_PATIENCE_MS: process.env.TEST_PATIENCE_MS ?? `${longPatienceMs}` };

/** Many tests mostly wait for a process or a deadline, so there are more workers than cores. */
const project = (name: string, settings: Settings): Project => ({
  extends: false,
  test: {
    name,
    maxWorkers: 4,
    maxConcurrency: 2,
    fsModuleCache: true,
    env,
    tags,
    globalSetup: build,
    ...testLimits,
    ...settings,
  },
});

/** Test files share their modules. Isolation would load them again for each file, which takes a tenth of the time. */
const inProcess = (name: string, settings: Settings): Project => ({
  ...project(name, { isolate: false, setupFiles: 'test/support/vitest/seed.ts', ...settings }),
  plugins: [builtPrograms],
});

const serial: Settings = { maxWorkers: 1, sequence: { groupOrder: 1 } };

/** Tests a real third-party program, which its `install.ts` puts into a cache folder. */
const thirdParty = (name: string, ...alsoNeeded: readonly string[]): Project =>
  project(name, {
    ...serial,
    include: testsIn(name),
    env: patientEnv,
    globalSetup: [build, ...[name, ...alsoNeeded].map((program) => `test/${program}/install.ts`)],
  });

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    coverage: {
      provider: 'v8',
      include: ['src/**/*.{ts,tsx}'],
      reporter: ['text-summary', 'html'],
      reportOnFailure: true,
    },
    projects: [
      inProcess('pure', { include: pure, exclude: slowTests, pool: 'threads', globalSetup: [] }),
      inProcess('slow', { include: selectFrom(slowTests) }),
      inProcess('processes', {
        include: ['test/**/*.test.ts'],
        exclude: [...configDefaults.exclude, ...pure, ...slowTests, ...e2eTests, ...onDemandTests],
      }),
      // They run after the others, some of which would notice their meshes on the network.
      project('e2e', {
        include: selectFrom(e2eTests),
        globalSetup: [build, 'test/support/vitest/build-quick.ts'],
        sequence: { groupOrder: 2 },
        env: { ...patientEnv, FUZZ_INPUTS: '20000' },
      }),
      project('fuzz', {
        include: testsIn('fuzz'),
        env: { ...patientEnv, FUZZ_INPUTS: process.env.FUZZ_INPUTS ?? '1000000' },
      }),
      // YEAR_TASKS sets the tasks of a compressed year (at least 7,000), SOAK_RUNS the runs of each kill test, and
      // STRANGERS the connections.
      project('soak', {
        ...serial,
        include: [...testsIn('soak'), ...tagged('soak')],
        env: { ...patientEnv, SOAK_RUNS: process.env.SOAK_RUNS ?? '20', STRANGERS: process.env.STRANGERS ?? '20000' },
      }),
      project('containers', { include: ['test/containers/podman.test.ts'], env: patientEnv }),
      thirdParty('claude-code'),
      // One test hands work over from Claude Code to Codex.
      thirdParty('codex', 'claude-code'),
      thirdParty('acp'),
      thirdParty('sandbox-runtime', 'claude-code'),
      thirdParty('renovate'),
    ],
  },
});

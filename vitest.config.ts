import { matchesGlob } from 'node:path';
import { configDefaults, defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { noMachineGitConfig } from './test/support/git/machine-config.ts';
import { compileCache } from './test/support/vitest/compile-cache.ts';
import { testLimits } from './test/support/wait.ts';

const testsIn = (...folders: readonly string[]): string[] => folders.map((folder) => `test/${folder}/**/*.test.ts`);

/**
 * Tests that start no process and change nothing global. They run in threads, which tests with processes cannot: when a
 * thread ends, Node closes the descriptors that it opened, even if they have another owner by then.
 */
const pure = testsIn(
  'protocol',
  'election',
  'peer/core',
  'sim',
  'agents/executors/api-proxy',
  'agents/specialists',
  'support/messages-api',
);

/**
 * Tests that start thousands of git processes, many agents or many peers. `npm test` leaves them to `npm run test:slow`.
 * A file that takes more than 10 s belongs here.
 */
const slow = [
  ...testsIn(
    'git',
    'project/run',
    'agents/testing',
    'agents/attempt',
    'agents/publish',
    'agents/review',
    'watch/parts',
  ),
  'test/forge/{git,github}/{git-forge,code-host,templates,contract}.test.ts',
  'test/forge/gitea/{contract,reviews,tracker,watch}.test.ts',
  ...testsIn('cli/service', 'cli/start', 'cli/work', 'daemon/updater'),
  'test/cli/{run,process,follow,logs,secrets,completion,doctor-repo}.test.ts',
  'test/agents/executors/{acp,*/executor}.test.ts',
  'test/agents/executors/anthropic/{history,contract}.test.ts',
  'test/daemon/watching/{any-pull,auto-merge,ci-before-merge,hearing,old-failures,quota,request-counts,watch,yes}.test.ts',
  'test/watch/{week/*,week/*/*,intake/watcher,schedule/seeded}.test.ts',
  'test/sandbox/{bubblewrap,home,network,planted}.test.ts',
  'test/peer/{hostile-member,core/growth,network/processes}.test.ts',
  'test/scripts/{demo,simulate/live,simulate/mutants}.test.ts',
];

/** Tests with whole meshes of real peers. Some also kill, stop, disconnect, attack or flood the peers. */
const e2e = [...testsIn('e2e', 'chaos', 'fuzz'), 'test/docs/commands.test.ts'];

/** SLOW_FILES narrows the suites `slow` and `e2e`. File names on the command line would narrow `npm test` too. */
const selectFrom = (globs: string[]): string[] =>
  process.env.SLOW_FILES?.split(' ').filter((file) => globs.some((glob) => matchesGlob(file, glob))) ?? globs;

const containers = ['test/containers/podman.test.ts'];
const onDemand = [...containers, ...testsIn('soak', 'claude-code', 'codex', 'acp', 'sandbox-runtime')];

/** These modules spawn our own programs. Tests use the built ones, which start two to three times as fast. */
const spawners = ['sandbox/processes/supervised.ts', 'sandbox/bubblewrap.ts', 'agents/executors/anthropic/executor.ts'];

const builtPrograms = {
  name: 'built-programs',
  transform: (code: string, id: string) =>
    spawners.some((file) => id.endsWith(`/src/${file}`))
      ? code.replaceAll('import.meta.url', JSON.stringify(new URL('dist/', import.meta.url).href))
      : null,
};

/** Starting these tests last would leave a core idle. */
const longest = [
  'project/run/real-tools',
  'project/run/setup/incremental',
  'e2e/versions/released',
  'e2e/versions/released-home',
  'e2e/versions/released-orders',
  'e2e/versions/released-commands',
  'e2e/forge/gitea',
  'e2e/forge/ten-merges',
  'e2e/forge/ten-updates',
  'e2e/versions/package',
  'e2e/versions/update',
  'e2e/versions/update-all',
  'chaos/hosts',
  'chaos/many-kills',
  'fuzz/storm',
];

/** Without the times of earlier runs, vitest starts with the largest files. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification): boolean =>
      longest.some((name) => moduleId.endsWith(`/${name}.test.ts`));
    const sorted = await super.sort(files);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}

/** In another time zone, an agent's prompt would name a file that sets UTC. */
const env = { ...compileCache, ...noMachineGitConfig, TZ: 'UTC' };

type Project = TestProjectInlineConfiguration;
type Settings = NonNullable<Project['test']>;

/** Many tests mostly wait for a process or a deadline, so there are more workers than cores. */
const project = (name: string, settings: Settings): Project => ({
  extends: false,
  test: { name, maxWorkers: 4, maxConcurrency: 2, fsModuleCache: true, env, ...testLimits, ...settings },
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
    globalSetup: [name, ...alsoNeeded].map((program) => `test/${program}/install.ts`),
  });

export default defineConfig({
  test: {
    globalSetup: 'test/support/vitest/build.ts',
    sequence: { sequencer: LongestFirst },
    projects: [
      inProcess('pure', { include: pure, exclude: slow, pool: 'threads' }),
      inProcess('slow', { include: selectFrom(slow) }),
      inProcess('processes', {
        include: ['test/**/*.test.ts'],
        exclude: [...configDefaults.exclude, ...pure, ...slow, ...e2e, ...onDemand],
      }),
      // They run after the others, some of which would notice their meshes on the network.
      project('e2e', {
        include: selectFrom(e2e),
        globalSetup: 'test/support/vitest/build-quick.ts',
        sequence: { groupOrder: 2 },
        env: { ...env, FUZZ_INPUTS: '20000' },
      }),
      project('fuzz', { include: testsIn('fuzz'), env: { ...env, FUZZ_INPUTS: process.env.FUZZ_INPUTS ?? '1000000' } }),
      // YEAR_TASKS sets the tasks of a compressed year, SOAK_RUNS the runs of each kill test, STRANGERS the connections.
      project('soak', {
        ...serial,
        include: [
          ...testsIn('soak'),
          'test/e2e/mesh/kill.test.ts',
          'test/chaos/{kill-publishing,many-kills,strangers}.test.ts',
        ],
        env: { ...env, SOAK_RUNS: process.env.SOAK_RUNS ?? '20', STRANGERS: process.env.STRANGERS ?? '20000' },
      }),
      project('containers', { include: containers }),
      thirdParty('claude-code'),
      // One test hands work over from Claude Code to Codex.
      thirdParty('codex', 'claude-code'),
      thirdParty('acp'),
      thirdParty('sandbox-runtime'),
    ],
  },
});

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
 * A file that takes more than about 5 s of CPU time belongs here. Any other file runs in `npm test`, whatever its folder.
 */
const slow = [
  // Every test in these folders installs and builds a real project.
  ...testsIn('git/base', 'project/run/setup', 'project/run/fresh-clone'),
  'test/agents/attempt/{branch,caches,called-off,clarifier,cost,effort,going-on,golden-prompts,handover,limits}.test.ts',
  'test/agents/attempt/{moved-base,notes,own-login,own-trouble,parts,pull,questions,refused-push,repositories}.test.ts',
  'test/agents/attempt/{rewritten-base,runner,same-session,secrets,specialist,still,stop,unreadable}.test.ts',
  'test/agents/attempt/work-problem.test.ts',
  'test/agents/publish/{description,left-behind,own-commit,refusals,sign-off,signing,title,workflows}.test.ts',
  'test/agents/review/{planted,review}.test.ts',
  'test/agents/testing/{application,base,checks,clean-commit,job,missing-program,prepared,sandbox}.test.ts',
  'test/agents/testing/{saved-verdict,what-is-run}.test.ts',
  'test/git/{background-removal,branch-rules,bundle,clone-states,foreign-objects,git,gitlinks,history}.test.ts',
  'test/git/{hostile-clone,leftovers,lfs,line-endings,mirror,racy-index,retained,snapshot,stranded-work}.test.ts',
  'test/git/{submodules,workflows,workspace}.test.ts',
  'test/project/run/{false-verified,old-tests,preparation,proof,real-tools,servers,side-by-side,verify}.test.ts',
  'test/project/run/shell/{failed-tests,old-failures,priority}.test.ts',
  'test/project/run/tools/{packages,real-packages}.test.ts',
  'test/watch/parts/{building,corrections,prompts,steering}.test.ts',
  'test/watch/week/{months,restarts,week}.test.ts',
  'test/watch/week/{colleagues,parts,updates}/week.test.ts',
  'test/watch/week/scripts/{cases,limit,planted}.test.ts',
  'test/cli/service/{install,other-folder}.test.ts',
  'test/cli/start/{background,damaged-files,full-disk,last-options,owner,read-only,removed,systems}.test.ts',
  'test/cli/work/{checkout,conversations,diff,submit-here}.test.ts',
  'test/daemon/updater/{rollout,watchdog}.test.ts',
  'test/forge/{git,github}/{git-forge,code-host,templates,contract}.test.ts',
  'test/forge/gitea/{contract,reviews,tracker,watch}.test.ts',
  'test/cli/{run,process,follow,logs,secrets,completion,doctor-repo}.test.ts',
  'test/agents/executors/{acp,*/executor}.test.ts',
  'test/agents/executors/anthropic/{history,contract}.test.ts',
  'test/daemon/watching/{any-pull,approval-scope,auto-merge,ci-before-merge,hearing,ignored-checks,merge-label,old-failures,quota,request-counts,warnings,watch,yes}.test.ts',
  'test/watch/{intake/watcher,schedule/seeded}.test.ts',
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
const onDemand = [...containers, ...testsIn('soak', 'claude-code', 'codex', 'acp', 'sandbox-runtime', 'renovate')];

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
  'e2e/live/gitea',
  'e2e/live/github-obstacles',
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
      thirdParty('renovate'),
    ],
  },
});

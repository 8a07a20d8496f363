/**
 * "Verified" means what a fresh clone shows. Each build recipe and each package manager meets each kind of change twice:
 * once with the test's old expectation, which stale output or packages would meet, and once with the new one, which they
 * would miss.
 *
 * `.ci/run` takes a sample, which PROPERTY_SEED changes. LONG_RUN takes the whole table.
 */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { afterEach, expect } from 'vitest';
import { CommandExecutor } from '../../../../src/agents/executors/command.ts';
import type { Executor } from '../../../../src/agents/executors/executor.ts';
import { shellQuote } from '../../../../src/base/console-text.ts';
import type { JobMemory } from '../../../../src/project/run/memory.ts';
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import { type Files, person } from '../../../agents/support.ts';
import { sandboxesFor } from '../../../sandbox/support.ts';
import { isLongRun } from '../../../support/vitest/long-run.ts';
import { useToolchains } from '../../../support/vitest/toolchains.ts';
import { patientMs, waitFor } from '../../../support/wait.ts';
import { useSetup } from '../setup/support.ts';
import { changes } from './changes.ts';

export const timeout = 2 * Object.keys(changes).length * patientMs;

type Scene = ReturnType<typeof useSetup>;

interface Case {
  readonly change: string;
  /** Whether the change also updates what the test expects. */
  readonly isComplete: boolean;
  /** Set if the change gets no note at the top of the repository, which would affect every member of a workspace. */
  readonly isBare?: boolean;
  readonly onlyLosesTests?: true | undefined;
}

/** Returns the cases of each row. A sampled change is never the harmless one, which stale output would pass too. */
export async function listCases(
  table: Readonly<Record<string, object>>,
  rowCount: number,
): Promise<readonly (readonly Case[])[]> {
  const harmful = Object.keys(table).filter((change) => Object.keys(table[change] ?? {}).length > 0);
  const all = Object.keys(table).flatMap((change) =>
    (harmful.includes(change) ? [false, true] : [true]).map((isComplete) => ({ change, isComplete })),
  );
  const sampled = await fc.sample(fc.constantFrom(...harmful), { numRuns: rowCount });
  return sampled.map((change) => (isLongRun ? all : [{ change, isComplete: false }]));
}

export const isInstalled = (name: string): boolean => existsSync(name) || spawnSync('which', [name]).status === 0;

/** Returns the shell script that turns `before` into `after`. */
function toEditScript(before: Files, after: Files): string {
  const removals = Object.keys(before).flatMap((path) => (path in after ? [] : [`rm ${path}`]));
  const writes = Object.entries(after)
    .filter(([path, text]) => before[path] !== text)
    .map(([path, text]) => `mkdir -p ${dirname(path)} && printf %s ${shellQuote(`${text}`)} > ${path}`);
  return [...removals, ...writes].join('\n');
}

/** Whether the PC's memory of the repository has a run of each job. Only a change has the jobs for dependencies. */
function areJobsKnown({ pc }: Scene): boolean {
  const jobs = globSync(join(pc.home, 'checks/*.json')).flatMap((file) =>
    Object.entries<JobMemory>(JSON.parse(readFileSync(file, 'utf8')).byJob),
  );
  return jobs.length > 0 && jobs.every(([id, { isGreen }]) => isGreen !== undefined || id.startsWith('dependencies '));
}

/** Runs a task whose agent starts to work once the baseline run, if there is one, has filled the caches. */
async function runTask(scene: Scene, title: string, script: string) {
  const { pc, start } = scene;
  const command: Executor = new CommandExecutor(script);
  const executor: Executor = {
    name: command.name,
    sessionFormat: command.sessionFormat,
    checkUsability: () => command.checkUsability(),
    run: async (context, onEvent) => {
      await waitFor(
        'the end of the baseline run',
        // The baseline run leaves out a job that only adds tests, so that job stays unknown.
        async () => areJobsKnown(scene) || (await attempt.log()).includes('the baseline run has ended'),
        () => attempt.reports.all,
      );
      return command.run(context, onEvent);
    },
  };
  const attempt = start({
    executor,
    body: { title },
    setup: { installTools: false },
    options: {
      sandboxes: await sandboxesFor(pc.home),
      verify: { commands: {}, maxFixes: 0 },
      freeBytes: async () => 100 * 1024 ** 3,
    },
  });
  const { verified } = await attempt.published();
  const log = await attempt.log();
  await attempt.agents.close();
  return { verified, log, branch: resultBranchOf(attempt.job.task) };
}

async function passesInFreshClone({ pc }: Scene, byHand: string, branch: string): Promise<boolean> {
  const HOME = mkdtempSync(join(pc.folder, 'fresh-'));
  person(HOME, 'clone', '--quiet', '--branch', branch, pc.origin, 'clone');
  // Version managers keep their toolchains in the real home.
  const { PATH, http_proxy, RUSTUP_HOME = join(homedir(), '.rustup') } = process.env;
  const options = { cwd: join(HOME, 'clone'), env: { PATH, HOME, RUSTUP_HOME, http_proxy } };
  return promisify(execFile)('sh', ['-c', byHand], options).then(
    () => true,
    () => false,
  );
}

/** Runs a task that turns `before` into `after`, and compares its result with a fresh clone of its branch. */
async function compare(
  scene: Scene,
  { change, isComplete, isBare, onlyLosesTests }: Case,
  before: Files,
  after: Files,
  byHand: string,
): Promise<void> {
  // Only a task that speaks of lock files publishes one whose manifest is unchanged.
  const title = `${change} and its lock file, with the ${isComplete ? 'new' : 'old'} expectation`;
  const { verified, log, branch } = await runTask(
    scene,
    title,
    toEditScript(before, isBare ? after : { ...after, 'notes.txt': change }),
  );
  const passes = await passesInFreshClone(scene, byHand, branch);
  expect.soft(passes, `the fresh clone after ${title}`).toBe(isComplete);
  expect.soft(verified, `the result of ${title}\n${log}`).toBe(passes || (onlyLosesTests ? undefined : false));
}

export function useOracle() {
  const scene = useSetup();
  useToolchains();
  afterEach(() => void spawnSync('chmod', ['-R', 'u+rwX', scene.pc.folder]));
  return { pc: scene.pc, compare: compare.bind(null, scene) };
}

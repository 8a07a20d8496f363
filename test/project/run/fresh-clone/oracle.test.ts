// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)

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
import fc from 'fast-check';
import { afterEach, expect, test } from 'vitest';
import { CommandExecutor } from '../../../../src/agents/executors/command.ts';
import type { Executor } from '../../../../src/agents/executors/executor.ts';
import { shellQuote } from '../../../../src/base/console-text.ts';
import type { JobMemory } from '../../../../src/project/run/memory.ts';
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import { type Files, person } from '../../../agents/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { isLongRun, needsToolchain } from '../../../support/vitest/long-run.ts';
import { patientMs, waitFor } from '../../../support/wait.ts';
import { useSetup } from '../setup/support.ts';
import { baseDesign, changes, sharedFiles } from './changes.ts';
import {
  baseDependencies,
  type Dependencies,
  dependencyChanges,
  expectedVersions,
  type Manager,
  managers,
  withLockFile,
} from './managers.ts';
import { recipes } from './recipes.ts';

const reason = await whyNoSandbox();
const { pc, start } = useSetup();
afterEach(() => void spawnSync('chmod', ['-R', 'u+rwX', pc.folder]));

const timeout = 2 * Object.keys(changes).length * patientMs;

interface Case {
  readonly change: string;
  /** Whether the change also updates what the test expects. */
  readonly isComplete: boolean;
}

/** Returns the cases of each row. A sampled change is never the harmless one, which stale output would pass too. */
function listCases(table: Readonly<Record<string, object>>, rowCount: number): readonly (readonly Case[])[] {
  const harmful = Object.keys(table).filter((change) => Object.keys(table[change] ?? {}).length > 0);
  const all = Object.keys(table).flatMap((change) =>
    (harmful.includes(change) ? [false, true] : [true]).map((isComplete) => ({ change, isComplete })),
  );
  return fc
    .sample(fc.constantFrom(...harmful), rowCount)
    .map((change) => (isLongRun ? all : [{ change, isComplete: false }]));
}

const isInstalled = (name: string): boolean => existsSync(name) || spawnSync('which', [name]).status === 0;

/** Returns the shell script that turns `before` into `after`. */
function toEditScript(before: Files, after: Files): string {
  const removals = Object.keys(before).flatMap((path) => (path in after ? [] : [`rm ${path}`]));
  const writes = Object.entries(after)
    .filter(([path, text]) => before[path] !== text)
    .map(([path, text]) => `mkdir -p ${dirname(path)} && printf %s ${shellQuote(`${text}`)} > ${path}`);
  return [...removals, ...writes].join('\n');
}

/** Whether the PC's memory of the repository has a run of each job. */
function areJobsKnown(): boolean {
  const jobs = globSync(join(pc.home, 'checks/*.json')).flatMap((file) =>
    Object.values<JobMemory>(JSON.parse(readFileSync(file, 'utf8')).byJob),
  );
  return jobs.length > 0 && jobs.every(({ durationMs }) => durationMs !== undefined);
}

/** Runs a task whose agent starts to work once the baseline run, if there is one, has filled the caches. */
async function runTask(title: string, script: string) {
  const command: Executor = new CommandExecutor(script);
  const executor: Executor = {
    name: command.name,
    sessionFormat: command.sessionFormat,
    checkUsability: () => command.checkUsability(),
    run: async (context, onEvent) => {
      await waitFor('the end of the baseline run', areJobsKnown, () => attempt.reports.all);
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

async function passesInFreshClone(byHand: string, branch: string): Promise<boolean> {
  const HOME = mkdtempSync(join(pc.folder, 'fresh-'));
  person(HOME, 'clone', '--quiet', '--branch', branch, pc.origin, 'clone');
  // Version managers keep their toolchains in the real home.
  const { PATH, RUSTUP_HOME = join(homedir(), '.rustup') } = process.env;
  const options = { cwd: join(HOME, 'clone'), env: { PATH, HOME, RUSTUP_HOME } };
  return promisify(execFile)('sh', ['-c', byHand], options).then(
    () => true,
    () => false,
  );
}

/** Runs a task that turns `before` into `after`, and compares its result with a fresh clone of its branch. */
async function compare({ change, isComplete }: Case, before: Files, after: Files, byHand: string): Promise<void> {
  // Only a task that speaks of lock files publishes one whose manifest is unchanged.
  const title = `${change} and its lock file, with the ${isComplete ? 'new' : 'old'} expectation`;
  const { verified, log, branch } = await runTask(title, toEditScript(before, { ...after, 'notes.txt': change }));
  const passes = await passesInFreshClone(byHand, branch);
  expect.soft(passes, `the fresh clone after ${title}`).toBe(isComplete);
  expect.soft(verified, `the result of ${title}\n${log}`).toBe(passes);
}

const buildCases = listCases(changes, Object.keys(recipes).length);

test.for(Object.entries(recipes).map(([name, recipe], index) => ({ name, recipe, cases: buildCases[index] ?? [] })))(
  'with $name, the result equals that of a fresh clone',
  { timeout },
  async ({ recipe, cases }, { skip }) => {
    skip(reason !== null, `it needs a sandbox: ${reason}`);
    skip(!recipe.needs.every(isInstalled), needsToolchain(...recipe.needs));
    const before = { ...sharedFiles(baseDesign, baseDesign), ...recipe.files(baseDesign) };
    pc.personPushes(before);
    for (const one of cases) {
      const design = { ...baseDesign, ...changes[one.change] };
      const shared = sharedFiles(design, one.isComplete ? design : baseDesign);
      await compare(one, before, { ...shared, ...recipe.files(design) }, recipe.byHand);
    }
  },
);

const installCases = listCases(dependencyChanges, Object.keys(managers).length);

test.for(
  Object.entries(managers).map(([name, manager], index) => ({ name, manager, cases: installCases[index] ?? [] })),
)(
  'with the packages of $name, the result equals that of a fresh clone',
  { timeout },
  async ({ manager, cases }, { skip }) => {
    skip(reason !== null, `it needs a sandbox: ${reason}`);
    skip(!manager.needs.every(isInstalled), needsToolchain(...manager.needs));
    const other = managers[manager.other];
    const checkout = join(pc.folder, 'checkout');
    manager.packReleases(checkout);
    const filesOf = (one: Manager, dependencies: Dependencies, expected: Dependencies): Files => ({
      ...withLockFile(one, one.files(dependencies), checkout),
      'expected.txt': expectedVersions(expected),
    });
    const before = filesOf(manager, baseDependencies, baseDependencies);
    pc.personPushes(before);
    for (const one of cases) {
      const dependencies = { ...baseDependencies, ...dependencyChanges[one.change] };
      // Without the other manager, that change still removes a dependency.
      const next = dependencies.hasOtherManager && other?.needs.every(isInstalled) ? other : manager;
      const after = filesOf(next, dependencies, one.isComplete ? dependencies : baseDependencies);
      await compare(one, before, after, next.byHand);
    }
  },
);

test('after a move from npm to pnpm, a package that only a sibling declares is gone', async ({ skip }) => {
  skip(reason !== null, `it needs a sandbox: ${reason}`);
  skip(!isInstalled('pnpm'), needsToolchain('pnpm'));
  const checkout = join(pc.folder, 'checkout');
  managers.npm?.packReleases(checkout);
  const [before = {}, after = {}] = [managers.npm, managers.pnpm].map((manager) => {
    const files = manager?.files(baseDependencies) ?? {};
    const edits = {
      // pnpm would copy this folder, and that alone makes the install a different one.
      'package.json': `${files['package.json']}`.replace(',"included":"file:included"', ''),
      'test/versions.test.js': "require('node:test')('loads', () => void require('rate'));\n",
    };
    return manager && withLockFile(manager, { ...files, ...edits }, checkout);
  });
  pc.personPushes(before);
  await compare({ change: 'the move', isComplete: false }, before, after, 'pnpm install && pnpm test');
});

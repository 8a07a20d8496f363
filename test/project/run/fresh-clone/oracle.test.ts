// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)

/**
 * "Verified" means what a fresh clone shows. Each build recipe meets each kind of change twice: once with the test's old
 * expectation, which stale output would meet, and once with the new one, which stale output would miss.
 *
 * `.ci/run` takes a sample, which PROPERTY_SEED changes. LONG_RUN takes the whole table.
 */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import fc from 'fast-check';
import { afterEach, expect, test } from 'vitest';
import { CommandExecutor } from '../../../../src/agents/executors/command.ts';
import type { Executor } from '../../../../src/agents/executors/executor.ts';
import { shellQuote } from '../../../../src/base/console-text.ts';
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import { type Files, person } from '../../../agents/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { isLongRun, needsToolchain } from '../../../support/vitest/long-run.ts';
import { patientMs, waitFor } from '../../../support/wait.ts';
import { useSetup } from '../setup/support.ts';
import { baseDesign, changes, sharedFiles } from './changes.ts';
import { type Recipe, recipes } from './recipes.ts';

const reason = await whyNoSandbox();
const { pc, start } = useSetup();
afterEach(() => void spawnSync('chmod', ['-R', 'u+rwX', pc.folder]));

interface Case {
  readonly change: string;
  /** Whether the change also updates what the test expects. */
  readonly isComplete: boolean;
}

const cases = Object.entries(changes).flatMap(([change, edits]): readonly Case[] =>
  (Object.keys(edits).length === 0 ? [true] : [false, true]).map((isComplete) => ({ change, isComplete })),
);
const sampledCases = fc.sample(fc.constantFrom(...cases), Object.keys(recipes).length);

const isInstalled = (name: string): boolean => existsSync(name) || spawnSync('which', [name]).status === 0;

/** Returns the shell script that turns `before` into `after`. */
function toEditScript(before: Files, after: Files): string {
  const removals = Object.keys(before).flatMap((path) => (path in after ? [] : [`rm ${path}`]));
  const writes = Object.entries(after)
    .filter(([path, text]) => before[path] !== text)
    .map(([path, text]) => `mkdir -p ${dirname(path)} && printf %s ${shellQuote(`${text}`)} > ${path}`);
  return [...removals, ...writes].join('\n');
}

/** Runs a task whose agent starts to work once the baseline run, if there is one, has filled the caches. */
async function runTask(title: string, script: string) {
  const command: Executor = new CommandExecutor(script);
  const executor: Executor = {
    name: command.name,
    sessionFormat: command.sessionFormat,
    checkUsability: () => command.checkUsability(),
    run: async (context, onEvent) => {
      const isOver = async () =>
        !/the baseline run has started(?![\s\S]*the baseline run has)/.test(await attempt.log());
      await waitFor('the end of the baseline run', isOver, () => attempt.reports.all);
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

async function passesInFreshClone({ byHand }: Recipe, branch: string): Promise<boolean> {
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

test.for(Object.entries(recipes).map(([name, recipe], index) => ({ name, recipe, sampled: sampledCases[index] })))(
  'with $name, the result equals that of a fresh clone',
  { timeout: cases.length * patientMs },
  async ({ recipe, sampled }, { skip }) => {
    skip(reason !== null, `it needs a sandbox: ${reason}`);
    skip(!recipe.needs.every(isInstalled), needsToolchain(...recipe.needs));
    const before = { ...sharedFiles(baseDesign, baseDesign), ...recipe.files(baseDesign) };
    pc.personPushes(before);
    for (const { change, isComplete } of cases.filter((one) => isLongRun || one === sampled)) {
      const design = { ...baseDesign, ...changes[change] };
      const shared = sharedFiles(design, isComplete ? design : baseDesign);
      const after = { ...shared, ...recipe.files(design), 'notes.txt': change };
      const title = `${change}, with the ${isComplete ? 'new' : 'old'} expectation`;
      const { verified, log, branch } = await runTask(title, toEditScript(before, after));
      const passes = await passesInFreshClone(recipe, branch);
      expect.soft(passes, `the fresh clone after ${title}`).toBe(isComplete);
      expect.soft(verified, `the result of ${title}\n${log}`).toBe(passes);
    }
  },
);

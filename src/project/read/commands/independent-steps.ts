/** Marks the steps that can do without each other: a linter or a build needs no test, unless the test step also prepares. */

import { listCommands, type ScriptCommand } from '../../../ecosystems/script.ts';
import { anyCiWord } from '../../../ecosystems/table.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import type { Job, Step } from '../../pipeline.ts';
import { findRole, mayPrepare } from './commands.ts';
import { expandCommand } from './expand-command.ts';
import { isLinter, isNeutral } from './linters.ts';

const buildPattern = new RegExp(
  String.raw`^(?:npx )?(?:${anyCiWord('builders')} build|cmake --build|make(?: (?:all|build|-j\S*))*$)`,
);
/** Whatever they start, scripts and targets with such a name lint or build. */
const scriptPattern = /^(?:(?:p?npm|yarn|bun)(?: run)?|make) (?:build|lint|type-?check|format)(?::[\w:-]+)?(?: |$)/;
/** These are about what the tests have written. */
const reportPattern = /cover|\bcov\b|lcov|junit|report\b|results|snapshot|badge|\bgit\b/i;

const lineOf = ({ words }: ScriptCommand): string => words.join(' ');

async function isLintOrBuild(command: ScriptCommand, tree: Tree): Promise<boolean> {
  const programs = await expandCommand(tree, { name: command.text, folder: command.folder });
  if (programs.some((one) => reportPattern.test(one.text) || findRole(one) === 'test')) return false;
  const isKnown = (one: ScriptCommand) => isNeutral(one) || isLinter(one) || buildPattern.test(lineOf(one));
  return programs.every(isKnown) || (scriptPattern.test(lineOf(command)) && !command.text.includes('|'));
}

async function mark(step: Step, tree: Tree): Promise<Step> {
  const script = step.type === 'script' ? step.script : step.name;
  // A later step may read the outcome of a step with an `id`, or the variables that a step has set.
  const isRead = step.type === 'script' && (step.key !== null || script.includes('GITHUB_'));
  if (step.role === 'test') {
    const programs = await expandCommand(tree, { name: script, folder: step.folder });
    return isRead || programs.some(mayPrepare) ? step : { ...step, isOnlyTests: true };
  }
  if (step.type === 'command' || step.isGate || !/^(?:ba)?sh$/.test(step.shell[0] ?? '')) return step;
  const answers = await Promise.all(listCommands(script, step.folder).map((one) => isLintOrBuild(one, tree)));
  return answers.every(Boolean) ? { ...step, isLintOrBuild: true } : step;
}

export const markIndependentSteps = (jobs: readonly Job[], tree: Tree): Promise<readonly Job[]> =>
  Promise.all(
    jobs.map(async (job) => ({ ...job, steps: await Promise.all(job.steps.map((step) => mark(step, tree))) })),
  );

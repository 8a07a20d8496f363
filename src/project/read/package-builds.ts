/**
 * A package's `build` script often takes longer than the tests, and finds errors that no test does. So it gets its own time,
 * once for each package. Other builds, such as `make fuzz` or `npm run build:release`, share the allowance.
 */

import { findWorkFolder, listCommands, type ScriptCommand } from '../../ecosystems/script.ts';
import { isChecking, type Job, type Step } from '../pipeline.ts';
import { findRole, mayRunTests } from './commands/commands.ts';

const buildScriptPattern =
  /^(?:(?:npx )?turbo|p?npm|yarn|bun)(?: (?:(?:-[CFw]|--(?:prefix|cwd|dir|filter|workspace)|workspace) \S+|-\S+|run|run-script|turbo))* build(?: |$)/;

/** Selects members of a workspace, as in `pnpm --filter web build`. */
const memberPattern = /(?<= (?:-[Fw]|--filter|(?:--)?workspace)[ =])\S+/g;

const commandsOf = (step: Step): readonly ScriptCommand[] =>
  listCommands(step.type === 'script' ? step.script : step.name, step.folder);

/** Returns a key for each package that the step builds. */
const listBuiltPackages = (step: Step): readonly string[] =>
  commandsOf(step).flatMap((command) => {
    const line = command.words.join(' ');
    return buildScriptPattern.test(line)
      ? [findWorkFolder(command), ...(line.match(memberPattern) ?? [])].join(' ')
      : [];
  });

/** Without a step such as `npm run generate`, the build would fail for no fault of the change. */
const mayPrepare = (step: Step): boolean =>
  !isChecking(step) || commandsOf(step).every((command) => findRole(command) !== 'lint' && !mayRunTests(command));

const isConditional = (step: Step): boolean => step.type === 'script' && step.conditions.length > 0;

export function markPackageBuilds(jobs: readonly Job[]): readonly Job[] {
  const checks = jobs
    .flatMap(({ steps }) => steps)
    .filter((step) => isChecking(step) && !step.mayFail)
    .toSorted((a, b) => Number(isConditional(a)) - Number(isConditional(b)));
  const builderByPackage = new Map<string, Step>();
  for (const step of checks)
    for (const key of listBuiltPackages(step)) if (!builderByPackage.has(key)) builderByPackage.set(key, step);
  const builders = new Set(builderByPackage.values());
  return jobs.map((job) => {
    const lastIndex = job.steps.findLastIndex((step) => builders.has(step));
    const steps = job.steps.map(
      (step, index): Step =>
        builders.has(step) || (index < lastIndex && mayPrepare(step)) ? { ...step, isPackageBuild: true } : step,
    );
    return lastIndex === -1 ? job : { ...job, steps };
  });
}

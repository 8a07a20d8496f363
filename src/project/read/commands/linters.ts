/**
 * Recognizes linters. A detected test command that may only lint must prove itself with a test count, and a step that only
 * lints need not run for the proof.
 */
import { posix } from 'node:path';
import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import type { ScriptCommand } from '../../../ecosystems/script.ts';
import { anyCiWord, ecosystems, mayHoldTests } from '../../../ecosystems/table.ts';
import { folderOf, isInFolder, type Tree } from '../../../ecosystems/tree.ts';
import { type Doubt, isProse, type Job, type Step } from '../../pipeline.ts';
import { findRole } from './commands.ts';
import { expandCommand } from './expand-command.ts';

/** What starts a program of the project's packages. */
const launcherPattern =
  /^(?:(?:uv|poetry|pdm|pipenv|hatch|bun) run|(?:bundle|p?npm) exec|npx|bunx|uvx|yarn|pnpm|\S*python[\d.]* -m) (?:-\S+ )*|^\S*\//;

/** Programs that read the code and never run it: linters, formatters, and checkers of types or syntax. */
const linterPattern = new RegExp(`^${anyCiWord('linters')}(?: |$)`);

/** A pipe or a substitution may hide another program, as in `echo 1 + 1 | ./calculator`. */
const hidesProgram = ({ text }: ScriptCommand): boolean => /[`|]|[$<]\(/.test(text.replace(/ \|\| true$/, ''));

/** Whether the command only prints, changes the shell or installs. */
export const isNeutral = (command: ScriptCommand): boolean =>
  !hidesProgram(command) &&
  /^(?:echo|printf|true|:|exit|cd|set|export|(?:uv|poetry|p?npm|pip3?) (?:sync|install|ci))(?: |$)/.test(
    command.words.join(' '),
  );

export const isLinter = (command: ScriptCommand): boolean =>
  !hidesProgram(command) && linterPattern.test(command.words.join(' ').replace(launcherPattern, ''));

/** Without `--noEmit`, TypeScript's compiler writes the files that the tests may run. */
export function leavesNothing(command: ScriptCommand): boolean {
  const line = command.words.join(' ');
  const writes = command.text.includes('>') || (/\btsc\b/.test(line) && !/ --noEmit(?! false)(?: |$)/.test(line));
  const onlyPrints = !hidesProgram(command) && /^(?:echo|printf|true|:|cd|set)(?: |$)/.test(line);
  return !writes && (onlyPrints || isLinter(command));
}

async function onlyLints(step: Step, tree: Tree): Promise<boolean> {
  // A later step may read the outcome of a step with an `id`.
  if (step.type !== 'script' || step.key !== null || step.role === 'test') return false;
  if (!/^(?:ba)?sh$/.test(step.shell[0] ?? '') || step.script.includes('${{')) return false;
  return (await expandCommand(tree, { name: step.script, folder: step.folder })).every(leavesNothing);
}

/** Marks only the steps before a job's tests, because no run of the tests alone reaches the later ones. */
export const markLintSteps = (jobs: readonly Job[], tree: Tree): Promise<readonly Job[]> =>
  Promise.all(
    jobs.map(async (job) => {
      const lastTestIndex = job.steps.findLastIndex(({ role }) => role === 'test');
      const steps = job.steps.map(async (step, index) =>
        index < lastTestIndex && (await onlyLints(step, tree)) ? { ...step, isOnlyLint: true as const } : step,
      );
      return { ...job, steps: await Promise.all(steps) };
    }),
  );

/** Shell scripts and their inputs follow no language's convention, as in `test.sh` and `testsuite/sum.in`. */
const otherTestFilePattern = /(?:^|\/)(?:(?:run|unit)?tests?[.-][^/]*$|(?:testsuite|e2e)\/)|\.bats$/;

const hasTestFiles = (paths: readonly string[]): boolean =>
  paths.some(
    (path) => (mayHoldTests(path) || otherTestFilePattern.test(path)) && !isProse(path) && !/(?:^|\/)\./.test(path),
  );

function withoutSubprojects({ paths }: Tree): readonly string[] {
  const isManifest = (path: string): boolean =>
    ecosystems.some((one) => one.runners !== null && one.markerFilePattern.test(posix.basename(path)));
  const folders = new Set(paths.filter(isManifest).map(folderOf));
  const subprojects = [...folders].filter((folder) => folder !== '' && !mayHoldTests(`${folder}/`));
  return paths.filter((path) => !subprojects.some((folder) => isInFolder(path, folder)));
}

export async function findDoubt(project: Tree, command: ProjectCommand): Promise<Doubt | undefined> {
  const commands = await expandCommand(project.root, command);
  if (commands.every((one) => isNeutral(one) || isLinter(one))) return 'only-linters';
  // At the top of several projects, `make check` often looks for their tools. Their test files are not its own.
  const isOnlyCheck = command.name === 'make check' && commands.every((one) => findRole(one) !== 'test');
  return hasTestFiles(isOnlyCheck ? withoutSubprojects(project) : project.paths) ? undefined : 'no-test-files';
}

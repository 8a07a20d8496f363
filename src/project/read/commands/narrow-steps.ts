/** Makes the steps of a **narrow run**, which runs only the changed test files. `plan/narrow-runs.ts` decides on it. */
import { posix } from 'node:path';
import { LimitError, orLimitError } from '../../../base/evidence-limits.ts';
import { escapeRegExp } from '../../../base/lines.ts';
import type { FollowedCommand } from '../../../ecosystems/node/scripts.ts';
import { ecosystems } from '../../../ecosystems/table.ts';
import { isInFolder, type Tree } from '../../../ecosystems/tree.ts';
import type { Pipeline, Step } from '../../pipeline.ts';
import type { CheckEdits } from '../test-edits.ts';
import { findRole, isBuild, mayRunTests, seemsToBuild } from './commands.ts';
import { expandCommand } from './expand-command.ts';
import { isLinter, isNeutral } from './linters.ts';

/** The paths become part of one argument of the shell, which Linux limits to 128 KiB. */
const maxPathsLength = 20_000;
/** The search for imports reads each source file. */
const maxSearchedFiles = 10_000;

/** Another test may run a fixture without naming it. An expression of CI begins with `$`, and Vitest's line filter with `:`. */
const unfitPathPattern = /(?:^|\/)(?:testdata|_*fixtures?_*)\/|[$:\\\p{Cc}]/u;

/** By step id. */
export type NarrowSteps = ReadonlyMap<string, Step>;

const findLanguage = (path: string) => ecosystems.find(({ narrowing }) => narrowing?.caseFiles.test(path));

/** Returns the changed test files, if each is a file of test cases. Otherwise any test may depend on the edits. */
export function listCaseFiles({ tests, editsTestSettings }: CheckEdits): readonly string[] {
  const paths = tests.map(({ path }) => path);
  const areCases = !editsTestSettings && paths.every((path) => findLanguage(path) && !unfitPathPattern.test(path));
  return areCases && paths.join(' ').length <= maxPathsLength ? paths : [];
}

/**
 * Whether another file names one of these, as `require('./milk.test.js')` and `from test_milk import costs` do. The id of a
 * test, such as `test_milk.py::test_price` in a docstring, imports nothing.
 */
async function mayBeImported(paths: readonly string[], tree: Tree): Promise<boolean> {
  for (const [language, some] of Map.groupBy(paths, findLanguage)) {
    const others = language ? tree.pathsMatching(language.sources).filter((path) => !some.includes(path)) : [];
    const names = some.map((path) => escapeRegExp(posix.parse(path).name));
    const pattern = new RegExp(String.raw`(?<!def |[\w-])(?:${names.join('|')})(?![\w(]|\.py::)`);
    if (others.length > maxSearchedFiles) return true;
    if ((await orLimitError(tree.anyContentMatches(others, pattern))) !== false) return true;
  }
  return false;
}

const runsNoTests = (one: FollowedCommand): boolean =>
  findRole(one) !== 'test' &&
  (!mayRunTests(one) || isLinter(one) || findRole(one) === 'lint' || isBuild(one) || seemsToBuild(one.text));

/** A coverage threshold may fail a narrow run, and so keep a later check from running. */
const checksNothing = (one: FollowedCommand): boolean => isNeutral(one) || /\bcoverage (?!run)/.test(one.text);

async function narrowStep(step: Step, root: Tree, caseFiles: readonly string[]): Promise<Step | null> {
  const { folder } = step;
  if (step.type === 'script' && !/^(?:ba)?sh$/.test(step.shell[0] ?? '')) return null;
  const programs = await expandCommand(root, {
    name: step.type === 'script' ? step.script : step.command.name,
    folder,
  });
  const findNarrowing = ({ call }: FollowedCommand) =>
    ecosystems.find(({ narrowing }) => narrowing?.runners.test(call.join(' ')))?.narrowing;
  const index = programs.findIndex(findNarrowing);
  const runner = programs[index];
  const narrowing = runner && findNarrowing(runner);
  if (!narrowing || !programs.slice(0, index).every(runsNoTests) || !programs.slice(index + 1).every(checksNothing))
    return null;
  const paths = caseFiles.filter((path) => root.has(path) && narrowing.caseFiles.test(path));
  if (!paths.some((path) => isInFolder(path, runner.folder))) return null;

  const narrow = (script: string) => narrowing.narrow({ script, folder, root, paths });
  const name = `${step.name} (changed test files)`;
  if (step.type === 'command') {
    const line = await narrow(step.command.line);
    return line === null ? null : { ...step, command: { ...step.command, name, line } };
  }
  const { afterInstall } = step;
  const [script, rest] = [await narrow(step.script), await narrow(afterInstall?.script ?? step.script)];
  return script === null || rest === null
    ? null
    : { ...step, name, script, ...(afterInstall && { afterInstall: { ...afterInstall, script: rest } }) };
}

/** Returns the narrow form of each test step that has one on this commit. */
export async function readNarrowSteps(
  pipeline: Pipeline,
  tree: Tree,
  caseFiles: readonly string[],
): Promise<NarrowSteps> {
  const found = new Map<string, Step>();
  const jobs = caseFiles.length === 0 ? [] : pipeline.jobs.filter(({ purpose }) => purpose !== 'dependencies');
  for (const step of jobs.flatMap(({ steps }) => steps).filter(({ role, mayFail }) => role === 'test' && !mayFail)) {
    const narrowed = await orLimitError(narrowStep(step, tree, caseFiles));
    if (narrowed !== null && !(narrowed instanceof LimitError)) found.set(step.id, narrowed);
  }
  return found;
}

/** The same for the change itself, whose files decide whether any run may be narrow. */
export async function readNarrowStepsOfChange(pipeline: Pipeline, tree: Tree, edits: CheckEdits): Promise<NarrowSteps> {
  const caseFiles = listCaseFiles(edits);
  const steps = await readNarrowSteps(pipeline, tree, caseFiles);
  return steps.size > 0 && (await mayBeImported(caseFiles, tree)) ? new Map() : steps;
}

/**
 * CI often spells a project's test command in another way, such as `npm test -- --run` or `npx vitest run` for `npm test`,
 * or `pytest tests/` for `pytest`.
 * Such a step gets the project's own spelling, so that the tests run once, and are counted once. For the same reason,
 * `make test` is replaced by its recipe, if that is nothing but the project's test command.
 *
 * The base commit decides, because its tests and those of the change are compared by the id of their step.
 */
import type { TestSuite } from '../../../ecosystems/ecosystem.ts';
import { make } from '../../../ecosystems/languages/make.ts';
import { javascript } from '../../../ecosystems/node/javascript.ts';
import { listCommands, replaceCommands, type ScriptCommand, withoutCommands } from '../../../ecosystems/script.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { checksFile } from '../../../protocol/checks.ts';
import type { Project } from '../projects.ts';
import { addsOnlyReportsTo } from '../stand-ins.ts';
import type { CiJob, CiStep } from '../workflows/workflow.ts';
import { coversCommand, findRole, isSameCommand } from './commands.ts';
import { findSoleRecipe, readMakefile } from './make-recipes.ts';
import { doTheSame, findKnownRole } from './script-programs.ts';

interface Commits {
  readonly start: Tree;
  readonly tree: Tree;
}

/** The projects of the base commit, and those of the change. */
type Projects = Readonly<Record<'before' | 'after', readonly Project[]>>;

/** The repository's checks file runs as it is written. */
export async function withOwnSpellings(jobs: readonly CiJob[], { before, after }: Projects, commits: Commits) {
  const suites = before.flatMap(({ ecosystem, suites }) => (ecosystem === javascript ? suites : []));
  const otherSuites = before.flatMap(({ ecosystem, suites }) => (ecosystem === make ? [] : suites));
  const changedSuites = after.flatMap((project) => project.suites);
  const toSteps = async (step: CiStep, job: CiJob): Promise<readonly CiStep[]> =>
    (await inlineRecipe(step, job, otherSuites, commits)) ??
    respellArguments(step, otherSuites, changedSuites, commits.start) ??
    (runsAsCi(step, job) ? respell(step, suites, commits) : [step]);
  const toJob = async (job: CiJob): Promise<CiJob> => {
    const steps = job.steps.map((step) => toSteps(step, job));
    const respelled = (await Promise.all(steps)).flat();
    return { ...job, steps: await Promise.all(respelled.map((step) => withKnownRoles(step, suites, commits.start))) };
  };
  return Promise.all(jobs.map((job) => (job.id.startsWith(checksFile) ? job : toJob(job))));
}

/** `npm run verify` may run the tests, and `npm run test:types` none. */
async function withKnownRoles(step: CiStep, suites: readonly TestSuite[], start: Tree): Promise<CiStep> {
  const commands = step.commands.map(async (command) =>
    /^(?:p?npm|yarn|bun)$/.test(command.words[0] ?? '') && findRole(command) !== 'install'
      ? { ...command, knownRole: await findKnownRole(command, suites, start) }
      : command,
  );
  return { ...step, commands: await Promise.all(commands) };
}

/** Some projects set `CI: false`, so that warnings do not fail their build. */
const runsAsCi = (step: CiStep, job: CiJob): boolean =>
  (step.env.CI ?? job.env.CI ?? 'true') === 'true' && !job.steps.some(({ script }) => /\bCI=(?!true\b)/.test(script));

/** Returns the command without its variables. Undefined if it has more than plain words, such as a pipe. */
function findPlainCall({ text, words }: ScriptCommand): string | undefined {
  const call = words.join(' ');
  return /^[\w\s@:=.,/-]+$/.test(call) && text.endsWith(call) && !/[|&]/.test(text) ? call : undefined;
}

async function respell(step: CiStep, suites: readonly TestSuite[], { start, tree }: Commits) {
  const [command, ...otherTests] = step.commands.filter((one) => findRole(one) === 'test');
  const call = command && findPlainCall(command);
  if (command === undefined || call === undefined || otherTests.length > 0 || step.leftOut) return [step];
  // Only as a whole step does the own command get the option that ends its runner.
  const isWholeStep = step.commands.length === 1 && step.conditions.length === 0 && !step.script.includes('$');
  const candidates = suites.filter(
    ({ folder, promptLine }) => folder === command.folder && (isWholeStep || !promptLine),
  );
  for (const own of candidates) {
    if (isSameCommand(command, own) || !(await doTheSame(call, own, start))) continue;
    const toOwn = (text: string): string => text.replace(call, () => own.name);
    const script = replaceCommands(step.script, [command], ({ text }) => toOwn(text));
    const respelled = { ...withScript(step, script), name: toOwn(step.name) };
    return (await doTheSame(call, own, tree)) ? [respelled] : [respelled, toWrittenStep(step, command)];
  }
  return [step];
}

/** Returns the command with the redundant arguments of `own`, if it then runs the same tests as `own`. */
function withOwnArguments(command: ScriptCommand, own: TestSuite, start: Tree): string | undefined {
  const { redundantArguments = [] } = own;
  // In `--cov tests`, the folder is the value of an option.
  const isValue = (word: string, previous = ''): boolean =>
    !word.startsWith('-') && /^-(?![vq]+$)[^=]*$/.test(previous);
  const words = [
    ...command.words.filter((word, at) => !redundantArguments.includes(word) || isValue(word, command.words[at - 1])),
    ...own.name.split(' ').filter((word) => redundantArguments.includes(word)),
  ];
  const respelled = { ...command, words };
  if (own.folder !== command.folder || words.includes('--') || coversCommand(command, own)) return undefined;
  const runsOwn = coversCommand(respelled, own) || addsOnlyReportsTo(own, respelled, start.subtree(own.folder));
  return runsOwn && words.join() !== command.words.join() ? words.join(' ') : undefined;
}

/** Returns null unless the step's one test command differs from one of `before` in a redundant argument. */
function respellArguments(step: CiStep, before: readonly TestSuite[], after: readonly TestSuite[], start: Tree) {
  const [command, ...otherTests] = step.commands.filter((one) => findRole(one) === 'test');
  const call = command && findPlainCall(command);
  if (command === undefined || call === undefined || otherTests.length > 0 || step.leftOut) return null;
  const [line, lineOfChange] = [before, after].map((suites) =>
    suites.map((own) => withOwnArguments(command, own, start)).find(Boolean),
  );
  if (line === undefined) return null;
  const toOwn = (text: string): string => text.replace(call, () => line);
  const script = replaceCommands(step.script, [command], ({ text }) => toOwn(text));
  const respelled = { ...withScript(step, script), name: toOwn(step.name) };
  return line === lineOfChange ? [respelled] : [respelled, toWrittenStep(step, command)];
}

/** Returns null unless the step's one test command is a Make target that only runs one of `suites`. */
async function inlineRecipe(step: CiStep, job: CiJob, suites: readonly TestSuite[], { start, tree }: Commits) {
  const [command, ...otherTests] = step.commands.filter((one) => findRole(one) === 'test');
  if (command?.words[0] !== 'make' || otherTests.length > 0 || step.leftOut) return null;
  const candidates = suites.filter(({ folder }) => folder === command.folder);
  if (candidates.some((own) => isSameCommand(command, own))) return null;
  const folder = start.subtree(command.folder);
  const makefile = await readMakefile(folder);
  const recipe = findSoleRecipe(command, makefile, Object.keys({ ...job.env, ...step.env }));
  const runsOwn = (one: ScriptCommand) =>
    candidates.some((own) => coversCommand(one, own) || addsOnlyReportsTo(own, one, folder));
  if (recipe === undefined || !runsOwn(recipe)) return null;
  const script = replaceCommands(step.script, [command], () => recipe.text);
  const inlined = { ...withScript(step, script), name: step.name.replace(command.text, () => recipe.text) };
  // An edit anywhere in the Makefile can break the target.
  const isEdited = makefile !== (await readMakefile(tree.subtree(command.folder)));
  return isEdited ? [inlined, toWrittenStep(step, command)] : [inlined];
}

const withScript = (step: CiStep, script: string): CiStep => ({
  ...step,
  script,
  commands: listCommands(script, step.folder),
});

/** The change has edited a script or a setting, so that the two commands may now differ. Both must pass. */
function toWrittenStep(step: CiStep, command: ScriptCommand): CiStep {
  const done = step.commands.filter(
    (one) => one !== command && !/^(?:cd|set|export|source|\.)$/.test(one.words[0] ?? ''),
  );
  return { ...withScript(step, withoutCommands(step.script, done)), id: `${step.id} as written`, key: null };
}

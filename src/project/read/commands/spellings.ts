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
import type { CiJob, CiStep } from '../workflows/workflow.ts';
import { coversCommand, findRole, isSameCommand } from './commands.ts';
import { type Commits, compareCommands } from './compare-commands.ts';
import { expandCommand } from './expand-command.ts';
import { isLinter, isNeutral } from './linters.ts';

/** The projects of the base commit, and those of the change. */
type Projects = Readonly<Record<'before' | 'after', readonly Project[]>>;

/** The repository's checks file runs as it is written. */
export async function withOwnSpellings(jobs: readonly CiJob[], projects: Projects, commits: Commits) {
  const suites = projects.before.flatMap(({ ecosystem, suites }) => (ecosystem === javascript ? suites : []));
  const toJob = async (job: CiJob): Promise<CiJob> => {
    const steps = (await Promise.all(job.steps.map((step) => withOwnSpelling(step, job, projects, commits)))).flat();
    return { ...job, steps: await Promise.all(steps.map((step) => withKnownRoles(step, suites, commits.start))) };
  };
  return Promise.all(jobs.map((job) => (job.id.startsWith(checksFile) ? job : toJob(job))));
}

/** Returns undefined if the scripts do not tell, so that their names must. */
async function findKnownRole({ text, folder }: ScriptCommand, suites: readonly TestSuite[], start: Tree) {
  for (const own of suites.filter((one) => one.folder === folder)) {
    const { type } = await compareCommands(text, own, start, { start, envNames: [] });
    if (type === 'same' || type === 'contains') return 'test' as const;
  }
  const programs = await expandCommand(start, { name: text, folder }, { start, envNames: [] });
  const isScript = programs.every((one) => one.text !== text);
  const onlyLints = programs.some(isLinter) && programs.every((one) => isLinter(one) || isNeutral(one));
  return isScript && onlyLints ? ('lint' as const) : undefined;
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

async function withOwnSpelling(step: CiStep, job: CiJob, { before, after }: Projects, { start, tree }: Commits) {
  const [command, ...otherTests] = step.commands.filter((one) => findRole(one) === 'test');
  const call = command && findPlainCall(command);
  if (command === undefined || call === undefined || otherTests.length > 0 || step.leftOut) return [step];
  // Only as a whole step does the own command get the option that ends its runner.
  const isWholeStep = step.commands.length === 1 && step.conditions.length === 0 && !step.script.includes('$');
  const candidates = before
    .filter(({ ecosystem }) => ecosystem !== make && (ecosystem !== javascript || runsAsCi(step, job)))
    .flatMap(({ suites }) => suites)
    .filter(({ folder, promptLine }) => folder === command.folder && (isWholeStep || !promptLine));
  if (candidates.some((own) => isSameCommand(command, own))) return [step];
  const assignedNames = command.assignments.map((text) => text.replace(/=.*/s, ''));
  const certainty = { start, envNames: [...Object.keys({ ...job.env, ...step.env }), ...assignedNames] };
  for (const own of candidates) {
    const { type, spelling } = await compareCommands(call, own, start, certainty);
    if (spelling === undefined || (type !== 'same' && coversCommand(command, own))) continue;
    const toOwn = (text: string): string => text.replace(call, () => spelling);
    const script = replaceCommands(step.script, [command], ({ text }) => toOwn(text));
    const respelled = { ...withScript(step, script), name: toOwn(step.name) };
    const changed = after
      .flatMap(({ suites }) => suites)
      .find((one) => one.folder === own.folder && one.name === own.name);
    const isStillSame = changed && (await compareCommands(call, changed, tree, certainty)).spelling === spelling;
    return isStillSame ? [respelled] : [respelled, toWrittenStep(step, command)];
  }
  return [step];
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

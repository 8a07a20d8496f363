/** Finds the step of CI that is a project's own test command and more. `plan/stand-ins.ts` decides on it. */
import { posix } from 'node:path';
import type { TestSuite } from '../../ecosystems/ecosystem.ts';
import { readPackage } from '../../ecosystems/node/package.ts';
import { listCommands, type ScriptCommand } from '../../ecosystems/script.ts';
import type { Tree } from '../../ecosystems/tree.ts';
import { type StandIn, stepIdsOf } from '../pipeline.ts';
import type { RoledJob } from './ci-jobs.ts';
import { findRole, normalizeCommand } from './commands/commands.ts';
import { findWholeRun } from './commands/script-programs.ts';
import { commandIdOf, type OwnCommand } from './own-commands.ts';
import { describeRun, failsWithCommand, type Strategies, toSubject } from './strategies.ts';
import { findDifferences, findTestStep, listTestSteps, type TestStep } from './test-job.ts';

type Words = readonly string[];

interface Commits {
  readonly start: Tree;
  readonly tree: Tree;
}

/**
 * Options that only report or measure. Any other argument may change what passes, as a path, a time limit or the number of
 * workers does. Equal counts on the base commit would not show that.
 */
const harmlessFlagPatterns = [
  /^-(?:v+|q+|r[aAfEsxXpPN]+|json|cover)$/,
  /^--(?:verbose|quiet|silent|showlocals|no-header|(?:no-)?colou?rs?(?:=\w+)?)$/,
  /^--(?:(?:experimental-test-)?coverage|collectCoverage|cov-(?:branch|append))$/,
  // `CI=true` has the same effect on the own command.
  /^--(?:ci|run|watch(?:All)?=false)$/,
];
/** The same for options that take a value. */
const harmlessOptionPatterns = [
  /^--?(?:cov|cov-[\w-]+|cover[\w.-]+|test-coverage-\w+)(?:=|$)/,
  /^--(?:(?:test-)?reporters?(?:-\w+)?|outputFile[\w.]*|junit[\w-]*|html|format|durations|tb|verbosity)(?:=|$)/,
];

/** What measures the coverage of the command after it, or only finds its program. */
const wrapperPattern =
  /^(?:npx|(?:nyc|c8|coverage run)(?: (?:(?:-[rxno]|--(?:reporter|exclude|include|source|omit|lines|branches|functions|statements))[ =]\S+|-[pam]|--(?:all|100|branch|check-coverage|parallel-mode|silent)))*) /;

/** Bounds the work for scripts that call each other in a cycle. */
const maxDepth = 5;

function withoutWrappers(words: Words): Words {
  const [wrapper] = wrapperPattern.exec(words.join(' ')) ?? [];
  const length = wrapper?.trim().split(' ').length ?? 0;
  const isWrapped = length > 0 && words.slice(0, length).every((word) => !word.includes(' '));
  return isWrapped ? withoutWrappers(words.slice(length)) : words;
}

/** Returns the commands that run, with package scripts resolved. A script that is more than `a && b` stays one word. */
function resolve(written: Words, scripts: Readonly<Record<string, string>>, depth = 0): readonly Words[] {
  const words = withoutWrappers(written);
  const [program = '', ...rest] = words;
  if (!/^(?:p?npm|yarn|bun(?= run))\b/.test(words.join(' ')) || depth > maxDepth) return [words];
  const [name = '', ...args] = rest[0] === 'run' || rest[0] === 'exec' ? rest.slice(1) : rest;
  if (rest[0] === 'exec' || !Object.hasOwn(scripts, name)) return [program === 'npm' ? words : [name, ...args]];
  const resolveScript = (script = '', added: Words = []): readonly Words[] => {
    if (/[;|&$`<>()!\n]/.test(script.replaceAll('&&', ''))) return [[script, ...added]];
    return listCommands(script, '').flatMap(({ assignments, words: own }, index, all) =>
      resolve(index === all.length - 1 ? [...own, ...added] : own, scripts, depth + 1).map((one) => [
        ...assignments,
        ...one,
      ]),
    );
  };
  return [
    ...resolveScript(scripts[`pre${name}`]),
    ...resolveScript(scripts[name], args[0] === '--' ? args.slice(1) : args),
    ...resolveScript(scripts[`post${name}`]),
  ];
}

/** Whether `longer` has all words of `own`, and otherwise only harmless options. */
function addsOnlyReports(own: Words, longer: Words, folder: Tree): boolean {
  let matchedCount = 0;
  let takesValue = false;
  for (const [index, word] of longer.entries()) {
    const isValue: boolean = takesValue && !word.startsWith('-');
    const path = posix.join(word, '.');
    takesValue = false;
    if (word === own[matchedCount]) matchedCount += 1;
    else if (matchedCount === 0) return false;
    else if (harmlessFlagPatterns.some((pattern) => pattern.test(word))) continue;
    else if (harmlessOptionPatterns.some((pattern) => pattern.test(word))) takesValue = !word.includes('=');
    // This value names the sources. After any other option, a path may select the tests.
    else if (isValue && longer[index - 1] === '--cov') continue;
    else if (folder.has(path) || folder.subtree(path).paths.length > 0) return false;
    // With `CI=true`, Vitest runs once anyway.
    else if (!isValue && !(word === 'run' && own[matchedCount - 1] === 'vitest')) return false;
  }
  return matchedCount === own.length;
}

const toWords = (line: string): Words => withoutWrappers(normalizeCommand(line).split(' '));

export const addsOnlyReportsTo = ({ name }: TestSuite, { words }: ScriptCommand, folder: Tree): boolean =>
  addsOnlyReports(toWords(name), toWords(words.join(' ')), folder);

async function runsOwnCommand({ command }: TestStep, own: OwnCommand, { start, tree }: Commits) {
  const resolveBoth = async (root: Tree) => {
    const { scripts } = (await readPackage(root.subtree(command.folder))).manifest;
    return [own.command.promptLine ?? own.command.name, command.words.join(' ')].map((line) =>
      resolve(normalizeCommand(line).split(' '), scripts),
    );
  };
  const [before, after] = [await resolveBoth(start), await resolveBoth(tree)];
  const [ofOwn = [], ofCi = []] = after;
  // The counts of the base commit say nothing about an edited script.
  if (ofOwn.length !== ofCi.length || JSON.stringify(before) !== JSON.stringify(after)) return false;
  return ofOwn.every((words, index) => addsOnlyReports(words, ofCi[index] ?? [], tree.subtree(command.folder)));
}

/** Whether the step's result and count are those of its one test command. */
function isDecidedByCommand(testStep: TestStep): boolean {
  const { step, command } = testStep;
  const stopsAtFailure = step.shell.some((word) => /^-e/.test(word)) && !step.script.includes('&');
  return (
    failsWithCommand(testStep) &&
    !/[$`]/.test(command.text) &&
    (step.script.trim().endsWith(command.text) || stopsAtFailure) &&
    step.commands.every((one) => one === command || ['shell', 'install', 'lint'].includes(findRole(one)))
  );
}

async function findStandIn(own: OwnCommand, jobs: readonly RoledJob[], commits: Commits): Promise<StandIn | undefined> {
  const testSteps = listTestSteps(jobs, toSubject(own));
  const chosen = findTestStep(jobs, toSubject(own));
  for (const one of testSteps.filter(isDecidedByCommand)) {
    const { job, step, command } = one;
    const { names, steps } = findDifferences(one, testSteps);
    const hasSameEnvironment = chosen && describeRun(one) === describeRun(chosen) && names.length + steps.length === 0;
    if (!hasSameEnvironment || command.folder !== own.command.folder) continue;
    const run = { jobId: job.id, stepIds: [step.id], obstacle: null };
    const whole = command.knownRole === 'test' ? await findWholeRun(command, own.command, commits.tree) : null;
    const isBuilt =
      own.command.build === undefined || whole?.builds || job.steps.some(({ seemsToBuild }) => seemsToBuild);
    if (!isBuilt) continue;
    if (whole !== null) return whole.prepares ? run : { ...run, isSure: true };
    if (await runsOwnCommand(one, own, commits)) return run;
  }
  return undefined;
}

export async function addStandIns(
  strategies: Strategies,
  tests: readonly OwnCommand[],
  jobs: readonly RoledJob[],
  commits: Commits,
) {
  const runnableIds = new Set(strategies.jobs.flatMap(({ steps }) => steps.map(({ id }) => id)));
  const testsById = new Map(tests.map((one) => [commandIdOf(one.command), one]));
  const suites = strategies.suites.map(async (suite) => {
    const own = stepIdsOf(suite.primaryStrategy)
      .map((id) => testsById.get(id))
      .find(Boolean);
    const standIn = own && (await findStandIn(own, jobs, commits));
    const canRun = standIn?.stepIds.every(
      (id) => runnableIds.has(id) && stepIdsOf(suite.fallbackStrategy).includes(id),
    );
    return standIn && canRun ? { ...suite, standIn } : suite;
  });
  return { ...strategies, suites: await Promise.all(suites) };
}

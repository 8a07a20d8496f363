/** Takes the installs of Playwright's browsers out of CI's jobs, because the setup does them, and marks the browser tests. */

import { listCommands, replaceCommands, type ScriptCommand } from '../../../ecosystems/script.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { browsersPathVariable } from '../../browser-kinds.ts';
import type { BrowserRequest, Variables } from '../../pipeline.ts';
import { findRole } from '../commands/commands.ts';
import { expandCommand } from '../commands/expand-command.ts';
import type { Project } from '../projects.ts';
import type { CiJob, CiStep } from '../workflows/workflow.ts';
import { listInstalls, playwrightPattern, withoutInstalls, withoutRootInstalls } from './installs.ts';
import { findBrowserRequests } from './requests.ts';

const testPattern = new RegExp(`^${playwrightPattern} test(?= |$)`);

/** Returns the arguments of `playwright test`, or undefined for any other command. */
export function readTestArguments({ words }: ScriptCommand): string | undefined {
  const line = words.join(' ');
  return testPattern.test(line) ? line.replace(testPattern, '') : undefined;
}

const expand = (root: Tree, { text, folder }: Pick<ScriptCommand, 'text' | 'folder'>) =>
  expandCommand(root, { name: text, folder });

/** Returns the browsers that the projects need, and the jobs without what the setup does for those. */
export async function readBrowsers(
  jobs: readonly CiJob[],
  projects: readonly Project[],
  root: Tree,
): Promise<{ readonly browsers: readonly BrowserRequest[]; readonly jobs: readonly CiJob[] }> {
  const steps = jobs.flatMap((job) => job.steps);
  const written = steps.flatMap(({ script }) => listInstalls(script));
  if ((await findBrowserRequests(projects, written)).length === 0) {
    const toSteps = (job: CiJob) => job.steps.flatMap((step) => withScript(step, withoutRootInstalls(step.script)));
    return { browsers: [], jobs: written.length === 0 ? jobs : jobs.map((job) => ({ ...job, steps: toSteps(job) })) };
  }
  const expansions: Expansions = new Map();
  for (const command of steps.flatMap(({ commands }) => commands)) expansions.set(command, await expand(root, command));
  const installsOf = (step: CiStep) => [
    ...listInstalls(step.script),
    ...step.commands.flatMap((one) => expansions.get(one) ?? []).flatMap(({ text }) => listInstalls(text)),
  ];
  const ownTests = await listOwnTests(projects, root);
  const adaptJob = (job: CiJob): CiJob => {
    const hasInstall = job.steps.some((step) => installsOf(step).length > 0);
    const toSteps = (step: CiStep) => adaptStep(step, { expansions, ownTests, hasInstall });
    return { ...job, env: withoutBrowsersPath(job.env), steps: job.steps.flatMap(toSteps) };
  };
  return { browsers: await findBrowserRequests(projects, steps.flatMap(installsOf)), jobs: jobs.map(adaptJob) };
}

/** What each command runs, through package scripts and Make targets. */
type Expansions = Map<ScriptCommand, readonly ScriptCommand[]>;

/** By `keyOf`, the names of the projects' test commands that are nothing but `playwright test`. */
type OwnTests = ReadonlyMap<string, string>;

/** Equal for commands that run the same tests. Null unless the command is a plain `playwright test`. */
function keyOf(command: ScriptCommand): string | null {
  const options = readTestArguments(command);
  const isPlain =
    command.text === command.words.join(' ') && !/ (?:--filter|-F|-w|--workspace|-C)\b/.test(command.text);
  return options !== undefined && isPlain ? `${command.folder} ${options}` : null;
}

async function listOwnTests(projects: readonly Project[], root: Tree): Promise<OwnTests> {
  const names = new Map<string, string>();
  for (const { name, folder } of projects.flatMap(({ suites }) => suites)) {
    const [only, ...others] = await expand(root, { text: name, folder });
    const key = only?.folder === folder && others.length === 0 ? keyOf(only) : null;
    if (key !== null && !names.has(key)) names.set(key, name);
  }
  return names;
}

interface JobFacts {
  readonly expansions: Expansions;
  readonly ownTests: OwnTests;
  /** Whether the job installs a browser. */
  readonly hasInstall: boolean;
}

function adaptStep(step: CiStep, { expansions, ownTests, hasInstall }: JobFacts): readonly CiStep[] {
  const partsOf = (command: ScriptCommand) => expansions.get(command) ?? [];
  const isPlaywright = (part: ScriptCommand): boolean => readTestArguments(part) !== undefined;
  // A script such as `jest && playwright test` is an ordinary test command.
  const isBrowserTest = (command: ScriptCommand): boolean =>
    (partsOf(command).some(isPlaywright) &&
      partsOf(command).every((one) => isPlaywright(one) || findRole(one) !== 'test')) ||
    (hasInstall && findRole(command) === 'test' && command.text.includes('e2e'));
  // As the project's own command, the same tests do not run a second time.
  const toOwnText = (command: ScriptCommand): string => {
    const [only, ...others] = partsOf(command);
    const isSame = only?.folder === command.folder && others.length === 0 && command.text === command.words.join(' ');
    return (isSame && ownTests.get(keyOf(only) ?? '')) || command.text;
  };
  // Such as `npm run install-browsers`.
  const onlyInstalls = (command: ScriptCommand): boolean =>
    partsOf(command).length > 0 && partsOf(command).every(({ text }) => withoutInstalls(text) === ':');
  const script = withoutInstalls(
    replaceCommands(step.script, step.commands, (command) => (onlyInstalls(command) ? ':' : toOwnText(command))),
  );
  const browserTests = step.commands.filter(isBrowserTest).map(toOwnText);
  const usesBrowser =
    step.commands.flatMap(partsOf).some(isPlaywright) ||
    (hasInstall && step.commands.some((one) => findRole(one) === 'test'));
  const marked = { ...step, env: withoutBrowsersPath(step.env), browserTests, usesBrowser };
  // The commands of an action are not those of a script.
  if (step.script === '') return [marked];
  // Under another name, `export` and `GITHUB_ENV` do not lead the tests away from the peer's folder.
  return withScript(marked, script.replaceAll(new RegExp(`\\b${browsersPathVariable}=`, 'g'), 'CI_$&'));
}

/** CI moves the browsers' folder to cache it. */
const withoutBrowsersPath = ({ [browsersPathVariable]: _, ...others }: Variables): Variables => others;

/** Drops a step that has nothing left to do. */
function withScript(step: CiStep, script: string): readonly CiStep[] {
  if (script === step.script) return [step];
  const commands = listCommands(script, step.folder);
  return commands.every((command) => findRole(command) === 'shell') ? [] : [{ ...step, script, commands }];
}

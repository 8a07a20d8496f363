import { join, relative } from 'node:path';
import { quoteIfNeeded } from '../../../base/console-text.ts';
import { clip, inlineCode } from '../../../base/lines.ts';
import { listCommands, withoutCommands, withoutComments } from '../../../ecosystems/script.ts';
import { nameBrowsers } from '../../../project/browser-kinds.ts';
import { laterRunner, type ScriptStep, type Step } from '../../../project/pipeline.ts';
import type { ProvidedBrowsers } from '../../../project/results.ts';
import { inheritsShell } from '../../../project/run/variables.ts';
import type { Project } from '../project.ts';
import { preparingStepsOf } from './agent-steps.ts';
import type { AgentShell } from './environment.ts';

const maxPromptLines = 15;

export interface EnvironmentFacts {
  readonly description: string | null;
  readonly hasServices: boolean;
  /** See `watchStopFile`. */
  readonly stopFile: string | null;
}

/** Most agents start in the shell of the tests, so their commands need no activation. */
export const toShellOfAgent = (shell: AgentShell, agentCommand?: string): AgentShell =>
  shell.activation && inheritsShell(shell.activation.shell, agentCommand) ? { ...shell, activation: null } : shell;

export function listHints(
  project: Project,
  shell: AgentShell,
  { description, hasServices, stopFile }: EnvironmentFacts,
): readonly string[] {
  const { context, checkout } = project;
  const { jobs, checkSteps, otherCheckFiles, testSteps } = project.agentSteps;
  const advice = hasServices
    ? ' The servers are yours alone. The checks get empty ones, so put changes of the schema into a migration.'
    : '';
  const list = (steps: readonly Step[]): string =>
    toShellLines(project, shell, steps)
      .map((one) => `\`${one.replaceAll('\n', '\n  ')}\``)
      .join(', then ');
  const preparing = list(jobs.flatMap((job) => preparingStepsOf(job, testSteps)));
  // The task that writes the checks file is judged by that file alone.
  const keepsChecks = !context.task.body.writesChecks;
  const files =
    keepsChecks &&
    otherCheckFiles
      .slice(0, maxPromptLines)
      .map((path) => inlineCode(path))
      .join(', ');
  const hasCi = keepsChecks && [...checkSteps.filter(({ type }) => type === 'script'), ...otherCheckFiles].length > 0;
  return [
    description && description + advice,
    ...new Set(checkout.browsers.provided.map(describeBrowsers)),
    preparing &&
      `These steps have run here, and run before the checks: ${preparing}. Repeat them after a migration or a merge.${describeRestart(stopFile)}`,
    files && `More steps of the repository's CI run on your commit. They are in ${files}.`,
    hasCi && 'If the repository has a formatter, run it.',
  ].flatMap((note) => note || []);
}

const describeBrowsers = ({ builds, missingBuilds }: ProvidedBrowsers): string =>
  missingBuilds.length > 0
    ? `The download of Playwright's ${nameBrowsers(missingBuilds)} has failed, so the tests that need it cannot run here. Leave them as they are.`
    : `Playwright has ${nameBrowsers(builds)} here. You cannot download another build. If you update Playwright, the checks get the new one.`;

function describeRestart(file: string | null): string {
  if (file === null) return '';
  const stop = `touch ${quoteIfNeeded(file)}; while [ -e ${quoteIfNeeded(file)} ]; do sleep 0.1; done`;
  return ` They have started a server, which keeps the old code. To restart it after a change, run \`${stop}\`, and repeat them.`;
}

/** The commands that must pass. The tests come last. */
export function listCheckCommands(project: Project, shell: AgentShell): readonly string[] {
  const { checkSteps, testSteps } = project.agentSteps;
  return toShellLines(project, shell, [...checkSteps, ...testSteps]);
}

/** Those of the check commands that are known to fail on the base commit. */
export const listRedCommands = (project: Project, shell: AgentShell): readonly string[] =>
  toShellLines(project, shell, project.agentSteps.redSteps);

/** Returns lines that work as typed in the agent's shell. */
function toShellLines(
  { context, checkout }: Project,
  { variables, activation }: AgentShell,
  steps: readonly Step[],
): readonly string[] {
  const { clone, cwd } = context.workspace;
  const toLine = (step: Step): string => {
    const text = step.type === 'script' ? withoutRunnerFiles(step) : (step.command.promptLine ?? step.name);
    const line = clip(text.replaceAll(laterRunner.workspace, checkout.commandsCloneDir), 1_000);
    const path = relative(cwd, join(clone, step.folder));
    const exports = Object.entries(step.env).filter(
      ([name, value]) => variables[name] !== value && !value.includes('${{'),
    );
    const first = [
      ...(activation === null ? [] : [`. ${quoteIfNeeded(activation.file)}`]),
      ...exports.map(([name, value]) => `export ${name}=${quoteIfNeeded(value)}`),
      ...(path === '' ? [] : [`cd ${quoteIfNeeded(path)}`]),
    ];
    if (first.length === 0) return line;
    return line.includes('\n') ? [...first, line].join('\n') : `(${[...first, line].join(' && ')})`;
  };
  const usable = steps.filter((step) => step.type !== 'script' || withoutRunnerFiles(step) !== '');
  return [...new Set(usable.map(toLine))].slice(-maxPromptLines);
}

/** Leaves out lines such as `echo A=1 >> "$GITHUB_ENV"`. The agent's shell has the variable already, and no such file. */
function withoutRunnerFiles({ script, folder }: ScriptStep): string {
  const writers = listCommands(script, folder).filter(
    ({ words, text }) =>
      /^(?:echo|printf)$/.test(words[0] ?? '') && />> *"?\$\{?GITHUB_(?:ENV|PATH|OUTPUT|STEP_SUMMARY)\b/.test(text),
  );
  return withoutComments(withoutCommands(script, writers))
    .replaceAll(/^[ \t]*:[ \t]*(?:\n|$)/gm, '')
    .trim();
}

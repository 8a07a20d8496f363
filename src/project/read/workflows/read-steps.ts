/** Runs the steps of a job as GitHub's runner does: each is evaluated when its turn has come. */
import { posix } from 'node:path';
import { findPublishingCommand, findRole, onlySelectsToolchain, preparingActionPattern } from '../commands.ts';
import { listCommands, toOpaqueCommand, withoutCommands } from '../script.ts';
import { managesServices, readJobServices, readStartedServices } from './containers.ts';
import { formatEvent, listRunnerVariables, withForgeValues, withRunner } from './events.ts';
import {
  resolve,
  resolveAll,
  resolveCondition,
  resolveText,
  toText,
  Unknown,
  unknown,
  type Values,
} from './expression.ts';
import { ciOnly, enter, isTrue, resolveInputs, type Scope, spend, toLocalPath } from './scope.ts';
import { actionSchema, type JobSyntax, type Step } from './syntax.ts';
import type { CiOnlyStep, DeclaredService, RunStep, SetupAction, StepRunner, WorkflowStep } from './workflow.ts';

/** What the steps of one run share. */
interface JobState {
  readonly runner: StepRunner;
  readonly workspaceDir: string;
  readonly checkoutDir: string;
  readonly steps: WorkflowStep[];
  readonly services: DeclaredService[];
  readonly setupActions: SetupAction[];
  /** The variables of the workflow, of the job and of `GITHUB_ENV`. The later one wins. */
  env: Values;
  pathDirs: readonly string[];
  hasPython: boolean;
}

interface StepScope extends Scope {
  readonly job: JobState;
  readonly id: string;
  /** The variables of the step, and of the steps that led to it. They win over the job's. */
  readonly env: Values;
  readonly mayFail: boolean;
  /** Whether the step runs in the background, and no later one waits for its end. */
  readonly isDetached: boolean;
}

/** An entry of the `steps` context, without its `conclusion`. */
type StepOutcome = { readonly outcome: 'success' | 'failure' | 'skipped'; readonly outputs: unknown };
const notRun: StepOutcome = { outcome: 'success', outputs: unknown };

export const isOwnCheckout = (step: Step): boolean =>
  /(?:^|\/)actions\/checkout@/.test(step.uses ?? '') &&
  (step.with.repository === undefined || /\$\{\{ *github\./.test(String(step.with.repository)));

export async function runJob(job: JobSyntax, workflowEnv: Values, outer: Scope, runner: StepRunner) {
  const path = resolveText(job.steps.find(isOwnCheckout)?.with.path, outer.contexts);
  const checkoutPath = path instanceof Unknown ? '.' : posix.join(path, '.');
  const workspaceDir = checkoutPath === '.' ? runner.cloneDir : posix.join(runner.tempDir, 'workspace');
  const runnerContexts = withRunner(outer.contexts, runner, workspaceDir);
  const inherited = resolveTexts(workflowEnv, runnerContexts);
  const env = {
    ...inherited,
    ...resolveTexts({ ...job.container.env, ...job.env }, { ...runnerContexts, env: inherited }),
  };
  const services = readJobServices(job, { ...runnerContexts, env }, fileOf(outer));
  const servicePorts = Object.fromEntries(services.map(({ name, ports }) => [name, { ports, '*': unknown }]));
  const contexts = { ...runnerContexts, job: { status: 'success', services: servicePorts, '*': unknown } };
  const state: JobState = {
    runner,
    workspaceDir,
    checkoutDir: posix.join(workspaceDir, checkoutPath),
    steps: [],
    services: [...services],
    setupActions: [],
    env,
    pathDirs: [],
    hasPython: false,
  };
  const defaults = { ...outer.defaults, ...job.defaults.run };
  await runSteps(job.steps, {
    ...outer,
    contexts,
    defaults,
    job: state,
    id: '',
    env: {},
    mayFail: false,
    isDetached: false,
  });
  return { steps: state.steps, services: state.services, setupActions: state.setupActions };
}

const fileOf = ({ callers }: Scope): string => callers.at(-1) ?? '';

const toTexts = (values: Values): Values =>
  Object.fromEntries(Object.entries(values).map(([name, one]) => [name, one instanceof Unknown ? one : toText(one)]));
const resolveTexts = (values: Values, contexts: Values): Values => toTexts(resolveAll(values, contexts));
const knownTexts = (values: Values): Readonly<Record<string, string>> =>
  Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) => (typeof value === 'string' ? [[key, value]] : [])),
  );

/** A background step that a later one waits for ends by itself, so it simply runs in its turn. */
function isAwaited({ id = '' }: Step, laterSteps: readonly Step[]): boolean {
  const next = laterSteps.find((step) => 'wait-all' in step || (step.wait ?? step.cancel)?.includes(id));
  return next !== undefined && next.cancel === undefined;
}

/** Returns the `steps` context, and whether a step has failed that may not. */
async function runSteps(steps: readonly Step[], outer: StepScope) {
  const outcomes: Record<string, Values> = {};
  let hasFailed = false;
  for (const [index, step] of steps.entries()) {
    if ('wait-all' in step || (step.wait ?? step.cancel) !== undefined) continue;
    // A step that is left to CI may set any variable.
    const others = outer.job.steps.some(({ type }) => type === 'ci-only') && { '*': unknown };
    const toContexts = (env: Values) => ({
      ...outer.contexts,
      steps: outcomes,
      env: { ...others, ...outer.job.env, ...env },
    });
    const env = { ...outer.env, ...resolveTexts(step.env, toContexts(outer.env)) };
    const contexts = toContexts(env);
    spend(outer, 1 + Object.keys(contexts.env).length);
    const mayFail = isTrue(step['continue-on-error'], contexts);
    const id = `${outer.id}${outer.id && '.'}${index}`;
    const isDetached = isTrue(step.background, contexts) && !isAwaited(step, steps.slice(index + 1));
    const result = await runStep(step, { ...outer, contexts, env, id, isDetached, mayFail: outer.mayFail || mayFail });
    const conclusion = result.outcome === 'failure' && mayFail ? 'success' : result.outcome;
    hasFailed ||= conclusion === 'failure';
    if (step.id !== undefined) outcomes[step.id] = { ...result, conclusion };
  }
  return { outcomes, hasFailed };
}

async function runStep(step: Step, scope: StepScope): Promise<StepOutcome> {
  const { job, contexts } = scope;
  // A step runs if its condition is unknown. Most such conditions only save time: a cache was missed, a folder changed.
  const condition = resolveCondition(step.if ?? 'true', contexts);
  if (condition === false) return { outcome: 'skipped', outputs: {} };
  const [action] = step.uses?.replace(/^https:\/\/[^/]+\//, '').split('@') ?? [];
  const script = resolveText(step.run, contexts);
  const title = resolveText(step.name, contexts);
  const [firstLine = ''] = (script instanceof Unknown ? (step.run ?? '') : script).trim().split('\n');
  const name = (title instanceof Unknown ? step.name : title) || (action ?? firstLine);
  const leaveToCi = (left: CiOnlyStep | null): StepOutcome => {
    if (left !== null) job.steps.push(left);
    return notRun;
  };
  if (isOwnCheckout(step))
    return leaveToCi(
      resolveText(step.with.lfs, contexts) === 'true' ? ciOnly('git lfs pull', 'action', 'Git LFS') : null,
    );
  job.hasPython ||= action === 'actions/setup-python';
  if (action !== undefined && preparingActionPattern.test(action)) {
    job.setupActions.push({ action, inputs: knownTexts(resolveTexts(step.with, contexts)), declaredIn: fileOf(scope) });
    return notRun;
  }
  if (condition instanceof Unknown && condition.reason === 'secret')
    return leaveToCi(ciOnly(name, 'secret', condition.subject));
  if (action !== undefined)
    return (await runLocalAction(action, step, scope)) ?? leaveToCi(ciOnly(name, 'action', action));
  if (typeof script === 'string' && onlySelectsToolchain(script)) return notRun;
  const evaluated = evaluateScript(
    name,
    script instanceof Unknown ? script : withoutErrands(splitRakeTasks(script), job),
    step,
    scope,
  );
  if (evaluated.type === 'ci-only') return leaveToCi(evaluated);
  const rest = await takeServices(evaluated, scope);
  if (rest === null) return notRun;
  job.steps.push(rest);
  const result = await job.runner.run(rest);
  if (result === null) return notRun;
  job.env = { ...job.env, ...parseVariables(result.env) };
  job.pathDirs = [...result.path.split(/\r?\n/).filter(Boolean).toReversed(), ...job.pathDirs];
  return { outcome: result.hasPassed ? 'success' : 'failure', outputs: parseVariables(result.output) };
}

/** The rest of a step may work without installing system packages, and without sending its coverage. */
function withoutErrands(script: string, job: JobState): string {
  const commands = /sudo |codecov|overalls/.test(script) ? listCommands(script, '') : [];
  const errands = commands.filter(({ text }) =>
    /^sudo (?:\S+=\S+ )*apt(?:-get)? |^(?:\S+ ){0,2}(?<!mix )(?:codecov|[cg]overalls)(?: |$)/.test(text),
  );
  const last = errands.at(-1)?.text;
  if (last === undefined || errands.length === commands.length) return script;
  job.steps.push(last.startsWith('sudo') ? ciOnly(last, 'sudo', 'sudo') : ciOnly(last, 'publishes', last));
  return withoutCommands(script, errands);
}

/** Rails' own workflow prepares, tests and drives a browser in one command: `bin/rails db:test:prepare test test:system`. */
const splitRakeTasks = (script: string): string =>
  script.replaceAll(
    /^((?:bundle exec |bin\/)?(?:rails|rake)) ((?:db:[\w:]+ )+(?:test|spec)(?: test:\w+)*)$/gm,
    (_, rake, tasks: string) =>
      tasks
        .split(/ (?!db:)/)
        .map((task) => `${rake} ${task}`)
        .join('\n'),
  );

/** Adds the containers that a step starts to the job's services. Returns the rest of the step, if it has one. */
async function takeServices(step: RunStep, scope: StepScope): Promise<RunStep | null> {
  const managing = step.commands.filter((command) => findRole(command) === 'docker' && managesServices(command));
  if (managing.length === 0) return step;
  const { services } = scope.job;
  for (const command of managing) {
    spend(scope, 100);
    for (const service of await readStartedServices(command, step.env, scope.source, fileOf(scope)))
      if (!services.some(({ name }) => name === service.name)) services.push(service);
  }
  const script = withoutCommands(step.script, managing);
  const commands = listCommands(script, step.folder);
  return commands.every((command) => findRole(command) === 'shell') ? null : { ...step, script, commands };
}

/** Parses `NAME=value`, and `NAME<<END` with the lines up to `END`. */
function parseVariables(text: string): Values {
  const variables = new Map<string, string>();
  const lines = text.split(/\r?\n/);
  for (let index = 0; index < lines.length; index += 1) {
    const [, name, sign, rest = ''] = /^(.+?)(=|<<)(.*)$/.exec(lines[index] ?? '') ?? [];
    if (name === undefined) continue;
    const end = sign === '=' ? index : lines.indexOf(rest, index + 1);
    if (end === -1) break;
    variables.set(name, sign === '=' ? rest : lines.slice(index + 1, end).join('\n'));
    index = end;
  }
  return Object.fromEntries(variables);
}

/** Returns null unless the action is in this repository, and consists of steps. */
async function runLocalAction(action: string, step: Step, outer: StepScope): Promise<StepOutcome | null> {
  const { workspaceDir, checkoutDir } = outer.job;
  const localPath = toLocalPath(action);
  if (localPath === null) return null;
  const actionDir = posix.join(action.startsWith('$') ? checkoutDir : workspaceDir, localPath);
  const path = ['action.yml', 'action.yaml']
    .map((name) => posix.relative(checkoutDir, posix.join(actionDir, name)))
    .find((one) => outer.source.files.includes(one));
  if (path === undefined) return null;
  const { content, scope } = await enter(outer, path);
  const { inputs: declared, outputs, runs } = actionSchema.parse(content);
  if (runs.steps === undefined) return null;
  // The inputs of an action are always text, so `false` is not falsy.
  const inputs = toTexts(resolveInputs(declared, step.with, scope.contexts));
  const contexts = { ...withForgeValues(scope.contexts, { action_path: actionDir }), inputs };
  const { outcomes, hasFailed } = await runSteps(runs.steps, { ...outer, ...scope, contexts });
  const values = Object.entries(outputs).map(([name, { value }]) => [
    name,
    resolve(value, { ...contexts, steps: outcomes }),
  ]);
  return { outcome: hasFailed ? 'failure' : 'success', outputs: Object.fromEntries(values) };
}

const shells = new Map([
  ['', 'bash -e {0}'],
  ['bash', 'bash --noprofile --norc -eo pipefail {0}'],
  ['sh', 'sh -e {0}'],
  ['python', 'python {0}'],
]);

function evaluateScript(name: string, script: string | Unknown, step: Step, scope: StepScope): RunStep | CiOnlyStep {
  const { contexts, defaults, job } = scope;
  const code = (script instanceof Unknown ? (step.run ?? '') : script).replace(/(?:^|\s)#.*/g, '');
  const publishing = findPublishingCommand(code);
  if (publishing !== undefined) return ciOnly(name, 'publishes', publishing);
  if (script instanceof Unknown) return ciOnly(name, script.reason, script.subject);
  if (/(?:^|[\s;&|(])sudo\s/.test(code)) return ciOnly(name, 'sudo', 'sudo');
  const shellName = resolveText(step.shell ?? defaults.shell, contexts);
  if (shellName instanceof Unknown) return ciOnly(name, shellName.reason, shellName.subject);
  const shell = shells.get(shellName) ?? shellName;
  if (!shell.includes('{0}')) return ciOnly(name, 'other-system', shell);
  const path = resolveText(step['working-directory'] ?? defaults['working-directory'], contexts);
  if (path instanceof Unknown) return ciOnly(name, path.reason, path.subject);
  const dir = posix.resolve(job.workspaceDir, path);
  const folder = posix.relative(job.checkoutDir, dir);
  const variables = { ...job.env, ...scope.env };
  const commands = /\b(?:ba)?sh\b/.test(shell) ? listCommands(script, folder) : [toOpaqueCommand(script, folder)];
  return {
    type: 'run',
    id: scope.id,
    name,
    script,
    commands,
    // Double quotes keep words together.
    shell: (shell.match(/(?:"[^"]*"|[^\s"])+/g) ?? []).map((word) => word.replaceAll('"', '')),
    dir,
    folder,
    checkoutDir: job.checkoutDir,
    runnerEnv: listRunnerVariables(contexts),
    event: formatEvent(contexts),
    env: knownTexts(variables),
    missingEnv: Object.keys(variables).filter((key) => variables[key] instanceof Unknown),
    pathDirs: job.pathDirs,
    hasPython: job.hasPython || /\bpip3?\b/.test(script),
    mayFail: scope.mayFail,
    // A check ends by itself, and its result counts.
    isBackground: scope.isDetached && !commands.some((command) => ['lint', 'test'].includes(findRole(command))),
    isGate: /\.outcome\b/.test(step.if ?? ''),
  };
}

/** Reads the steps of a job. An expression that needs an earlier step's result stays in its text, for the runner. */

import { posix } from 'node:path';
import { oneLine } from '../../../base/lines.ts';
import { listCommands, toOpaqueCommand, withoutCommands } from '../../../ecosystems/script.ts';
import type { CheckCause } from '../../../protocol/check-causes.ts';
import { checksFile } from '../../../protocol/checks.ts';
import { formatRepository } from '../../../protocol/task/repository.ts';
import { laterRunner, type OtherCheckout, type Service, type Variables } from '../../pipeline.ts';
import { findPublishingCommand, findRole, preparingActionPattern, seemsToBuild } from '../commands/commands.ts';
import { managesServices, readJobServices, readStartedServices } from './containers.ts';
import { withForgeValues, withoutUnknowns, withRunner } from './events.ts';
import {
  later,
  resolve,
  resolveAll,
  resolveCondition,
  resolveText,
  toText,
  Unknown,
  unknown,
  type Values,
} from './expression.ts';
import { withoutHookAction } from './hook-actions.ts';
import { enter, isTrue, resolveInputs, type Scope, spend, toLocalPath } from './scope.ts';
import { actionSchema, type JobSyntax, type Step } from './syntax.ts';
import { type CiStep, ciOnly, type SetupAction } from './workflow.ts';

/** What the steps of one job share. */
interface JobState {
  readonly checkoutPath: string;
  readonly steps: CiStep[];
  readonly services: Service[];
  readonly setupActions: SetupAction[];
  readonly otherCheckouts: OtherCheckout[];
  /** The variables of the workflow and of the job, and those that a step may write to `GITHUB_ENV`. */
  readonly env: Record<string, unknown>;
  hasPython: boolean;
}

interface StepScope extends Scope, Pick<CiStep, 'id' | 'mayFail' | 'conditions' | 'timeoutMs'> {
  readonly job: JobState;
  /** The variables of the step, and of the steps that led to it. They win over the job's. */
  readonly env: Values;
  /** Whether the step runs in the background, and no later one waits for its end. */
  readonly isDetached: boolean;
}

/** Entries of the context `steps`. */
const notRun = { outcome: 'success', conclusion: 'success', outputs: unknown };
const skipped = { outcome: 'skipped', conclusion: 'skipped', outputs: {} };

export const isOwnCheckout = (step: Step): boolean =>
  /(?:^|\/)actions\/checkout@/.test(step.uses ?? '') &&
  (step.with.repository === undefined || /\$\{\{ *github\./.test(String(step.with.repository)));

/** Reads a step that checks out another repository into a folder of the workspace. Returns null for any other step. */
function readOtherCheckout(step: Step, { contexts, source }: Scope): Omit<OtherCheckout, 'ownPath'> | null {
  if (!/(?:^|\/)actions\/checkout@/.test(step.uses ?? '')) return null;
  const [slug, ref, rawPath] = ['repository', 'ref', 'path'].map((name) => resolveText(step.with[name], contexts));
  if (typeof slug !== 'string' || typeof ref !== 'string' || typeof rawPath !== 'string') return null;
  const path = posix.join(rawPath.replace(laterRunner.workspace, '.'), '.');
  const isOther =
    /^[\w-]+\/[\w.-]+$/.test(slug) && slug.toLowerCase() !== formatRepository(source.repository).toLowerCase();
  const isPlain = !/^(?:\.$|\.\.|\/)|\$\{\{/.test(path) && !/^-|\$\{\{/.test(ref);
  return isOther && isPlain ? { slug, ref: ref || null, path } : null;
}

export async function readJob(id: string, job: JobSyntax, workflowEnv: Values, outer: Scope) {
  const ownCheckout = job.steps.find((step) => isOwnCheckout(step) && readOtherCheckout(step, outer) === null);
  const path = resolveText(ownCheckout?.with.path, outer.contexts);
  const checkoutPath = path instanceof Unknown ? '.' : posix.join(path, '.');
  const runnerContexts = withRunner(outer.contexts, laterRunner);
  const inherited = resolveTexts(workflowEnv, runnerContexts);
  const env = {
    ...inherited,
    ...resolveTexts({ ...job.container.env, ...job.env }, { ...runnerContexts, env: inherited }),
  };
  const services = [...readJobServices(job, { ...runnerContexts, env }, fileOf(outer))];
  const servicePorts = Object.fromEntries(services.map(({ name, ports }) => [name, { ports, '*': unknown }]));
  const state: JobState = {
    checkoutPath,
    steps: [],
    services,
    setupActions: [],
    otherCheckouts: [],
    env: { ...env },
    hasPython: false,
  };
  await readSteps(job.steps, {
    ...outer,
    contexts: { ...runnerContexts, job: { status: 'success', services: servicePorts, '*': unknown } },
    defaults: { ...outer.defaults, ...job.defaults.run },
    job: state,
    id: `${id} `,
    env: {},
    mayFail: false,
    timeoutMs: readTimeoutMs(job, runnerContexts),
    conditions: [],
    isDetached: false,
  });
  const { steps, setupActions, otherCheckouts } = state;
  return {
    steps,
    services,
    setupActions,
    env: knownTexts(env),
    checkoutPath,
    ...(otherCheckouts.length > 0 && { otherCheckouts }),
  };
}

/** In CI, the shorter of a step's limit and its job's ends the step. */
function readTimeoutMs(owner: Step | JobSyntax, contexts: Values, outerMs?: number): number | undefined {
  const minutes = Number(resolveText(owner['timeout-minutes'], contexts));
  return minutes > 0 ? Math.min(minutes * 60_000, outerMs ?? Infinity) : outerMs;
}

const fileOf = ({ callers }: Scope): string => callers.at(-1) ?? '';

const toTexts = (values: Values): Values =>
  Object.fromEntries(Object.entries(values).map(([name, one]) => [name, one instanceof Unknown ? one : toText(one)]));
const resolveTexts = (values: Values, contexts: Values): Values => toTexts(resolveAll(values, contexts));
const knownTexts = (values: Values): Variables =>
  Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) => (typeof value === 'string' ? [[key, value]] : [])),
  );

/** A background step that a later one waits for ends by itself, so it simply runs in its turn. */
function isAwaited({ id = '' }: Step, laterSteps: readonly Step[]): boolean {
  const next = laterSteps.find((step) => 'wait-all' in step || (step.wait ?? step.cancel)?.includes(id));
  return next !== undefined && next.cancel === undefined;
}

/** Returns the context `steps`. */
async function readSteps(steps: readonly Step[], outer: StepScope): Promise<Values> {
  const outcomes: Record<string, unknown> = {};
  for (const [index, step] of steps.entries()) {
    if ('wait-all' in step || (step.wait ?? step.cancel) !== undefined) continue;
    // An earlier step may set any variable.
    const earlier = outer.job.steps;
    const others = earlier.length > 0 && { '*': earlier.some(({ leftOut }) => leftOut) ? unknown : later };
    const toContexts = (env: Values) => ({
      ...outer.contexts,
      steps: outcomes,
      env: { ...others, ...outer.job.env, ...env },
    });
    const env = { ...outer.env, ...resolveTexts(step.env, toContexts(outer.env)) };
    const contexts = toContexts(env);
    spend(outer, 1 + Object.keys(contexts.env).length);
    const outcome = await readStep(withoutHookAction(step), {
      ...outer,
      contexts,
      env,
      id: `${outer.id}${index}`,
      isDetached: isTrue(step.background, contexts) && !isAwaited(step, steps.slice(index + 1)),
      mayFail: outer.mayFail || isTrue(step['continue-on-error'], contexts),
      timeoutMs: readTimeoutMs(step, contexts, outer.timeoutMs),
    });
    if (step.id !== undefined) outcomes[step.id] = outcome;
  }
  return outcomes;
}

async function readStep(step: Step, outer: StepScope): Promise<unknown> {
  const { job, contexts } = outer;
  // A step runs if its condition is unknown. Most such conditions only save time: a cache was missed, a folder changed.
  const condition = resolveCondition(step.if ?? 'true', contexts);
  if (condition === false) return skipped;
  const scope = typeof condition === 'string' ? { ...outer, conditions: [...outer.conditions, condition] } : outer;
  const [action] = step.uses?.replace(/^https:\/\/[^/]+\//, '').split('@') ?? [];
  const title = resolveText(step.name, contexts);
  const name = title instanceof Unknown ? (step.name ?? '') : title;
  const isCheckout = readCheckout(step, scope);
  if (isCheckout) return notRun;
  job.hasPython ||= action === 'actions/setup-python';
  if (action !== undefined && preparingActionPattern.test(action)) {
    job.setupActions.push({ action, inputs: knownTexts(resolveTexts(step.with, contexts)), declaredIn: fileOf(scope) });
    return notRun;
  }
  const secret = condition instanceof Unknown && condition.reason === 'secret' ? toCause(condition) : null;
  return action === undefined ? addScript(name, step, secret, scope) : addAction(name, action, step, secret, scope);
}

/** Returns whether the step checks out a repository that the mesh provides: the task's own, or one of `--with`. */
function readCheckout(step: Step, scope: StepScope): boolean {
  const { job, contexts, source } = scope;
  const other = readOtherCheckout(step, scope);
  if (other !== null) {
    job.otherCheckouts.push({ ...other, ownPath: job.checkoutPath });
    if (source.otherSlugs?.some((slug) => slug.toLowerCase() === other.slug.toLowerCase())) return true;
  }
  if (!isOwnCheckout(step)) return false;
  if (resolveText(step.with.lfs, contexts) === 'true') job.steps.push(ciOnly('git lfs pull', 'action', 'Git LFS'));
  return true;
}

/** Adds the steps of a local action. Any other action is left to CI. `secret` is set if the step's condition needs one. */
async function addAction(
  name: string,
  action: string,
  step: Step,
  secret: CheckCause | null,
  scope: StepScope,
): Promise<Values> {
  const outcome = secret === null ? await readLocalAction(action, step, scope) : null;
  if (outcome !== null) return outcome;
  // An action may wrap the tests, as one that retries them does.
  const commands = listCommands(String(step.with.command ?? step.with.run ?? ''), '');
  scope.job.steps.push({ ...ciOnly(name || action, secret?.code ?? 'action', secret?.subject ?? action), commands });
  return notRun;
}

/** Adds a `run` step, without the commands that only start services. */
async function addScript(name: string, step: Step, secret: CheckCause | null, scope: StepScope): Promise<unknown> {
  const { job } = scope;
  const read = { ...readScript(name, step, scope), ...(secret !== null && { leftOut: secret }) };
  const rest = read.leftOut ? read : await takeServices(read, scope);
  if (rest === null) return notRun;
  job.steps.push(rest);
  if (rest.leftOut !== null) return notRun;
  if (rest.script.includes('GITHUB_ENV'))
    for (const [, variable = ''] of rest.script.matchAll(/\b(\w+)(?:=|<<)/g)) job.env[variable] = later;
  return later;
}

/** Adds the containers that a step starts to the job's services. Returns the rest of the step, if it has one. */
async function takeServices(step: CiStep, scope: StepScope): Promise<CiStep | null> {
  const docker = step.commands.filter((command) => findRole(command) === 'docker');
  if (docker.length === 0) return step;
  const { services, env } = scope.job;
  const variables = { ...knownTexts(env), ...step.env };
  for (const command of docker) {
    spend(scope, 100);
    for (const service of await readStartedServices(command, variables, scope.source, fileOf(scope)))
      if (!services.some(({ name }) => name === service.name)) services.push(service);
  }
  if (!docker.every(managesServices)) return { ...step, leftOut: { code: 'missing-program', subject: 'docker' } };
  const script = withoutCommands(step.script, docker);
  const commands = listCommands(script, step.folder);
  return commands.every((command) => findRole(command) === 'shell') ? null : { ...step, script, commands };
}

/** Returns null unless the action is in this repository, and consists of steps. */
async function readLocalAction(action: string, step: Step, outer: StepScope): Promise<Values | null> {
  const { checkoutPath } = outer.job;
  const localPath = toLocalPath(action);
  if (localPath === null) return null;
  const actionDir = posix.join(action.startsWith('$') ? checkoutPath : '.', localPath);
  const path = ['action.yml', 'action.yaml']
    .map((name) => posix.relative(posix.join('/', checkoutPath), posix.join('/', actionDir, name)))
    .find((one) => outer.source.files.includes(one));
  if (path === undefined) return null;
  const { content, scope } = await enter(outer, path);
  const { inputs: declared, outputs, runs } = actionSchema.parse(content);
  if (runs.steps === undefined) return null;
  // The inputs of an action are always text, so `false` is not falsy.
  const inputs = toTexts(resolveInputs(declared, step.with, scope.contexts));
  const actionPath = `${laterRunner.workspace}/${actionDir}`;
  const contexts = { ...withForgeValues(scope.contexts, { action_path: actionPath }), inputs };
  const steps = await readSteps(runs.steps, { ...outer, ...scope, contexts, id: `${outer.id}.` });
  const values = Object.entries(outputs).map(([name, { value }]) => [name, resolve(value, { ...contexts, steps })]);
  return { ...notRun, outputs: Object.fromEntries(values) };
}

const shells = new Map([
  ['', 'bash -e {0}'],
  ['bash', 'bash --noprofile --norc -eo pipefail {0}'],
  ['sh', 'sh -e {0}'],
  ['python', 'python {0}'],
]);

const toCause = ({ reason, subject }: Unknown): CheckCause => ({
  code: reason === 'secret' ? 'secret' : 'expression',
  subject,
});

/** A step that only CI can run is still read, because its words tell what its job is for. */
function readScript(title: string, step: Step, scope: StepScope): CiStep {
  const { contexts, defaults, job, conditions } = scope;
  const templates = [
    step.run,
    step.shell ?? defaults.shell,
    step['working-directory'] ?? defaults['working-directory'],
  ];
  const texts = templates.map((template) => resolveText(template, contexts));
  const [script = '', shellName = '', dir = ''] = texts.map((text, index) =>
    text instanceof Unknown ? (templates[index] ?? '') : text,
  );
  const shell = shells.get(shellName) ?? shellName;
  const code = script.replace(/(?:^|\s)#.*/g, '');
  const publishing = scope.callers[0] === checksFile ? undefined : findPublishingCommand(code);
  const causes: readonly (CheckCause | false)[] = [
    publishing !== undefined && { code: 'publishes', subject: publishing },
    ...texts.map((text) => text instanceof Unknown && toCause(text)),
    /(?:^|[\s;&|(])sudo\s/.test(code) && { code: 'sudo', subject: 'sudo' },
    !shell.includes('{0}') && { code: 'other-system', subject: shell },
  ];
  const inWorkspace = posix.resolve('/workspace', dir.replace(laterRunner.workspace, '.'));
  const folder = posix.relative(posix.join('/workspace', job.checkoutPath), inWorkspace);
  const commands = /\b(?:ba)?sh\b/.test(shell) ? listCommands(script, folder) : [toOpaqueCommand(script, folder)];
  const variables = Object.entries({ ...job.env, ...scope.env });
  const env = knownTexts(scope.env);
  const mentions = [script, dir, ...conditions, ...Object.values(env)].join();
  const usedContexts = ['github', 'runner', ...['matrix', 'inputs'].filter((name) => mentions.includes(`${name}.`))];
  const [firstLine = '', ...otherLines] = script.trim().split('\n');
  const findText = (...roles: readonly string[]) => commands.find((one) => roles.includes(findRole(one)))?.text;
  const main = findText('lint', 'test') ?? (/^set -/.test(firstLine) ? findText('other') : undefined) ?? firstLine;
  return {
    type: 'script',
    id: scope.id,
    // A script of one line is its own name.
    name: oneLine(otherLines.length === 0 ? firstLine : title || main, 200),
    title: title || firstLine,
    folder,
    env,
    mayFail: scope.mayFail,
    timeoutMs: scope.timeoutMs,
    script,
    // Double quotes keep words together.
    shell: (shell.match(/(?:"[^"]*"|[^\s"])+/g) ?? []).map((word) => word.replaceAll('"', '')),
    dir,
    key: step.id ?? null,
    conditions,
    contexts: withoutUnknowns(Object.fromEntries(usedContexts.map((name) => [name, contexts[name]]))),
    hasPython: job.hasPython || /\bpip3?\b/.test(script),
    // A check ends by itself, and its result counts.
    isBackground: scope.isDetached && !commands.some((command) => ['lint', 'test'].includes(findRole(command))),
    isGate: /\.outcome\b/.test(step.if ?? ''),
    usesGit: /(?:^|[\s;&|(`])git\s/.test(code),
    seemsToBuild: seemsToBuild(code),
    commands,
    missingEnv: variables.flatMap(([name, value]) => (value instanceof Unknown && value !== later ? [name] : [])),
    leftOut: causes.find(Boolean) || null,
  };
}

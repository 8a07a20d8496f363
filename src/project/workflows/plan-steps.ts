import { posix } from 'node:path';
import { isMapping, resolveAll, resolveCondition, resolveText, toText, Unknown, type Values } from './expression.ts';
import { actionSchema, readYaml, type Step, type Trigger } from './syntax.ts';
import type { CiOnlyStep, WorkflowSource, WorkflowStep } from './workflow.ts';

/** What a job or a step inherits. */
export interface Scope {
  readonly source: WorkflowSource;
  readonly contexts: Values;
  readonly env: Values;
  readonly defaults: Pick<Step, 'shell' | 'working-directory'>;
  readonly mayFail: boolean;
  /** The local actions and workflows that have been read. */
  readonly contents: Map<string, unknown>;
  /** The files that led here. */
  readonly callers: readonly string[];
  /** Shared by a whole workflow. Ten actions that each call the next one ten times would otherwise never end. */
  readonly budget: { left: number };
}

export const ciOnly = (name: string, reason: CiOnlyStep['reason'], subject: string): CiOnlyStep => ({
  type: 'ci-only',
  name,
  reason,
  subject,
});

export function spend({ budget }: Scope, amount: number): void {
  budget.left -= amount;
  if (budget.left < 0) throw new Error('the workflow is too large');
}

export function withEnv(scope: Scope, variables: Values): Scope {
  const env = { ...scope.env, ...resolveAll(variables, scope.contexts) };
  spend(scope, 1 + Object.keys(env).length);
  const texts = Object.entries(env).map(([name, value]) => [name, value instanceof Unknown ? value : toText(value)]);
  const inherited = scope.contexts.env;
  const context = { ...(isMapping(inherited) && inherited), ...Object.fromEntries(texts) };
  return { ...scope, env, contexts: { ...scope.contexts, env: context } };
}

/** Reads a local action or workflow, and returns the scope inside it. */
export async function enter(scope: Scope, path: string): Promise<{ content: unknown; scope: Scope }> {
  if (scope.callers.includes(path)) throw new Error(`${path} refers to itself`);
  const content = scope.contents.get(path) ?? (await readYaml(scope.source, path));
  scope.contents.set(path, content);
  spend(scope, JSON.stringify(content).length / 100);
  return { content, scope: { ...scope, defaults: {}, callers: [...scope.callers, path] } };
}

export function resolveInputs(declared: Trigger['inputs'], given: Values, contexts: Values): Values {
  const defaults = Object.entries(declared ?? {}).map(([name, input]) => [
    name,
    input.default ?? (input.type === 'boolean' ? false : ''),
  ]);
  return resolveAll({ ...Object.fromEntries(defaults), ...given }, contexts);
}

export const isTrue = (condition: string | undefined, { contexts }: Scope): boolean =>
  condition !== undefined && resolveCondition(condition, contexts) === true;

export async function planSteps(steps: readonly Step[], scope: Scope): Promise<readonly WorkflowStep[]> {
  const planned: WorkflowStep[] = [];
  for (const step of steps) planned.push(...(await planStep(step, withEnv(scope, step.env))));
  return planned;
}

/** Matches actions that only prepare a machine or keep its files, by the names that their authors give them. */
const preparingActionPattern = /\b(?:checkout|setup|cache|upload-artifact|toolchain|install(?:er)?|harden-runner)\b/i;

async function planStep(step: Step, outer: Scope): Promise<readonly WorkflowStep[]> {
  // A step runs if its condition is unknown. Most such conditions only save time: a cache was missed, a folder changed.
  const condition = resolveCondition(step.if ?? 'true', outer.contexts);
  if (condition === false) return [];
  const scope = { ...outer, mayFail: outer.mayFail || isTrue(step['continue-on-error'], outer) };
  const [action] = step.uses?.split('@') ?? [];
  const script = resolveText(step.run, scope.contexts);
  const title = resolveText(step.name, scope.contexts);
  const [firstLine = ''] = (script instanceof Unknown ? (step.run ?? '') : script).trim().split('\n');
  const name = (title instanceof Unknown ? step.name : title) || (action ?? firstLine);
  if (action !== undefined && !action.startsWith('./'))
    return preparingActionPattern.test(action) ? [] : [ciOnly(name, 'action', action)];
  if (condition instanceof Unknown && condition.reason === 'secret') return [ciOnly(name, 'secret', condition.subject)];
  if (action !== undefined) return (await planLocalAction(action, step, scope)) ?? [ciOnly(name, 'action', action)];
  return typeof script === 'string' && onlyPrepares(script) ? [] : [planScript(name, script, step, scope)];
}

/** Many Rust projects call `rustup` where others use a setup action. The PC's own toolchain takes its place. */
const onlyPrepares = (script: string): boolean =>
  script
    .split(/\n|&&|;/)
    .every((command) => /^(?:$|#|rustup (?:default|update|component|self)\b)/.test(command.trim()));

/** Returns null unless the action consists of steps. */
async function planLocalAction(folder: string, step: Step, outer: Scope): Promise<readonly WorkflowStep[] | null> {
  const { files, workspaceDir } = outer.source;
  const path = ['action.yml', 'action.yaml'].map((name) => posix.join(folder, name)).find((one) => files.includes(one));
  if (path === undefined) return null;
  const { content, scope } = await enter(outer, path);
  const { inputs: declared, runs } = actionSchema.parse(content);
  if (runs.steps === undefined) return null;
  // The inputs of an action are always text, so `false` is not falsy.
  const inputs = Object.entries(resolveInputs(declared, step.with, scope.contexts)).map(([name, value]) => [
    name,
    value instanceof Unknown ? value : toText(value),
  ]);
  const actionDir = posix.resolve(workspaceDir, folder);
  const github = { ...(isMapping(scope.contexts.github) && scope.contexts.github), action_path: actionDir };
  const contexts = { ...scope.contexts, github, inputs: Object.fromEntries(inputs) };
  return planSteps(runs.steps, withEnv({ ...scope, contexts }, { GITHUB_ACTION_PATH: actionDir }));
}

const shells = new Map([
  ['', 'bash -e {0}'],
  ['bash', 'bash --noprofile --norc -eo pipefail {0}'],
  ['sh', 'sh -e {0}'],
  ['python', 'python {0}'],
]);

function planScript(name: string, script: string | Unknown, step: Step, scope: Scope): WorkflowStep {
  const { contexts, defaults, source } = scope;
  const commands = (script instanceof Unknown ? (step.run ?? '') : script).replace(/(?:^|\s)#.*/g, '');
  const publishing = findPublishingCommand(commands);
  if (publishing !== undefined) return ciOnly(name, 'publishes', publishing);
  if (script instanceof Unknown) return ciOnly(name, script.reason, script.subject);
  if (/(?:^|[\s;&|(])sudo\s/.test(commands)) return ciOnly(name, 'sudo', 'sudo');
  const shellName = resolveText(step.shell ?? defaults.shell, contexts);
  if (shellName instanceof Unknown) return ciOnly(name, shellName.reason, shellName.subject);
  const shell = shells.get(shellName) ?? shellName;
  if (!shell.includes('{0}')) return ciOnly(name, 'other-system', shell);
  const dir = resolveText(step['working-directory'] ?? defaults['working-directory'], contexts);
  if (dir instanceof Unknown) return ciOnly(name, dir.reason, dir.subject);
  const folder = posix.relative(source.workspaceDir, posix.resolve(source.workspaceDir, dir));
  if (folder.split('/')[0] === '..') return ciOnly(name, 'other-system', dir);
  const variables = Object.entries(scope.env);
  return {
    type: 'run',
    name,
    script,
    shell: shell.trim().split(/\s+/),
    folder,
    env: Object.fromEntries(
      variables.flatMap(([key, value]) => (value instanceof Unknown ? [] : [[key, toText(value)]])),
    ),
    missingEnv: variables.filter(([, value]) => value instanceof Unknown).map(([key]) => key),
    mayFail: scope.mayFail,
  };
}

/**
 * Tools and scripts name the act: `npm publish`, `./deploy.sh`, `semantic-release`, `docker build --push`. A script can
 * hide it, so the real guard is the sandbox, which has no credentials.
 */
const publishingPatterns = [
  /(?<!tests?[_/])(?:publish|deploy|upload|(?<=[a-z])(?:Publish|Deploy|Upload))(?![a-z]{2})|(?<![\w/]|pre-)push(?![\w/])/,
  /(?<!--|\w|os-|(?:profile|config|mode|target|type|-c)[ =/])release(?:r|:\w+)?(?![\w/=])|goreleaser/,
  /(?:^|[\s(])(?:gh|scp|ssh|codecov|coveralls|goveralls|kubectl)(?:\s|$)|codacy|codecov\.io|(?<!git) apply\b/,
];

const findPublishingCommand = (commands: string): string | undefined =>
  commands
    .replaceAll('\\\n', ' ')
    .split(/[\n;|]|&&/)
    .map((command) => command.trim())
    .filter(
      (command) => !/^echo [^(`]*$|--dry-run|migrate deploy|^cat |\b(?:pip3?|npm|go|cargo) install /.test(command),
    )
    .find((command) => publishingPatterns.some((pattern) => pattern.test(command)));

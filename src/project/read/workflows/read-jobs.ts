import { posix } from 'node:path';
import { clip } from '../../../base/lines.ts';
import { anyCiWord } from '../../../ecosystems/table.ts';
import type { CheckCause } from '../../../protocol/check-causes.ts';
import { checksFile, isMisnamedChecksFile } from '../../../protocol/checks.ts';
import { preparingActionPattern } from '../commands/commands.ts';
import { findMistake } from './checks-file.ts';
import { findRuns, withForgeValues } from './events.ts';
import { isMapping, resolve, resolveCondition, type Values } from './expression.ts';
import { describeEntry, expandMatrix } from './matrix.ts';
import { isOwnCheckout, readJob } from './read-steps.ts';
import { createBudget, enter, isTrue, resolveInputs, type Scope, spend, toLocalPath } from './scope.ts';
import { type JobSyntax, readYaml, type Step, triggersSchema, type Workflow, workflowSchema } from './syntax.ts';
import { type CiJob, type CiStep, ciOnly, describeWork, type WorkflowSource } from './workflow.ts';

type Label = Pick<CiJob, 'id' | 'name'>;

const toCiOnlyJob = ({ id, name }: Label, steps: readonly CiStep[]): CiJob => ({
  id,
  name,
  group: name,
  declaredIn: id.replace(/:.*/, ''),
  services: [],
  env: {},
  checkoutPath: '.',
  setupActions: [],
  steps,
});
const leaveToCi = (label: Label, code: CheckCause['code'], subject: string): readonly CiJob[] => [
  toCiOnlyJob(label, [ciOnly('', code, subject)]),
];

/** Returns the jobs of one file. */
export async function readWorkflow(source: WorkflowSource, path: string): Promise<readonly CiJob[]> {
  if (isMisnamedChecksFile(path))
    return leaveToCi({ id: checksFile, name: checksFile }, 'unreadable', `its name: rename ${path}`);
  try {
    const mistake = path === checksFile ? findMistake((await source.readFile(path)) ?? '') : null;
    if (mistake !== null) return leaveToCi({ id: path, name: path }, 'unreadable', mistake);
    const written = await readYaml(source, path);
    const content = path === checksFile && isMapping(written) ? { ...written, on: 'pull_request' } : written;
    const shared = {
      source,
      contents: new Map<string, unknown>(),
      budget: createBudget(),
      defaults: {},
      callers: [path],
    };
    const jobs: CiJob[] = [];
    for (const run of findRuns(triggersSchema.parse(content).on, source)) {
      const workflow = workflowSchema.parse(content);
      const contexts = withForgeValues(run, { workflow: workflow.name ?? path });
      const planned = await planJobs(workflow, `${path}:`, { ...shared, contexts });
      jobs.push(...planned.flatMap((job) => withoutRepeats(job, jobs)));
    }
    return jobs;
  } catch {
    return leaveToCi({ id: path, name: posix.basename(path) }, 'unreadable', path);
  }
}

/** A job that both the pull request and its push start runs once. The steps that only the push has are named. */
function withoutRepeats(job: CiJob, planned: readonly CiJob[]): readonly CiJob[] {
  const names = planned
    .filter(({ group }) => group === job.group)
    .flatMap(({ steps }) => steps.map(({ name }) => name));
  if (!planned.some(({ id }) => id === job.id)) return [job];
  const steps = job.steps
    .filter(({ name }) => !names.includes(name))
    .map(({ name }) => ciOnly(name, 'expression', 'push'));
  return steps.length === 0 ? [] : [toCiOnlyJob({ id: `${job.id} (push)`, name: job.group }, steps)];
}

async function planJobs(workflow: Workflow, idPrefix: string, outer: Scope): Promise<readonly CiJob[]> {
  // Forgejo's default shell has `pipefail`.
  const shell = outer.callers[0]?.startsWith('.forgejo/') && { shell: 'bash' };
  const scope = { ...outer, defaults: { ...shell, ...workflow.defaults.run } };
  const isStarted = (job: JobSyntax | null | undefined): boolean => {
    // Ends a cycle of `needs`, too.
    spend(scope, 20);
    if (!job) return job === null;
    if (resolveCondition(job.if ?? 'true', scope.contexts) === false) return false;
    return /\b(?:always|cancelled|failure)\(/.test(job.if ?? '') || job.needs.every((key) => hasStarted(key));
  };
  const started = new Map<string, boolean>();
  const hasStarted = (key: string): boolean => started.getOrInsertComputed(key, () => isStarted(workflow.jobs[key]));
  const jobs: CiJob[] = [];
  for (const [key, job] of Object.entries(workflow.jobs)) {
    const label = { id: idPrefix + key, name: job?.name?.includes('${{') ? key : (job?.name ?? key) };
    if (hasStarted(key)) jobs.push(...(await planJob(job, label, workflow, scope)));
  }
  return jobs;
}

async function planJob(job: JobSyntax | null, label: Label, workflow: Workflow, scope: Scope) {
  if (job === null) return leaveToCi(label, 'unreadable', '');
  const isOnlyJob = Object.keys(workflow.jobs).length === 1;
  const right = findPublishingRight(job, job.permissions ?? (isOnlyJob ? workflow.permissions : undefined));
  // With `id-token`, a job signs in to another service. It may publish there, or only review the pull request.
  if (right !== undefined) return leaveToCi(label, right.startsWith('id-token') ? 'secret' : 'publishes', right);
  // Such a job works on what other jobs have built, or only sums up their results.
  const hasCheckout = scope.callers[0] === checksFile || job.steps.some(isOwnCheckout);
  if (job.needs.length > 0 && job.uses === undefined && !hasCheckout)
    return leaveToCi(label, 'ci-step', job.needs.join(', '));
  return planMatrix(job, label, workflow, scope).catch(() => leaveToCi(label, 'unreadable', ''));
}

function findPublishingRight(
  { environment, steps, uses, services }: JobSyntax,
  permissions: unknown,
): string | undefined {
  // A job with a database tests. Its steps are still judged one by one.
  if (Object.keys(services).length > 0) return undefined;
  if (environment) return 'environment';
  // The jobs of a called workflow are judged one by one.
  if (!isMapping(permissions) || uses !== undefined) return undefined;
  // Jobs that only test also ask for `id-token`, to send their coverage.
  const rights = ['packages', 'pages', ...(steps.some((step) => 'use_oidc' in step.with) ? [] : ['id-token'])];
  return rights.find((right) => permissions[right] === 'write')?.concat(': write');
}

/** A target triple, such as `aarch64-unknown-linux-gnu`. */
const crossTargetPattern = /\b(?!x86_64-unknown-linux-gnu\b)\w+-unknown-[\w-]+/;

/** Such as `node` and `python-version`. */
const versionKeyPattern = new RegExp(`^${anyCiWord('versionKeys')}(?:[-_]?version)?$`, 'i');

/** The keys of a matrix that choose the version of a tool, by their name or as the input of a setup action. */
function findVersionKeys({ steps }: JobSyntax, entries: readonly Values[]): readonly string[] {
  const inputs = steps
    .filter(({ uses = '' }) => preparingActionPattern.test(uses.replace(/@.*/, '')))
    .flatMap((step) => Object.entries(step.with).filter(([name]) => /version$|^toolchain$/.test(name)));
  const used = inputs.flatMap(([, value]) => /^\$\{\{ *matrix\.([\w-]+) *\}\}$/.exec(String(value))?.[1] ?? []);
  return [...new Set(entries.flatMap(Object.keys))].filter((key) => used.includes(key) || versionKeyPattern.test(key));
}

/** What sets an entry apart, besides its versions. A label such as `name: Node.js 20.x` only repeats one of those. */
function describeVariant(matrix: Values, versionKeys: readonly string[]): string {
  const isVersion = (number: string): boolean => versionKeys.some((key) => `${matrix[key]}.`.startsWith(`${number}.`));
  const withoutVersions = (label: string) =>
    label.replaceAll(/\d+(?:\.\d+)*/g, (number) => (isVersion(number) ? '' : number));
  const others = Object.entries(matrix)
    .filter(([key]) => !versionKeys.includes(key))
    .map(([key, value]) => [
      key,
      /^(?:name|label|title)$/.test(key) && typeof value === 'string' ? withoutVersions(value) : value,
    ]);
  return JSON.stringify(others);
}

interface PlannedEntry {
  readonly matrix: Values;
  readonly jobs: readonly CiJob[];
}

/**
 * Of entries that differ only in a tool's version, one runs. If their steps are equal, any of their versions will do.
 * Otherwise, as with `tox -e 3.12`, it is the last release among those with the most steps.
 */
function chooseVersions(entries: readonly PlannedEntry[], versionKeys: readonly string[]): readonly PlannedEntry[] {
  if (new Set(entries.map(({ jobs }) => jobs.map(describeWork).join())).size <= 1) return entries;
  const countSteps = ({ jobs }: PlannedEntry) =>
    jobs.flatMap(({ steps }) => steps.filter((one) => !one.leftOut)).length;
  const isRelease = ({ matrix }: PlannedEntry) =>
    versionKeys.every((key) => /^(?:[\d.x]*|stable)$/.test(String(matrix[key] ?? '')));
  return entries
    .toSorted((a, b) => countSteps(a) - countSteps(b) || Number(isRelease(a)) - Number(isRelease(b)))
    .slice(-1);
}

/** Entries with equal steps are one job, which has the setup actions of them all. */
async function planMatrix(job: JobSyntax, label: Label, workflow: Workflow, outer: Scope): Promise<readonly CiJob[]> {
  const otherSystems = new Set<string>();
  spend(outer, JSON.stringify(job.strategy).length / 2);
  const matrices = expandMatrix(resolve(job.strategy.matrix, outer.contexts));
  const entries: PlannedEntry[] = [];
  for (const matrix of matrices) {
    const scope = { ...outer, contexts: { ...outer.contexts, matrix } };
    const system = describeEntry({ labels: resolve(job['runs-on'], scope.contexts) });
    // A job that may fail cannot turn CI red.
    if (isTrue(job['continue-on-error'], scope.contexts)) continue;
    const target = crossTargetPattern.exec(describeEntry(matrix))?.[0];
    if (/windows|macos/i.test(system) || target !== undefined) otherSystems.add(target ?? system);
    else entries.push({ matrix, jobs: await planEntry(job, label, workflow, scope) });
  }
  const versionKeys = findVersionKeys(job, matrices);
  const variants = Map.groupBy(entries, ({ matrix }) => describeVariant(matrix, versionKeys));
  const kept = new Map<string, { readonly entry: string; readonly job: CiJob }>();
  for (const { matrix, jobs } of [...variants.values()].flatMap((group) => chooseVersions(group, versionKeys))) {
    for (const planned of jobs.filter(({ steps }) => steps.length > 0)) {
      const key = planned.id + describeWork(planned);
      const first = kept.get(key);
      const setupActions = [...(first?.job.setupActions ?? []), ...planned.setupActions];
      kept.set(key, {
        entry: first?.entry ?? describeEntry(matrix),
        job: { ...(first?.job ?? planned), setupActions },
      });
    }
  }
  const jobs = [...kept.values()].map(({ entry, job }, _, all) => {
    const suffix = all.some((other) => other.job !== job && other.job.id === job.id) ? ` (${entry})` : '';
    const steps = job.steps.map((step) => ({ ...step, id: step.id + suffix }));
    return { ...job, id: job.id + suffix, name: job.name + suffix, steps };
  });
  if (otherSystems.size === 0) return jobs;
  const systems = [...otherSystems].join(', ');
  return [
    ...jobs,
    ...leaveToCi({ id: `${label.id} (others)`, name: `${label.name} (${clip(systems, 60)})` }, 'other-system', systems),
  ];
}

/** Such a job compares two commits. Here it would see only the change, and always pass. */
const checksOutBase = (step: Step, { contexts, source }: Scope): boolean =>
  isOwnCheckout(step) &&
  (resolve(step.with.ref, contexts) === source.baseBranch || String(step.with.ref).includes('.base.sha'));

async function planEntry(job: JobSyntax, label: Label, workflow: Workflow, outer: Scope): Promise<readonly CiJob[]> {
  if (job.steps.some((step) => checksOutBase(step, outer)))
    return leaveToCi(label, 'action', 'actions/checkout of the base branch');
  if (job.uses === undefined) {
    const read = await readJob(label.id, job, workflow.env, outer);
    const hasOutputs = job.outputs !== undefined;
    return [{ ...label, ...read, hasOutputs, group: label.name, declaredIn: outer.callers.at(-1) ?? '' }];
  }
  const path = toLocalPath(job.uses);
  if (path === null) return leaveToCi(label, 'action', job.uses.replace(/@.*/, ''));
  const { content, scope } = await enter(outer, posix.normalize(path));
  const called = workflowSchema.parse(content);
  const inputs = resolveInputs(called.on.workflow_call?.inputs, job.with, scope.contexts);
  const jobs = await planJobs(called, `${label.id}/`, { ...scope, contexts: { ...scope.contexts, inputs } });
  return jobs.map((one) => ({ ...one, name: `${label.name} / ${one.name}`, group: `${label.name} / ${one.group}` }));
}

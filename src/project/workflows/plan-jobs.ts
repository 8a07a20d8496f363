import { posix } from 'node:path';
import { findRuns } from './events.ts';
import { isMapping, resolve, resolveCondition, resolveText, Unknown, type Values } from './expression.ts';
import { describeEntry, expandMatrix, listChecks, listValues } from './matrix.ts';
import { ciOnly, enter, isTrue, planSteps, resolveInputs, type Scope, spend, withEnv } from './plan-steps.ts';
import { type Job, readYaml, type Step, triggersSchema, type Workflow, workflowSchema } from './syntax.ts';
import type { CiOnlyStep, WorkflowJob, WorkflowSource } from './workflow.ts';

/** In steps and their variables. 256 entries of a matrix may each have 40 steps with 9 variables. */
const maxWorkflowSize = 100_000;
const maxEntriesPerJob = 6;

type Label = Pick<WorkflowJob, 'id' | 'name'>;

const ciOnlyJob = (label: Label, reason: CiOnlyStep['reason'], subject: string): WorkflowJob => ({
  ...label,
  services: [],
  steps: [ciOnly(label.name, reason, subject)],
});

export async function planWorkflow(source: WorkflowSource, path: string): Promise<readonly WorkflowJob[]> {
  try {
    const content = await readYaml(source, path);
    const shared = { source, contents: new Map<string, unknown>(), budget: { left: maxWorkflowSize } };
    const jobs: WorkflowJob[] = [];
    for (const contexts of findRuns(triggersSchema.parse(content).on, source)) {
      const scope = { ...shared, contexts, env: {}, defaults: {}, mayFail: false, callers: [path] };
      const planned = await planJobs(workflowSchema.parse(content), `${path}:`, scope);
      jobs.push(...planned.filter(({ id }) => !jobs.some((job) => job.id === id)));
    }
    return jobs;
  } catch {
    return [ciOnlyJob({ id: path, name: posix.basename(path) }, 'unreadable', path)];
  }
}

async function planJobs(workflow: Workflow, idPrefix: string, outer: Scope): Promise<readonly WorkflowJob[]> {
  const scope = withEnv({ ...outer, env: {}, defaults: workflow.defaults.run }, workflow.env);
  const isStarted = (job: Job | undefined): boolean => {
    // Ends a cycle of `needs`, too.
    spend(scope, 20);
    if (job === undefined || resolveCondition(job.if ?? 'true', scope.contexts) === false) return false;
    return /\b(?:always|cancelled|failure)\(/.test(job.if ?? '') || job.needs.every((key) => hasStarted(key));
  };
  const started = new Map<string, boolean>();
  const hasStarted = (key: string): boolean => {
    if (!started.has(key)) started.set(key, isStarted(workflow.jobs[key]));
    return started.get(key) === true;
  };
  const jobs: WorkflowJob[] = [];
  for (const [key, job] of Object.entries(workflow.jobs)) {
    if (!hasStarted(key) || isSummary(job)) continue;
    const label = { id: idPrefix + key, name: job.name?.includes('${{') ? key : (job.name ?? key) };
    const isOnlyJob = Object.keys(workflow.jobs).length === 1;
    const right = findPublishingRight(job, job.permissions ?? (isOnlyJob ? workflow.permissions : undefined));
    jobs.push(...(right === undefined ? await planMatrix(job, label, scope) : [ciOnlyJob(label, 'publishes', right)]));
  }
  return jobs;
}

/** A job that waits for others, and fetches neither the code nor what they built, only reports their results. */
const isSummary = ({ needs, uses, steps }: Job): boolean =>
  needs.length > 0 && uses === undefined && !steps.some((step) => /checkout|download/.test(step.uses ?? ''));

function findPublishingRight({ environment, steps, uses }: Job, permissions: unknown): string | undefined {
  if (environment) return 'environment';
  // The jobs of a called workflow are judged one by one.
  if (!isMapping(permissions) || uses !== undefined) return undefined;
  // Jobs that only test also ask for `id-token`, to send their coverage.
  const rights = ['packages', 'pages', ...(steps.some((step) => 'use_oidc' in step.with) ? [] : ['id-token'])];
  return rights.find((right) => permissions[right] === 'write')?.concat(': write');
}

/**
 * Keeps one entry of a matrix, and those that check something else. A matrix often lists checks or packages. The other
 * entries are named: a tool such as tox may run more checks under one of their versions.
 */
async function planMatrix(job: Job, label: Label, outer: Scope): Promise<readonly WorkflowJob[]> {
  const kept: { readonly entry: Values; readonly job: WorkflowJob }[] = [];
  const checks = new Set<string>();
  const leftOut: Values[] = [];
  spend(outer, JSON.stringify(job.strategy).length / 2);
  for (const entry of expandMatrix(resolve(job.strategy.matrix, outer.contexts))) {
    const scope = { ...outer, contexts: { ...outer.contexts, matrix: entry } };
    const runner = describeEntry({ labels: resolve(job['runs-on'], scope.contexts) });
    if (/windows|macos/i.test(runner)) {
      leftOut.push({ runner });
      continue;
    }
    for (const planned of await planEntry(job, label, scope)) {
      const newChecks = listChecks(planned).filter((check) => !checks.has(`${planned.id} ${check}`));
      const count = kept.filter(({ job }) => job.id === planned.id).length;
      if (planned.steps.length === 0) continue;
      for (const check of newChecks) checks.add(`${planned.id} ${check}`);
      if (count === 0 || (newChecks.length > 0 && count < maxEntriesPerJob)) kept.push({ entry, job: planned });
      // An entry with checks of its own is named as a whole, because each of its values may also be in a kept one.
      else leftOut.push(newChecks.length === 0 ? entry : { entry: describeEntry(entry) });
    }
  }
  const jobs = kept.map(({ entry, job }) => {
    const suffix = kept.some((other) => other.job !== job && other.job.id === job.id)
      ? ` (${describeEntry(entry)})`
      : '';
    return { ...job, id: job.id + suffix, name: job.name + suffix };
  });
  const keptValues = new Set(kept.flatMap(({ entry }) => listValues(entry)));
  const otherValues = new Set(leftOut.flatMap(listValues).filter((value) => !keptValues.has(value)));
  if (otherValues.size === 0) return jobs;
  const others = { id: `${label.id} (others)`, name: jobs.length === 0 ? label.name : `${label.name} (other entries)` };
  return [...jobs, ciOnlyJob(others, 'other-system', [...otherValues].join('; '))];
}

/** Such a job compares two commits. Here it would see only the change, and always pass. */
const checksOutBase = ({ uses, with: { ref, path } }: Step, { contexts, source }: Scope): boolean =>
  uses?.startsWith('actions/checkout@') === true &&
  path === undefined &&
  (resolve(ref, contexts) === source.baseBranch || String(ref).includes('.base.sha'));

async function planEntry(job: Job, label: Label, outer: Scope): Promise<readonly WorkflowJob[]> {
  const mayFail = outer.mayFail || isTrue(job['continue-on-error'], outer);
  if (job.steps.some((step) => checksOutBase(step, outer)))
    return [ciOnlyJob(label, 'action', 'actions/checkout of the base')];
  if (job.uses === undefined) {
    const scope = withEnv({ ...outer, mayFail, defaults: { ...outer.defaults, ...job.defaults.run } }, job.env);
    const image = resolveText(job.container, scope.contexts);
    const services = [...Object.keys(job.services), image instanceof Unknown ? job.container : image];
    return [{ ...label, services: services.filter((name) => name !== ''), steps: await planSteps(job.steps, scope) }];
  }
  if (!job.uses.startsWith('./')) return [ciOnlyJob(label, 'action', job.uses.replace(/@.*/, ''))];
  const { content, scope } = await enter(outer, posix.normalize(job.uses));
  const workflow = workflowSchema.parse(content);
  const inputs = resolveInputs(workflow.on.workflow_call?.inputs, job.with, scope.contexts);
  const jobs = await planJobs(workflow, `${label.id}/`, { ...scope, contexts: { ...scope.contexts, inputs } });
  return jobs.map((called) => ({ ...called, name: `${label.name} / ${called.name}` }));
}

import { z } from 'zod';
import { stripControlCharacters } from '../../../base/lines.ts';
import { ForgeError, nullIfInaccessible } from '../../errors.ts';
import { isReviewCheck } from '../../review-bots.ts';
import type { CheckAddress, CommitChecks, FailureDetails, PullCheck } from '../../reviews.ts';
import { visibleText } from '../../text/issue-text.ts';
import { extractStepLog } from '../../text/step-log.ts';
import type { RepositoryClient } from '../client.ts';
import {
  annotationSchema,
  type CheckRun,
  checkRunSchema,
  statusSchema,
  type WorkflowRun,
  workflowRunSchema,
} from '../schemas.ts';
import { FailedJobs } from './jobs.ts';
import { hasRunPassed, isAuxiliaryRun, keepNewestRuns, toRunCheck } from './workflow-runs.ts';

/** GitHub answers 403 if a person or another poller has already asked for the rerun. It gives that refusal no code. */
function ignoreRunningRerun(error: unknown): void {
  if (!(error instanceof ForgeError && /already running/i.test(error.message))) throw error;
}

const maxOutputLength = 4_000;
const maxAnnotations = 30;

const passingConclusions = new Set(['success', 'neutral', 'skipped']);
/**
 * Conclusions that are neither a pass nor a fixable failure. `startup_failure` means a broken workflow file. That
 * failure has no log, and an agent needs the user's permission to change the file.
 */
const inconclusiveConclusions = new Set(['cancelled', 'stale', 'action_required', 'startup_failure']);

function stateOfCheckRun({ status, conclusion }: CheckRun): PullCheck['state'] {
  if (status === 'waiting') return 'waiting';
  if (status !== 'completed') return 'running';
  if (passingConclusions.has(conclusion)) return 'passed';
  return inconclusiveConclusions.has(conclusion) ? 'stopped' : 'failed';
}

const actionsAppSlug = 'github-actions';

const fromCheckRun = (run: CheckRun, workflowId?: number): PullCheck => ({
  name: run.name,
  url: run.html_url ?? null,
  state: stateOfCheckRun(run),
  ...(run.started_at !== null && { heardAt: run.started_at }),
  ...(run.conclusion === 'skipped' && { isSkipped: true }),
  ...(run.conclusion === 'cancelled' && { isCancelled: true }),
  ...(workflowId !== undefined && { workflowId }),
  ...(isReviewCheck(run.name) && { isAuxiliary: true }),
  jobId: (run.app?.slug ?? actionsAppSlug) === actionsAppSlug ? run.id : null,
  annotatedRunId: run.output?.annotations_count ? run.id : null,
  outputText: [run.output?.title, run.output?.summary, run.output?.text]
    .map(visibleText)
    .filter(Boolean)
    .join('\n')
    .slice(0, maxOutputLength),
});

const fromStatus = (status: z.infer<typeof statusSchema>): PullCheck => ({
  name: status.context,
  url: status.target_url ?? null,
  ...(status.state === 'pending'
    ? { state: 'running', pendingSince: status.updated_at }
    : { state: status.state === 'success' ? 'passed' : 'failed' }),
  heardAt: status.updated_at,
  ...(isReviewCheck(status.context) && { isAuxiliary: true }),
  jobId: null,
  annotatedRunId: null,
  outputText: status.description,
});

const suiteOf = ({ check_suite }: CheckRun): number | undefined => check_suite?.id;

/** Of checks with one name and app, keeps those of the suite that started last. One that has not started is the last. */
function keepLatestSuites(runs: readonly CheckRun[]): readonly CheckRun[] {
  const startOf = ({ started_at }: CheckRun): number => started_at ?? Number.MAX_SAFE_INTEGER;
  return [...Map.groupBy(runs, ({ name, app }) => `${app?.slug} ${name}`).values()].flatMap((group) => {
    const latest = group.reduce((a, b) => (startOf(b) > startOf(a) ? b : a));
    return group.filter((run) => suiteOf(run) === suiteOf(latest));
  });
}

/**
 * GitHub sometimes leaves a finished job `in_progress` for good. The conclusion alone proves nothing, because a restarted
 * check may keep its old one.
 */
const withStatusOf = ({ status }: WorkflowRun, job: CheckRun): CheckRun =>
  status === 'completed' && job.conclusion !== '' ? { ...job, status } : job;

/** Each workflow run has a check suite of its own, which holds its jobs. */
export function toChecks(checkRuns: readonly CheckRun[], workflowRuns: readonly WorkflowRun[]): readonly PullCheck[] {
  const belongsTo = (job: CheckRun, { check_suite_id: id }: WorkflowRun): boolean =>
    id !== undefined && suiteOf(job) === id;
  const runs = keepNewestRuns(workflowRuns).map((run) => {
    const jobs = checkRuns.filter((job) => belongsTo(job, run)).map((job) => withStatusOf(run, job));
    return { run, jobs: jobs.map((job) => fromCheckRun(job, run.workflow_id)), isAuxiliary: isAuxiliaryRun(run, jobs) };
  });
  const countedRuns = runs.filter(({ isAuxiliary }) => !isAuxiliary);
  const ofWorkflows = runs.flatMap((one) =>
    one.jobs.concat(toRunCheck(one, countedRuns) ?? []).map(
      (check): PullCheck => ({
        ...check,
        workflowName: one.run.name || one.run.path,
        ...(one.isAuxiliary && { isAuxiliary: true }),
      }),
    ),
  );
  const others = checkRuns.filter((job) => !workflowRuns.some((run) => belongsTo(job, run)));
  return [...ofWorkflows, ...keepLatestSuites(others).map((run) => fromCheckRun(run))];
}

const withOutage = (check: PullCheck, outage: PullCheck['outage']): PullCheck =>
  outage && (check.state === 'failed' || check.isCancelled)
    ? { ...check, state: 'stopped', obstacle: 'outage', outage, hasNoResult: true }
    : check;

interface CheckList extends CommitChecks {
  /** Whether all that the token can read has passed, also the workflow runs that newer ones have replaced. */
  readonly hasAllPassed: boolean;
}

/** Reads a commit's checks and the reasons for their failures. */
export class Checks {
  readonly #client: RepositoryClient;
  readonly #jobs: FailedJobs;

  constructor(client: RepositoryClient) {
    this.#client = client;
    this.#jobs = new FailedJobs(client);
  }

  /** Lists check runs, workflow runs and statuses. Falls back to Actions jobs if the token may not read check runs. */
  async list(ref: string): Promise<CheckList> {
    const { absences } = this.#client;
    // Read the workflow runs first: a run that has finished by then has all its jobs in the next answer.
    const workflowRuns = (await absences.readUnlessAbsent('actions', () => this.#listWorkflowRuns(ref))) ?? [];
    const runs = await absences.readUnlessAbsent('check-runs', () =>
      this.#client.list(checkRunSchema, `/commits/${ref}/check-runs`, {}, { key: 'check_runs' }),
    );
    const runsOrJobs = runs ?? (await this.#listJobs(workflowRuns));
    const statuses = await absences.readUnlessAbsent('statuses', () =>
      this.#client.list(statusSchema.transform(fromStatus), `/commits/${ref}/status`, {}, { key: 'statuses' }),
    );
    const outages = await this.#jobs.findOutages(runsOrJobs, keepNewestRuns(workflowRuns));
    const ofActions = toChecks(runsOrJobs, workflowRuns).map((check) =>
      withOutage(check, outages.get(check.jobId ?? -1)),
    );
    const checks = [...ofActions, ...(statuses ?? [])];
    const hasAllPassed = workflowRuns.every(hasRunPassed) && checks.every(({ state }) => state === 'passed');
    return {
      checks,
      // An Enterprise Server without Actions answers 404, and so hides no run.
      isComplete: runs !== null && statuses !== null && !absences.isForbidden('actions'),
      hasAllPassed,
    };
  }

  async fetchFailureDetails({ jobId, annotatedRunId }: CheckAddress, maxLogLength?: number): Promise<FailureDetails> {
    const annotations = annotatedRunId === null ? [] : await this.#listAnnotations(annotatedRunId);
    const job = await this.#jobs.find(jobId);
    if (job === null) return { step: null, log: null, annotations };
    if (job.steps?.length === 0) return { step: null, log: null, annotations, hasNoSteps: true };
    const [step = null, laterStep] = job.steps?.filter(({ conclusion }) => conclusion === 'failure') ?? [];
    // The log may have expired.
    const log = await nullIfInaccessible(this.#client.read(`/actions/jobs/${jobId}/logs`, { isFile: true }));
    return {
      step: step?.name ?? null,
      log: log && extractStepLog(String(log.data), step, maxLogLength),
      annotations,
      ...(laterStep && { hasLaterFailure: true }),
    };
  }

  async rerun(checks: readonly PullCheck[]): Promise<boolean> {
    const runIds = new Set<number>();
    for (const { jobId, state, outage } of checks) {
      const job = await this.#jobs.find(jobId);
      const mayRepeat = job?.run_attempt === 1 || (outage !== undefined && state === 'stopped');
      if (mayRepeat && job?.run_id !== undefined) runIds.add(job.run_id);
    }
    const rerun = (id: number) =>
      nullIfInaccessible(this.#client.write('POST', `/actions/runs/${id}/rerun-failed-jobs`).catch(ignoreRunningRerun));
    return (await Promise.all([...runIds].map(rerun))).some((response) => response !== null);
  }

  #listWorkflowRuns(ref: string) {
    return this.#client.list(workflowRunSchema, '/actions/runs', { head_sha: ref }, { key: 'workflow_runs' });
  }

  async #listJobs(workflowRuns: readonly WorkflowRun[]): Promise<readonly CheckRun[]> {
    const jobsOfRuns = keepNewestRuns(workflowRuns).map(async ({ id, check_suite_id: suiteId }) => {
      const jobs = await this.#client.list(checkRunSchema, `/actions/runs/${id}/jobs`, {}, { key: 'jobs' });
      return jobs.map((job) => ({ ...job, check_suite: { id: suiteId } }));
    });
    return (await Promise.all(jobsOfRuns)).flat();
  }

  async #listAnnotations(run: number): Promise<readonly string[]> {
    const request = this.#client.get(z.array(annotationSchema), `/check-runs/${run}/annotations`, {
      per_page: maxAnnotations,
    });
    return ((await nullIfInaccessible(request)) ?? []).map(({ path, start_line: line, message }) =>
      stripControlCharacters(`${path}:${line}: ${message}`.replaceAll('\n', ' ')),
    );
  }
}

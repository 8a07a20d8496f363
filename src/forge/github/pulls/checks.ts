import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { stripControlCharacters } from '../../../base/lines.ts';
import type { FailedCheck, PullCheck } from '../../../watch/follow-up/open-pull.ts';
import { ForgeError } from '../../errors.ts';
import { visibleText } from '../../text/issue-text.ts';
import { extractStepLog, stepSchema } from '../../text/step-log.ts';
import { fetchMergeRules, type MergeRules } from '../api/branch-rules.ts';
import { nullIfInaccessible, parseResponse } from '../api/responses.ts';

const pageSize = 100;
/** How long to wait before retrying a request that GitHub denied. The user may grant the permission in the meantime. */
const forbiddenRetryMs = 3_600_000;
const rulesTtlMs = 5 * 60_000;
/** A status that stays pending for this long is assumed to wait for a user, for example to sign a CLA. */
const pendingTimeoutMs = 10 * 60_000;
const maxOutputLength = 4_000;
const maxAnnotations = 30;

const passingConclusions = new Set(['success', 'neutral', 'skipped']);
/**
 * Conclusions that are neither a pass nor a fixable failure. `startup_failure` means a broken workflow file. That
 * failure has no log, and an agent needs the user's permission to change the file.
 */
const inconclusiveConclusions = new Set(['cancelled', 'stale', 'action_required', 'startup_failure']);

function stateOfCheckRun(status: string, conclusion: string | null | undefined): PullCheck['state'] {
  if (status === 'waiting') return 'waiting';
  if (status !== 'completed') return 'running';
  if (passingConclusions.has(conclusion ?? '')) return 'passed';
  return inconclusiveConclusions.has(conclusion ?? '') ? 'stopped' : 'failed';
}

/**
 * Maps the state of a failed sign-off (DCO) check to `stopped`, so that no agent tries to fix it. Only a user can sign
 * off a commit.
 */
const markFailedSignOffAsStopped = (name: string, state: PullCheck['state']): PullCheck['state'] =>
  state === 'failed' && /\bDCO\b|\bsign(?:ed)?[ -]?off\b/i.test(name) ? 'stopped' : state;

const outputSchema = z.object({
  title: z.string().nullish(),
  summary: z.string().nullish(),
  text: z.string().nullish(),
  annotations_count: z.int().default(0),
});

/** A check run or a GitHub Actions job. A job has the same id as its check run. */
const checkRunSchema = z.object({
  id: z.int(),
  name: z.string(),
  html_url: z.string().nullish(),
  started_at: z.string().nullish(),
  status: z.string(),
  conclusion: z.string().nullish(),
  app: z.object({ slug: z.string().nullish() }).nullish(),
  check_suite: z.object({ id: z.int() }).nullish(),
  output: outputSchema.nullish(),
});
type CheckRun = z.infer<typeof checkRunSchema>;

const actionsAppSlug = 'github-actions';

const toPullCheck = ({ id, name, html_url, status, conclusion, app, output }: CheckRun): PullCheck => ({
  name,
  url: html_url ?? null,
  state: markFailedSignOffAsStopped(name, stateOfCheckRun(status, conclusion)),
  jobId: (app?.slug ?? actionsAppSlug) === actionsAppSlug ? id : null,
  annotatedRunId: (output?.annotations_count ?? 0) > 0 ? id : null,
  outputText: [output?.title, output?.summary, output?.text]
    .map(visibleText)
    .filter(Boolean)
    .join('\n')
    .slice(0, maxOutputLength),
});

const statusesSchema = z.object({
  statuses: z.array(
    z.object({
      context: z.string(),
      state: z.string(),
      description: z.string().nullish(),
      target_url: z.string().nullish(),
      updated_at: z.iso.datetime({ offset: true }).optional(),
    }),
  ),
});
type CommitStatus = z.infer<typeof statusesSchema>['statuses'][number];

function stateOfStatus({ state, updated_at: updatedAt }: CommitStatus, now: number): PullCheck['state'] {
  if (state === 'success') return 'passed';
  if (state !== 'pending') return 'failed';
  return now - Date.parse(updatedAt ?? '') < pendingTimeoutMs ? 'running' : 'waiting';
}

const jobSchema = z.object({
  run_id: z.int().optional(),
  run_attempt: z.int().optional(),
  steps: z.array(stepSchema).optional(),
});

const refSchema = z.object({ object: z.object({ sha: z.string() }) });

const annotationSchema = z.object({ path: z.string(), start_line: z.int(), message: z.string().nullish() });

interface RepoParams {
  readonly owner: string;
  readonly repo: string;
}

/** Reads a commit's checks and the reasons for their failures. All methods throw ForgeError. */
export class CheckClient {
  readonly #octokit: Octokit;
  readonly #now: () => number;
  /** The next retry time of each endpoint that GitHub has denied. Denied requests also count against the rate limit. */
  readonly #forbiddenUntil = new Map<string, number>();

  /** Cache of merge rules, keyed by repository and branch. */
  readonly #rulesCache = new Map<string, { readonly at: number; readonly rules: MergeRules }>();

  constructor(octokit: Octokit, now: () => number) {
    this.#octokit = octokit;
    this.#now = now;
  }

  /**
   * Lists a commit's check runs and statuses. Falls back to GitHub Actions jobs if the token may not read check runs.
   * Omits whatever the token cannot read.
   */
  async listForCommit(repoParams: RepoParams, ref: string): Promise<readonly PullCheck[]> {
    const checkRuns =
      (await this.#nullIfForbidden('runs', repoParams, () => this.#fetchCheckRuns(repoParams, ref))) ??
      (await this.#nullIfForbidden('jobs', repoParams, () => this.#fetchJobs(repoParams, ref))) ??
      [];
    const statuses = await this.#nullIfForbidden('statuses', repoParams, () => this.#fetchStatuses(repoParams, ref));
    const latestCheckRuns = await this.#keepLatestCheckRuns(repoParams, ref, checkRuns);
    return [...latestCheckRuns.map(toPullCheck), ...(statuses ?? [])];
  }

  /** Lists the checks of a branch's tip. Returns an empty list if the branch no longer exists. */
  async listForBranch(repoParams: RepoParams, branch: string): Promise<readonly PullCheck[]> {
    const response = await nullIfInaccessible(this.#octokit.rest.git.getRef({ ...repoParams, ref: `heads/${branch}` }));
    return response === null ? [] : this.listForCommit(repoParams, parseResponse(refSchema, response.data).object.sha);
  }

  /** Adds the failed step, the log and the annotations to each check, where available. */
  fetchFailures(repoParams: RepoParams, failedChecks: readonly PullCheck[]): Promise<readonly FailedCheck[]> {
    return Promise.all(
      failedChecks.map(async (check) => ({
        ...check,
        ...(await this.#fetchFailureDetails(repoParams, check)),
        annotations: await this.#fetchAnnotations(repoParams, check),
      })),
    );
  }

  async fetchMergeRulesCached(repoParams: RepoParams, branch: string): Promise<MergeRules> {
    const cacheKey = `${repoParams.owner}/${repoParams.repo} ${branch}`;
    const cached = this.#rulesCache.get(cacheKey);
    if (cached !== undefined && this.#now() - cached.at < rulesTtlMs) return cached.rules;
    const rules = await fetchMergeRules(this.#octokit, { owner: repoParams.owner, name: repoParams.repo }, branch);
    this.#rulesCache.set(cacheKey, { at: this.#now(), rules });
    return rules;
  }

  /**
   * Whether the token can read the repository's check runs and commit statuses. False if GitHub denied the latest
   * such request.
   */
  canReadAllChecks({ owner, repo }: RepoParams): boolean {
    return !['runs', 'statuses'].some((endpoint) => this.#forbiddenUntil.has(`${endpoint} ${owner}/${repo}`));
  }

  /**
   * Reruns failed GitHub Actions jobs once, in case the tests are flaky. Returns false if all jobs have already been
   * rerun, or if this login lacks permission.
   */
  async rerunFailed(repoParams: RepoParams, failedChecks: readonly PullCheck[]): Promise<boolean> {
    const jobs = await Promise.all(failedChecks.map(({ jobId }) => this.#fetchJob(repoParams, jobId)));
    const workflowRunIds = new Set(jobs.flatMap((job) => (job?.run_attempt === 1 ? (job.run_id ?? []) : [])));
    const rerunStarted = await Promise.all(
      [...workflowRunIds].map(async (run_id) => {
        const rerunRequest = this.#octokit.rest.actions.reRunWorkflowFailedJobs({ ...repoParams, run_id });
        return (await nullIfInaccessible(rerunRequest)) !== null;
      }),
    );
    return rerunStarted.includes(true);
  }

  async #nullIfForbidden<T>(endpoint: string, { owner, repo }: RepoParams, send: () => Promise<T>): Promise<T | null> {
    const endpointKey = `${endpoint} ${owner}/${repo}`;
    if ((this.#forbiddenUntil.get(endpointKey) ?? 0) > this.#now()) return null;
    try {
      const response = await send();
      this.#forbiddenUntil.delete(endpointKey);
      return response;
    } catch (error) {
      if (!(error instanceof ForgeError && error.code === 'forbidden')) throw error;
      this.#forbiddenUntil.set(endpointKey, this.#now() + forbiddenRetryMs);
      return null;
    }
  }

  async #fetchStatuses(repoParams: RepoParams, ref: string): Promise<readonly PullCheck[]> {
    const statuses: CommitStatus[] = [];
    // Paginate manually: Octokit's `paginate` does not support this response.
    for (let page = 1, isLastPage = false; !isLastPage; page += 1) {
      const params = { ...repoParams, ref, per_page: pageSize, page };
      const { data } = await this.#octokit.rest.repos.getCombinedStatusForRef(params);
      const pageStatuses = parseResponse(statusesSchema, data).statuses;
      statuses.push(...pageStatuses);
      isLastPage = pageStatuses.length < pageSize;
    }
    return statuses.map((status) => ({
      name: status.context,
      url: status.target_url ?? null,
      state: markFailedSignOffAsStopped(status.context, stateOfStatus(status, this.#now())),
      jobId: null,
      annotatedRunId: null,
      outputText: status.description ?? '',
    }));
  }

  async #fetchCheckRuns(repoParams: RepoParams, ref: string): Promise<readonly CheckRun[]> {
    const params = { ...repoParams, ref, per_page: pageSize };
    return parseResponse(
      z.array(checkRunSchema),
      await this.#octokit.paginate(this.#octokit.rest.checks.listForRef, params),
    );
  }

  async #fetchJobs(repoParams: RepoParams, ref: string): Promise<readonly CheckRun[]> {
    const listJobs = this.#octokit.rest.actions.listJobsForWorkflowRun;
    const jobs = (await this.#fetchWorkflowRuns(repoParams, ref)).map(async ({ id, check_suite_id: suiteId }) => {
      const runJobs = await this.#octokit.paginate(listJobs, { ...repoParams, run_id: id, per_page: pageSize });
      return runJobs.map((job) => ({ ...job, ...(suiteId !== undefined && { check_suite: { id: suiteId } }) }));
    });
    return parseResponse(z.array(checkRunSchema), (await Promise.all(jobs)).flat());
  }

  #fetchWorkflowRuns(repoParams: RepoParams, ref: string) {
    const params = { ...repoParams, head_sha: ref, per_page: pageSize };
    return this.#octokit.paginate(this.#octokit.rest.actions.listWorkflowRunsForRepo, params);
  }

  /**
   * Keeps only the checks of each workflow's latest run, as GitHub's website does. The API lists the checks of all runs
   * for a commit.
   */
  async #keepLatestCheckRuns(
    repoParams: RepoParams,
    ref: string,
    checkRuns: readonly CheckRun[],
  ): Promise<readonly CheckRun[]> {
    const nameOf = ({ name, app }: CheckRun): string => `${app?.slug} ${name}`;
    const groups = [...Map.groupBy(checkRuns, nameOf).values()];
    if (groups.every((group) => new Set(group.map(suiteIdOf)).size === 1)) return checkRuns;
    const workflowRuns = await this.#nullIfForbidden('jobs', repoParams, () =>
      this.#fetchWorkflowRuns(repoParams, ref),
    );
    const workflowBySuiteId = new Map(
      workflowRuns?.map((run) => [run.check_suite_id, `${run.workflow_id} ${run.event}`]),
    );
    const checkRunsByWorkflowAndName = Map.groupBy(
      checkRuns,
      (run) => `${workflowBySuiteId.get(suiteIdOf(run))} ${nameOf(run)}`,
    );
    return [...checkRunsByWorkflowAndName.values()].flatMap((group) => {
      const latestRun = group.reduce((a, b) => (startTimeOf(b) > startTimeOf(a) ? b : a));
      return group.filter((run) => suiteIdOf(run) === suiteIdOf(latestRun));
    });
  }

  #fetchJob(repoParams: RepoParams, id: number | null): Promise<z.infer<typeof jobSchema> | null> {
    if (id === null) return Promise.resolve(null);
    const request = this.#octokit.rest.actions.getJobForWorkflowRun({ ...repoParams, job_id: id });
    return nullIfInaccessible(request.then(({ data }) => parseResponse(jobSchema, data)));
  }

  async #fetchFailureDetails(
    repoParams: RepoParams,
    { jobId: id }: PullCheck,
  ): Promise<Pick<FailedCheck, 'step' | 'log' | 'hasNoSteps'>> {
    const job = await this.#fetchJob(repoParams, id);
    if (id === null || job === null) return { step: null, log: null };
    if (job.steps?.length === 0) return { step: null, log: null, hasNoSteps: true };
    const step = job.steps?.find(({ conclusion }) => conclusion === 'failure') ?? null;
    const request = this.#octokit.rest.actions.downloadJobLogsForWorkflowRun({ ...repoParams, job_id: id });
    // The log may have expired.
    const log = await nullIfInaccessible(request.then(({ data }) => extractStepLog(String(data), step)));
    return { step: step?.name ?? null, log };
  }

  async #fetchAnnotations(repoParams: RepoParams, { annotatedRunId }: PullCheck): Promise<readonly string[]> {
    if (annotatedRunId === null) return [];
    const request = this.#octokit.rest.checks.listAnnotations({
      ...repoParams,
      check_run_id: annotatedRunId,
      per_page: maxAnnotations,
    });
    const annotations = await nullIfInaccessible(
      request.then(({ data }) => parseResponse(z.array(annotationSchema), data)),
    );
    return (annotations ?? []).map(({ path, start_line, message }) =>
      stripControlCharacters(`${path}:${start_line}: ${message ?? ''}`.replaceAll('\n', ' ')),
    );
  }
}

const suiteIdOf = ({ check_suite }: CheckRun): number | undefined => check_suite?.id;
/** Returns the start time for sorting. A run that has not started yet counts as the latest. */
const startTimeOf = ({ started_at }: CheckRun): number =>
  started_at == null ? Number.POSITIVE_INFINITY : Date.parse(started_at);

import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { printable } from '../../base/lines.ts';
import { parsed, unlessHidden } from '../api/answers.ts';
import { type MergeRules, mergeRules } from '../api/branch-rules.ts';
import { ForgeError } from '../api/errors.ts';
import { visibleText } from '../issue-text.ts';
import type { FailedCheck, PullCheck } from './open-pull.ts';
import { logOfStep, stepSchema } from './step-log.ts';

const pageSize = 100;
/** After a refusal, ask again this much later: a person may have given the token more rights. */
const askAgainMs = 3_600_000;
/** How long the rules of a branch are remembered. */
const rulesMs = 5 * 60_000;
/**
 * A service reports that it works on a commit, and later the result. If nothing comes for this long, it waits for a
 * person, for example to sign an agreement.
 */
const silentMs = 10 * 60_000;
/** In characters. */
const mostSaid = 4_000;
const mostAnnotations = 30;

const endsWell = new Set(['success', 'neutral', 'skipped']);
/** `startup_failure`: the workflow file is broken. It has no log, and only a person can let an agent change it. */
const hasNoResult = new Set(['cancelled', 'stale', 'action_required', 'startup_failure']);

function stateOfRun(status: string, conclusion: string | null | undefined): PullCheck['state'] {
  if (status === 'waiting') return 'waiting';
  if (status !== 'completed') return 'running';
  if (endsWell.has(conclusion ?? '')) return 'passed';
  return hasNoResult.has(conclusion ?? '') ? 'stopped' : 'failed';
}

/** Only a person can sign off a commit, so an agent would be paid for nothing. */
const unlessSignOff = (name: string, state: PullCheck['state']): PullCheck['state'] =>
  state === 'failed' && /\bDCO\b|\bsign(?:ed)?[ -]?off\b/i.test(name) ? 'stopped' : state;

const outputSchema = z.object({
  title: z.string().nullish(),
  summary: z.string().nullish(),
  text: z.string().nullish(),
  annotations_count: z.int().default(0),
});

/** A check run, or a job of GitHub Actions. A job has the same id as its check run. */
const runSchema = z.object({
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
type Run = z.infer<typeof runSchema>;

const actions = 'github-actions';

const checkOf = ({ id, name, html_url, status, conclusion, app, output }: Run): PullCheck => ({
  name,
  url: html_url ?? null,
  state: unlessSignOff(name, stateOfRun(status, conclusion)),
  job: (app?.slug ?? actions) === actions ? id : null,
  run: (output?.annotations_count ?? 0) > 0 ? id : null,
  says: [output?.title, output?.summary, output?.text].map(visibleText).filter(Boolean).join('\n').slice(0, mostSaid),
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
type Status = z.infer<typeof statusesSchema>['statuses'][number];

function stateOfStatus({ state, updated_at: updated }: Status, now: number): PullCheck['state'] {
  if (state === 'success') return 'passed';
  if (state !== 'pending') return 'failed';
  return now - Date.parse(updated ?? '') < silentMs ? 'running' : 'waiting';
}

const jobSchema = z.object({
  run_id: z.int().optional(),
  run_attempt: z.int().optional(),
  steps: z.array(stepSchema).optional(),
});

const refSchema = z.object({ object: z.object({ sha: z.string() }) });

const annotationSchema = z.object({ path: z.string(), start_line: z.int(), message: z.string().nullish() });

interface Where {
  readonly owner: string;
  readonly repo: string;
}

/** Reads the checks of a commit, and why they failed. All methods throw ForgeError. */
export class CheckClient {
  readonly #octokit: Octokit;
  readonly #now: () => number;
  /** What the token may not read, and when to ask again: each refusal costs rate limit. */
  readonly #forbidden = new Map<string, number>();

  /** By repository and branch. */
  readonly #rules = new Map<string, { readonly at: number; readonly rules: MergeRules }>();

  constructor(octokit: Octokit, now: () => number) {
    this.#octokit = octokit;
    this.#now = now;
  }

  /**
   * A token that may not read check runs may still be able to read the jobs of GitHub Actions. What it cannot read is
   * left out.
   */
  async of(where: Where, ref: string): Promise<readonly PullCheck[]> {
    const runs =
      (await this.#unlessForbidden('runs', where, () => this.#runs(where, ref))) ??
      (await this.#unlessForbidden('jobs', where, () => this.#jobs(where, ref))) ??
      [];
    const statuses = await this.#unlessForbidden('statuses', where, () => this.#statuses(where, ref));
    const latest = await this.#latest(where, ref, runs);
    return [...latest.map(checkOf), ...(statuses ?? [])];
  }

  /** Empty if there is no such branch any more. */
  async ofBranch(where: Where, branch: string): Promise<readonly PullCheck[]> {
    const found = await unlessHidden(this.#octokit.rest.git.getRef({ ...where, ref: `heads/${branch}` }));
    return found === null ? [] : this.of(where, parsed(refSchema, found.data).object.sha);
  }

  /** What went wrong in these checks, as far as GitHub tells. */
  failures(where: Where, failed: readonly PullCheck[]): Promise<readonly FailedCheck[]> {
    return Promise.all(
      failed.map(async (check) => ({
        ...check,
        ...(await this.#failureOf(where, check)),
        annotations: await this.#annotationsOf(where, check),
      })),
    );
  }

  async rulesOf(where: Where, branch: string): Promise<MergeRules> {
    const id = `${where.owner}/${where.repo} ${branch}`;
    const known = this.#rules.get(id);
    if (known !== undefined && this.#now() - known.at < rulesMs) return known.rules;
    const rules = await mergeRules(this.#octokit, { owner: where.owner, name: where.repo }, branch);
    this.#rules.set(id, { at: this.#now(), rules });
    return rules;
  }

  /** Whether GitHub shows this login every check, as far as is known. */
  seesAll({ owner, repo }: Where): boolean {
    return !['runs', 'statuses'].some((what) => this.#forbidden.has(`${what} ${owner}/${repo}`));
  }

  /**
   * Lets GitHub Actions run failed jobs once more, because tests often fail by chance. Returns false if all of them have
   * run twice, or if this login may not do it.
   */
  async repeat(where: Where, failed: readonly PullCheck[]): Promise<boolean> {
    const jobs = await Promise.all(failed.map(({ job }) => this.#jobOf(where, job)));
    const runs = new Set(jobs.flatMap((job) => (job?.run_attempt === 1 ? (job.run_id ?? []) : [])));
    const begun = await Promise.all(
      [...runs].map(async (run_id) => {
        const again = this.#octokit.rest.actions.reRunWorkflowFailedJobs({ ...where, run_id });
        return (await unlessHidden(again)) !== null;
      }),
    );
    return begun.includes(true);
  }

  async #unlessForbidden<T>(what: string, { owner, repo }: Where, ask: () => Promise<T>): Promise<T | null> {
    const id = `${what} ${owner}/${repo}`;
    if ((this.#forbidden.get(id) ?? 0) > this.#now()) return null;
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof ForgeError && error.code === 'forbidden')) throw error;
      this.#forbidden.set(id, this.#now() + askAgainMs);
      return null;
    }
  }

  async #statuses(where: Where, ref: string): Promise<readonly PullCheck[]> {
    const statuses: Status[] = [];
    // Octokit's `paginate` does not recognize this list.
    for (let page = 1, isLast = false; !isLast; page += 1) {
      const asked = { ...where, ref, per_page: pageSize, page };
      const { data } = await this.#octokit.rest.repos.getCombinedStatusForRef(asked);
      const found = parsed(statusesSchema, data).statuses;
      statuses.push(...found);
      isLast = found.length < pageSize;
    }
    return statuses.map((status) => ({
      name: status.context,
      url: status.target_url ?? null,
      state: unlessSignOff(status.context, stateOfStatus(status, this.#now())),
      job: null,
      run: null,
      says: status.description ?? '',
    }));
  }

  async #runs(where: Where, ref: string): Promise<readonly Run[]> {
    const asked = { ...where, ref, per_page: pageSize };
    return parsed(z.array(runSchema), await this.#octokit.paginate(this.#octokit.rest.checks.listForRef, asked));
  }

  async #jobs(where: Where, ref: string): Promise<readonly Run[]> {
    const list = this.#octokit.rest.actions.listJobsForWorkflowRun;
    const jobs = (await this.#workflowRuns(where, ref)).map(async ({ id, check_suite_id: suite }) => {
      const found = await this.#octokit.paginate(list, { ...where, run_id: id, per_page: pageSize });
      return found.map((job) => ({ ...job, ...(suite !== undefined && { check_suite: { id: suite } }) }));
    });
    return parsed(z.array(runSchema), (await Promise.all(jobs)).flat());
  }

  #workflowRuns(where: Where, ref: string) {
    const asked = { ...where, head_sha: ref, per_page: pageSize };
    return this.#octokit.paginate(this.#octokit.rest.actions.listWorkflowRunsForRepo, asked);
  }

  /**
   * If a workflow has run several times for a commit, GitHub lists the checks of all these runs. As on its website, only
   * the latest run counts.
   */
  async #latest(where: Where, ref: string, runs: readonly Run[]): Promise<readonly Run[]> {
    const nameOf = ({ name, app }: Run): string => `${app?.slug} ${name}`;
    const groups = [...Map.groupBy(runs, nameOf).values()];
    if (groups.every((same) => new Set(same.map(suiteOf)).size === 1)) return runs;
    const workflowRuns = await this.#unlessForbidden('jobs', where, () => this.#workflowRuns(where, ref));
    const workflows = new Map(workflowRuns?.map((run) => [run.check_suite_id, `${run.workflow_id} ${run.event}`]));
    const repeated = Map.groupBy(runs, (run) => `${workflows.get(suiteOf(run))} ${nameOf(run)}`);
    return [...repeated.values()].flatMap((same) => {
      const last = same.reduce((a, b) => (startOf(b) > startOf(a) ? b : a));
      return same.filter((run) => suiteOf(run) === suiteOf(last));
    });
  }

  #jobOf(where: Where, id: number | null): Promise<z.infer<typeof jobSchema> | null> {
    if (id === null) return Promise.resolve(null);
    const asked = this.#octokit.rest.actions.getJobForWorkflowRun({ ...where, job_id: id });
    return unlessHidden(asked.then(({ data }) => parsed(jobSchema, data)));
  }

  async #failureOf(where: Where, { job: id }: PullCheck): Promise<Pick<FailedCheck, 'step' | 'log' | 'hasNoSteps'>> {
    const job = await this.#jobOf(where, id);
    if (id === null || job === null) return { step: null, log: null };
    if (job.steps?.length === 0) return { step: null, log: null, hasNoSteps: true };
    const step = job.steps?.find(({ conclusion }) => conclusion === 'failure') ?? null;
    const asked = this.#octokit.rest.actions.downloadJobLogsForWorkflowRun({ ...where, job_id: id });
    // An old log has expired.
    const log = await unlessHidden(asked.then(({ data }) => logOfStep(String(data), step)));
    return { step: step?.name ?? null, log };
  }

  async #annotationsOf(where: Where, { run }: PullCheck): Promise<readonly string[]> {
    if (run === null) return [];
    const asked = this.#octokit.rest.checks.listAnnotations({ ...where, check_run_id: run, per_page: mostAnnotations });
    const found = await unlessHidden(asked.then(({ data }) => parsed(z.array(annotationSchema), data)));
    return (found ?? []).map(({ path, start_line, message }) => printable(`${path}:${start_line}: ${message ?? ''}`));
  }
}

const suiteOf = ({ check_suite }: Run): number | undefined => check_suite?.id;
/** A run that has not started yet is the latest. */
const startOf = ({ started_at }: Run): number =>
  started_at == null ? Number.POSITIVE_INFINITY : Date.parse(started_at);

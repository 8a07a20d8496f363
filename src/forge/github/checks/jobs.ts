/** A check run says only that a job has failed. The job's steps show whether Actions or the commit is at fault. */
import { z } from 'zod';
import { wallMs } from '../../../protocol/values/ids.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { nullIfInaccessible } from '../../errors.ts';
import type { PullCheck } from '../../reviews.ts';
import type { RepositoryClient } from '../client.ts';
import { type CheckRun, type Job, jobSchema, type WorkflowRun } from '../schemas.ts';

const maxCachedJobs = 1_000;
/** The runner's own first step, which downloads the actions. No file of the commit has run yet. */
const setupStepName = 'Set up job';

/** A job that has lost its runner has no step that has failed. A timeout cancels its step, and may be the commit's fault. */
function hasMetOutage({ steps = [] }: Job): boolean {
  const broken = steps.find(({ conclusion }) => ['failure', 'cancelled', 'timed_out'].includes(conclusion ?? ''));
  return broken === undefined ? steps.length > 0 : broken.name === setupStepName && broken.conclusion === 'failure';
}

/** A job must check the commit out before it can find a fault in it. */
function failsInFirstStep({ steps = [] }: Job): boolean {
  const first = steps.find(({ name, conclusion }) => name !== setupStepName && conclusion !== 'skipped');
  return first?.conclusion === 'failure';
}

/** Actions names the jobs of a matrix like `test (20, ubuntu-latest)`. */
const matrixOf = (jobName: string): string => jobName.replace(/ \(.*/, '');

/** Reads the failed jobs of GitHub Actions. They never change: a rerun makes new jobs. */
export class FailedJobs {
  readonly #client: RepositoryClient;
  readonly #jobs = new Map<number, Job | null>();

  constructor(client: RepositoryClient) {
    this.#client = client;
  }

  async find(id: number | null): Promise<Job | null> {
    if (id === null) return null;
    return this.#jobs.get(id) ?? nullIfInaccessible(this.#client.get(jobSchema, `/actions/jobs/${id}`));
  }

  /** Returns the outage of each job that has no result because of one, by the job's id. */
  async findOutages(checkRuns: readonly CheckRun[], runs: readonly WorkflowRun[]) {
    const outages = new Map<number, NonNullable<PullCheck['outage']>>();
    for (const run of runs) {
      const ofRun = checkRuns.filter(({ check_suite: suite }) => suite?.id === (run.check_suite_id ?? null));
      const failed = ofRun.filter(({ conclusion }) => conclusion === 'failure');
      if (failed.some(({ id }) => !this.#jobs.has(id))) await this.#readRun(run, failed);
      const jobs = failed.flatMap(({ id }) => this.#jobs.get(id) ?? []);
      const endTimes = jobs.filter(hasMetOutage).map(({ completed_at: at }) => at ?? Infinity);
      // A job that `needs` the others and reports their results, such as `all-green`, starts after them and fails too.
      const followsOutage = (job: Job): boolean =>
        job.started_at !== null && job.started_at >= Math.min(...endTimes) && failsInFirstStep(job);
      for (const job of jobs.filter((one) => hasMetOutage(one) || followsOutage(one)))
        outages.set(job.id, { attempt: job.run_attempt ?? 1, endedAt: wallMs(job.completed_at ?? run.updated_at) });
      // With `fail-fast`, which is the default, the first failed job of a matrix cancels its siblings.
      for (const { id, name } of failed.filter((one) => outages.has(one.id))) {
        const outage = outages.get(id);
        const siblings = ofRun.filter((one) => one.conclusion === 'cancelled' && matrixOf(one.name) === matrixOf(name));
        if (outage) for (const sibling of siblings) outages.set(sibling.id, outage);
      }
    }
    return outages;
  }

  /** One request serves a whole matrix. If a failed check run is not a job of the run, one of its steps has reported it. */
  async #readRun(run: WorkflowRun, failed: readonly CheckRun[]): Promise<void> {
    const schema = jobSchema.extend({ status: z.string() });
    const jobs = await nullIfInaccessible(
      this.#client.list(schema, `/actions/runs/${run.id}/jobs`, {}, { key: 'jobs' }),
    );
    for (const { id } of failed) {
      const job = jobs?.find((one) => one.id === id) ?? null;
      // This list may lag behind the check runs.
      if (job === null || job.status === 'completed' || run.status === 'completed')
        setBounded(this.#jobs, id, job, maxCachedJobs);
    }
  }
}

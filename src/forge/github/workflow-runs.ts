/**
 * A workflow run has no check runs while it is queued or waits for approval, or if it fails at startup. A job with
 * `needs` gets its check run only when it starts. So a commit's check runs alone do not show whether CI has finished.
 * Check suites are no substitute: those of some apps stay queued for ever.
 */
import type { PullCheck } from '../reviews.ts';
import type { WorkflowRun } from './schemas.ts';

/**
 * Keeps each workflow's newest run for each event, as GitHub's website does. The API lists all runs. A run that has
 * skipped all its jobs, as after a label that the workflow ignores, replaces no run that has tested the commit.
 */
export function keepNewestRuns(runs: readonly WorkflowRun[]): readonly WorkflowRun[] {
  const rankOf = ({ conclusion }: WorkflowRun): number => (conclusion === 'skipped' ? 0 : 1);
  const sorted = runs.toSorted((a, b) => rankOf(a) - rankOf(b) || a.id - b.id);
  return [...new Map(sorted.map((run) => [`${run.workflow_id} ${run.event}`, run])).values()];
}

type Outcome = Pick<PullCheck, 'state' | 'obstacle'>;

/** Returns what a run adds to its jobs, or null if they tell it all. A run has no log, so it is never `failed`. */
function outcomeOf({ status, conclusion }: WorkflowRun, jobs: readonly PullCheck[]): Outcome | null {
  const hasJob = (...states: readonly PullCheck['state'][]) => jobs.some(({ state }) => states.includes(state));
  // A run from a fork or by a bot that awaits a maintainer is `completed`, with the conclusion `action_required`.
  if ([status, conclusion].includes('action_required')) return { state: 'stopped', obstacle: 'approval' };
  // A job waits for the protection rules of its environment.
  if (status === 'waiting') return { state: 'waiting', obstacle: 'approval' };
  if (status !== 'completed') return hasJob('running', 'waiting') ? null : { state: 'running' };
  if (['success', 'neutral', 'skipped'].includes(conclusion) || hasJob('failed', 'stopped')) return null;
  return { state: 'stopped', obstacle: conclusion === 'cancelled' ? 'cancelled' : 'startup' };
}

export interface RunWithJobs {
  readonly run: WorkflowRun;
  readonly jobs: readonly PullCheck[];
}

/**
 * If `push` and `pull_request` share a concurrency group, GitHub cancels one of the two runs. A job that the run for
 * `push` has skipped may be one that runs only for pull requests.
 */
const replaces = (twin: RunWithJobs, cancelled: WorkflowRun): boolean =>
  twin.run.workflow_id === cancelled.workflow_id &&
  !['cancelled', 'skipped'].includes(twin.run.conclusion) &&
  !(cancelled.event === 'pull_request' && twin.run.event === 'push' && twin.jobs.some((job) => job.isSkipped));

/** Returns a check that stands for the run itself, or null if none is needed. `all` are the runs that count. */
export function toRunCheck({ run, jobs }: RunWithJobs, all: readonly RunWithJobs[]): PullCheck | null {
  const outcome = outcomeOf(run, jobs);
  if (outcome === null || (run.conclusion === 'cancelled' && all.some((twin) => replaces(twin, run)))) return null;
  return {
    ...outcome,
    name: run.name || run.path,
    url: run.html_url,
    workflowId: run.workflow_id,
    heardAt: run.updated_at,
    jobId: null,
    annotatedRunId: null,
    outputText: '',
  };
}

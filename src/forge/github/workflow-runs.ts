/**
 * A workflow run has no check runs while it is queued or waits for approval, or if it fails at startup. A job with
 * `needs` gets its check run only when it starts. So a commit's check runs alone do not show whether CI has finished.
 * Check suites are no substitute: those of some apps stay queued for ever.
 */
import type { PullCheck } from '../reviews.ts';
import type { WorkflowRun } from './schemas.ts';

/** Keeps each workflow's newest run for each event, as GitHub's website does. The API lists all runs. */
export const keepNewestRuns = (runs: readonly WorkflowRun[]): readonly WorkflowRun[] => [
  ...new Map(runs.toSorted((a, b) => a.id - b.id).map((run) => [`${run.workflow_id} ${run.event}`, run])).values(),
];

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
  return conclusion === 'cancelled' ? { state: 'stopped' } : { state: 'stopped', obstacle: 'startup' };
}

/** Returns a check that stands for the run itself, or null if none is needed. `runs` are all that count. */
export function toRunCheck(
  run: WorkflowRun,
  jobs: readonly PullCheck[],
  runs: readonly WorkflowRun[],
): PullCheck | null {
  const outcome = outcomeOf(run, jobs);
  // If `push` and `pull_request` share a concurrency group, GitHub cancels one of the two runs.
  const hasTwin =
    run.conclusion === 'cancelled' &&
    runs.some((other) => other.workflow_id === run.workflow_id && !['cancelled', 'skipped'].includes(other.conclusion));
  if (outcome === null || hasTwin) return null;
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

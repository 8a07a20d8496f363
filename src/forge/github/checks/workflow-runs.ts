/**
 * A workflow run has no check runs while it is queued or waits for approval, or if it fails at startup. A job with
 * `needs` gets its check run only when it starts. So a commit's check runs alone do not show whether CI has finished.
 * Check suites are no substitute: those of some apps stay queued for ever.
 */
import { copilotReviewName, isReviewCheck } from '../../review-bots.ts';
import type { PullCheck } from '../../reviews.ts';
import type { CheckRun, WorkflowRun } from '../schemas.ts';

const isStartedByComment = ({ event }: WorkflowRun): boolean => /_(?:comment|review)$/.test(event);

/** GitHub's own agents, such as its AI scan, often fail before they read the change, and their runs cannot be repeated. */
const isAgentOfGitHub = ({ path }: WorkflowRun): boolean =>
  path.startsWith('dynamic/agents/') || path.includes(copilotReviewName);

/** Whether a run belongs to a review: a review bot's own, or one that a comment or a review has started, until it runs a job. */
export function isAuxiliaryRun(run: WorkflowRun, jobs: readonly CheckRun[]): boolean {
  if (run.event === 'dynamic') return isAgentOfGitHub(run);
  if (isReviewCheck(run.name) && jobs.every(({ name }) => isReviewCheck(name))) return true;
  // A job that was cancelled in the queue looks like one that was cancelled later.
  const hasRun = ({ status, conclusion }: CheckRun): boolean =>
    status === 'in_progress' ||
    (status === 'completed' && !['skipped', 'cancelled', 'action_required'].includes(conclusion));
  return isStartedByComment(run) && !jobs.some(hasRun);
}

export const hasRunPassed = ({ conclusion }: WorkflowRun): boolean =>
  ['success', 'neutral', 'skipped'].includes(conclusion);

/** A run replaces only those of its own rank or a lower one. */
function rankOf(run: WorkflowRun): number {
  const { status, conclusion } = run;
  // As after a label that the workflow ignores.
  if (conclusion === 'skipped') return 0;
  const hasStarted =
    status === 'in_progress' || (status === 'completed' && !/^(?:action_required|startup_failure)$/.test(conclusion));
  if (isStartedByComment(run) && !hasStarted) return 0;
  // Of two runs that start together, GitHub may cancel the newer one.
  return conclusion === 'cancelled' ? 1 : 2;
}

const seriesOf = ({ workflow_id, event }: WorkflowRun): string => `${workflow_id} ${event}`;

/** Keeps one run of each workflow for each event: the newest that says something about the commit. */
export function keepNewestRuns(runs: readonly WorkflowRun[]): readonly WorkflowRun[] {
  const sorted = runs.toSorted((a, b) => rankOf(a) - rankOf(b) || a.id - b.id);
  return [...new Map(sorted.map((run) => [seriesOf(run), run])).values()];
}

type Outcome = Pick<PullCheck, 'state' | 'obstacle' | 'hasNoResult'>;

/** Returns what a run adds to its jobs, or null if they tell it all. A run has no log, so it is never `failed`. */
function outcomeOf(run: WorkflowRun, jobs: readonly PullCheck[]): Outcome | null {
  const { status, conclusion } = run;
  const hasJob = (...states: readonly PullCheck['state'][]) => jobs.some(({ state }) => states.includes(state));
  // A run from a fork or by a bot that awaits a maintainer is `completed`, with the conclusion `action_required`.
  if ([status, conclusion].includes('action_required'))
    return { state: 'stopped', obstacle: 'approval', hasNoResult: true };
  // A job waits for the protection rules of its environment.
  if (status === 'waiting') return { state: 'waiting', obstacle: 'approval', hasNoResult: true };
  if (status !== 'completed') return hasJob('running', 'waiting') ? null : { state: 'running' };
  if (hasRunPassed(run) || hasJob('failed', 'stopped')) return null;
  const obstacle = conclusion === 'cancelled' ? 'cancelled' : 'startup';
  return { state: 'stopped', obstacle, ...(jobs.every(({ isSkipped }) => isSkipped) && { hasNoResult: true }) };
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

import type { ProcessContext } from '../base/process-context.ts';
import { every, spawnJob } from '../base/supervisor.ts';
import { openForge } from '../forge/open.ts';
import { taskJson } from '../peer/control/json.ts';
import type { TaskView } from '../peer/core/step/io.ts';
import type { PeerService } from '../peer/service.ts';
import { type TaskKey, type WallMs, wallMs } from '../protocol/values/ids.ts';
import { extractPullKeyPrefix, pullKeyPrefix } from '../protocol/values/task-key.ts';
import { findUnresolvedFailures } from '../view/follow-ups.ts';
import type { TaskJson } from '../view/task-json.ts';
import { ProgressComments } from '../watch/report/progress-comments.ts';
import { underCurrentNames } from './watching/renamed-view.ts';
import { supervisedClock } from './watching/start-watching.ts';

/**
 * Interval for checking all progress comments. Each check retries failed updates and catches up on changes that
 * happened while another PC polled the repository.
 */
const checkIntervalMs = 30_000;
/**
 * Delay before the comment cache is invalidated after a peer connects or the watches change. The previous poller may
 * still be writing a comment until the delay ends.
 */
const cacheInvalidationDelayMs = 10_000;

const jobName = 'updating comments';

/**
 * Keeps the progress comments on issues up to date, in the repositories that this PC polls. Returns a function that
 * stops reporting.
 *
 * `requestsAllowedAt` returns the time at which the forge rate limit allows requests again.
 */
export function startProgressReporter(
  { env }: ProcessContext,
  service: PeerService,
  requestsAllowedAt: () => WallMs,
): () => void {
  const server = openForge(env);
  const comments = new ProgressComments(
    server,
    supervisedClock(jobName),
    wallMs(service.startedAt.getTime()),
    requestsAllowedAt,
  );
  const updateComments = (key: TaskKey | null): void => {
    const view = service.view();
    const polledWatches = view.watches().filter(({ isOurs }) => isOurs);
    if (polledWatches.length === 0) return;
    const lookup = underCurrentNames(view, server.id);
    const taskViews = key === null ? lookup.tasks() : lookup.rounds(key).flatMap(({ task }) => lookup.task(task) ?? []);
    const hasOpenPull = taskViews.some(({ pull }) => pull?.state === 'open');
    const allTasks = key !== null && hasOpenPull ? lookup.tasks() : taskViews;
    const tasksByPull = Map.groupBy(allTasks, ({ task }) => extractPullKeyPrefix(task.body.key));
    const tasks = taskViews.map((taskView) => ({
      task: taskJson({ ...taskView, progress: null }),
      pull: taskView.pull,
      base: taskView.task.body.base,
      failedFollowUps: failedFollowUps(tasksByPull, taskView),
    }));
    const names = new Map<string, string>(view.names());
    const nameOf = (peer: string): string => names.get(peer) ?? 'another PC';
    for (const { watch } of polledWatches) spawnJob(jobName, () => comments.report(watch, tasks, nameOf));
  };
  let invalidateCacheAt = Number.POSITIVE_INFINITY;
  const unsubscribe = service.subscribe((event) => {
    if (event.type === 'watches' || event.type === 'peer-up') invalidateCacheAt = Date.now() + cacheInvalidationDelayMs;
    if (event.type === 'watches') updateComments(null);
    if (event.type !== 'task') return;
    const { source, key, repository } = underCurrentNames(service.view(), server.id).task(event.task)?.task.body ?? {};
    if (source?.type === 'issue' && repository?.type === 'github' && key !== undefined) updateComments(key);
  });
  const stopTimer = every(jobName, checkIntervalMs, () => {
    if (Date.now() >= invalidateCacheAt && requestsAllowedAt() <= Date.now()) {
      invalidateCacheAt = Number.POSITIVE_INFINITY;
      comments.invalidateCache();
    }
    updateComments(null);
  });
  return () => {
    unsubscribe();
    stopTimer();
    comments.close();
  };
}

/**
 * Returns the failed follow-up tasks of a task's pull request that are still unresolved. Empty if the mesh no longer
 * works on the pull request.
 */
function failedFollowUps(
  tasksByPull: ReadonlyMap<string, readonly TaskView[]>,
  { task, pull }: TaskView,
): readonly TaskJson[] {
  const { repository } = task.body;
  if (repository.type !== 'github' || pull?.state !== 'open' || pull.isStopped) return [];
  const followUps = tasksByPull.get(pullKeyPrefix(repository, pull.number)) ?? [];
  return findUnresolvedFailures(
    followUps.map((followUp) => taskJson(followUp)),
    pull.head,
  );
}

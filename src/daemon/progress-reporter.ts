import type { ProcessContext } from '../base/process-context.ts';
import { every, spawn } from '../base/supervisor.ts';
import { GitHub } from '../github/api/github.ts';
import { gitHubSettings } from '../github/api/settings.ts';
import { ProgressComments } from '../github/report/progress-comments.ts';
import { taskJson } from '../peer/control/json.ts';
import type { TaskView } from '../peer/core/step/io.ts';
import type { View } from '../peer/core/view.ts';
import type { PeerService } from '../peer/service.ts';
import { type TaskKey, type WallMs, wallMs } from '../protocol/values/ids.ts';
import { pullKeyPrefix } from '../protocol/values/task-key.ts';
import { openFailures } from '../view/follow-ups.ts';
import type { TaskJson } from '../view/task-json.ts';
import { supervisedClock } from './watching/start-watching.ts';

/**
 * How often to check all comments. Each check retries failed updates, and picks up changes from while another PC was
 * the poller.
 */
const checkIntervalMs = 30_000;
/** After a network partition or a restart, another PC may still be writing a comment for this long. */
const recheckDelayMs = 10_000;

const jobName = 'updating comments on GitHub';

/**
 * Keeps the progress comments on issues up to date, in the repositories that this PC polls. `freeAt` returns when the
 * mesh may next use its login's GitHub rate limit. Returns a function that stops reporting.
 */
export function startProgressReporter({ env }: ProcessContext, service: PeerService, freeAt: () => WallMs): () => void {
  const github = new GitHub(gitHubSettings(env));
  const comments = new ProgressComments(github, supervisedClock(jobName), wallMs(service.startedAt.getTime()), freeAt);
  const report = (key: TaskKey | null): void => {
    const view = service.view();
    const polledWatches = view.watches().filter(({ isOurs }) => isOurs);
    if (polledWatches.length === 0) return;
    const taskViews = key === null ? view.tasks() : view.rounds(key).flatMap(({ task }) => view.task(task) ?? []);
    const tasks = taskViews.map((taskView) => ({
      task: taskJson({ ...taskView, progress: null }),
      pull: taskView.pull,
      base: taskView.task.body.base,
      failed: failedFollowUps(view, taskView),
    }));
    const names = new Map<string, string>(view.names());
    const nameOf = (peer: string): string => names.get(peer) ?? 'another PC';
    for (const { watch } of polledWatches) spawn(jobName, () => comments.report(watch, tasks, nameOf));
  };
  let recheckAt = Number.POSITIVE_INFINITY;
  const unsubscribe = service.subscribe((event) => {
    if (event.type === 'watches' || event.type === 'peer-up') recheckAt = Date.now() + recheckDelayMs;
    if (event.type === 'watches') report(null);
    if (event.type !== 'task') return;
    const { source, key, repository } = service.view().task(event.task)?.task.body ?? {};
    if (source?.type === 'issue' && repository?.type === 'github' && key !== undefined) report(key);
  });
  const stopTimer = every(jobName, checkIntervalMs, () => {
    if (Date.now() >= recheckAt && freeAt() <= Date.now()) {
      recheckAt = Number.POSITIVE_INFINITY;
      comments.invalidateCache();
    }
    report(null);
  });
  return () => {
    unsubscribe();
    stopTimer();
    comments.close();
  };
}

/** Returns the unresolved follow-up failures of the task's pull request, if the mesh still works on it. */
function failedFollowUps(view: Pick<View, 'tasks'>, { task, pull }: TaskView): readonly TaskJson[] {
  const { repository } = task.body;
  if (repository.type !== 'github' || pull?.state !== 'open' || pull.isStopped) return [];
  const prefix = pullKeyPrefix(repository, pull.number);
  const followUps = view
    .tasks()
    .flatMap((taskView) => (taskView.task.body.key.startsWith(prefix) ? [taskJson(taskView)] : []));
  return openFailures(followUps, pull.head);
}

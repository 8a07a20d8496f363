import type { ProcessContext } from '../base/process-context.ts';
import { every, spawn } from '../base/supervisor.ts';
import { openFailures } from '../facts/follow-ups.ts';
import type { TaskJson } from '../facts/task-json.ts';
import { GitHub } from '../github/api/github.ts';
import { gitHubSettings } from '../github/api/settings.ts';
import { ProgressComments } from '../github/report/progress-comments.ts';
import { taskJson } from '../peer/control/json.ts';
import type { TaskView } from '../peer/core/step/io.ts';
import type { View } from '../peer/core/view.ts';
import type { PeerService } from '../peer/service.ts';
import { type TaskKey, type WallMs, wallMs } from '../protocol/values/ids.ts';
import { pullKeyPrefix } from '../protocol/values/task-key.ts';
import { supervisedClock } from './watching/start-watching.ts';

/**
 * How often to check all comments. This repeats failed updates, and finds changes from when another PC was responsible.
 */
const everyMs = 30_000;
/** After a cut or a restart, another PC may still be writing a comment for so long. */
const lastWordsMs = 10_000;

const name = 'updating comments on GitHub';

/**
 * Keeps the comments on issues up to date, in the repositories that this PC polls. `freeAt` says when the mesh may use
 * the quota of its login. Returns a function that stops it.
 */
export function reportProgress({ env }: ProcessContext, service: PeerService, freeAt: () => WallMs): () => void {
  const github = new GitHub(gitHubSettings(env));
  const comments = new ProgressComments(github, supervisedClock(name), wallMs(service.startedAt.getTime()), freeAt);
  const report = (key: TaskKey | null): void => {
    const view = service.view();
    const ours = view.watches().filter(({ isOurs }) => isOurs);
    if (ours.length === 0) return;
    const known = key === null ? view.tasks() : view.rounds(key).flatMap(({ task }) => view.task(task) ?? []);
    const tasks = known.map((one) => ({
      task: taskJson({ ...one, progress: null }),
      pull: one.pull,
      base: one.task.body.base,
      failed: failedFollowUps(view, one),
    }));
    const names = new Map<string, string>(view.names());
    const nameOf = (peer: string): string => names.get(peer) ?? 'another PC';
    for (const { watch } of ours) spawn(name, () => comments.report(watch, tasks, nameOf));
  };
  let recheckAt = Number.POSITIVE_INFINITY;
  const unsubscribe = service.subscribe((event) => {
    if (event.type === 'watches' || event.type === 'peer-up') recheckAt = Date.now() + lastWordsMs;
    if (event.type === 'watches') report(null);
    if (event.type !== 'task') return;
    const { source, key, repository } = service.view().task(event.task)?.task.body ?? {};
    if (source?.type === 'issue' && repository?.type === 'github' && key !== undefined) report(key);
  });
  const stop = every(name, everyMs, () => {
    if (Date.now() >= recheckAt && freeAt() <= Date.now()) {
      recheckAt = Number.POSITIVE_INFINITY;
      comments.recheck();
    }
    report(null);
  });
  return () => {
    unsubscribe();
    stop();
    comments.close();
  };
}

/** What failed on the task's pull request, if the mesh still works on that. */
function failedFollowUps(view: Pick<View, 'tasks'>, { task, pull }: TaskView): readonly TaskJson[] {
  const { repository } = task.body;
  if (repository.type !== 'github' || pull?.state !== 'open' || pull.isStopped) return [];
  const prefix = pullKeyPrefix(repository, pull.number);
  const followUps = view.tasks().flatMap((one) => (one.task.body.key.startsWith(prefix) ? [taskJson(one)] : []));
  return openFailures(followUps, pull.head);
}

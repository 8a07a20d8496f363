import { isTransient } from '../../base/retry.ts';
import { ForgeError, nullIfNotFound } from '../../forge/errors.ts';
import type { RepositoryName } from '../../forge/names.ts';
import type { ForgeRepository, ForgeServer } from '../../forge/server.ts';
import { isProgressComment, onceMarker } from '../../forge/text/marker.ts';
import type { Comment } from '../../forge/tracker.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { parseIssueKey, parsePullKey } from '../../protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../protocol/watch.ts';
import { postOnce } from '../comments.ts';
import type { Clock } from '../intake/watcher.ts';
import { Writers } from '../writers.ts';
import {
  cacheAfterCreate,
  cacheAfterEdit,
  cacheAfterFailure,
  cacheAfterRead,
  cacheAfterRemove,
  emptyReportCache,
  lastChangeTimeOf,
  type PostedComment,
  planReportStep,
  type ReportAction,
  type ReportCache,
  type ReportSnapshot,
  type ReportStep,
} from './plan.ts';
import { formatNotice, type ReportedTask } from './progress-text.ts';

/**
 * How long to wait after a restart before reporting on older tasks. The state of those tasks is stale until this PC has
 * synced with the other PCs.
 */
const catchUpMs = 20_000;
/** Results older than this are assumed to have been reported already, by whichever PC polled the repository then. */
const maxResultAgeMs = 24 * 3_600_000;
/** Size of the issue cache. The comment of an evicted issue is fetched again. */
const maxTrackedIssues = 5_000;
/** Above this number of issues, listing all comments of the repository is cheaper than one request per issue. */
const maxPerIssueRequests = 3;

interface TrackedIssue {
  readonly forge: ForgeRepository;
  readonly issue: number;
  /** The data that the comment should show. */
  content: Pick<ReportSnapshot, 'reportedTask' | 'pcNameOf'>;
  cache: ReportCache;
  /** Number of tasks for this issue at the last `report` call. */
  taskCount: number;
  isUpdating: boolean;
  cancelTimer: () => void;
}

/** `since` is the time at which the mesh started watching the repository. */
type WatchedRepository = RepositoryName & Pick<Watch, 'since'>;

/**
 * Maintains one progress comment on each issue that the mesh works on. Any PC can find the comment by its hidden marker
 * and update it. To keep outsiders from planting a fake, the comment's author must be this PC's account or have write
 * access.
 *
 * A forge notifies nobody of an edit. So a question or a failure also gets a comment of its own, called a notice.
 */
export class ProgressComments {
  readonly #server: ForgeServer;
  readonly #clock: Clock;
  readonly #quotaAvailableAt: () => WallMs;
  readonly #startedAt: WallMs;
  readonly #trackedIssues = new Map<string, TrackedIssue>();
  readonly #repositories = new Map<string, ReportSnapshot['repository']>();
  /** The failed tasks whose notice is posted, or is being posted. */
  readonly #noticedTasks = new Map<string, true>();
  #isClosed = false;
  /** The login that this PC comments as. Fetched lazily. */
  #login: string | null = null;

  /**
   * `startedAt` is this peer's start time. `quotaAvailableAt` returns the time at which the mesh may use the API
   * quota again. Until that time, the remaining quota is reserved for the user.
   */
  constructor(server: ForgeServer, clock: Clock, startedAt: WallMs, quotaAvailableAt: () => WallMs) {
    this.#server = server;
    this.#clock = clock;
    this.#quotaAvailableAt = quotaAvailableAt;
    this.#startedAt = startedAt;
  }

  /**
   * Updates the progress comments of a repository. The poller calls this after each poll and whenever a task changes.
   * Tasks of other repositories are ignored. A forge error only delays a comment.
   */
  async report(
    repository: WatchedRepository,
    tasks: readonly ReportedTask[],
    nameOf: (peer: string) => string,
  ): Promise<void> {
    const forge = this.#server.repository(repository);
    const tasksByKey = Map.groupBy(tasks, ({ task }) => task.key);
    const latestTasks = latestRounds(tasks.filter((reportedTask) => this.#shouldReport(repository, reportedTask)));
    const trackedIssues = latestTasks.flatMap((reportedTask) => {
      const { key } = reportedTask.task;
      const issue = parseIssueKey(key);
      if (issue === null || this.#mayBeStale(reportedTask)) return [];
      const content = { reportedTask, pcNameOf: nameOf };
      const newTrackedIssue = {
        forge,
        issue: issue.number,
        content,
        cache: emptyReportCache,
        taskCount: 0,
        isUpdating: false,
        cancelTimer() {},
      };
      const trackedIssue = this.#trackedIssues.get(key) ?? newTrackedIssue;
      const taskCount = tasksByKey.get(key)?.length ?? 0;
      // Reset the cache for a new task, because another PC may have written about that task. The reset also lets the
      // mesh recreate a comment that a user deleted during an earlier task.
      if (taskCount > trackedIssue.taskCount)
        trackedIssue.cache = { ...emptyReportCache, lastWriteAt: trackedIssue.cache.lastWriteAt };
      if (taskCount < trackedIssue.taskCount) trackedIssue.cache = { ...trackedIssue.cache, comments: null };
      trackedIssue.taskCount = taskCount;
      trackedIssue.content = content;
      setBounded(this.#trackedIssues, key, trackedIssue, maxTrackedIssues)?.[1].cancelTimer();
      return trackedIssue;
    });
    const uncachedIssues = trackedIssues.filter(
      (trackedIssue) => !trackedIssue.isUpdating && this.#plan(trackedIssue).type === 'read',
    );
    if (uncachedIssues.length > maxPerIssueRequests && !(await this.#fetchCommentsInBulk(forge, uncachedIssues)))
      return;
    // Update sequentially: the forge throttles clients that write many comments at once.
    for (const trackedIssue of trackedIssues) await this.#update(trackedIssue);
    for (const reportedTask of latestRounds(tasks)) await this.#postNotice(repository, reportedTask);
  }

  /** Makes the next report refetch the comments, because another PC may have changed them. */
  invalidateCache(): void {
    for (const trackedIssue of this.#trackedIssues.values())
      trackedIssue.cache = { ...trackedIssue.cache, comments: null };
  }

  close(): void {
    this.#isClosed = true;
    for (const trackedIssue of this.#trackedIssues.values()) trackedIssue.cancelTimer();
  }

  #shouldReport(repository: WatchedRepository, { task, pull, base }: ReportedTask): boolean {
    if (parseIssueKey(task.key)?.repository !== watchKeyOf(repository)) return false;
    const createdAt = Date.parse(task.createdAt);
    // Skip tasks that a user submitted manually before the repository was watched. Report later manual tasks: a user
    // may submit an issue and also label it. Both actions yield the same task, which has no trigger if the submit came
    // first.
    if (task.trigger === null && createdAt < repository.since) return false;
    const isRecent = this.#clock.now() - lastChangeTimeOf({ task }) < maxResultAgeMs;
    // A merge into a non-default branch leaves the issue open, so its comment needs a final update.
    return task.state === 'open' || pull?.state === 'open' || isRecent || (base != null && this.#isJustMerged(task));
  }

  /** If the task has failed and needs a person, says so on its issue. A follow-up says it on its pull request. */
  async #postNotice(repository: WatchedRepository, reportedTask: ReportedTask): Promise<void> {
    const { task } = reportedTask;
    if (task.state !== 'failed' || task.resolution || this.#noticedTasks.has(task.id) || this.#isClosed) return;
    const place = this.#shouldReport(repository, reportedTask) ? parseIssueKey(task.key) : parsePullKey(task.key);
    const isRecent = this.#clock.now() - lastChangeTimeOf({ task }) < maxResultAgeMs;
    if (place?.repository !== watchKeyOf(repository) || !isRecent || this.#mayBeStale(reportedTask)) return;
    setBounded(this.#noticedTasks, task.id, true, maxTrackedIssues);
    const marker = onceMarker(`notice ${task.id}`);
    try {
      const { tracker } = this.#server.repository(repository);
      await postOnce(tracker, place.number, marker, `${marker}\n${formatNotice(reportedTask)}`);
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      if (isTransient(error) || error.code === 'unauthorized') this.#noticedTasks.delete(task.id);
    }
  }

  #isJustMerged({ resolution }: ReportedTask['task']): boolean {
    return resolution?.state === 'merged' && this.#clock.now() - Date.parse(resolution.at) < maxResultAgeMs;
  }

  #mayBeStale({ task }: ReportedTask): boolean {
    return Date.parse(task.createdAt) < this.#startedAt && this.#clock.now() < this.#startedAt + catchUpMs;
  }

  #plan({ forge, content, cache }: TrackedIssue): ReportStep {
    const now = this.#clock.now();
    const repository = this.#repositories.get(watchKeyOf(forge.name)) ?? null;
    return planReportStep({ ...content, repository, isQuotaLow: this.#quotaAvailableAt() > now }, cache, now);
  }

  /**
   * Plans and runs steps until the comment is up to date. Each step is planned afresh, so it reflects any concurrent
   * `report` call.
   */
  async #update(trackedIssue: TrackedIssue): Promise<void> {
    if (trackedIssue.isUpdating) return;
    trackedIssue.cancelTimer();
    trackedIssue.isUpdating = true;
    try {
      for (
        let step = this.#plan(trackedIssue);
        step.type !== 'rest' && !this.#isClosed;
        step = this.#plan(trackedIssue)
      ) {
        if (step.type === 'wait') {
          trackedIssue.cancelTimer = this.#clock.after(step.ms, () => this.#update(trackedIssue));
          return;
        }
        await this.#perform(trackedIssue, step);
      }
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      trackedIssue.cache = cacheAfterFailure(trackedIssue.cache, !isTransient(error) && error.code !== 'unauthorized');
    } finally {
      trackedIssue.isUpdating = false;
    }
  }

  async #perform(trackedIssue: TrackedIssue, action: ReportAction): Promise<void> {
    const { forge, issue } = trackedIssue;
    const { tracker } = forge;
    switch (action.type) {
      case 'read-repository':
        this.#repositories.set(watchKeyOf(forge.name), { ...(await forge.host.fetchInfo()), at: this.#clock.now() });
        return;
      case 'read': {
        const comments = await this.#filterProgressComments(await tracker.listComments(issue), new Writers(forge));
        trackedIssue.cache = cacheAfterRead(trackedIssue.cache, comments);
        return;
      }
      case 'create': {
        const id = await tracker.postComment(issue, action.body);
        trackedIssue.cache = cacheAfterCreate(trackedIssue.cache, {
          id,
          body: action.body,
          editedAt: this.#clock.now(),
        });
        return;
      }
      case 'edit':
        await tracker.editComment(action.id, action.body);
        trackedIssue.cache = cacheAfterEdit(trackedIssue.cache, {
          id: action.id,
          body: action.body,
          editedAt: this.#clock.now(),
        });
        return;
      case 'remove':
        await nullIfNotFound(tracker.deleteComment(action.id));
        trackedIssue.cache = cacheAfterRemove(trackedIssue.cache, action.id);
    }
  }

  /**
   * Fetches the comments of many issues in bulk. An issue stays uncached if no progress comment is found for it.
   * Returns false on a transient forge error.
   */
  async #fetchCommentsInBulk(forge: ForgeRepository, uncachedIssues: readonly TrackedIssue[]): Promise<boolean> {
    const since = Math.min(...uncachedIssues.map(({ content }) => Date.parse(content.reportedTask.task.createdAt)));
    const writers = new Writers(forge);
    for (const trackedIssue of uncachedIssues) trackedIssue.isUpdating = true;
    try {
      const listed = await forge.tracker.listCommentsSince(wallMs(since), uncachedIssues.length);
      const commentsByIssue = Map.groupBy(listed, ({ issue }) => issue);
      for (const trackedIssue of uncachedIssues) {
        const comments = await this.#filterProgressComments(commentsByIssue.get(trackedIssue.issue) ?? [], writers);
        if (comments.length > 0) trackedIssue.cache = cacheAfterRead(trackedIssue.cache, comments);
      }
      return true;
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      return !isTransient(error);
    } finally {
      for (const trackedIssue of uncachedIssues) trackedIssue.isUpdating = false;
    }
  }

  /** Returns the mesh's own progress comments, oldest first. */
  async #filterProgressComments(comments: readonly Comment[], writers: Writers): Promise<readonly PostedComment[]> {
    const ownComments: PostedComment[] = [];
    for (const { id, body, by, editedAt } of comments) {
      if (!isProgressComment(body)) continue;
      this.#login ??= await this.#server.fetchLoginName();
      if (by?.login === this.#login || (await writers.hasKnown(by?.login ?? null)))
        ownComments.push({ id, body, editedAt });
    }
    return ownComments.sort((a, b) => a.id - b.id);
  }
}

/**
 * Returns the latest task (highest `round`) of each issue, ignoring duplicates. A network partition can produce two
 * tasks with the same round. In that case, the task in state `done` wins.
 */
function latestRounds(tasks: readonly ReportedTask[]): readonly ReportedTask[] {
  const latestByKey = new Map<string, ReportedTask>();
  for (const reportedTask of tasks) {
    const { key, round, duplicateOf } = reportedTask.task;
    const current = latestByKey.get(key)?.task;
    const isLater = current === undefined || current.round < round;
    if (duplicateOf === null && (isLater || (current.round === round && current.state !== 'done')))
      latestByKey.set(key, reportedTask);
  }
  return [...latestByKey.values()];
}

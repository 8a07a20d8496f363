import { isTransient } from '../../base/retry.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../protocol/watch.ts';
import { ForgeError } from '../api/errors.ts';
import type { GitHub, RepositoryName } from '../api/github.ts';
import { type Comment, IssueClient } from '../api/issue-client.ts';
import { nullIfNotFound } from '../api/responses.ts';
import { Writers } from '../api/writers.ts';
import type { Clock } from '../watch/watcher.ts';
import { isProgressComment } from './marker.ts';
import {
  afterCreate,
  afterEdit,
  afterFailure,
  afterRead,
  afterRemove,
  emptyReportCache,
  lastChangeTimeOf,
  type PostedComment,
  planReportStep,
  type ReportAction,
  type ReportCache,
  type ReportSnapshot,
  type ReportStep,
} from './plan.ts';
import type { ReportedTask } from './progress-text.ts';

/**
 * After a restart, this PC's state of older tasks is stale. Reports on them wait this long for a sync with other PCs.
 */
const catchUpMs = 20_000;
/** Results older than this are skipped: the previous poller has already reported them. */
const maxResultAgeMs = 24 * 3_600_000;
/** Size of the issue cache. The comment of an evicted issue is fetched again. */
const maxTrackedIssues = 5_000;
/** Above this number of issues, listing all comments of the repository is cheaper than one request per issue. */
const maxSingleReads = 3;

interface TrackedIssue {
  readonly repository: RepositoryName;
  readonly issue: number;
  desired: Pick<ReportSnapshot, 'reported' | 'nameOf'>;
  cache: ReportCache;
  /** Number of tasks with this issue's key at the last report. */
  tasks: number;
  isBusy: boolean;
  cancelTimer: () => void;
}

/** `since` is the time at which the mesh started watching the repository. */
type WatchedRepository = RepositoryName & Pick<Watch, 'since'>;

/**
 * Maintains one progress comment on each issue that the mesh works on. The comment is found by its marker, so any PC
 * can update it. Its author must be this PC's login or have write access, so that a stranger cannot plant a fake
 * comment.
 */
export class ProgressComments {
  readonly #github: GitHub;
  readonly #clock: Clock;
  readonly #quotaFreeAt: () => WallMs;
  readonly #startedAt: WallMs;
  readonly #trackedIssues = new Map<string, TrackedIssue>();
  readonly #repositories = new Map<string, ReportSnapshot['repository']>();
  #isClosed = false;
  /** The GitHub login that this PC comments as. Fetched lazily. */
  #login: string | null = null;

  /**
   * `startedAt` is this peer's start time. `quotaFreeAt` returns the time at which the mesh may use the login's API
   * quota again. Until then, the remaining quota is reserved for the user.
   */
  constructor(github: GitHub, clock: Clock, startedAt: WallMs, quotaFreeAt: () => WallMs) {
    this.#github = github;
    this.#clock = clock;
    this.#quotaFreeAt = quotaFreeAt;
    this.#startedAt = startedAt;
  }

  /**
   * Updates the progress comments of a repository. The poller calls this after each poll and whenever a task changes.
   * Tasks of other repositories are ignored. A GitHub error only delays a comment.
   */
  async report(
    repository: WatchedRepository,
    tasks: readonly ReportedTask[],
    nameOf: (peer: string) => string,
  ): Promise<void> {
    const tasksByKey = Map.groupBy(tasks, ({ task }) => task.key);
    const latest = latestRounds(tasks.filter((reported) => this.#shouldReport(repository, reported)));
    const trackedIssues = latest.flatMap((reported) => {
      const { key } = reported.task;
      const issue = parseIssueKey(key);
      if (issue === null || this.#mayBeStale(reported)) return [];
      const desired = { reported, nameOf };
      const initial = {
        repository,
        issue: issue.number,
        desired,
        cache: emptyReportCache,
        tasks: 0,
        isBusy: false,
        cancelTimer() {},
      };
      const tracked = this.#trackedIssues.get(key) ?? initial;
      const count = tasksByKey.get(key)?.length ?? 0;
      // A new task resets the cache: another PC may have commented on it, and a deletion applied only to the earlier
      // task.
      if (count > tracked.tasks) tracked.cache = { ...emptyReportCache, writtenAt: tracked.cache.writtenAt };
      if (count < tracked.tasks) tracked.cache = { ...tracked.cache, comments: null };
      tracked.tasks = count;
      tracked.desired = desired;
      setBounded(this.#trackedIssues, key, tracked, maxTrackedIssues)?.[1].cancelTimer();
      return tracked;
    });
    const uncached = trackedIssues.filter((tracked) => !tracked.isBusy && this.#plan(tracked).type === 'read');
    if (uncached.length > maxSingleReads && !(await this.#readAll(repository, uncached))) return;
    // Update sequentially: GitHub throttles clients that write many comments at once.
    for (const tracked of trackedIssues) await this.#update(tracked);
  }

  /** Makes the next report refetch the comments, because another PC may have changed them. */
  invalidateCache(): void {
    for (const tracked of this.#trackedIssues.values()) tracked.cache = { ...tracked.cache, comments: null };
  }

  close(): void {
    this.#isClosed = true;
    for (const tracked of this.#trackedIssues.values()) tracked.cancelTimer();
  }

  #shouldReport(repository: WatchedRepository, { task, pull, base }: ReportedTask): boolean {
    if (parseIssueKey(task.key)?.repository !== watchKeyOf(repository)) return false;
    const createdAt = Date.parse(task.createdAt);
    // Include manually submitted tasks once the watch exists: a submit can race with the label, and both yield the same
    // task.
    if (task.trigger === null && createdAt < repository.since) return false;
    const isRecent = this.#clock.now() - lastChangeTimeOf({ task }) < maxResultAgeMs;
    // A merge into a non-default branch leaves the issue open, so its comment needs a final update.
    return task.state === 'open' || pull?.state === 'open' || isRecent || (base != null && this.#isJustMerged(task));
  }

  #isJustMerged({ resolution }: ReportedTask['task']): boolean {
    return resolution?.state === 'merged' && this.#clock.now() - Date.parse(resolution.at) < maxResultAgeMs;
  }

  #mayBeStale({ task }: ReportedTask): boolean {
    return Date.parse(task.createdAt) < this.#startedAt && this.#clock.now() < this.#startedAt + catchUpMs;
  }

  #plan({ repository: name, desired, cache }: TrackedIssue): ReportStep {
    const now = this.#clock.now();
    const repository = this.#repositories.get(watchKeyOf(name)) ?? null;
    return planReportStep({ ...desired, repository, isQuotaLow: this.#quotaFreeAt() > now }, cache, now);
  }

  /** Runs planned steps until none is left. A concurrent `report` call changes the next step. */
  async #update(tracked: TrackedIssue): Promise<void> {
    if (tracked.isBusy) return;
    tracked.cancelTimer();
    tracked.isBusy = true;
    try {
      for (let step = this.#plan(tracked); step.type !== 'rest' && !this.#isClosed; step = this.#plan(tracked)) {
        if (step.type === 'wait') {
          tracked.cancelTimer = this.#clock.after(step.ms, () => this.#update(tracked));
          return;
        }
        await this.#perform(tracked, step);
      }
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      tracked.cache = afterFailure(tracked.cache, !isTransient(error) && error.code !== 'unauthorized');
    } finally {
      tracked.isBusy = false;
    }
  }

  async #perform(tracked: TrackedIssue, action: ReportAction): Promise<void> {
    const { repository, issue } = tracked;
    const issues = new IssueClient(this.#github.octokit, repository);
    switch (action.type) {
      case 'read-repository': {
        const { private: isPrivate, default_branch: defaultBranch } = await this.#github.repository(repository);
        this.#repositories.set(watchKeyOf(repository), { isPrivate, defaultBranch, at: this.#clock.now() });
        return;
      }
      case 'read': {
        const comments = await this.#filterOwnComments(
          await issues.comments(issue),
          new Writers(this.#github.octokit, repository),
        );
        tracked.cache = afterRead(tracked.cache, comments);
        return;
      }
      case 'create': {
        const id = await issues.comment(issue, action.body);
        tracked.cache = afterCreate(tracked.cache, { id, body: action.body, editedAt: this.#clock.now() });
        return;
      }
      case 'edit':
        await issues.edit(action.id, action.body);
        tracked.cache = afterEdit(tracked.cache, { id: action.id, body: action.body, editedAt: this.#clock.now() });
        return;
      case 'remove':
        await nullIfNotFound(issues.remove(action.id));
        tracked.cache = afterRemove(tracked.cache, action.id);
    }
  }

  /**
   * Fetches the comments of many issues in bulk. Issues without a match stay uncached. Returns false on a transient
   * GitHub error.
   */
  async #readAll(repository: RepositoryName, uncached: readonly TrackedIssue[]): Promise<boolean> {
    const since = Math.min(...uncached.map(({ desired }) => Date.parse(desired.reported.task.createdAt)));
    const writers = new Writers(this.#github.octokit, repository);
    for (const tracked of uncached) tracked.isBusy = true;
    try {
      const commentsByIssue = await new IssueClient(this.#github.octokit, repository).commentsSince(
        since,
        uncached.length,
      );
      for (const tracked of uncached) {
        const comments = await this.#filterOwnComments(commentsByIssue.get(tracked.issue) ?? [], writers);
        if (comments.length > 0) tracked.cache = afterRead(tracked.cache, comments);
      }
      return true;
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      return !isTransient(error);
    } finally {
      for (const tracked of uncached) tracked.isBusy = false;
    }
  }

  /** Returns the mesh's own progress comments, oldest first. */
  async #filterOwnComments(comments: readonly Comment[], writers: Writers): Promise<readonly PostedComment[]> {
    const ownComments: PostedComment[] = [];
    for (const { id, body, user, author_association, updated_at } of comments) {
      if (!isProgressComment(body)) continue;
      this.#login ??= await this.#github.login();
      const isTrustedAuthor =
        user?.login === this.#login || (await writers.has(user?.login ?? null, author_association));
      if (isTrustedAuthor) ownComments.push({ id, body: body ?? '', editedAt: Date.parse(updated_at) });
    }
    return ownComments.sort((a, b) => a.id - b.id);
  }
}

/**
 * Returns the latest round of each issue, ignoring tasks marked as duplicates. If both sides of a network partition
 * ended the same round, the task in state `done` wins.
 */
function latestRounds(tasks: readonly ReportedTask[]): readonly ReportedTask[] {
  const latest = new Map<string, ReportedTask>();
  for (const reported of tasks) {
    const { key, round, duplicateOf } = reported.task;
    const current = latest.get(key)?.task;
    const isLater = current === undefined || current.round < round;
    if (duplicateOf === null && (isLater || (current.round === round && current.state !== 'done')))
      latest.set(key, reported);
  }
  return [...latest.values()];
}

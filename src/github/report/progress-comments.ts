import { isTransient } from '../../base/retry.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { keepNewest } from '../../protocol/values/keep-newest.ts';
import { issueIn } from '../../protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../protocol/watch.ts';
import { unlessMissing } from '../api/answers.ts';
import { ForgeError } from '../api/errors.ts';
import type { GitHub, RepositoryName } from '../api/github.ts';
import { type Comment, IssueClient } from '../api/issue-client.ts';
import { Writers } from '../api/writers.ts';
import type { Clock } from '../watch/watcher.ts';
import { isProgressComment } from './marker.ts';
import {
  afterCreate,
  afterEdit,
  afterFailure,
  afterRead,
  afterRemove,
  lastChangeOf,
  noMemory,
  plan,
  type ReportAction,
  type ReportCache,
  type ReportSnapshot,
  type ReportStep,
  type Shown,
} from './plan.ts';
import type { Reported } from './progress-text.ts';

/** A PC that has just started knows older tasks as they were before. In this time, the other PCs tell it the news. */
const catchUpMs = 20_000;
/** Older results are skipped: the previous poller has reported them. */
const recentMs = 24 * 3_600_000;
/** If an issue is forgotten, its comment is looked up again. */
const issuesKept = 5_000;
/** For more issues than this, the list of the repository's comments is cheaper than one request each. */
const mostSingleReads = 3;

interface Tracked {
  readonly repository: RepositoryName;
  readonly issue: number;
  wanted: Pick<ReportSnapshot, 'reported' | 'nameOf'>;
  memory: ReportCache;
  /** How many tasks with this key were known at the last report. */
  tasks: number;
  isBusy: boolean;
  cancel: () => void;
}

/** `since` is when the mesh began to watch it. */
type Watched = RepositoryName & Pick<Watch, 'since'>;

/**
 * Keeps one comment on each issue that the mesh works on. Any PC can continue another's comment, because it is found by its
 * marker. It counts only if its author has write access, so that a stranger cannot put one there.
 */
export class ProgressComments {
  readonly #github: GitHub;
  readonly #clock: Clock;
  readonly #freeAt: () => WallMs;
  readonly #startedAt: WallMs;
  readonly #known = new Map<string, Tracked>();
  readonly #repositories = new Map<string, ReportSnapshot['repository']>();
  #isClosed = false;
  /** The name that this PC comments under, once it is known. */
  #login: string | null = null;

  /**
   * `startedAt` is when this peer started. `freeAt` says when the mesh may use the login's quota again: the rest of it is
   * left to the person.
   */
  constructor(github: GitHub, clock: Clock, startedAt: WallMs, freeAt: () => WallMs) {
    this.#github = github;
    this.#clock = clock;
    this.#freeAt = freeAt;
    this.#startedAt = startedAt;
  }

  /**
   * Brings the comments of a repository up to date. The PC that polls the repository calls it after each poll and when a
   * task changes. `tasks` may contain any others. A failure of GitHub only delays a comment.
   */
  async report(repository: Watched, tasks: readonly Reported[], nameOf: (peer: string) => string): Promise<void> {
    const counts = Map.groupBy(tasks, ({ task }) => task.key);
    const latest = latestRounds(tasks.filter((one) => this.#isOf(repository, one)));
    const all = latest.flatMap((reported) => {
      const { key } = reported.task;
      const issue = issueIn(key);
      if (issue === null || this.#mayBeOutdated(reported)) return [];
      const wanted = { reported, nameOf };
      const fresh = { repository, issue: issue.number, wanted, memory: noMemory, tasks: 0, isBusy: false, cancel() {} };
      const known = this.#known.get(key) ?? fresh;
      const count = counts.get(key)?.length ?? 0;
      // Another PC may have written about the new task. A deleted comment belonged to the earlier one.
      if (count > known.tasks) known.memory = { ...noMemory, writtenAt: known.memory.writtenAt };
      if (count < known.tasks) known.memory = { ...known.memory, comments: null };
      known.tasks = count;
      known.wanted = wanted;
      keepNewest(this.#known, key, known, issuesKept)?.[1].cancel();
      return known;
    });
    const unread = all.filter((known) => !known.isBusy && this.#plan(known).type === 'read');
    if (unread.length > mostSingleReads && !(await this.#readAll(repository, unread))) return;
    // One after the other: GitHub slows down who writes many comments at once.
    for (const known of all) await this.#update(known);
  }

  /** Another PC may have changed the comments, so the next report reads them again. */
  recheck(): void {
    for (const known of this.#known.values()) known.memory = { ...known.memory, comments: null };
  }

  close(): void {
    this.#isClosed = true;
    for (const known of this.#known.values()) known.cancel();
  }

  #isOf(repository: Watched, { task, pull, base }: Reported): boolean {
    if (issueIn(task.key)?.repository !== watchKeyOf(repository)) return false;
    const createdAt = Date.parse(task.createdAt);
    // A person may submit an issue just as it gets the label. There is one task then, and either can have started it.
    if (task.trigger === null && createdAt < repository.since) return false;
    const isRecent = this.#clock.now() - lastChangeOf({ task }) < recentMs;
    // The issue of a pull request that was merged into another base needs a last word.
    return task.state === 'open' || pull?.state === 'open' || isRecent || (base != null && this.#isJustMerged(task));
  }

  #isJustMerged({ resolution }: Reported['task']): boolean {
    return resolution?.state === 'merged' && this.#clock.now() - Date.parse(resolution.at) < recentMs;
  }

  #mayBeOutdated({ task }: Reported): boolean {
    return Date.parse(task.createdAt) < this.#startedAt && this.#clock.now() < this.#startedAt + catchUpMs;
  }

  #plan({ repository: name, wanted, memory }: Tracked): ReportStep {
    const now = this.#clock.now();
    const repository = this.#repositories.get(watchKeyOf(name)) ?? null;
    return plan({ ...wanted, repository, isQuotaLow: this.#freeAt() > now }, memory, now);
  }

  /** Carries out the plan until it rests. A report that comes meanwhile changes the next step. */
  async #update(known: Tracked): Promise<void> {
    if (known.isBusy) return;
    known.cancel();
    known.isBusy = true;
    try {
      for (let step = this.#plan(known); step.type !== 'rest' && !this.#isClosed; step = this.#plan(known)) {
        if (step.type === 'wait') {
          known.cancel = this.#clock.after(step.ms, () => this.#update(known));
          return;
        }
        await this.#perform(known, step);
      }
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      known.memory = afterFailure(known.memory, !isTransient(error) && error.code !== 'unauthorized');
    } finally {
      known.isBusy = false;
    }
  }

  async #perform(known: Tracked, action: ReportAction): Promise<void> {
    const { repository, issue } = known;
    const issues = new IssueClient(this.#github.octokit, repository);
    switch (action.type) {
      case 'read-repository': {
        const { private: isPrivate, default_branch: defaultBranch } = await this.#github.repository(repository);
        this.#repositories.set(watchKeyOf(repository), { isPrivate, defaultBranch, at: this.#clock.now() });
        return;
      }
      case 'read': {
        const comments = await this.#ours(await issues.comments(issue), new Writers(this.#github.octokit, repository));
        known.memory = afterRead(known.memory, comments);
        return;
      }
      case 'create': {
        const id = await issues.comment(issue, action.body);
        known.memory = afterCreate(known.memory, { id, body: action.body, editedAt: this.#clock.now() });
        return;
      }
      case 'edit':
        await issues.edit(action.id, action.body);
        known.memory = afterEdit(known.memory, { id: action.id, body: action.body, editedAt: this.#clock.now() });
        return;
      case 'remove':
        await unlessMissing(issues.remove(action.id));
        known.memory = afterRemove(known.memory, action.id);
    }
  }

  /** Finds the comments of many issues at once, and leaves the rest unread. Returns false if GitHub fails for now. */
  async #readAll(repository: RepositoryName, unread: readonly Tracked[]): Promise<boolean> {
    const since = Math.min(...unread.map(({ wanted }) => Date.parse(wanted.reported.task.createdAt)));
    const writers = new Writers(this.#github.octokit, repository);
    for (const known of unread) known.isBusy = true;
    try {
      const found = await new IssueClient(this.#github.octokit, repository).commentsSince(since, unread.length);
      for (const known of unread) {
        const comments = await this.#ours(found.get(known.issue) ?? [], writers);
        if (comments.length > 0) known.memory = afterRead(known.memory, comments);
      }
      return true;
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      return !isTransient(error);
    } finally {
      for (const known of unread) known.isBusy = false;
    }
  }

  /** The progress comments of the mesh among these, oldest first. */
  async #ours(comments: readonly Comment[], writers: Writers): Promise<readonly Shown[]> {
    const ours: Shown[] = [];
    for (const { id, body, user, author_association, updated_at } of comments) {
      if (!isProgressComment(body)) continue;
      this.#login ??= await this.#github.login();
      const isOurs = user?.login === this.#login || (await writers.has(user?.login ?? null, author_association));
      if (isOurs) ours.push({ id, body: body ?? '', editedAt: Date.parse(updated_at) });
    }
    return ours.sort((a, b) => a.id - b.id);
  }
}

/**
 * The latest round of each issue. A duplicate that gave way is not a round. If both sides of a network cut have ended a
 * task, the one that is done counts.
 */
function latestRounds(tasks: readonly Reported[]): readonly Reported[] {
  const latest = new Map<string, Reported>();
  for (const one of tasks) {
    const { key, round, duplicateOf } = one.task;
    const other = latest.get(key)?.task;
    const isLater = other === undefined || other.round < round;
    if (duplicateOf === null && (isLater || (other.round === round && other.state !== 'done'))) latest.set(key, one);
  }
  return [...latest.values()];
}

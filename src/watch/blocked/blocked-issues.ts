import type { RepositoryName } from '../../forge/github/api/github.ts';
import type { BlockedIssueClient } from '../../forge/github/issues/dependencies.ts';
import { fromPolledComment, type WatchedComment } from '../../forge/github/issues/events.ts';
import { isBlockedComment, isProgressComment } from '../../forge/text/marker.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import type { Watch } from '../../protocol/watch.ts';
import type { IssueRound } from '../intake/triggers.ts';

interface BlockedIssuesDeps {
  readonly client: BlockedIssueClient;
  /** Returns the issue's rounds: all tasks that the mesh has created for the issue. */
  readonly roundsOf: (key: TaskKey) => readonly IssueRound[];
}

/**
 * Tracks the labelled issues that are blocked until other issues close. Nothing is persisted: the mesh posts a
 * "blocked" comment on each issue, and every PC rebuilds the set from these comments. All async methods throw
 * ForgeError.
 */
export class BlockedIssues {
  readonly #deps: BlockedIssuesDeps;
  /**
   * The numbers of the blocked issues. Null until the first `sync`, which scans all labelled issues for older "blocked"
   * comments.
   */
  #blockedIssues: Set<number> | null = null;

  constructor(deps: BlockedIssuesDeps) {
    this.#deps = deps;
  }

  has(issue: number): boolean {
    return this.#blockedIssues?.has(issue) === true;
  }

  /** Updates the set of blocked issues from the comments that have not been processed yet. */
  async sync(repository: RepositoryName, { label }: Watch, newComments: readonly WatchedComment[]): Promise<void> {
    const { client, roundsOf } = this.#deps;
    const blockedIssues = this.#blockedIssues ?? new Set();
    const trustByLogin = new Map<string, boolean>();
    const syncedIssues = new Set<number>();
    for (const comment of newComments.filter(({ body }) => isProgressComment(body))) {
      const { issue, by } = fromPolledComment(comment) ?? {};
      if (issue === undefined || by == null) continue;
      trustByLogin.set(by.login, trustByLogin.get(by.login) ?? (await client.isTrustedAuthor(repository, by.login)));
      if (!trustByLogin.get(by.login)) continue;
      syncedIssues.add(issue);
      if (isBlockedComment(comment.body)) blockedIssues.add(issue);
      else blockedIssues.delete(issue);
    }
    for (const issue of this.#blockedIssues === null ? await client.listCommentedIssues(repository, label) : []) {
      const hasNoOpenTask = roundsOf(issueKey(repository, issue)).every(({ endedAt }) => endedAt !== null);
      if (!syncedIssues.has(issue) && hasNoOpenTask && (await client.hasBlockedComment(repository, issue)))
        blockedIssues.add(issue);
    }
    this.#blockedIssues = blockedIssues;
  }

  /** Returns whether the issue is blocked. If so, posts or updates the comment that lists its blockers. */
  async reportIfBlocked(repository: RepositoryName, issue: number): Promise<boolean> {
    const blockers = await this.#deps.client.fetchBlockers(repository, issue, this.#deps.roundsOf);
    if (blockers.length === 0) return false;
    await this.#deps.client.updateProgressComment(repository, issue, blockers);
    this.#blockedIssues?.add(issue);
    return true;
  }

  /** Stops waiting for the issue's blockers to close. Called when a user stopped the work or the work cannot start. */
  async stopWaiting(repository: RepositoryName, issue: number): Promise<void> {
    if (!this.has(issue)) return;
    await this.#deps.client.updateProgressComment(repository, issue, []);
    this.#blockedIssues?.delete(issue);
  }

  /**
   * Rechecks all blocked issues and updates their comments. Returns the issues that are no longer blocked. Stops
   * tracking any issue that has an unfinished task.
   */
  async recheckAll(repository: RepositoryName): Promise<readonly number[]> {
    const unblocked: number[] = [];
    for (const issue of this.#blockedIssues ?? []) {
      const isRunning = this.#deps.roundsOf(issueKey(repository, issue)).some(({ endedAt }) => endedAt === null);
      if (isRunning) this.#blockedIssues?.delete(issue);
      else if (!(await this.reportIfBlocked(repository, issue))) unblocked.push(issue);
    }
    return unblocked;
  }
}

import type { TaskKey } from '../../protocol/values/ids.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import type { Watch } from '../../protocol/watch.ts';
import type { RepositoryName } from '../api/github.ts';
import { isBlockedComment, isProgressComment } from '../report/marker.ts';
import { fromComment, type WatchedComment } from '../watch/events.ts';
import type { IssueRound } from '../watch/triggers.ts';
import type { BlockedClient } from './client.ts';

interface BlockedIssuesDeps {
  readonly client: BlockedClient;
  readonly rounds: (key: TaskKey) => readonly IssueRound[];
}

/**
 * Tracks the labelled issues that are blocked until other issues close. Nothing is persisted: the mesh posts a
 * "blocked" comment on each issue, and every PC rebuilds the set from these comments. All async methods throw
 * ForgeError.
 */
export class BlockedIssues {
  readonly #deps: BlockedIssuesDeps;
  /** Null until the first `sync`, which also scans comments that are too old for the recent list. */
  #blocked: Set<number> | null = null;

  constructor(deps: BlockedIssuesDeps) {
    this.#deps = deps;
  }

  has(issue: number): boolean {
    return this.#blocked?.has(issue) === true;
  }

  /** Updates the set of blocked issues from `recent`, the comments that have not been processed yet. */
  async sync(repository: RepositoryName, { label }: Watch, recent: readonly WatchedComment[]): Promise<void> {
    const { client, rounds } = this.#deps;
    const blocked = this.#blocked ?? new Set();
    const trustByLogin = new Map<string, boolean>();
    const seen = new Set<number>();
    for (const comment of recent.filter(({ body }) => isProgressComment(body))) {
      const { issue, by } = fromComment(comment) ?? {};
      if (issue === undefined || by == null) continue;
      trustByLogin.set(by.login, trustByLogin.get(by.login) ?? (await client.isTrusted(repository, by.login)));
      if (!trustByLogin.get(by.login)) continue;
      seen.add(issue);
      if (isBlockedComment(comment.body)) blocked.add(issue);
      else blocked.delete(issue);
    }
    for (const issue of this.#blocked === null ? await client.listLabelledIssues(repository, label) : []) {
      const isIdle = rounds(issueKey(repository, issue)).every(({ endedAt }) => endedAt !== null);
      if (!seen.has(issue) && isIdle && (await client.hasBlockedComment(repository, issue))) blocked.add(issue);
    }
    this.#blocked = blocked;
  }

  /** Returns whether the issue is blocked. If so, posts or updates the comment that lists its blockers. */
  async checkBlocked(repository: RepositoryName, issue: number): Promise<boolean> {
    const blockers = await this.#deps.client.blockers(repository, issue, this.#deps.rounds);
    if (blockers.length === 0) return false;
    await this.#deps.client.updateProgressComment(repository, issue, blockers);
    this.#blocked?.add(issue);
    return true;
  }

  /** Stops waiting for an issue, because a user stopped the work or the work cannot start. */
  async stopWaiting(repository: RepositoryName, issue: number): Promise<void> {
    if (!this.has(issue)) return;
    await this.#deps.client.updateProgressComment(repository, issue, []);
    this.#blocked?.delete(issue);
  }

  /** Rechecks all blocked issues and returns those that are no longer blocked. */
  async findUnblocked(repository: RepositoryName): Promise<readonly number[]> {
    const unblocked: number[] = [];
    for (const issue of this.#blocked ?? []) {
      const isRunning = this.#deps.rounds(issueKey(repository, issue)).some(({ endedAt }) => endedAt === null);
      if (isRunning) this.#blocked?.delete(issue);
      else if (!(await this.checkBlocked(repository, issue))) unblocked.push(issue);
    }
    return unblocked;
  }
}

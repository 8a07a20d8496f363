import type { TaskKey } from '../../protocol/values/ids.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import type { Watch } from '../../protocol/watch.ts';
import type { RepositoryName } from '../api/github.ts';
import { isBlockedComment, isProgressComment } from '../report/marker.ts';
import { fromComment, type WatchedComment } from '../watch/events.ts';
import type { IssueRound } from '../watch/triggers.ts';
import type { BlockedClient } from './client.ts';

interface Parts {
  readonly client: BlockedClient;
  readonly rounds: (key: TaskKey) => readonly IssueRound[];
}

/**
 * The labelled issues that wait until others are closed. Nothing is stored: the mesh says on each of them that it
 * waits, and every PC finds these comments. All asynchronous methods throw ForgeError.
 */
export class BlockedIssues {
  readonly #parts: Parts;
  /** Null until the comments were read that are too old for the list of recent ones. */
  #known: Set<number> | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  has(issue: number): boolean {
    return this.#known?.has(issue) === true;
  }

  /** `recent` are the comments that nobody has read yet. */
  async learn(repository: RepositoryName, { label }: Watch, recent: readonly WatchedComment[]): Promise<void> {
    const { client, rounds } = this.#parts;
    const known = this.#known ?? new Set();
    const trusted = new Map<string, boolean>();
    const seen = new Set<number>();
    for (const comment of recent.filter(({ body }) => isProgressComment(body))) {
      const { issue, by } = fromComment(comment) ?? {};
      if (issue === undefined || by == null) continue;
      trusted.set(by.login, trusted.get(by.login) ?? (await client.isTrusted(repository, by.login)));
      if (!trusted.get(by.login)) continue;
      seen.add(issue);
      if (isBlockedComment(comment.body)) known.add(issue);
      else known.delete(issue);
    }
    for (const issue of this.#known === null ? await client.labelled(repository, label) : []) {
      const isIdle = rounds(issueKey(repository, issue)).every(({ endedAt }) => endedAt !== null);
      if (!seen.has(issue) && isIdle && (await client.hasSaid(repository, issue))) known.add(issue);
    }
    this.#known = known;
  }

  /** Returns false if nothing blocks this issue. Otherwise says on it what it waits for. */
  async holds(repository: RepositoryName, issue: number): Promise<boolean> {
    const blockers = await this.#parts.client.blockers(repository, issue, this.#parts.rounds);
    if (blockers.length === 0) return false;
    await this.#parts.client.say(repository, issue, blockers);
    this.#known?.add(issue);
    return true;
  }

  /** The work does not start any more, because a person stopped it or because that is not possible. */
  async giveUp(repository: RepositoryName, issue: number): Promise<void> {
    if (!this.has(issue)) return;
    await this.#parts.client.say(repository, issue, []);
    this.#known?.delete(issue);
  }

  /** The issues that wait no longer. */
  async freed(repository: RepositoryName): Promise<readonly number[]> {
    const freed: number[] = [];
    for (const issue of this.#known ?? []) {
      const isAtWork = this.#parts.rounds(issueKey(repository, issue)).some(({ endedAt }) => endedAt === null);
      if (isAtWork) this.#known?.delete(issue);
      else if (!(await this.holds(repository, issue))) freed.push(issue);
    }
    return freed;
  }
}

import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { isBranchFor } from '../../protocol/record.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { keepNewest } from '../../protocol/values/keep-newest.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { parsed } from '../api/answers.ts';
import type { RepositoryName } from '../api/github.ts';
import { type Comment, IssueClient } from '../api/issue-client.ts';
import { mayRepeat } from '../api/visibility.ts';
import { Writers } from '../api/writers.ts';
import { blockedMarker, isBlockedComment, isProgressComment, progressMarker } from '../report/marker.ts';
import type { IssueRound } from '../watch/triggers.ts';
import { openBlockers } from './blockers.ts';
import { openSolutions } from './solutions.ts';

const issuesSchema = z.array(
  z.object({ number: z.int().positive(), comments: z.int(), pull_request: z.unknown().optional() }),
);

const solutionsMs = 10 * 60_000;
const solutionsKept = 1_000;

/** The requests about issues that wait for others. All throw ForgeError. */
export class BlockedClient {
  readonly #octokit: Octokit;
  readonly #now: () => number;
  /** By issue. */
  readonly #solutions = new Map<TaskKey, { readonly at: number; readonly pulls: readonly string[] }>();

  constructor(octokit: Octokit, now: () => number = Date.now) {
    this.#octokit = octokit;
    this.#now = now;
  }

  /** The open issues with the label that have comments. */
  async labelled({ owner, name: repo }: RepositoryName, label: string): Promise<readonly number[]> {
    const query = { owner, repo, labels: label, state: 'open', per_page: 100 } as const;
    const found = parsed(issuesSchema, await this.#octokit.paginate(this.#octokit.rest.issues.listForRepo, query));
    return found.flatMap(({ number, comments, pull_request }) => (comments > 0 && pull_request == null ? number : []));
  }

  /**
   * What must be closed before the work starts: other issues, and pull requests by which people solve this one. `rounds`
   * gives the mesh's tasks for an issue.
   */
  async blockers(
    repository: RepositoryName,
    issue: number,
    rounds: (key: TaskKey) => readonly IssueRound[],
  ): Promise<readonly string[]> {
    const ours = new Set(rounds(issueKey(repository, issue)).map(({ pull }) => `#${pull}`));
    const pulls = (await this.#solutionsOf(repository, issue)).filter((pull) => !ours.has(pull));
    // GitHub leaves an issue open after a merge into another base than the default one.
    const isMerged = (name: string): boolean => {
      const [, owner = repository.owner, repo = repository.name, number] = /^(?:(.+)\/(.+))?#(\d+)$/.exec(name) ?? [];
      const all = rounds(issueKey({ owner, name: repo }, Number(number)));
      return all.toSorted((a, b) => a.askedAt - b.askedAt).at(-1)?.merged === 'named-base';
    };
    return [...(await openBlockers(this.#octokit, repository, issue)).filter((name) => !isMerged(name)), ...pulls];
  }

  /** A question in GraphQL always costs rate limit, so the answer is kept for a while. */
  async #solutionsOf(repository: RepositoryName, issue: number): Promise<readonly string[]> {
    const key = issueKey(repository, issue);
    const known = this.#solutions.get(key);
    if (known !== undefined && this.#now() - known.at < solutionsMs) return known.pulls;
    const found = await openSolutions(this.#octokit, repository, issue);
    const pulls = found.flatMap(({ reference, isHere, branch }) =>
      isHere && isBranchFor(issue, branch) ? [] : reference,
    );
    keepNewest(this.#solutions, key, { at: this.#now(), pulls }, solutionsKept);
    return pulls;
  }

  /** Whether the mesh has said on the issue that it waits. */
  async hasSaid(repository: RepositoryName, issue: number): Promise<boolean> {
    return isBlockedComment((await this.#commentOn(repository, issue))?.body);
  }

  /** Whether the account's comments can be the mesh's own: strangers may copy them. */
  async isTrusted(repository: RepositoryName, login: string): Promise<boolean> {
    return login.endsWith('[bot]') || new Writers(this.#octokit, repository).has(login);
  }

  /** Changes the comment that follows the work, or writes it. Empty: the issue does not wait any more. */
  async say(repository: RepositoryName, issue: number, blockers: readonly string[]): Promise<void> {
    const names = await Promise.all(blockers.map((one) => this.#nameOf(one, repository)));
    const body = `${progressMarker}\n${names.length === 0 ? idleText : blockedText([...new Set(names)])}`;
    const comment = await this.#commentOn(repository, issue);
    const issues = new IssueClient(this.#octokit, repository);
    if (comment === null) await issues.comment(issue, body);
    else if (comment.body !== body) await issues.edit(comment.id, body);
  }

  /** The comment must not name an issue of a private repository in a public one. */
  async #nameOf(blocker: string, repository: RepositoryName): Promise<string> {
    const [, owner, name] = /^(.+)\/(.+)#/.exec(blocker) ?? [];
    if (owner === undefined || name === undefined) return blocker;
    return (await mayRepeat(this.#octokit, { owner, name }, repository)) ? blocker : 'work in a private repository';
  }

  async #commentOn(repository: RepositoryName, issue: number): Promise<Comment | null> {
    const comments = await new IssueClient(this.#octokit, repository).comments(issue);
    for (const comment of comments.filter(({ body }) => isProgressComment(body)))
      if (await this.isTrusted(repository, comment.user?.login ?? '')) return comment;
    return null;
  }
}

const idleText = '**issue-mesh** is not working on this issue. To start, put the label on again or comment `/peer`.';

const blockedText = (blockers: readonly string[]): string =>
  `${blockedMarker}\n**issue-mesh** ${waitText(blockers)}.\n\nTo start now, comment \`/peer\`.`;

/** `waits until #5 and #6 are closed` */
export const waitText = (blockers: readonly string[]): string =>
  `waits until ${blockers.join(', ').replace(/, ([^,]+)$/, ' and $1')} ${blockers.length === 1 ? 'is' : 'are'} closed`;

import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { isBranchForIssue } from '../../../protocol/record.ts';
import type { TaskKey } from '../../../protocol/values/ids.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { issueKey } from '../../../protocol/values/task-key.ts';
import { fetchOpenBlockers } from '../../../watch/blocked/blockers.ts';
import type { IssueRound } from '../../../watch/intake/triggers.ts';
import { blockedMarker, isBlockedComment, isProgressComment, progressMarker } from '../../text/marker.ts';
import type { RepositoryName } from '../api/github.ts';
import { type Comment, IssueClient } from '../api/issue-client.ts';
import { parseResponse } from '../api/responses.ts';
import { canQuoteAcross } from '../api/visibility.ts';
import { WriteAccessChecker } from '../api/writers.ts';
import { fetchClosingPulls } from './closing-pulls.ts';

const issuesSchema = z.array(
  z.object({ number: z.int().positive(), comments: z.int(), pull_request: z.unknown().optional() }),
);

const closingPullsTtlMs = 10 * 60_000;
const maxCachedIssues = 1_000;

/** GitHub requests for blocked issues. All methods throw ForgeError. */
export class BlockedIssueClient {
  readonly #octokit: Octokit;
  readonly #now: () => number;
  readonly #closingPullsCache = new Map<TaskKey, { readonly at: number; readonly pulls: readonly string[] }>();

  constructor(octokit: Octokit, now: () => number = Date.now) {
    this.#octokit = octokit;
    this.#now = now;
  }

  /** Lists the open issues that have the label and at least one comment. */
  async listCommentedIssues({ owner, name: repo }: RepositoryName, label: string): Promise<readonly number[]> {
    const query = { owner, repo, labels: label, state: 'open', per_page: 100 } as const;
    const issues = parseResponse(
      issuesSchema,
      await this.#octokit.paginate(this.#octokit.rest.issues.listForRepo, query),
    );
    return issues.flatMap(({ number, comments, pull_request }) => (comments > 0 && pull_request == null ? number : []));
  }

  /**
   * Returns everything that must be closed before the work starts: blocking issues, and other users' pull requests that
   * close this issue. `roundsOf` returns an issue's rounds: one for each task that the mesh created for the issue.
   */
  async fetchBlockers(
    repository: RepositoryName,
    issue: number,
    roundsOf: (key: TaskKey) => readonly IssueRound[],
  ): Promise<readonly string[]> {
    const meshPulls = new Set(roundsOf(issueKey(repository, issue)).map(({ pull }) => `#${pull}`));
    const pulls = (await this.#fetchExternalClosingPulls(repository, issue)).filter((pull) => !meshPulls.has(pull));
    // A blocker is also done if the mesh's pull request for it was merged into a non-default branch. GitHub leaves such
    // an issue open.
    const isMergedIntoOtherBranch = (reference: string): boolean => {
      const [, owner = repository.owner, repo = repository.name, number] =
        /^(?:(.+)\/(.+))?#(\d+)$/.exec(reference) ?? [];
      const blockerRounds = roundsOf(issueKey({ owner, name: repo }, Number(number)));
      return blockerRounds.toSorted((a, b) => a.requestedAt - b.requestedAt).at(-1)?.merged === 'named-base';
    };
    return [
      ...(await fetchOpenBlockers(this.#octokit, repository, issue)).filter(
        (reference) => !isMergedIntoOtherBranch(reference),
      ),
      ...pulls,
    ];
  }

  /**
   * Returns the other users' pull requests that close the issue. The result is cached, because every GraphQL query
   * counts against the rate limit.
   */
  async #fetchExternalClosingPulls(repository: RepositoryName, issue: number): Promise<readonly string[]> {
    const key = issueKey(repository, issue);
    const cached = this.#closingPullsCache.get(key);
    if (cached !== undefined && this.#now() - cached.at < closingPullsTtlMs) return cached.pulls;
    const closingPulls = await fetchClosingPulls(this.#octokit, repository, issue);
    const pulls = closingPulls.flatMap(({ reference, isSameRepository, branch }) =>
      isSameRepository && isBranchForIssue(issue, branch) ? [] : reference,
    );
    setBounded(this.#closingPullsCache, key, { at: this.#now(), pulls }, maxCachedIssues);
    return pulls;
  }

  async hasBlockedComment(repository: RepositoryName, issue: number): Promise<boolean> {
    return isBlockedComment((await this.#findProgressComment(repository, issue))?.body);
  }

  /**
   * Whether this account could be one that the mesh comments with: a bot or a user with write access. A comment's
   * hidden marker is no proof, because anyone can copy it.
   */
  async isTrustedAuthor(repository: RepositoryName, login: string): Promise<boolean> {
    return login.endsWith('[bot]') || new WriteAccessChecker(this.#octokit, repository).hasWriteAccess(login);
  }

  /**
   * Creates or updates the mesh's progress comment on the issue. An empty `blockers` list means that the issue is no
   * longer waiting.
   */
  async updateProgressComment(repository: RepositoryName, issue: number, blockers: readonly string[]): Promise<void> {
    const names = await Promise.all(blockers.map((blocker) => this.#publicNameOf(blocker, repository)));
    const body = `${progressMarker}\n${names.length === 0 ? idleText : blockedText([...new Set(names)])}`;
    const comment = await this.#findProgressComment(repository, issue);
    const issues = new IssueClient(this.#octokit, repository);
    if (comment === null) await issues.postComment(issue, body);
    else if (comment.body !== body) await issues.editComment(comment.id, body);
  }

  /**
   * Returns the blocker's reference, or a placeholder if naming it would leak a private repository into a public one.
   */
  async #publicNameOf(blocker: string, repository: RepositoryName): Promise<string> {
    const [, owner, name] = /^(.+)\/(.+)#/.exec(blocker) ?? [];
    if (owner === undefined || name === undefined) return blocker;
    return (await canQuoteAcross(this.#octokit, { owner, name }, repository))
      ? blocker
      : 'work in a private repository';
  }

  async #findProgressComment(repository: RepositoryName, issue: number): Promise<Comment | null> {
    const comments = await new IssueClient(this.#octokit, repository).listComments(issue);
    for (const comment of comments.filter(({ body }) => isProgressComment(body)))
      if (await this.isTrustedAuthor(repository, comment.user?.login ?? '')) return comment;
    return null;
  }
}

const idleText = '**issue-mesh** is not working on this issue. To start, put the label on again or comment `/peer`.';

const blockedText = (blockers: readonly string[]): string =>
  `${blockedMarker}\n**issue-mesh** ${formatBlockers(blockers)}.\n\nTo start now, comment \`/peer\`.`;

/** Formats blockers as `waits until #5 and #6 are closed`. */
export const formatBlockers = (blockers: readonly string[]): string =>
  `waits until ${blockers.join(', ').replace(/, ([^,]+)$/, ' and $1')} ${blockers.length === 1 ? 'is' : 'are'} closed`;

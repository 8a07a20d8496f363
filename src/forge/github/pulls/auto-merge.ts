import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { OpenPull } from '../../../watch/follow-up/open-pull.ts';
import { ForgeError } from '../../errors.ts';
import { fetchBranchRules, parseRuleParameters } from '../api/branch-rules.ts';
import type { RepositoryName } from '../api/github.ts';
import { runGraphql } from '../api/graphql.ts';
import { IssueClient } from '../api/issue-client.ts';
import { parseResponse } from '../api/responses.ts';
import { isRemovedByQueue } from './merge-queue.ts';

/** The merge methods, in the order in which GitHub offers them. */
const mergeMethods = ['merge', 'squash', 'rebase'] as const;

const settingsSchema = z.object({
  allow_auto_merge: z.boolean().optional(),
  allow_merge_commit: z.boolean().default(true),
  allow_squash_merge: z.boolean().default(true),
  allow_rebase_merge: z.boolean().default(true),
});

const pullRequestRuleSchema = z.object({ allowed_merge_methods: z.array(z.string()).optional() });

/** Matches the timeline events that show that auto-merge or the merge queue was used on a pull request before. */
const autoMergeEventPattern =
  /^(?:auto_(?:merge|squash|rebase)_(?:en|dis)abled|(?:added_to|removed_from)_merge_queue)$/;

const enableAutoMergeMutation = {
  query: `mutation AutoMerge($id: ID!, $how: PullRequestMergeMethod!, $head: GitObjectID!) {
    enablePullRequestAutoMerge(input: { pullRequestId: $id, mergeMethod: $how, expectedHeadOid: $head }) {
      pullRequest { isDraft }
    }
  }`,
  schema: z.unknown(),
  problem: 'GitHub does not switch on auto-merge',
  fix: 'if nothing is left to wait for, merge it yourself, or require a review or checks',
};

/** With an administrator's token, this mutation bypasses branch rules. So always call `#isReadyToMerge` first. */
const mergeMutation = {
  query: `mutation Merge($id: ID!, $how: PullRequestMergeMethod!, $head: GitObjectID!) {
    mergePullRequest(input: { pullRequestId: $id, mergeMethod: $how, expectedHeadOid: $head }) {
      pullRequest { isDraft }
    }
  }`,
  schema: z.unknown(),
  problem: 'GitHub does not merge it',
  fix: 'merge it yourself',
};

/** The `mergeable_state` values that allow an immediate merge. In these states, all required checks have passed. */
const readyStates = new Set(['clean', 'unstable', 'has_hooks']);

/**
 * Controls GitHub's auto-merge feature. The repository's rules decide when a pull request is merged. All methods throw
 * ForgeError.
 */
export class AutoMerge {
  readonly #octokit: Octokit;

  constructor(octokit: Octokit) {
    this.#octokit = octokit;
  }

  /** Returns why auto-merge is unavailable in the repository, or null if it is available. */
  async findProblem({ owner, name: repo }: RepositoryName): Promise<string | null> {
    return findAutoMergeProblem((await this.#octokit.rest.repos.get({ owner, repo })).data);
  }

  /**
   * Enables auto-merge. Does nothing if auto-merge was used on the pull request before, because a user may have turned
   * it off on purpose. Exception: the merge queue removed the pull request, and the mesh has since fixed its checks
   * (`hasFixedChecks`).
   *
   * GitHub refuses auto-merge if all `requiredChecks` have already passed. In that case, this method merges immediately
   * and returns true. Otherwise it returns false.
   */
  async enable(pull: OpenPull, hasFixedChecks: boolean, requiredChecks: ReadonlySet<string>): Promise<boolean> {
    const { repository, number, base, nodeId: id, head } = pull;
    const events = await new IssueClient(this.#octokit, repository).listEvents(number);
    const lastEvent = events.findLast(({ event }) => autoMergeEventPattern.test(event));
    if (lastEvent !== undefined && !(hasFixedChecks && isRemovedByQueue(lastEvent))) return false;
    const mergeMethod = (await this.#chooseMergeMethod(repository, base)).toUpperCase();
    try {
      await runGraphql(this.#octokit, repository, enableAutoMergeMutation, { id, how: mergeMethod, head });
      return false;
    } catch (error) {
      const isRefused = error instanceof ForgeError && error.code === 'forbidden';
      if (!isRefused || requiredChecks.size === 0 || !(await this.#isReadyToMerge(pull, requiredChecks))) throw error;
      await runGraphql(this.#octokit, repository, mergeMutation, { id, how: mergeMethod, head });
      return true;
    }
  }

  /** Merges the base into the pull request, like GitHub's *Update branch* button. */
  async updateBranch({ repository: { owner, name: repo }, number, head }: OpenPull): Promise<void> {
    await this.#octokit.rest.pulls.updateBranch({ owner, repo, pull_number: number, expected_head_sha: head });
  }

  async #isReadyToMerge(
    { repository, number, checks }: OpenPull,
    requiredChecks: ReadonlySet<string>,
  ): Promise<boolean> {
    const hasPassed = (name: string): boolean => {
      const namedChecks = checks.filter((check) => check.name === name);
      return namedChecks.length > 0 && namedChecks.every(({ state }) => state === 'passed');
    };
    if (![...requiredChecks].every(hasPassed)) return false;
    const { owner, name: repo } = repository;
    const { data } = await this.#octokit.rest.pulls.get({ owner, repo, pull_number: number });
    return readyStates.has(data.mergeable_state);
  }

  async #chooseMergeMethod(repository: RepositoryName, branch: string): Promise<string> {
    const { owner, name: repo } = repository;
    const settings = parseResponse(settingsSchema, (await this.#octokit.rest.repos.get({ owner, repo })).data);
    const rules = await fetchBranchRules(this.#octokit, repository, branch);
    const pullRules = parseRuleParameters(rules, 'pull_request', pullRequestRuleSchema);
    const isAllowed: Readonly<Record<(typeof mergeMethods)[number], boolean>> = {
      merge: settings.allow_merge_commit && rules.every(({ type }) => type !== 'required_linear_history'),
      squash: settings.allow_squash_merge,
      rebase: settings.allow_rebase_merge,
    };
    const usableMethods = mergeMethods.filter(
      (method) =>
        isAllowed[method] &&
        pullRules.every(({ allowed_merge_methods: allowedMethods }) => allowedMethods?.includes(method) !== false),
    );
    return usableMethods[0] ?? 'merge';
  }
}

/** Returns why auto-merge is unavailable, or null. `repository` is the REST API's repository object. */
export const findAutoMergeProblem = (repository: unknown): string | null =>
  parseResponse(settingsSchema, repository).allow_auto_merge === false
    ? 'the repository does not allow auto-merge: switch it on in its settings, under Pull Requests'
    : null;

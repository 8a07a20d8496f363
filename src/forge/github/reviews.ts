import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { clip } from '../../base/lines.ts';
import { commitIdSchema, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type PullRequestStatus, watchKeyOf } from '../../protocol/watch.ts';
import type {
  LineComment,
  MergeBlocker,
  OpenPull,
  PullCheck,
  PullFeedback,
  ReviewDecision,
} from '../../watch/follow-up/open-pull.ts';
import type { PullAction, PullQuery, PullQueryResults } from '../../watch/follow-up/plan/state.ts';
import { parseAnsweredThread } from '../text/replies.ts';
import type { MergeRules } from './api/branch-rules.ts';
import { pullStateOf, type RepositoryName } from './api/github.ts';
import { type Comment, IssueClient } from './api/issue-client.ts';
import type { Quota } from './api/quota.ts';
import { nullIfInaccessible, parseResponse } from './api/responses.ts';
import { AutoMerge } from './pulls/auto-merge.ts';
import { CheckClient } from './pulls/checks.ts';
import { fetchPendingCodeOwners } from './pulls/code-owners.ts';
import { fetchQueueRemoval, type QueueState, queueStateFromEvents } from './pulls/merge-queue.ts';
import { type PullFingerprint, readOverview } from './pulls/overview.ts';
import { fetchReviewThreadStatus } from './pulls/resolved-threads.ts';

const pageSize = 100;

const timeSchema = z.iso.datetime({ offset: true }).transform((text) => wallMs(Date.parse(text)));
const userSchema = z.object({ login: z.string(), type: z.string().optional() }).nullish();

/**
 * Returns a user's login, and ensures that a bot's login ends in `[bot]`. Callers recognize bots by that suffix, but
 * GitHub omits it for `Copilot` in inline comments.
 */
function loginOf(user: z.infer<typeof userSchema>): string {
  const { login = 'ghost', type } = user ?? {};
  return type === 'Bot' && !login.endsWith('[bot]') ? `${login}[bot]` : login;
}

/** The head or base repository of a pull request. Null if the repository was deleted. */
const repositorySchema = z
  .object({
    id: z.int(),
    name: z.string(),
    owner: z.object({ login: z.string() }),
    pushed_at: timeSchema.nullish(),
  })
  .nullish();

const pullSchema = z.object({
  number: z.int().positive(),
  title: z.string(),
  html_url: z.string(),
  created_at: timeSchema.optional(),
  closed_at: timeSchema.nullish(),
  merged_by: z.object({ login: z.string().max(100) }).nullish(),
  state: z.enum(['open', 'closed']),
  merged_at: z.string().nullish(),
  mergeable: z.boolean().nullable(),
  user: userSchema,
  node_id: z.string(),
  draft: z.boolean().optional(),
  auto_merge: z.object({}).nullish(),
  head: z.object({ ref: z.string(), sha: commitIdSchema, repo: repositorySchema }),
  base: z.object({ ref: z.string(), repo: repositorySchema }),
  maintainer_can_modify: z.boolean().optional(),
  mergeable_state: z.string().optional(),
  requested_reviewers: z.array(z.unknown()).nullish(),
  requested_teams: z.array(z.object({ slug: z.string() })).nullish(),
  changed_files: z.int().optional(),
});

function forkOf({ head, base }: z.infer<typeof pullSchema>): OpenPull['fork'] {
  const { repo } = head;
  if (repo == null || repo.id === base.repo?.id) return null;
  return { owner: repo.owner.login, name: repo.name, branch: head.ref, pushedAt: repo.pushed_at ?? wallMs(0) };
}

/** Returns why the mesh cannot push to an open pull request's branch, or null if it can. */
function findPushObstacle(pull: z.infer<typeof pullSchema>): string | null {
  const { number, head, maintainer_can_modify: maintainerCanPush } = pull;
  if (head.repo == null) return `the fork of #${number} was deleted`;
  if (forkOf(pull) === null || maintainerCanPush === true) return null;
  return `#${number} comes from a fork, and its author does not let maintainers push to it`;
}

const commentSchema = z
  .object({
    id: z.int(),
    in_reply_to_id: z.int().optional(),
    user: userSchema,
    body: z.string(),
    created_at: timeSchema,
    updated_at: timeSchema,
    path: z.string(),
    line: z.int().nullish(),
    start_line: z.int().nullish(),
    diff_hunk: z.string(),
    side: z.string().nullish(),
    start_side: z.string().nullish(),
    subject_type: z.string().nullish(),
  })
  .transform((comment): LineComment => {
    const { id, in_reply_to_id, user, body, created_at, updated_at, path, diff_hunk } = comment;
    return {
      id,
      thread: in_reply_to_id ?? id,
      by: loginOf(user),
      body,
      at: created_at,
      editedAt: updated_at,
      path,
      position: describePosition(comment),
      hunk: diff_hunk,
    };
  });

interface CommentPosition {
  readonly line?: number | null | undefined;
  /** The first line of a multi-line comment. Null for a single-line comment. */
  readonly start_line?: number | null | undefined;
  /** `LEFT` means that the line numbers refer to the file before the change. */
  readonly side?: string | null | undefined;
  readonly start_side?: string | null | undefined;
  readonly subject_type?: string | null | undefined;
}

function describePosition({ line, start_line: start, side, start_side, subject_type }: CommentPosition): string {
  if (subject_type === 'file') return 'the whole file';
  if (line == null) return 'lines that have changed since';
  const isRange = start != null && start !== line && (start_side ?? side) === side;
  const lines = isRange ? `lines ${start} to ${line}` : `line ${line}`;
  return side === 'LEFT' ? `${lines} before the change` : lines;
}

/** Returns the overall review decision, based on each reviewer's latest decision. */
function reviewDecisionOf(reviews: readonly z.infer<typeof reviewStateSchema>[]): ReviewDecision {
  const decisiveReviews = reviews.filter(
    ({ state }) => state === 'APPROVED' || state === 'CHANGES_REQUESTED' || state === 'DISMISSED',
  );
  const latestStates = [...new Map(decisiveReviews.map(({ user, state }) => [loginOf(user), state])).values()];
  if (latestStates.includes('CHANGES_REQUESTED')) return 'changes-requested';
  return latestStates.includes('APPROVED') ? 'approved' : null;
}

/**
 * Review states that can request work. `COMMENTED` counts too, because GitHub does not let users request changes on
 * their own pull requests. The mesh may have opened the pull request with the user's token.
 */
const actionableStates = new Set(['CHANGES_REQUESTED', 'COMMENTED']);

/**
 * Returns the reviews that request work, unless the same reviewer approved later. `reviews` must be sorted oldest
 * first.
 */
const filterActionableReviews = <T extends z.input<typeof reviewStateSchema>>(reviews: readonly T[]): readonly T[] =>
  reviews.filter(({ user, state }, index) => {
    const laterReviews = reviews.slice(index + 1);
    return (
      actionableStates.has(state) &&
      !laterReviews.some((review) => review.state === 'APPROVED' && review.user?.login === user?.login)
    );
  });

const reviewStateSchema = z.object({ user: userSchema, state: z.string() });

const reviewSchema = z
  .object({ id: z.int(), user: userSchema, body: z.string(), submitted_at: timeSchema.optional() })
  .transform(
    ({ id, user, body, submitted_at: at }): PullFeedback => ({ id, by: loginOf(user), body, at: at ?? wallMs(0) }),
  );

/**
 * Converts a top-level comment on the pull request into a reply in the review thread that it answers. The mesh posts
 * such comments when GitHub rejects a reply in the thread itself. Returns an empty list for any other comment.
 */
function toThreadReply(
  { user, body, created_at }: Comment,
  lineComments: readonly LineComment[],
): readonly LineComment[] {
  const thread = parseAnsweredThread(body ?? '');
  const at = wallMs(Date.parse(created_at));
  const previous = lineComments.findLast((comment) => comment.thread === thread && comment.at <= at);
  // Use a fractional id to sort the reply right after `previous`. Threads are sorted by id, and top-level comments have
  // ids from another sequence.
  return previous
    ? [{ ...previous, id: previous.id + 0.5, by: loginOf(user), body: body ?? '', at, editedAt: at }]
    : [];
}

export interface EndedPull {
  readonly end: Pick<PullRequestStatus, 'state' | 'endedAt' | 'endedBy'>;
}

export const isEndedPull = (pull: OpenPull | EndedPull): pull is EndedPull => 'end' in pull;

export function toPullStatus(
  repository: RepositoryName,
  number: number,
  pull: OpenPull | EndedPull,
  blockers: readonly MergeBlocker[],
  at: WallMs,
): PullRequestStatus {
  const common = { repository: watchKeyOf(repository), number, at, isStopped: false };
  if (isEndedPull(pull)) return { ...common, ...pull.end, checks: null, review: null };
  const { checks, reviewDecision: review, head } = pull;
  const waitsFor = blockers.length > 0 && { waitsFor: formatMergeBlockers(blockers) };
  return { ...common, state: 'open', checks: summarizeChecks(checks), review, head, ...waitsFor };
}

/**
 * Joins and truncates the descriptions of the blockers. The text must be short, because older releases drop long values
 * of fields that they do not know.
 */
function formatMergeBlockers(blockers: readonly MergeBlocker[]): string {
  const text = blockers.map(({ waitsFor }) => waitsFor).join(', ');
  return clip(
    text,
    Buffer.byteLength(text) > Limits.mergeBlockerText ? Limits.mergeBlockerText / 3 : Limits.mergeBlockerText,
  );
}

function summarizeChecks(checks: readonly PullCheck[]): PullRequestStatus['checks'] {
  const hasState = (state: PullCheck['state']): boolean => checks.some((check) => check.state === state);
  if (checks.length === 0) return null;
  if (hasState('running')) return 'running';
  if (hasState('failed') || hasState('stopped')) return 'failed';
  return hasState('waiting') ? 'running' : 'passed';
}

/** Reads and updates the pull requests that the mesh follows. All methods throw ForgeError. */
export class PullClient {
  readonly #octokit: Octokit;
  readonly checks: CheckClient;
  readonly autoMerge: AutoMerge;
  readonly #hasGraphqlQuota: () => boolean;

  constructor(octokit: Octokit, now: () => number, graphqlQuota?: Quota) {
    this.#octokit = octokit;
    this.checks = new CheckClient(octokit, now);
    this.autoMerge = new AutoMerge(octokit);
    this.#hasGraphqlQuota = () => graphqlQuota === undefined || graphqlQuota.canPoll(now());
  }

  /**
   * Fetches a fingerprint of each pull request, which shows whether it has changed. Returns an empty map if the GraphQL
   * quota is low, and null on a network or server error.
   */
  async fetchFingerprints(
    repository: RepositoryName,
    numbers: readonly number[],
    isAutoMergeEnabled = false,
  ): Promise<ReadonlyMap<number, PullFingerprint> | null> {
    return this.#hasGraphqlQuota() ? readOverview(this.#octokit, repository, numbers, isAutoMergeEnabled) : new Map();
  }

  /**
   * Fetches a pull request. Returns only its final state if it is no longer open.
   *
   * `isWorkRequest` selects the comments that ask the mesh for work. The candidates are the pull request's top-level
   * comments, and the comments posted on `issue` while the agent was working. `issue.askedAt` is when the task was
   * requested.
   */
  async fetchPull(
    { owner, name }: OpenPull['repository'],
    number: number,
    isWorkRequest: (body: string) => boolean,
    issue: { readonly number: number; readonly askedAt: WallMs } | null = null,
  ): Promise<OpenPull | EndedPull> {
    const { pulls } = this.#octokit.rest;
    const params = { owner, repo: name, pull_number: number };
    const listParams = { ...params, per_page: pageSize };
    const pull = parseResponse(pullSchema, (await pulls.get(params)).data);
    const state = pullStateOf(pull);
    if (state !== 'open')
      return { end: { state, endedAt: pull.closed_at ?? undefined, endedBy: pull.merged_by?.login } };
    const { head, base } = pull;
    const fork = forkOf(pull);
    const reviews = parseResponse(
      z.array(reviewStateSchema.loose()),
      await this.#octokit.paginate(pulls.listReviews, listParams),
    );
    const issues = new IssueClient(this.#octokit, { owner, name });
    const openedAt = pull.created_at ?? 0;
    const issueCommentsDuringWork = (issue === null ? [] : await issues.listComments(issue.number)).filter(
      ({ created_at }) => {
        const at = Date.parse(created_at);
        return at > (issue?.askedAt ?? 0) && at <= openedAt;
      },
    );
    const toWorkRequests = (comments: readonly Comment[]): readonly PullFeedback[] =>
      comments.flatMap(({ id, user, body, created_at }) => {
        if (body == null || !isWorkRequest(body)) return [];
        return [{ id, by: loginOf(user), body, at: wallMs(Date.parse(created_at)), isComment: true }];
      });
    const conversation = await issues.listComments(number);
    const lineComments = parseResponse(
      z.array(commentSchema),
      await this.#octokit.paginate(pulls.listReviewComments, listParams),
    );
    const workRequests = [
      ...toWorkRequests(issueCommentsDuringWork).map((request) => ({
        ...request,
        ...(issue !== null && { issue: issue.number }),
      })),
      ...toWorkRequests(conversation),
    ];
    return {
      repository: { owner, name },
      number,
      title: pull.title,
      url: pull.html_url,
      author: loginOf(pull.user),
      nodeId: pull.node_id,
      isDraft: pull.draft === true,
      isAutoMergeEnabled: pull.auto_merge != null,
      // Use GitHub's `pull/N/head` ref for a fork, even a deleted fork: the base repository may have an unrelated
      // branch of the same name.
      branch: fork === null && head.repo !== null ? head.ref : `pull/${number}/head`,
      fork,
      pushObstacle: findPushObstacle(pull),
      head: head.sha,
      base: base.ref,
      isMergeable: pull.mergeable,
      isBehind: pull.mergeable_state === 'behind',
      pendingReviewerCount: (pull.requested_reviewers?.length ?? 0) + (pull.requested_teams?.length ?? 0),
      pendingTeams: pull.requested_teams?.map(({ slug }) => slug) ?? [],
      isEmpty: pull.changed_files === 0,
      comments: [...lineComments, ...conversation.flatMap((comment) => toThreadReply(comment, lineComments))],
      reviews: [...parseResponse(z.array(reviewSchema), filterActionableReviews(reviews)), ...workRequests],
      reviewDecision: reviewDecisionOf(reviews),
      checks: await this.checks.listForCommit({ owner, repo: name }, head.sha),
    };
  }

  async queueStateOf({ repository, number }: OpenPull): Promise<QueueState> {
    return queueStateFromEvents(await new IssueClient(this.#octokit, repository).listEvents(number));
  }

  /** Fetches the data for a query from `planPullStep`. */
  async runQuery(pull: OpenPull, { topic, checks }: PullQuery): Promise<PullQueryResults[keyof PullQueryResults]> {
    const params = { owner: pull.repository.owner, repo: pull.repository.name };
    switch (topic) {
      case 'owners':
        return fetchPendingCodeOwners(this.#octokit, pull);
      case 'conversations':
        return nullIfInaccessible(fetchReviewThreadStatus(this.#octokit, pull.repository, pull.number));
      case 'baseChecks':
        return this.checks.listForBranch(params, pull.base);
      case 'failures':
        return this.checks.fetchFailures(params, checks);
      case 'removal': {
        const removal = await fetchQueueRemoval(this.#octokit, pull);
        return (
          removal && {
            ...removal,
            checks: removal.testedCommit ? await this.checks.listForCommit(params, removal.testedCommit) : [],
          }
        );
      }
    }
  }

  /** Performs an action on GitHub. Returns whether the pull request or its checks changed. */
  async performAction(
    pull: OpenPull,
    action: Exclude<PullAction, { type: 'submit' | 'cancel' | 'warn' }>,
    rules: MergeRules,
  ): Promise<boolean> {
    const { repository, number } = pull;
    const params = { owner: repository.owner, repo: repository.name };
    switch (action.type) {
      case 'say': {
        const marker = `<!-- issue-mesh: ${action.id} -->`;
        const body = `${action.text}\n\n${marker}`;
        await new IssueClient(this.#octokit, repository).postMissingComments(number, [{ marker, body }]);
        return false;
      }
      case 'rerun':
        return this.checks.rerunFailed(params, action.checks);
      case 'retitle':
        await this.#octokit.rest.pulls.update({ ...params, pull_number: number, title: action.title });
        return true;
      case 'auto-merge':
        return this.autoMerge.enable(pull, action.hasFixedChecks, rules.requiredChecks);
      case 'update-branch':
        await this.autoMerge.updateBranch(pull);
        return true;
    }
  }

  /**
   * Returns why the mesh cannot handle a command that a user posted on the pull request at time `at`. Returns null if
   * the mesh can handle it.
   */
  async findCommandObstacle(
    { owner, name }: OpenPull['repository'],
    number: number,
    at: WallMs,
  ): Promise<string | null> {
    const { data } = await this.#octokit.rest.pulls.get({ owner, repo: name, pull_number: number });
    const pull = parseResponse(pullSchema, data);
    const state = pullStateOf(pull);
    if (state !== 'open')
      return (pull.closed_at ?? at) < at ? `#${number} was ${state} before: ask for more on an issue` : null;
    return findPushObstacle(pull);
  }

  /** Whether the pull request had not been closed yet at time `at`. */
  async wasOpenAt({ owner, name }: OpenPull['repository'], number: number, at: WallMs): Promise<boolean> {
    const { data } = await this.#octokit.rest.pulls.get({ owner, repo: name, pull_number: number });
    return (parseResponse(pullSchema, data).closed_at ?? Number.POSITIVE_INFINITY) > at;
  }
}

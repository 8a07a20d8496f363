import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { clip } from '../../base/lines.ts';
import { commitIdSchema, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type PullFacts, watchKeyOf } from '../../protocol/watch.ts';
import { parsed, unlessHidden } from '../api/answers.ts';
import type { MergeRules } from '../api/branch-rules.ts';
import { type RepositoryName, stateOf } from '../api/github.ts';
import { type Comment, IssueClient } from '../api/issue-client.ts';
import type { Quota } from '../api/quota.ts';
import { threadAnsweredIn } from '../text/replies.ts';
import { AutoMerge } from './auto-merge.ts';
import { CheckClient } from './checks.ts';
import { missingOwners } from './code-owners.ts';
import { type QueueState, queueStateIn, removalOf } from './merge-queue.ts';
import type { LineComment, OpenPull, PullCheck, PullReview, ReviewDecision, Wait } from './open-pull.ts';
import { type PullFingerprint, readOverview } from './overview.ts';
import type { Answers, PullAction, Question } from './plan/state.ts';
import { readConversations } from './resolved-threads.ts';

const pageSize = 100;

const timeSchema = z.iso.datetime({ offset: true }).transform((text) => wallMs(Date.parse(text)));
const userSchema = z.object({ login: z.string(), type: z.string().optional() }).nullish();

/** Bots are told from people by the end of their names, which `Copilot` lacks in its comments on lines. */
function nameOf(user: z.infer<typeof userSchema>): string {
  const { login = 'ghost', type } = user ?? {};
  return type === 'Bot' && !login.endsWith('[bot]') ? `${login}[bot]` : login;
}

/** Null if it was deleted. */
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

/** Why nobody here can push to the branch of an open pull request. Null if that is possible. */
function obstacleIn(pull: z.infer<typeof pullSchema>): string | null {
  const { number, head, maintainer_can_modify: mayPush } = pull;
  if (head.repo == null) return `the fork of #${number} was deleted`;
  if (forkOf(pull) === null || mayPush === true) return null;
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
      by: nameOf(user),
      body,
      at: created_at,
      editedAt: updated_at,
      path,
      place: placeOf(comment),
      hunk: diff_hunk,
    };
  });

interface Place {
  readonly line?: number | null | undefined;
  /** Null if it is about a single line. */
  readonly start_line?: number | null | undefined;
  /** `LEFT`: the numbers are those of the file before the change. */
  readonly side?: string | null | undefined;
  readonly start_side?: string | null | undefined;
  readonly subject_type?: string | null | undefined;
}

function placeOf({ line, start_line: start, side, start_side, subject_type }: Place): string {
  if (subject_type === 'file') return 'the whole file';
  if (line == null) return 'lines that have changed since';
  const isRange = start != null && start !== line && (start_side ?? side) === side;
  const lines = isRange ? `lines ${start} to ${line}` : `line ${line}`;
  return side === 'LEFT' ? `${lines} before the change` : lines;
}

/** The last decision of each reviewer counts. */
function decisionIn(reviews: readonly z.infer<typeof verdictSchema>[]): ReviewDecision {
  const decided = reviews.filter(
    ({ state }) => state === 'APPROVED' || state === 'CHANGES_REQUESTED' || state === 'DISMISSED',
  );
  const last = [...new Map(decided.map(({ user, state }) => [nameOf(user), state])).values()];
  if (last.includes('CHANGES_REQUESTED')) return 'changes-requested';
  return last.includes('APPROVED') ? 'approved' : null;
}

/** GitHub lets nobody request changes on their own pull request, so with a personal token the owner only comments. */
const asking = new Set(['CHANGES_REQUESTED', 'COMMENTED']);

/** The reviews that ask for something, unless the same reviewer approved later. `reviews` is sorted, oldest first. */
const askingIn = <T extends z.input<typeof verdictSchema>>(reviews: readonly T[]): readonly T[] =>
  reviews.filter(({ user, state }, index) => {
    const later = reviews.slice(index + 1);
    return asking.has(state) && !later.some((one) => one.state === 'APPROVED' && one.user?.login === user?.login);
  });

const verdictSchema = z.object({ user: userSchema, state: z.string() });

const reviewSchema = z
  .object({ id: z.int(), user: userSchema, body: z.string(), submitted_at: timeSchema.optional() })
  .transform(
    ({ id, user, body, submitted_at: at }): PullReview => ({ id, by: nameOf(user), body, at: at ?? wallMs(0) }),
  );

/** A reply that GitHub refused in its thread is in the conversation. This puts it where it belongs. */
function asReply({ user, body, created_at }: Comment, onLines: readonly LineComment[]): readonly LineComment[] {
  const [thread, at] = [threadAnsweredIn(body ?? ''), wallMs(Date.parse(created_at))];
  const before = onLines.findLast((one) => one.thread === thread && one.at <= at);
  // Threads are sorted by id, and the ids in a conversation are from another sequence.
  return before ? [{ ...before, id: before.id + 0.5, by: nameOf(user), body: body ?? '', at, editedAt: at }] : [];
}

/** A pull request that was merged or closed. */
export interface EndedPull {
  readonly end: Pick<PullFacts, 'state' | 'endedAt' | 'endedBy'>;
}

export const isEndedPull = (pull: OpenPull | EndedPull): pull is EndedPull => 'end' in pull;

/** What all PCs are told of a pull request. `waits`: what it needs of people. */
export function factsOf(
  repository: RepositoryName,
  number: number,
  pull: OpenPull | EndedPull,
  waits: readonly Wait[],
  at: WallMs,
): PullFacts {
  const common = { repository: watchKeyOf(repository), number, at, isStopped: false };
  if (isEndedPull(pull)) return { ...common, ...pull.end, checks: null, review: null };
  const { checks, decision: review, head } = pull;
  const waitsFor = waits.length > 0 && { waitsFor: waitsText(waits) };
  return { ...common, state: 'open', checks: resultOf(checks), review, head, ...waitsFor };
}

/** Older peers keep unknown fields only if they are short. */
function waitsText(waits: readonly Wait[]): string {
  const text = waits.map(({ on }) => on).join(', ');
  return clip(text, Buffer.byteLength(text) > Limits.waitsFor ? Limits.waitsFor / 3 : Limits.waitsFor);
}

function resultOf(checks: readonly PullCheck[]): PullFacts['checks'] {
  const has = (state: PullCheck['state']): boolean => checks.some((check) => check.state === state);
  if (checks.length === 0) return null;
  if (has('running')) return 'running';
  if (has('failed') || has('stopped')) return 'failed';
  return has('waiting') ? 'running' : 'passed';
}

/** Reads the pull requests that the mesh has opened. All methods throw ForgeError. */
export class PullClient {
  readonly #octokit: Octokit;
  readonly checks: CheckClient;
  readonly autoMerge: AutoMerge;
  readonly #mayQuery: () => boolean;

  /** `graphql` is the quota of the login for queries. */
  constructor(octokit: Octokit, now: () => number, graphql?: Quota) {
    this.#octokit = octokit;
    this.checks = new CheckClient(octokit, now);
    this.autoMerge = new AutoMerge(octokit);
    this.#mayQuery = () => graphql === undefined || graphql.isFree(now());
  }

  /** Empty while the rest of the quota for queries is reserved for the person. */
  async overview(
    repository: RepositoryName,
    numbers: readonly number[],
    isMerging = false,
  ): Promise<ReadonlyMap<number, PullFingerprint> | null> {
    return this.#mayQuery() ? readOverview(this.#octokit, repository, numbers, isMerging) : new Map();
  }

  /**
   * Reads the pull request; returns only its end if it is no longer open. `isRequest` says which comments in its
   * conversation ask the mesh for something. So do those that were written on its issue while the agent was at work.
   */
  async read(
    { owner, name }: OpenPull['repository'],
    number: number,
    isRequest: (body: string) => boolean,
    issue: { readonly number: number; readonly askedAt: WallMs } | null = null,
  ): Promise<OpenPull | EndedPull> {
    const { pulls } = this.#octokit.rest;
    const where = { owner, repo: name, pull_number: number };
    const about = { ...where, per_page: pageSize };
    const pull = parsed(pullSchema, (await pulls.get(where)).data);
    const state = stateOf(pull);
    if (state !== 'open')
      return { end: { state, endedAt: pull.closed_at ?? undefined, endedBy: pull.merged_by?.login } };
    const { head, base } = pull;
    const fork = forkOf(pull);
    const reviews = parsed(z.array(verdictSchema.loose()), await this.#octokit.paginate(pulls.listReviews, about));
    const issues = new IssueClient(this.#octokit, { owner, name });
    const openedAt = pull.created_at ?? 0;
    const during = (issue === null ? [] : await issues.comments(issue.number)).filter(({ created_at }) => {
      const at = Date.parse(created_at);
      return at > (issue?.askedAt ?? 0) && at <= openedAt;
    });
    const requestsIn = (comments: readonly Comment[]): readonly PullReview[] =>
      comments.flatMap(({ id, user, body, created_at }) => {
        if (body == null || !isRequest(body)) return [];
        return [{ id, by: nameOf(user), body, at: wallMs(Date.parse(created_at)), isComment: true }];
      });
    const conversation = await issues.comments(number);
    const onLines = parsed(z.array(commentSchema), await this.#octokit.paginate(pulls.listReviewComments, about));
    const requests = [
      ...requestsIn(during).map((one) => ({ ...one, ...(issue !== null && { issue: issue.number }) })),
      ...requestsIn(conversation),
    ];
    return {
      repository: { owner, name },
      number,
      title: pull.title,
      url: pull.html_url,
      author: nameOf(pull.user),
      nodeId: pull.node_id,
      isDraft: pull.draft === true,
      isAutoMerging: pull.auto_merge != null,
      // Without its fork, the repository may have another branch of that name.
      branch: fork === null && head.repo !== null ? head.ref : `pull/${number}/head`,
      fork,
      obstacle: obstacleIn(pull),
      head: head.sha,
      base: base.ref,
      isMergeable: pull.mergeable,
      isBehind: pull.mergeable_state === 'behind',
      askedReviewers: (pull.requested_reviewers?.length ?? 0) + (pull.requested_teams?.length ?? 0),
      askedTeams: pull.requested_teams?.map(({ slug }) => slug) ?? [],
      isEmpty: pull.changed_files === 0,
      comments: [...onLines, ...conversation.flatMap((comment) => asReply(comment, onLines))],
      reviews: [...parsed(z.array(reviewSchema), askingIn(reviews)), ...requests],
      decision: decisionIn(reviews),
      checks: await this.checks.of({ owner, repo: name }, head.sha),
    };
  }

  async queueStateOf({ repository, number }: OpenPull): Promise<QueueState> {
    return queueStateIn(await new IssueClient(this.#octokit, repository).events(number));
  }

  async answer(pull: OpenPull, { topic, checks }: Question): Promise<Answers[keyof Answers]> {
    const where = { owner: pull.repository.owner, repo: pull.repository.name };
    switch (topic) {
      case 'owners':
        return missingOwners(this.#octokit, pull);
      case 'conversations':
        return unlessHidden(readConversations(this.#octokit, pull.repository, pull.number));
      case 'baseChecks':
        return this.checks.ofBranch(where, pull.base);
      case 'failures':
        return this.checks.failures(where, checks);
      case 'removal': {
        const removal = await removalOf(this.#octokit, pull);
        return removal && { ...removal, checks: removal.commit ? await this.checks.of(where, removal.commit) : [] };
      }
    }
  }

  /** Returns whether the pull request or its checks have changed. */
  async write(
    pull: OpenPull,
    action: Exclude<PullAction, { type: 'submit' | 'cancel' | 'warn' }>,
    rules: MergeRules,
  ): Promise<boolean> {
    const { repository, number } = pull;
    const where = { owner: repository.owner, repo: repository.name };
    switch (action.type) {
      case 'say': {
        const marker = `<!-- issue-mesh: ${action.id} -->`;
        const body = `${action.text}\n\n${marker}`;
        await new IssueClient(this.#octokit, repository).commentOnce(number, [{ marker, body }]);
        return false;
      }
      case 'rerun':
        return this.checks.repeat(where, action.checks);
      case 'retitle':
        await this.#octokit.rest.pulls.update({ ...where, pull_number: number, title: action.title });
        return true;
      case 'auto-merge':
        return this.autoMerge.enable(pull, action.isRepaired, rules.checks);
      case 'update-branch':
        await this.autoMerge.update(pull);
        return true;
    }
  }

  /** Why the mesh cannot do what somebody has asked for on the pull request at this time. Null if it can. */
  async obstacleTo({ owner, name }: OpenPull['repository'], number: number, at: WallMs): Promise<string | null> {
    const { data } = await this.#octokit.rest.pulls.get({ owner, repo: name, pull_number: number });
    const pull = parsed(pullSchema, data);
    const state = stateOf(pull);
    if (state !== 'open')
      return (pull.closed_at ?? at) < at ? `#${number} was ${state} before: ask for more on an issue` : null;
    return obstacleIn(pull);
  }

  async wasOpen({ owner, name }: OpenPull['repository'], number: number, at: WallMs): Promise<boolean> {
    const { data } = await this.#octokit.rest.pulls.get({ owner, repo: name, pull_number: number });
    return (parsed(pullSchema, data).closed_at ?? Number.POSITIVE_INFINITY) > at;
  }
}

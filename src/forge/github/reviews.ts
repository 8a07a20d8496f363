import { z } from 'zod';
import { commitIdSchema, wallMs } from '../../protocol/values/ids.ts';
import { nullIfInaccessible, nullIfNotFound } from '../errors.ts';
import {
  type EarlierBase,
  type Pull,
  type PullReset,
  type Push,
  type ReviewRequest,
  type Reviews,
  reachesBack,
  type ThreadStatus,
  withReviewTimes,
} from '../reviews.ts';
import { loginOf } from '../tracker.ts';
import { Checks } from './checks/checks.ts';
import { haveChecksExpired } from './checks/expired-checks.ts';
import { listUnstartedWorkflows } from './checks/unstarted-workflows.ts';
import type { RepositoryClient } from './client.ts';
import { Fingerprints } from './fingerprints.ts';
import { createMergeQueue, fetchRuleState, merge, rethrowWorkflowRefusal } from './merging.ts';
import {
  disableAutoMergeMutation,
  type GraphqlQuery,
  markDraftMutation,
  markReadyMutation,
  reviewersQuery,
  threadsQuery,
} from './queries.ts';
import { fetchMergeRules } from './rulesets.ts';
import {
  activitySchema,
  apiPullSchema,
  eventSchema,
  isSubmitted,
  lineCommentSchema,
  pullNodeSchema,
  pullSchema,
  reviewSchema,
} from './schemas.ts';

const messageSchema = z.object({ commit: z.object({ message: z.string() }) }).transform(({ commit }) => commit.message);

/** GitHub changes the base by itself when the old base branch is merged and deleted. */
const retargetEvents = ['base_ref_changed', 'automatic_base_change_succeeded'];

export function createReviews(client: RepositoryClient): Reviews {
  const checks = new Checks(client);
  const fingerprints = new Fingerprints(client);
  const mutate = async (pull: number, mutation: GraphqlQuery<unknown>): Promise<void> => {
    await client.query(mutation, { id: (await client.get(pullNodeSchema, `/pulls/${pull}`)).node_id });
  };
  const fetchReviews = (pull: number) => client.list(reviewSchema, `/pulls/${pull}/reviews`);
  return {
    fetchPull: (number) => client.get(pullSchema, `/pulls/${number}`),
    async listPullsFrom(branch) {
      const pulls = await client.list(pullSchema, '/pulls', {
        head: `${client.repository.owner}:${branch}`,
        state: 'all',
      });
      // Filter again: if GitHub cannot parse `head`, it ignores the filter and lists every pull request.
      return pulls.filter((pull) => pull.branch === branch && pull.fork === null).sort((a, b) => b.number - a.number);
    },
    async listPullsBy(author, since = Infinity) {
      // This list cannot be filtered by author. It is sorted newest first.
      const isEnough = (pulls: readonly Pull[]): boolean => reachesBack(pulls, author, since);
      const pulls = await client.list(pullSchema, '/pulls', { state: 'all' }, { isEnough });
      return pulls.filter((pull) => pull.author === author && pull.fork === null);
    },
    listOpenPulls: async () =>
      (await client.list(pullSchema, '/pulls', { state: 'open' })).filter(({ fork }) => fork === null),
    async countMergesInto(base) {
      const pulls = await client.get(z.array(pullSchema), '/pulls', { base, state: 'closed', per_page: 10 });
      return pulls.filter((pull) => pull.base === base && pull.state === 'merged').length;
    },
    listCommitMessages: async (pull) =>
      (await nullIfNotFound(client.list(messageSchema, `/pulls/${pull}/commits`))) ?? [],
    listPushes: (pull) => listPushes(client, pull),
    listEarlierBases: ({ base }) => listReplacedTips(client, base),
    async findLastReset(pull, wanted) {
      const events = await client.list(eventSchema, `/issues/${pull}/events`);
      const resets = events.flatMap(({ event, created_at: at }): PullReset | [] => {
        if (event === 'reopened') return { type: 'reopened', at };
        return retargetEvents.includes(event) ? { type: 'retargeted', at } : [];
      });
      return resets.findLast(({ type }) => type === (wanted ?? type)) ?? null;
    },
    listReviews: async (pull) => (await fetchReviews(pull)).filter(isSubmitted),
    async listLineComments(pull) {
      const { knownLineComments } = client.api;
      const path = `/pulls/${pull}/comments`;
      const listed = await client.list(lineCommentSchema, path);
      const fetchComment = (id: number) => client.get(lineCommentSchema, `/pulls/comments/${id}`);
      const comments = await knownLineComments.complete(client.root + path, listed, fetchComment);
      const reviews = comments.some(({ reviewId }) => reviewId) ? await fetchReviews(pull) : [];
      // GitHub may list the drafts of the token's owner.
      const pendingIds = new Set<number | undefined>(
        reviews.flatMap((one) => ('pendingId' in one ? one.pendingId : [])),
      );
      return withReviewTimes(
        comments.filter(({ reviewId }) => !pendingIds.has(reviewId)),
        reviews.filter(isSubmitted),
      );
    },
    fetchThreadStatus: (pull) => fetchThreadStatus(client, pull),
    listChecks: (commit) => checks.list(commit),
    haveChecksExpired: (pull) => haveChecksExpired(client, checks, pull, () => listPushes(client, pull)),
    fetchFailureDetails: (check, maxLogLength) => checks.fetchFailureDetails(check, maxLogLength),
    listUnstartedWorkflows: (pull, baseTip) => listUnstartedWorkflows(client, pull, baseTip),
    rerunChecks: (failedChecks) => checks.rerun(failedChecks),
    fetchMergeRules: (base) => fetchMergeRules(client, base),
    fetchFingerprints: (pulls, isMerging) => fingerprints.fetch(pulls, isMerging),
    invalidateChecks: () => fingerprints.invalidate(),
    forgetAbsences: () => client.absences.expireAll(),
    createPull: ({ branch: head, isDraft: draft, ...pull }) =>
      client.post(pullSchema, '/pulls', { ...pull, head, draft }),
    markDraft: (pull) => mutate(pull, markDraftMutation),
    async markReady(pull, heldAt) {
      const { node_id: id, draft } = await client.get(pullNodeSchema, `/pulls/${pull}`);
      if (!draft) return;
      const events = await client.list(eventSchema, `/issues/${pull}/events`);
      const isUsersDraft = events.some(
        ({ event, created_at }) => event === 'convert_to_draft' && created_at > (heldAt ?? 0),
      );
      if (!isUsersDraft) await client.query(markReadyMutation, { id });
    },
    async editDescription(pull, body) {
      await client.write('PATCH', `/pulls/${pull}`, { body });
    },
    async retitle(pull, title) {
      await client.write('PATCH', `/pulls/${pull}`, { title });
    },
    async replyInThread(pull, thread, body) {
      await client.write('POST', `/pulls/${pull}/comments/${thread}/replies`, { body });
    },
    async updateBranch(pull, head) {
      await client
        .write('PUT', `/pulls/${pull}/update-branch`, { expected_head_sha: head })
        .catch(rethrowWorkflowRefusal);
    },
    fetchRuleState: (pull) => fetchRuleState(client, checks, pull),
    merge: (pull, head, isLongLived = false, approvedBase) => merge(client, pull, head, isLongLived, approvedBase),
    disableAutoMerge: (pull) => mutate(pull, disableAutoMergeMutation),
    listReviewRequests: (pull) => listReviewRequests(client, pull),
    listMissingCodeOwners: (pull) => listMissingCodeOwners(client, pull),
    mergeQueue: createMergeQueue(client),
  };
}

async function listPushes(
  client: RepositoryClient,
  { branch, openedAt }: Pick<Pull, 'branch' | 'openedAt'>,
): Promise<readonly Push[] | null> {
  // A bot uses one branch name for many pull requests.
  const isCreation = ({ activity_type: type, timestamp }: z.infer<typeof activitySchema>): boolean =>
    type === 'branch_creation' && timestamp <= openedAt;
  const activities = await nullIfInaccessible(
    client.list(
      activitySchema,
      '/activity',
      { ref: `refs/heads/${branch}` },
      { isEnough: (all) => all.some(isCreation) },
    ),
  );
  const createdAt = activities?.find(isCreation)?.timestamp ?? 0;
  const pushes = activities?.filter((one) => one.activity_type !== 'branch_deletion' && one.timestamp >= createdAt);
  return pushes?.map(toPush).reverse() ?? null;
}

async function listReplacedTips(client: RepositoryClient, branch: string): Promise<readonly EarlierBase[]> {
  const query = { ref: `refs/heads/${branch}`, activity_type: 'force_push' };
  const pushes = await nullIfInaccessible(client.list(z.object({ before: commitIdSchema }), '/activity', query));
  return (pushes ?? []).map(({ before }) => ({ base: before })).reverse();
}

const toPush = ({ after, timestamp, activity_type: type, actor }: z.infer<typeof activitySchema>): Push => ({
  commit: after,
  at: timestamp,
  ...(actor !== null && { by: loginOf(actor) }),
  replacesBranch: type === 'branch_creation' || type === 'force_push',
});

async function fetchThreadStatus(client: RepositoryClient, number: number): Promise<ThreadStatus> {
  let page = await client.query(threadsQuery, { number, after: null });
  const threads = page.reviewThreads.nodes;
  while (page.reviewThreads.pageInfo.hasNextPage) {
    page = await client.query(threadsQuery, { number, after: page.reviewThreads.pageInfo.endCursor });
    threads.push(...page.reviewThreads.nodes);
  }
  const resolved = threads.filter(({ isResolved }) => isResolved);
  return {
    resolvedThreadIds: new Set(resolved.flatMap(({ comments }) => comments[0]?.fullDatabaseId ?? [])),
    openCount: threads.length - resolved.length,
    isResolutionRequired: page.baseRef?.refUpdateRule?.requiresConversationResolution === true,
  };
}

async function listMissingCodeOwners(client: RepositoryClient, number: number): Promise<readonly string[]> {
  const pull = await nullIfInaccessible(client.query(reviewersQuery, { number }));
  if (pull?.reviewDecision !== 'REVIEW_REQUIRED') return [];
  const { requested_teams: teams } = await client.get(apiPullSchema, `/pulls/${number}`);
  const teamNames = teams?.length ? teams.map(({ slug }) => `@${client.repository.owner}/${slug}`) : ['a team'];
  const names = pull.reviewRequests
    .filter(({ asCodeOwner }) => asCodeOwner)
    .flatMap(({ requestedReviewer: reviewer }) => (reviewer?.login === undefined ? teamNames : `@${reviewer.login}`));
  return [...new Set(names)];
}

async function listReviewRequests(client: RepositoryClient, number: number): Promise<readonly ReviewRequest[]> {
  const pull = await client.get(apiPullSchema, `/pulls/${number}`);
  const requests = (await nullIfInaccessible(client.query(reviewersQuery, { number })))?.reviewRequests ?? [];
  const owners = requests.filter(({ asCodeOwner }) => asCodeOwner).map((one) => one.requestedReviewer?.login);
  const people = (pull.requested_reviewers ?? []).flatMap((one) =>
    !one || one.isBot || owners.includes(one.login) ? [] : one.login,
  );
  const toTeamName = ({ slug }: { readonly slug: string }): string => `${client.repository.owner}/${slug}`;
  // The query names no teams. If any of them is no code owner, all count.
  const teams = pull.requested_teams ?? [];
  const hasOtherTeam = teams.length > owners.filter((login) => login === undefined).length;
  const names = [...people, ...(hasOtherTeam ? teams.map(toTeamName) : [])];
  const events = names.length === 0 ? [] : await client.list(eventSchema, `/issues/${number}/events`);
  return names.map((name) => {
    const request = events.findLast(
      ({ event, requested_reviewer: person, requested_team: team }) =>
        event === 'review_requested' && name === (team ? toTeamName(team) : person?.login),
    );
    // The list of events may lag.
    return { name, at: request?.created_at ?? wallMs(client.now()) };
  });
}

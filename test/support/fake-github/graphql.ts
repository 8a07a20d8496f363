import { readFileSync } from 'node:fs';
import { buildSchema, graphql } from 'graphql';
import { git } from '../git/repository.ts';
import type { FakeEdit, FakeToken } from './given.ts';
import { type IssueState, nodeIdOf, type PullState, type RepositoryState } from './model.ts';
import { isMergeable } from './shapes.ts';

const schema = buildSchema(readFileSync(new URL('../openapi/github-cut.graphql', import.meta.url), 'utf8'));

/** GitHub refuses a valid question. */
class Refusal extends Error {}

interface PullInput {
  readonly id?: string;
  readonly pullRequestId?: string;
  readonly mergeMethod?: string;
  readonly expectedHeadOid?: string;
}

interface Question {
  readonly query: string;
  readonly variables?: Readonly<Record<string, unknown>>;
}

/** Answers a GraphQL query by GitHub's own schema. `find` returns null for a repository that the token may not see. */
export async function answerGraphql(
  { query, variables = {} }: Question,
  find: (slug: string) => RepositoryState | null,
  all: readonly RepositoryState[],
  token: FakeToken,
): Promise<{ readonly body: unknown; readonly faults: readonly string[] }> {
  const mutation =
    (change: (repository: RepositoryState, pull: PullState, input: PullInput) => void) =>
    ({ input }: { readonly input: PullInput }) => {
      const id = input.pullRequestId ?? input.id;
      const repository = all.find(({ pulls }) => pulls.some((one) => nodeIdOf(one) === id));
      const pull = repository?.pulls.find((one) => nodeIdOf(one) === id);
      if (repository === undefined || pull === undefined) throw new Error('Could not resolve to a node');
      if ((input.expectedHeadOid ?? pull.commit) !== pull.commit) throw new Refusal('Head branch was modified.');
      change(repository, pull, input);
      pull.editedAt = repository.time();
      return { pullRequest: { isDraft: pull.draft } };
    };
  const rootValue = {
    repository: ({ owner, name }: { readonly owner: string; readonly name: string }) => {
      const repository = find(`${owner}/${name}`);
      return (
        repository && {
          nameWithOwner: repository.slug,
          issue: ({ number }: { readonly number: number }) => issueIn(repository, number),
          viewerDefaultMergeMethod: repository.usualMergeMethod,
          pullRequestTemplates: () => templatesFor(repository, all),
          object: ({ expression }: { readonly expression: string }) => objectIn(repository, expression),
          ref: () => protectionOf(repository, token),
          pullRequest: ({ number }: { readonly number: number }) => pullIn(repository, number, token),
        }
      );
    },
    markPullRequestReadyForReview: mutation((_, pull) => {
      pull.draft = false;
    }),
    convertPullRequestToDraft: mutation((repository, { number }) => {
      if (!repository.hasDrafts) throw new Refusal('Draft pull requests are not supported in this repository.');
      repository.changeIssue('convert_to_draft', number, 'mesh-bot');
    }),
    disablePullRequestAutoMerge: mutation((repository, pull) => {
      if (!pull.autoMerge) throw new Refusal("Can't disable auto-merge for this pull request.");
      pull.autoMerge = null;
      repository.changeIssue('auto_merge_disabled', pull.number, 'mesh-bot');
    }),
    mergePullRequest: mutation((repository, pull, { mergeMethod }) => {
      if (!repository.mayBypass && (repository.hasMergeQueue || !repository.isClean(pull)))
        throw new Refusal('Pull request is not mergeable');
      if (mergeMethod === 'MERGE' && repository.requiresLinearHistory && !isAdmin(repository, token))
        throw new Refusal('Merge commits are not allowed on this repository.');
      pull.mergeMethod = mergeMethod;
      repository.merge(pull.number);
    }),
    enqueuePullRequest: mutation((repository, pull) => {
      if (!repository.hasMergeQueue || !repository.isClean(pull)) throw new Refusal('Pull request is not mergeable');
      repository.changeIssue('added_to_merge_queue', pull.number, 'mesh-bot');
    }),
    dequeuePullRequest: mutation((repository, { number }) =>
      repository.changeIssue('removed_from_merge_queue', number, 'mesh-bot'),
    ),
  };
  const answer = await graphql({ schema, source: query, variableValues: variables, rootValue });
  const faults = (answer.errors ?? []).filter(({ originalError }) => !(originalError instanceof Refusal));
  return { body: answer, faults: faults.map(({ message }) => message) };
}

/** `expression` has the form `COMMIT:PATH`. */
function objectIn(repository: RepositoryState, expression: string): unknown {
  const [commit = '', path = ''] = expression.split(/:(.*)/);
  const [entry] = repository.entries(commit, path);
  if (entry === undefined) return null;
  if (entry.type === 'file')
    return { __typename: 'Blob', oid: entry.sha, text: () => git(repository.gitDir, 'cat-file', 'blob', entry.sha) };
  const entries = () =>
    repository
      .entries(commit, `${path}/`)
      .map((one) => ({ name: one.path.split('/').at(-1), object: objectIn(repository, `${commit}:${one.path}`) }));
  return { __typename: 'Tree', oid: entry.sha, entries };
}

/** Those of the repository, or else those that its owner has for all repositories. */
function templatesFor(repository: RepositoryState, all: readonly RepositoryState[]): unknown {
  const common = all.find(({ owner, name }) => owner === repository.owner && name === '.github');
  const own = templatesIn(repository);
  return own.length > 0 || common === undefined ? own : templatesIn(common);
}

const templatesIn = (repository: RepositoryState) =>
  ['.github/', '.github/PULL_REQUEST_TEMPLATE/', '.', 'docs/']
    .flatMap((folder) => repository.entries(repository.defaultBranch, folder))
    .filter(({ path, type }) => type === 'file' && /pull_request_template/i.test(path))
    .map(({ path, sha }) => ({
      filename: path.slice(path.lastIndexOf('/') + 1),
      body: git(repository.gitDir, 'cat-file', 'blob', sha),
    }));

function pullIn(repository: RepositoryState, number: number, token: FakeToken): unknown {
  if (!repository.pulls.some((one) => one.number === number))
    throw new Refusal(`Could not resolve to a PullRequest with the number of ${number}.`);
  const pull = repository.pull(number);
  const owners = repository.askedOwners(pull);
  const removal = repository.issueEvents.findLast((event) => event.issue === number && event.removal)?.removal;
  const last =
    removal?.head === pull.commit
      ? { __typename: 'RemovedFromMergeQueueEvent', reason: removal.reason, beforeCommit: { oid: removal.commit } }
      : { __typename: 'PullRequestCommit' };
  return {
    ...overviewOf(repository, pull),
    isMergeQueueEnabled: repository.hasMergeQueue,
    baseRef: {
      target: () => ({ __typename: 'Commit', oid: repository.branch(pull.base) }),
      ...protectionOf(repository, token),
    },
    reviewThreads: threadsIn(repository, number),
    reviewDecision: owners.length > 0 ? 'REVIEW_REQUIRED' : null,
    reviewRequests: { nodes: owners.map((owner) => ({ asCodeOwner: true, requestedReviewer: reviewer(owner) })) },
    timelineItems: { nodes: [last] },
  };
}

const isAdmin = (repository: RepositoryState, { login }: FakeToken): boolean =>
  repository.permissionOf(login) === 'admin';

/** The rules do not bind an administrator, who therefore sees them only among the settings. */
function protectionOf(repository: RepositoryState, token: FakeToken) {
  if (!repository.isProtected) return {};
  const { requiresLinearHistory, resolvedBy, protectionPattern: pattern } = repository;
  const rule = { pattern, requiresLinearHistory, requiresConversationResolution: resolvedBy === 'protection' };
  const isDenied = !isAdmin(repository, token) || token.administration === undefined;
  return {
    refUpdateRule: isAdmin(repository, token) ? null : rule,
    branchProtectionRule: () => {
      if (isDenied) throw new Refusal('Resource not accessible by personal access token');
      return rule;
    },
  };
}

function overviewOf(repository: RepositoryState, pull: PullState) {
  const { discussion, issueEvents } = repository;
  const { number, commit } = pull;
  const events = issueEvents.filter(({ issue }) => issue === number);
  const statuses = new Map(discussion.statuses.get(commit)?.map(({ context, state }) => [context, state]));
  const results = [
    ...(discussion.checks.get(commit) ?? []).map(({ conclusion }) => conclusion),
    ...[...statuses.values()].map((state) => (state === 'pending' ? null : state)),
  ];
  const state = results.includes('failure') ? 'FAILURE' : results.includes(null) ? 'PENDING' : 'SUCCESS';
  return {
    state: pull.state.toUpperCase(),
    updatedAt: repository.updateTimeOf(pull),
    totalCommentsCount: repository.postsOn(number).length,
    headRefOid: (pull.lagging ?? pull).commit,
    mergeable: () => (isMergeable(repository, pull) ? 'MERGEABLE' : 'CONFLICTING'),
    mergeStateStatus: () => repository.mergeStateOf(pull),
    isInMergeQueue: events.findLast(({ event }) => event.endsWith('_merge_queue'))?.event === 'added_to_merge_queue',
    commits: { nodes: [{ commit: { statusCheckRollup: results.length === 0 ? null : { state } } }] },
  };
}

/** The fields of a team need the scope `read:org`, which the documented tokens lack. */
const needsReadOrg = (): never => {
  throw new Refusal('Your token has not been granted the required scopes to execute this query.');
};

const reviewer = (owner: string): unknown =>
  owner.includes('/') ? { __typename: 'Team', combinedSlug: needsReadOrg } : { __typename: 'User', login: owner };

function threadsIn({ discussion }: RepositoryState, pull: number): unknown {
  const first = discussion.comments.filter((one) => one.pull === pull && one.replyTo === null);
  const nodes = first.map(({ id }) => ({
    isResolved: discussion.resolved.has(id),
    comments: { nodes: [{ fullDatabaseId: `${id}` }] },
  }));
  return { nodes, pageInfo: { hasNextPage: false, endCursor: null } };
}

function issueIn(repository: RepositoryState, number: number): unknown {
  const issue = repository.issues.find((one) => one.number === number);
  if (issue === undefined) return null;
  const last = issue.edits.at(-1);
  const solving = new RegExp(`\\b(?:closes|fixes) #${number}\\b`, 'i');
  const solutions = repository.pulls.filter(({ state, body }) => state !== 'closed' && solving.test(body ?? ''));
  return {
    closedByPullRequestsReferences: {
      nodes: solutions.map((pull) => ({
        number: pull.number,
        state: pull.state.toUpperCase(),
        headRefName: pull.head,
        isCrossRepository: pull.fork !== undefined,
        repository: { nameWithOwner: repository.slug },
      })),
    },
    lastEditedAt: last?.at ?? null,
    editor: last === undefined ? null : actor(last),
    userContentEdits: { nodes: issue.edits.toReversed().map((edit) => ({ editedAt: edit.at, editor: actor(edit) })) },
    timelineItems: ({ since, itemTypes }: { readonly since?: string; readonly itemTypes: readonly string[] }) => ({
      nodes: itemTypes.includes('CLOSED_EVENT') ? closedEvents(repository, number) : renamesSince(issue, since ?? ''),
    }),
  };
}

const renamesSince = (issue: IssueState, since: string): unknown =>
  issue.renames
    .filter(({ at }) => Date.parse(at) >= Date.parse(since))
    .map((rename) => ({ __typename: 'RenamedTitleEvent', createdAt: rename.at, actor: actor(rename) }));

const closedEvents = ({ issueEvents, slug }: RepositoryState, issue: number): unknown =>
  issueEvents
    .filter((one) => one.issue === issue && one.event === 'closed')
    .map(({ closer }) => ({
      __typename: 'ClosedEvent',
      closer: closer && {
        __typename: 'PullRequest',
        number: closer.number,
        headRefName: closer.head,
        isCrossRepository: false,
        state: 'MERGED',
        repository: { nameWithOwner: slug },
      },
    }));

/** Unlike the REST API, GraphQL omits `[bot]`. */
const actor = ({ by }: FakeEdit): unknown =>
  by && { __typename: by.endsWith('[bot]') ? 'Bot' : 'User', login: by.replace('[bot]', '') };

/** What the REST API cannot do. Unlike a conditional REST request, every query counts against a rate limit. */
import { z } from 'zod';
import { commitIdSchema } from '../../protocol/values/ids.ts';
import { loginOf } from '../tracker.ts';
import { loginSchema, timeSchema } from './schemas.ts';

export interface GraphqlQuery<T> {
  readonly text: string;
  readonly schema: z.ZodType<T>;
  /** The two halves of the error message if GitHub rejects the query. */
  readonly problem: string;
  readonly fix: string;
  /** Whether to accept a response in which the fields that GitHub denied are null. */
  readonly isPartial?: boolean;
  /** Whether a false refusal would end or refuse work. It then counts only after a minute, like a 403 or 404. */
  readonly needsConfirmedRefusal?: boolean;
}

const listOf = <T>(node: z.ZodType<T>): z.ZodType<T[]> =>
  z
    .array(node.nullable())
    .nullable()
    .transform((items) => items?.filter((item) => item !== null) ?? []);

const nodes = <T>(node: z.ZodType<T>): z.ZodType<readonly T[]> =>
  z
    .object({ nodes: listOf(node) })
    .nullish()
    .transform((list) => list?.nodes ?? []);

/** Builds a query for `fields` of the issue or pull request `$number`. `variables` declares the other variables. */
function queryAbout<T>(
  kind: 'issue' | 'pullRequest',
  { name, variables = '', fields, problem }: { name: string; variables?: string; fields: string; problem: string },
  schema: z.ZodType<T>,
): GraphqlQuery<T> {
  return {
    text: `query ${name}($owner: String!, $name: String!, $number: Int!${variables}) {
      repository(owner: $owner, name: $name) { ${kind}(number: $number) { ${fields} } }
    }`,
    schema: z.object({ repository: z.record(z.literal(kind), schema) }).transform(({ repository }) => repository[kind]),
    problem: `GitHub did not report ${problem}`,
    fix: `give the token read access to ${kind === 'issue' ? 'issues and pull requests' : 'pull requests'}`,
    needsConfirmedRefusal: kind === 'issue',
  };
}

/** GraphQL omits `[bot]` from the login of an app, so a person may have the same login. Null for a deleted account. */
const editorSchema = loginSchema
  .extend({ __typename: z.string() })
  .transform(({ login, __typename }) => loginOf({ login, isBot: __typename === 'Bot' }))
  .nullable();

export const editsQuery = queryAbout(
  'issue',
  {
    name: 'Edits',
    variables: ', $since: DateTime!',
    fields: `lastEditedAt editor { __typename login }
      userContentEdits(first: 100) { nodes { editedAt editor { __typename login } } }
      timelineItems(itemTypes: [RENAMED_TITLE_EVENT], since: $since, first: 100) {
        nodes { ... on RenamedTitleEvent { createdAt actor { __typename login } } }
      }`,
    problem: 'who edited the issue',
  },
  z
    .object({
      lastEditedAt: timeSchema.nullable(),
      editor: editorSchema,
      userContentEdits: nodes(z.object({ editedAt: timeSchema, editor: editorSchema })),
      timelineItems: nodes(z.object({ createdAt: timeSchema, actor: editorSchema })),
    })
    .transform(({ lastEditedAt, editor, userContentEdits, timelineItems }) => [
      ...(lastEditedAt === null ? [] : [{ editedAt: lastEditedAt, editor }]),
      ...userContentEdits,
      ...timelineItems.map(({ createdAt, actor }) => ({ editedAt: createdAt, editor: actor })),
      // Anybody may have made the edits beyond a full page. Those of the text are older, and those of the title newer.
      ...userContentEdits.slice(99).map(({ editedAt }) => ({ editedAt, editor: null })),
      ...timelineItems.slice(99).map(({ createdAt }) => ({ editedAt: createdAt, editor: null })),
    ]),
);

const linkedPullFields = 'number state headRefName isCrossRepository repository { nameWithOwner }';
const linkedPullSchema = z
  .object({
    number: z.int(),
    state: z.string(),
    headRefName: z.string(),
    isCrossRepository: z.boolean(),
    repository: z.object({ nameWithOwner: z.string() }),
  })
  .transform(({ number, state, headRefName, isCrossRepository, repository }) => {
    const [owner = '', name = ''] = repository.nameWithOwner.split('/');
    return { repository: { owner, name }, number, state, branch: isCrossRepository ? null : headRefName };
  });

export const closingPullsQuery = queryAbout(
  'issue',
  {
    name: 'Solutions',
    fields: `closedByPullRequestsReferences(first: 100) { nodes { ${linkedPullFields} } }`,
    problem: 'which pull requests close the issue',
  },
  z.object({ closedByPullRequestsReferences: nodes(linkedPullSchema) }),
);

export const closerQuery = queryAbout(
  'issue',
  {
    name: 'Closer',
    fields: `timelineItems(itemTypes: [CLOSED_EVENT], last: 1) {
      nodes { ... on ClosedEvent { closer { ... on PullRequest { ${linkedPullFields} } } } }
    }`,
    problem: 'what closed the issue',
  },
  // If a commit has closed the issue, `closer` has no fields.
  z.object({ timelineItems: nodes(z.object({ closer: linkedPullSchema.nullable().catch(null) })) }),
);

export const threadsQuery = queryAbout(
  'pullRequest',
  {
    name: 'Threads',
    variables: ', $after: String',
    fields: `baseRef { refUpdateRule { requiresConversationResolution } }
      reviewThreads(first: 100, after: $after) {
        pageInfo { hasNextPage endCursor }
        nodes { isResolved comments(first: 1) { nodes { fullDatabaseId } } }
      }`,
    problem: 'which review threads are resolved',
  },
  z.object({
    baseRef: z.object({ refUpdateRule: z.object({ requiresConversationResolution: z.boolean() }).nullish() }).nullish(),
    reviewThreads: z.object({
      pageInfo: z.object({ hasNextPage: z.boolean(), endCursor: z.string().nullable() }),
      nodes: listOf(
        z.object({ isResolved: z.boolean(), comments: nodes(z.object({ fullDatabaseId: z.coerce.number() })) }),
      ),
    }),
  }),
);

/** Asks for no team names: reading a team in GraphQL needs permission to read the organization. */
export const reviewersQuery = {
  ...queryAbout(
    'pullRequest',
    {
      name: 'Reviewers',
      fields:
        'reviewDecision reviewRequests(first: 100) { nodes { asCodeOwner requestedReviewer { ... on User { login } } } }',
      problem: 'whose review is required',
    },
    z.object({
      reviewDecision: z.string().nullable(),
      reviewRequests: nodes(
        z.object({ asCodeOwner: z.boolean(), requestedReviewer: loginSchema.partial().nullable() }),
      ),
    }),
  ),
  isPartial: true,
};

/** Fetches the last removal from the merge queue or the last push, whichever is newer. */
export const lastRemovalQuery = queryAbout(
  'pullRequest',
  {
    name: 'LastRemoval',
    fields: `timelineItems(last: 1, itemTypes: [REMOVED_FROM_MERGE_QUEUE_EVENT, PULL_REQUEST_COMMIT, HEAD_REF_FORCE_PUSHED_EVENT]) {
      nodes { ... on RemovedFromMergeQueueEvent { reason beforeCommit { oid } } }
    }`,
    problem: 'why the merge queue removed the pull request',
  },
  z.object({
    timelineItems: nodes(
      z.object({ reason: z.string().nullish(), beforeCommit: z.object({ oid: commitIdSchema }).nullish() }),
    ),
  }),
);

const fingerprintSchema = z
  .object({
    state: z
      .string()
      .toLowerCase()
      .pipe(z.enum(['open', 'closed', 'merged'])),
    updatedAt: z.string(),
    totalCommentsCount: z.int().nullable(),
    headRefOid: commitIdSchema,
    baseRef: z.object({ target: z.object({ oid: commitIdSchema }).nullable() }).nullable(),
    mergeable: z.string(),
    isInMergeQueue: z.boolean(),
    mergeStateStatus: z.string().optional(),
    commits: nodes(z.object({ commit: z.object({ statusCheckRollup: z.object({ state: z.string() }).nullable() }) })),
  })
  .transform(({ state, commits, mergeable, mergeStateStatus, baseRef, ...fields }) => {
    // Null if there are no checks, or if the token may not see them.
    const checks = commits[0]?.commit.statusCheckRollup?.state ?? null;
    // Both fields are `UNKNOWN` for a while after each push to the base.
    const merging = { hasConflict: mergeable === 'CONFLICTING', isBehind: mergeStateStatus === 'BEHIND' };
    return {
      state,
      head: fields.headRefOid,
      baseTip: baseRef?.target?.oid ?? null,
      coversChecks: checks !== null,
      value: { ...fields, state, checks },
      merging: mergeable === 'UNKNOWN' ? null : merging,
    };
  });

/** GitHub is slow to compute `mergeStateStatus`, so it is asked for only if `$isMerging`. */
export const fingerprintsQuery = (numbers: readonly number[]) => ({
  text: `query Overview($owner: String!, $name: String!, $isMerging: Boolean!) {
    repository(owner: $owner, name: $name) {
      ${numbers.map((number) => `p${number}: pullRequest(number: ${number}) { ...Fields }`).join('\n')}
    }
  }
  fragment Fields on PullRequest {
    state updatedAt totalCommentsCount headRefOid mergeable isInMergeQueue baseRef { target { oid } }
    mergeStateStatus @include(if: $isMerging)
    commits(last: 1) { nodes { commit { statusCheckRollup { state } } } }
  }`,
  schema: z.object({ repository: z.record(z.string(), fingerprintSchema.nullable().catch(null)) }),
  problem: 'GitHub did not return the state of the pull requests',
  fix: 'try again later',
  isPartial: true,
});

/** The REST API answers 404 for a missing file, which nobody can tell from a wrong 404. This query answers null. */
export const blobIdQuery: GraphqlQuery<string | null> = {
  text: `query BlobId($owner: String!, $name: String!, $expression: String!) {
    repository(owner: $owner, name: $name) { object(expression: $expression) { ... on Blob { oid } } }
  }`,
  schema: z
    .object({ repository: z.object({ object: z.object({ oid: z.string().optional() }).nullable() }) })
    .transform(({ repository }) => repository.object?.oid ?? null),
  problem: 'GitHub did not return a file',
  fix: 'give the token read access to contents',
};

const workflowFolderSchema = z
  .object({
    entries: z
      .array(z.object({ name: z.string(), object: z.object({ text: z.string().nullish() }).nullable() }))
      .nullish(),
  })
  .nullable()
  .transform((tree) => new Map(tree?.entries?.map(({ name, object }) => [`.github/workflows/${name}`, object?.text])));

/** Returns the text of each workflow by its path, for two commits. */
export const workflowFilesQuery = {
  text: `query WorkflowFiles($owner: String!, $name: String!, $onHead: String!, $onBase: String!) {
    repository(owner: $owner, name: $name) {
      onHead: object(expression: $onHead) { ...Files }
      onBase: object(expression: $onBase) { ...Files }
    }
  }
  fragment Files on Tree { entries { name object { ... on Blob { text } } } }`,
  schema: z
    .object({ repository: z.object({ onHead: workflowFolderSchema, onBase: workflowFolderSchema }) })
    .transform(({ repository }) => [repository.onHead, repository.onBase]),
  problem: 'GitHub did not return the workflows',
  fix: 'give the token read access to contents',
};

/** Includes the templates of the owner's account. */
export const templatesQuery = {
  text: `query Templates($owner: String!, $name: String!) {
    repository(owner: $owner, name: $name) { pullRequestTemplates { filename body } }
  }`,
  schema: z.object({
    repository: z.object({
      pullRequestTemplates: z
        .array(z.object({ filename: z.string().nullable(), body: z.string().nullable() }))
        .nullable(),
    }),
  }),
  problem: 'GitHub did not return the pull request templates',
  fix: 'give the token read access to contents',
};

const pullMutation = (mutation: string, action: string): GraphqlQuery<unknown> => ({
  text: `mutation ($id: ID!) { ${mutation}(input: { pullRequestId: $id }) { pullRequest { isDraft } } }`,
  schema: z.unknown(),
  problem: `GitHub refused to ${action}`,
  fix: 'give the token write access to pull requests',
});

export const markReadyMutation = pullMutation(
  'markPullRequestReadyForReview',
  'mark the pull request as ready for review',
);
export const markDraftMutation = pullMutation('convertPullRequestToDraft', 'convert the pull request to a draft');
export const disableAutoMergeMutation = pullMutation('disablePullRequestAutoMerge', 'turn off auto-merge');

export const mergeStateQuery = queryAbout(
  'pullRequest',
  {
    name: 'MergeState',
    fields: 'reviewDecision mergeStateStatus isMergeQueueEnabled',
    problem: 'whether the pull request may be merged',
  },
  z.object({ reviewDecision: z.string().nullable(), mergeStateStatus: z.string(), isMergeQueueEnabled: z.boolean() }),
);

const linearHistorySchema = z.object({ requiresLinearHistory: z.boolean() }).nullish();

/** Classic protection. A writer sees only the first field, and an administrator only the second, if the token may. */
export const linearHistoryQuery = {
  ...queryAbout(
    'pullRequest',
    {
      name: 'LinearHistory',
      fields: 'baseRef { refUpdateRule { requiresLinearHistory } branchProtectionRule { requiresLinearHistory } }',
      problem: 'whether the base branch allows merge commits',
    },
    z.object({
      baseRef: z.object({ refUpdateRule: linearHistorySchema, branchProtectionRule: linearHistorySchema }).nullable(),
    }),
  ),
  isPartial: true,
};

const rulePatternSchema = z.object({ pattern: z.string() }).nullish();

/** The pattern of a branch's classic protection, or null if GitHub hides both fields. */
export const protectionPatternQuery = {
  text: `query ProtectionPattern($owner: String!, $name: String!, $ref: String!) {
    repository(owner: $owner, name: $name) {
      ref(qualifiedName: $ref) { refUpdateRule { pattern } branchProtectionRule { pattern } }
    }
  }`,
  schema: z
    .object({
      repository: z.object({
        ref: z.object({ refUpdateRule: rulePatternSchema, branchProtectionRule: rulePatternSchema }).nullish(),
      }),
    })
    .transform(({ repository: { ref } }) => (ref?.branchProtectionRule ?? ref?.refUpdateRule)?.pattern ?? null),
  problem: 'GitHub did not report which rule protects the branch',
  fix: 'give the token read access to contents',
  isPartial: true,
};

/** The method that this account has last used in the repository, or else the repository's default. */
export const usualMergeMethodQuery = {
  text: `query UsualMergeMethod($owner: String!, $name: String!) {
    repository(owner: $owner, name: $name) { viewerDefaultMergeMethod }
  }`,
  schema: z
    .object({ repository: z.object({ viewerDefaultMergeMethod: z.string().toLowerCase() }) })
    .transform(({ repository }) => repository.viewerDefaultMergeMethod),
  problem: 'GitHub did not report which merge method this account uses',
  fix: 'give the token read access to the repository',
};

export const enqueueMutation = {
  text: `mutation Enqueue($id: ID!, $head: GitObjectID!) {
    enqueuePullRequest(input: { pullRequestId: $id, expectedHeadOid: $head }) { clientMutationId }
  }`,
  schema: z.unknown(),
  problem: 'GitHub refused to add the pull request to the merge queue',
  fix: 'check the branch protection and rulesets of the base branch, and the token’s permissions',
};

export const dequeueMutation = {
  text: 'mutation Dequeue($id: ID!) { dequeuePullRequest(input: { id: $id }) { clientMutationId } }',
  schema: z.unknown(),
  problem: 'GitHub refused to remove the pull request from the merge queue',
  fix: 'remove it from the queue yourself',
};

/** With an administrator's token, this mutation bypasses branch rules. */
export const mergeMutation = {
  text: `mutation Merge($id: ID!, $how: PullRequestMergeMethod!, $head: GitObjectID!) {
    mergePullRequest(input: { pullRequestId: $id, mergeMethod: $how, expectedHeadOid: $head }) { clientMutationId }
  }`,
  schema: z.unknown(),
  problem: 'GitHub refused to merge the pull request',
  fix: 'check the branch protection and rulesets of the base branch, and the token’s permissions',
};

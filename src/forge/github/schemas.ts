/** The answers of GitHub's REST API, and their translation into the types of the interfaces. */
import { z } from 'zod';
import { commitIdSchema, wallMs } from '../../protocol/values/ids.ts';
import type { IssueName } from '../names.ts';
import { type LineComment, type Pull, type Review, toSizeField } from '../reviews.ts';
import { stepSchema } from '../text/step-log.ts';
import { type Account, type Comment, type Issue, type IssueEvent, loginOf } from '../tracker.ts';

export const timeSchema = z.iso.datetime({ offset: true }).transform((text) => wallMs(Date.parse(text)));
const numberSchema = z.int().positive();
const urlSchema = z.string().max(1_000);
const bodySchema = z
  .string()
  .nullish()
  .transform((body) => body ?? '');
export const loginSchema = z.object({ login: z.string() });

export const userSchema = loginSchema.extend({ id: z.int(), type: z.string() });

export const accountSchema = userSchema.transform(
  ({ login, id, type }): Account => ({ login, id, isBot: type !== 'User' || login.endsWith('[bot]') }),
);

/** Null for a deleted account. */
const actorSchema = accountSchema.nullable().catch(null);

export const repositoryNameSchema = z.object({ id: z.int(), name: z.string(), owner: loginSchema });

export const repositorySchema = repositoryNameSchema.extend({
  default_branch: z.string(),
  private: z.boolean(),
  archived: z.boolean().default(false),
  has_issues: z.boolean().default(true),
  has_pull_requests: z.boolean().default(true),
  allow_auto_merge: z.boolean().default(true),
  allow_merge_commit: z.boolean().default(true),
  allow_squash_merge: z.boolean().default(true),
  allow_rebase_merge: z.boolean().default(true),
  delete_branch_on_merge: z.boolean().default(false),
  permissions: z.object({ push: z.boolean() }).optional(),
  parent: z.object({ full_name: z.string() }).optional(),
});

export const branchSchema = z.object({
  name: z.string(),
  commit: z.object({ sha: commitIdSchema }),
  /** Of classic protection, only administrators see more than the required checks. */
  protection: z
    .object({
      enabled: z.boolean().optional(),
      required_status_checks: z
        .object({ enforcement_level: z.string().optional(), contexts: z.array(z.string()) })
        .optional(),
    })
    .optional()
    .catch(undefined),
});

/** Parses the web or API address of an issue, or that of a comment on it. */
function parseIssueUrl(url: string): IssueName {
  const [, owner = '', name = '', number = 0] =
    /\/([^/]+)\/([^/]+)\/(?:issues|pull)\/(\d+)(?:#[^/]*)?$/.exec(url) ?? [];
  return { repository: { owner, name }, number: Number(number) };
}

/** The API treats a pull request as an issue that has the field `pull_request`. */
export const issueNumberSchema = z.object({ number: numberSchema, pull_request: z.unknown().optional() });

export const issueSchema = issueNumberSchema
  .extend({
    title: z.string(),
    body: bodySchema,
    html_url: urlSchema,
    state: z.enum(['open', 'closed']),
    user: actorSchema,
    labels: z.array(z.union([z.string(), z.object({ name: bodySchema }).transform(({ name }) => name)])),
    comments: z.int().nonnegative(),
    parent_issue_url: z.string().nullish(),
    sub_issues_summary: z.object({ total: z.int() }).nullish(),
  })
  .transform(
    ({ html_url: url, user, comments, pull_request, parent_issue_url, sub_issues_summary, ...issue }): Issue => ({
      ...issue,
      repository: parseIssueUrl(url).repository,
      url,
      author: user?.login ?? null,
      commentCount: comments,
      isPull: pull_request != null,
      ...(parent_issue_url && { parent: parseIssueUrl(parent_issue_url) }),
      hasSubIssues: (sub_issues_summary?.total ?? 0) > 0,
    }),
  );

const commentFields = z.object({
  id: numberSchema,
  user: actorSchema,
  body: bodySchema,
  created_at: timeSchema,
  updated_at: timeSchema,
});

export const commentSchema = commentFields
  .extend({ html_url: z.string(), reactions: z.object({ total_count: z.int() }).nullish().catch(null) })
  .transform(
    ({ id, user: by, body, created_at: at, updated_at: editedAt, html_url: url, reactions }): Comment => ({
      id,
      issue: parseIssueUrl(url).number,
      ...(/\/pull\/\d+#/.test(url) && { isPull: true }),
      by,
      body,
      at,
      editedAt,
      ...(reactions?.total_count ? { hasReactions: true } : {}),
    }),
  );

export const reactionSchema = z
  .object({ content: z.string(), user: actorSchema })
  .transform(({ content, user: by }) => ({ content, by }));

/** See https://docs.github.com/en/rest/using-the-rest-api/issue-event-types. One issue's list has no `issue`. */
export const eventSchema = z.object({
  id: z.int(),
  event: z.string(),
  actor: actorSchema,
  created_at: timeSchema,
  label: z.object({ name: z.string().nullish() }).nullish(),
  issue: issueNumberSchema.nullish(),
  requested_reviewer: loginSchema.nullish(),
  requested_team: z.object({ slug: z.string() }).nullish(),
});
export type ApiEvent = z.infer<typeof eventSchema>;

/** Returns an empty list for an event that is irrelevant to the mesh. */
export function toIssueEvents({ id, event, actor: by, created_at: at, label, issue }: ApiEvent): readonly IssueEvent[] {
  if (issue == null) return [];
  const isPull = issue.pull_request != null;
  const common = { id: `event ${id}`, issue: issue.number, by, at, ...(isPull && { isPull }) };
  if (event === 'closed' || event === 'converted_to_discussion') return isPull ? [] : [{ ...common, type: 'closed' }];
  if (event === 'reopened') return isPull ? [] : [{ ...common, type: event }];
  if ((event !== 'labeled' && event !== 'unlabeled') || label?.name == null) return [];
  return [{ ...common, type: event, label: label.name }];
}

/** The head or base of a pull request. `repo` is null if the repository was deleted. */
const sideSchema = z.object({
  ref: z.string(),
  sha: commitIdSchema,
  repo: repositoryNameSchema.extend({ pushed_at: timeSchema.nullish() }).nullish(),
});

/** Lists of pull requests lack the optional fields. */
export const apiPullSchema = z.object({
  number: numberSchema,
  title: z.string(),
  body: bodySchema,
  html_url: urlSchema,
  user: actorSchema,
  state: z.enum(['open', 'closed']),
  created_at: timeSchema.default(wallMs(0)),
  closed_at: timeSchema.nullable(),
  merged_at: z.string().nullable(),
  merged_by: z.object({ login: z.string().max(100) }).nullish(),
  head: sideSchema,
  base: sideSchema,
  draft: z.boolean().default(false),
  labels: z.array(z.object({ name: z.string() })).default([]),
  auto_merge: z.object({ enabled_by: actorSchema }).nullish(),
  maintainer_can_modify: z.boolean().default(false),
  mergeable: z.boolean().nullable().default(null),
  mergeable_state: z.string().default('unknown'),
  changed_files: z.int().optional(),
  additions: z.int().nonnegative().optional(),
  deletions: z.int().nonnegative().optional(),
  requested_reviewers: z.array(actorSchema).nullish(),
  requested_teams: z.array(z.object({ slug: z.string() })).nullish(),
});

/** GraphQL knows a pull request by its `node_id`. */
export const pullNodeSchema = apiPullSchema
  .pick({ draft: true, base: true, head: true })
  .extend({ node_id: z.string() });

function forkOf({ head, base, maintainer_can_modify: isWritable }: z.infer<typeof apiPullSchema>): Pull['fork'] {
  if (head.repo == null) return 'deleted';
  const { id, owner, name, pushed_at: pushedAt } = head.repo;
  if (id === base.repo?.id) return null;
  return { owner: owner.login, name, branch: head.ref, pushedAt: pushedAt ?? wallMs(0), isWritable };
}

export const pullSchema = apiPullSchema.transform(
  (pull): Pull => ({
    number: pull.number,
    title: pull.title,
    body: pull.body,
    url: pull.html_url,
    author: loginOf(pull.user),
    state: pull.state === 'closed' && pull.merged_at !== null ? 'merged' : pull.state,
    openedAt: pull.created_at,
    endedAt: pull.closed_at,
    mergedBy: pull.merged_by?.login ?? null,
    branch: pull.head.ref,
    head: pull.head.sha,
    base: pull.base.ref,
    fork: forkOf(pull),
    isDraft: pull.draft,
    labels: pull.labels.map(({ name }) => name),
    autoMergeBy: pull.auto_merge ? loginOf(pull.auto_merge.enabled_by) : null,
    isMergeable: pull.mergeable,
    isBehind: pull.mergeable_state === 'behind',
    isEmpty: pull.changed_files === 0,
    ...toSizeField(pull),
    pendingReviewerCount: (pull.requested_reviewers?.length ?? 0) + (pull.requested_teams?.length ?? 0),
  }),
);

export const activitySchema = z.object({
  after: commitIdSchema,
  timestamp: timeSchema,
  activity_type: z.string(),
  actor: actorSchema,
});

const verdicts: Readonly<Record<string, Review['verdict']>> = {
  APPROVED: 'approved',
  CHANGES_REQUESTED: 'changes-requested',
  COMMENTED: 'commented',
  DISMISSED: 'dismissed',
};

/** Null for a pending review. */
export const reviewSchema = z
  .object({
    id: z.int(),
    user: actorSchema,
    body: bodySchema,
    state: z.string(),
    submitted_at: timeSchema.nullish(),
    commit_id: z.string().nullish(),
  })
  .transform(({ id, user, body, state, submitted_at: at, commit_id }): Review | { readonly pendingId: number } => {
    const verdict = verdicts[state];
    return verdict === undefined
      ? { pendingId: id }
      : { id, by: loginOf(user), body, at: at ?? wallMs(0), verdict, commit: commit_id ?? undefined };
  });

export const isSubmitted = (review: z.infer<typeof reviewSchema>): review is Review => 'verdict' in review;

const positionSchema = z.object({
  line: z.int().nullish(),
  start_line: z.int().nullish(),
  /** `LEFT` means that the line numbers refer to the file before the change. */
  side: z.string().nullish(),
  start_side: z.string().nullish(),
  subject_type: z.string().nullish(),
});

function describePosition({
  line,
  start_line: start,
  side,
  start_side,
  subject_type,
}: z.infer<typeof positionSchema>): string {
  if (subject_type === 'file') return 'the whole file';
  if (line == null) return 'lines that have changed since';
  const isRange = start != null && start !== line && (start_side ?? side) === side;
  const lines = isRange ? `lines ${start} to ${line}` : `line ${line}`;
  return side === 'LEFT' ? `${lines} before the change` : lines;
}

export const lineCommentSchema = commentFields
  .extend({
    ...positionSchema.shape,
    pull_request_review_id: z.int().nullish(),
    in_reply_to_id: z.int().optional(),
    /** `commit_id` moves on with each push that leaves the line as it is. */
    original_commit_id: z.string().optional(),
    path: z.string(),
    diff_hunk: z.string(),
  })
  .transform(
    ({ id, in_reply_to_id: thread = id, user, body, created_at: at, path, ...comment }): LineComment => ({
      id,
      thread,
      reviewId: comment.pull_request_review_id ?? undefined,
      by: loginOf(user),
      body,
      at,
      editedAt: comment.updated_at,
      commit: comment.original_commit_id,
      path,
      position: describePosition(comment),
      hunk: comment.diff_hunk,
    }),
  );

/** A check run or a GitHub Actions job. A job has the same id as its check run. */
export const checkRunSchema = z.object({
  id: z.int(),
  name: z.string(),
  html_url: z.string().nullish(),
  started_at: timeSchema.nullable().catch(null),
  status: z.string(),
  conclusion: bodySchema,
  app: z.object({ slug: z.string().nullish() }).nullish(),
  check_suite: z.object({ id: z.int().optional() }).nullish(),
  output: z
    .object({ title: bodySchema, summary: bodySchema, text: bodySchema, annotations_count: z.int().default(0) })
    .nullish(),
});
export type CheckRun = z.infer<typeof checkRunSchema>;

export const workflowRunSchema = z.object({
  id: z.int(),
  workflow_id: z.int(),
  event: z.string(),
  check_suite_id: z.int().optional(),
  name: bodySchema,
  path: bodySchema,
  html_url: z.string(),
  status: bodySchema,
  conclusion: bodySchema,
  updated_at: timeSchema,
});
export type WorkflowRun = z.infer<typeof workflowRunSchema>;

export const firstParentSchema = z
  .object({ parents: z.array(z.object({ sha: commitIdSchema })) })
  .transform(({ parents }) => parents[0]?.sha ?? null);

export const mergeBaseSchema = z
  .object({ merge_base_commit: z.object({ sha: commitIdSchema }) })
  .transform(({ merge_base_commit: commit }) => commit.sha);

export const jobSchema = z.object({
  id: z.int(),
  started_at: timeSchema.nullable().catch(null),
  completed_at: timeSchema.nullable().catch(null),
  run_id: z.int().optional(),
  run_attempt: z.int().optional(),
  steps: z.array(stepSchema).optional(),
});
export type Job = z.infer<typeof jobSchema>;

export const statusSchema = z.object({
  context: z.string(),
  state: z.string(),
  description: bodySchema,
  target_url: z.string().nullish(),
  updated_at: timeSchema.default(wallMs(0)),
});

export const annotationSchema = z.object({ path: z.string(), start_line: z.int(), message: bodySchema });

/** A rule of a ruleset. Many rules, such as `deletion`, have no parameters. */
export const ruleSchema = z.object({
  type: z.string(),
  parameters: z.unknown().optional(),
  ruleset_id: z.int().optional(),
});
export type BranchRule = z.infer<typeof ruleSchema>;

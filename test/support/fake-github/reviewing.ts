import { git } from '../git/repository.ts';
import type { CheckState, LineCommentState, ReviewState, WorkflowRunState } from './discussion.ts';
import { fill } from './fill.ts';
import type { PullState } from './model.ts';
import {
  type Answer,
  countedPage,
  created,
  notFound,
  type Operation,
  ok,
  page,
  type RepositoryCall,
  refusal,
} from './operations.ts';
import { accountOf } from './shapes.ts';

type Json = Readonly<Record<string, unknown>>;

/** Operations for what happens to a pull request, by their names in GitHub's description. */
export const reviewing: Readonly<Record<string, Operation>> = {
  'pulls/list-commits': (call) =>
    withPull(call, (pull) => {
      const commits = call.repository.commitsIn(pull).slice(0, 250);
      return page(call, commits, (sha) => call.shapes.pullCommit(call.repository, sha));
    }),
  'repos/list-activities': ({ repository, query, shapes }) => {
    const pushes = repository.pulls.flatMap(({ head, author, pushes }) =>
      `refs/heads/${head}` === query.ref
        ? pushes.map((push, index) => ({ ...push, by: index === 0 ? author : undefined }))
        : [],
    );
    const activities = pushes.map(({ commit, at, by }, index) =>
      fill(shapes.description, 'activity', {
        ref: query.ref,
        before: pushes[index - 1]?.commit ?? '0'.repeat(40),
        after: commit,
        timestamp: at,
        // The fake knows only who has pushed the first commit.
        actor: by === undefined ? null : fill(shapes.description, 'nullable-simple-user', accountOf(by)),
        activity_type: index === 0 ? 'branch_creation' : 'push',
      }),
    );
    const forcePushes = repository.forcePushes
      .filter(({ ref }) => ref === query.ref)
      .map((push) => fill(shapes.description, 'activity', { ...push, actor: null, activity_type: 'force_push' }));
    return ok(query.activity_type === 'force_push' ? forcePushes.reverse() : activities.reverse());
  },
  'pulls/list-review-comments': (call) =>
    withPull(call, ({ number }) => {
      const comments = call.repository.discussion.comments.filter(({ pull }) => pull === number);
      return page(call, comments, (comment) => commentJson(call, comment));
    }),
  'pulls/get-review-comment': (call) => {
    const comment = call.repository.discussion.comments.find(({ id }) => id === Number(call.params.comment_id));
    return comment === undefined ? notFound : ok(commentJson(call, comment));
  },
  'pulls/list-reviews': (call) =>
    withPull(call, ({ number }) => {
      const reviews = call.repository.discussion.reviews.filter(({ pull }) => pull === number);
      return page(call, reviews, (review) => reviewJson(call, review));
    }),
  'pulls/create-reply-for-review-comment': (call) => withPull(call, (pull) => reply(call, pull)),
  'checks/list-for-ref': (call) => {
    const { ref = '' } = call.params;
    const runs = call.repository.discussion.checks.get(commitOf(call.repository, ref)) ?? [];
    return countedPage(call, 'check_runs', runs, (run) =>
      fill(call.shapes.description, 'check-run', runFields(run, ref)),
    );
  },
  'checks/list-annotations': (call) => {
    const found = allChecks(call).find(({ id }) => id === Number(call.params.check_run_id));
    if (found === undefined) return notFound;
    return page(call, found.annotations ?? [], ({ path, line, message }) =>
      fill(call.shapes.description, 'check-annotation', { path, start_line: line, end_line: line, message }),
    );
  },
  'repos/get-combined-status-for-ref': ({ repository, params, shapes }) => {
    const statuses = repository.discussion.statuses.get(commitOf(repository, params.ref)) ?? [];
    return ok(
      fill(shapes.description, 'combined-commit-status', {
        sha: params.ref,
        state: 'pending',
        total_count: statuses.length,
        statuses: statuses.map(({ at, ...status }) =>
          fill(shapes.description, 'simple-commit-status', { ...status, created_at: at, updated_at: at }),
        ),
      }),
    );
  },
  'actions/list-workflow-runs-for-repo': (call) =>
    runsPage(call, call.repository.discussion.workflowRunsOf(call.query.head_sha ?? '')),
  'actions/list-workflow-runs': (call) => {
    const id = listWorkflowFiles(call).findIndex(({ path }) => path.endsWith(`/${call.params.workflow_id}`)) + 1;
    return id === 0 ? notFound : runsPage(call, call.repository.discussion.listRunsOfWorkflow(id));
  },
  'actions/list-repo-workflows': (call) => {
    const { repository, shapes } = call;
    const files = listWorkflowFiles(call);
    return countedPage(call, 'workflows', [...files.entries()], ([index, { path, sha }]) =>
      fill(shapes.description, 'workflow', {
        id: index + 1,
        path,
        name: /^name: (.+)/m.exec(git(repository.gitDir, 'cat-file', 'blob', sha))?.[1] ?? path,
        state: repository.discussion.disabledWorkflows.has(index + 1) ? 'disabled_manually' : 'active',
      }),
    );
  },
  'actions/list-jobs-for-workflow-run': (call) => {
    const jobs = allChecks(call).filter(({ run = 1, log }) => log !== null && run === Number(call.params.run_id));
    return countedPage(call, 'jobs', jobs, (job) => jobJson(call, job));
  },
  'actions/re-run-workflow-failed-jobs': ({ repository, params }) =>
    repository.discussion.repeat(Number(params.run_id))
      ? created({})
      : refusal(403, 'This workflow is already running'),
  'actions/get-job-for-workflow-run': (call) => withRun(call, (job) => ok(jobJson(call, job))),
  // The log itself is on another server.
  'actions/download-job-logs-for-workflow-run': (call) =>
    withRun(call, ({ id }) => ({
      status: 302,
      body: null,
      headers: { location: new URL(`/logs/${id}`, call.url).href },
    })),
};

const runFields = (
  { id, name, conclusion, status, run, log, says, annotations, at }: CheckState,
  sha: string,
): Json => ({
  id,
  name,
  head_sha: sha,
  conclusion,
  status: status ?? (conclusion === null ? 'in_progress' : 'completed'),
  check_suite: { id: log === null ? 0 : (run ?? 1) },
  app: { slug: log === null ? 'codecov' : 'github-actions' },
  started_at: at,
  output: {
    title: says?.[0] ?? null,
    summary: says?.[1] ?? null,
    text: null,
    annotations_count: annotations?.length ?? 0,
  },
});

/** A workflow's id is its position in this list, from 1. */
const listWorkflowFiles = ({ repository }: RepositoryCall) =>
  repository.entries(repository.defaultBranch, '.github/workflows/');

const runsPage = (call: RepositoryCall, runs: readonly WorkflowRunState[]) =>
  countedPage(call, 'workflow_runs', runs, ({ id, workflow = 1, at, ...run }) =>
    fill(call.shapes.description, 'workflow-run', {
      name: 'CI',
      event: 'pull_request',
      conclusion: null,
      ...run,
      id,
      check_suite_id: id,
      workflow_id: workflow,
      html_url: `https://github.test/${call.repository.slug}/actions/runs/${id}`,
      updated_at: at,
    }),
  );

function jobJson({ shapes }: RepositoryCall, job: CheckState): Json {
  const { step = 'Run', stepConclusion = job.conclusion, run = 1, attempt = 2, durationMs = 1_000 } = job;
  const status = stepConclusion === null ? 'in_progress' : 'completed';
  const passed = (job.passedSteps ?? []).map((name) => ({ name, status: 'completed', conclusion: 'success' }));
  const steps = step === null ? [] : [...passed, { name: step, status, conclusion: stepConclusion }];
  return fill(shapes.description, 'job', {
    ...runFields(job, 'f'.repeat(40)),
    run_id: run,
    run_attempt: attempt,
    completed_at: job.conclusion === null ? null : new Date(Date.parse(job.at) + durationMs).toISOString(),
    steps: steps.map((one, index) => ({ ...one, number: index + 1 })),
  });
}

/** The API takes a branch in place of a commit. */
const commitOf = (repository: RepositoryCall['repository'], ref = ''): string => repository.branch(ref) ?? ref;

const allChecks = ({ repository }: RepositoryCall): readonly CheckState[] =>
  [...repository.discussion.checks.values()].flat();

function withPull({ repository, params }: RepositoryCall, then: (pull: PullState) => Answer): Answer {
  const pull = repository.pulls.find(({ number }) => number === Number(params.pull_number));
  return pull === undefined ? notFound : then(pull);
}

function withRun(call: RepositoryCall, then: (run: CheckState) => Answer): Answer {
  const run = allChecks(call).find(({ id, log }) => id === Number(call.params.job_id) && log !== null);
  return run === undefined ? notFound : then(run);
}

/** GitHub refuses a reply to a reply. */
function reply(call: RepositoryCall, { number }: PullState): Answer {
  const { repository, params, body, token } = call;
  const first = repository.discussion.comments.find(({ id }) => id === Number(params.comment_id));
  if (first === undefined || first.replyTo !== null) return notFound;
  const text = { author: token?.login ?? '', body: String(body.body) };
  const comment = repository.discussion.comment({ ...text, pull: number, path: first.path, replyTo: first.id });
  return created(commentJson(call, comment));
}

const commentJson = ({ repository, shapes }: RepositoryCall, comment: LineCommentState): Json =>
  fill(shapes.description, 'pull-request-review-comment', {
    body_html: shapes.render(comment.body),
    id: comment.id,
    body: comment.body,
    path: comment.path,
    pull_request_review_id: comment.review ?? null,
    original_commit_id: comment.commit ?? repository.pulls.find(({ number }) => number === comment.pull)?.commit,
    diff_hunk: '@@ -1 +1 @@\n+text',
    user: accountOf(comment.author),
    created_at: comment.at,
    updated_at: comment.editedAt ?? comment.at,
    ...(comment.place ?? { line: 1 }),
    ...(comment.replyTo !== null && { in_reply_to_id: comment.replyTo }),
  });

const reviewJson = ({ shapes }: RepositoryCall, { id, body, state, author, at, commit }: ReviewState): Json =>
  fill(shapes.description, 'pull-request-review', {
    id,
    body,
    body_html: shapes.render(body),
    state,
    user: accountOf(author),
    submitted_at: at,
    commit_id: commit ?? null,
  });

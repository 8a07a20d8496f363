import { matchesGlob } from 'node:path';
import { git } from '../git/repository.ts';
import { fill } from './fill.ts';
import type { FakeToken } from './given.ts';
import type { IssueState, RepositoryState } from './model.ts';
import { reviewing } from './reviewing.ts';
import type { Shapes } from './shapes.ts';

export interface Answer {
  readonly status: number;
  readonly body: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Call {
  readonly params: Readonly<Record<string, string>>;
  readonly query: Readonly<Record<string, string>>;
  readonly body: Readonly<Record<string, unknown>>;
  /** Null if the request has no token. */
  readonly token: FakeToken | null;
  /** With the query, which is needed for links to other pages. */
  readonly url: URL;
  readonly shapes: Shapes;
}

export interface RepositoryCall extends Call {
  readonly repository: RepositoryState;
}

const documentation = 'https://docs.github.com/rest';

export const refusal = (status: number, message: string): Answer => ({
  status,
  body: { message, documentation_url: documentation, status: String(status) },
});

export const notFound = refusal(404, 'Not Found');

export const invalid = (error: Readonly<Record<string, string>>): Answer => ({
  status: 422,
  body: { message: 'Validation Failed', errors: [error], documentation_url: documentation },
});

/** Operations that change something need a token with write access. */
export const Writes: ReadonlySet<string> = new Set([
  ...['issues/update-comment', 'issues/delete-comment'],
  ...[
    'issues/create-comment',
    'issues/add-labels',
    'pulls/create',
    'pulls/create-reply-for-review-comment',
    'git/create-ref',
    'git/delete-ref',
  ],
  'issues/create-label',
  ...['issues/create', 'issues/update', 'issues/add-sub-issue'],
  'pulls/update',
  'pulls/update-branch',
  'actions/re-run-workflow-failed-jobs',
]);

export type Operation = (call: RepositoryCall) => Answer;

/** By the operation's name in GitHub's description. */
export const operations: Readonly<Record<string, Operation>> = {
  'repos/get-content': getContent,
  'repos/list-commits': (call) => {
    const { repository, query, shapes } = call;
    const log = git(repository.gitDir, 'rev-list', query.sha ?? repository.defaultBranch, '--', query.path ?? '.');
    return page(call, log.split('\n').filter(Boolean), (sha) => shapes.pullCommit(repository, sha));
  },
  'repos/compare-commits': ({ repository, params, shapes }) => {
    const { base = '', head = '' } = params;
    const tip = repository.branch(base);
    if (!(tip !== null || hasCommit(repository, base, 7)) || !hasCommit(repository, head)) return notFound;
    const sha = repository.readCommits('merge-base', tip ?? base, head);
    const paths = repository.readCommits('diff-tree', '-r', '--name-only', sha, head).split('\n').filter(Boolean);
    const files = paths.slice(0, 300).map((filename) => fill(shapes.description, 'diff-entry', { filename }));
    return ok(fill(shapes.description, 'commit-comparison', { merge_base_commit: { sha }, files }));
  },
  'repos/list-pull-requests-associated-with-commit': (call) => {
    const { repository, params, shapes } = call;
    const pulls = repository.pulls.filter(({ commit, baseCommit }) =>
      repository.readCommits('rev-list', `${baseCommit}..${commit}`).includes(params.commit_sha ?? ''),
    );
    return page(call, pulls, (pull) => ({
      ...shapes.pull(repository, pull, 'simple'),
      merged_at: pull.mergedAt ?? null,
    }));
  },
  'repos/get': ({ repository, token, shapes }) => ok(shapes.repository(repository, token?.rights ?? null)),
  'repos/get-collaborator-permission-level': getPermission,
  'repos/get-branch-rules': getRules,
  'repos/get-repo-ruleset': ({ repository: { mayBypass, rules }, shapes }) =>
    ok(
      fill(shapes.description, 'repository-ruleset', {
        current_user_can_bypass: mayBypass ? 'always' : 'never',
        conditions: {
          ref_name: { include: rules.map(({ only }) => (only ? `refs/heads/${only}` : '~ALL')), exclude: [] },
        },
      }),
    ),
  'repos/get-branch': getBranch,
  'issues/get': getIssue,
  'issues/list-for-repo': listIssues,
  'issues/list-comments': (call) =>
    withIssue(call, (issue) => page(call, issue.comments, (one) => call.shapes.comment(call.repository, issue, one))),
  'issues/list-sub-issues': (call) =>
    withIssue(call, ({ number }) => {
      const parts = call.repository.issues.filter(({ parent }) => parent === number);
      return page(call, parts, (one) => call.shapes.issue(call.repository, one));
    }),
  'issues/list-dependencies-blocked-by': (call) =>
    withIssue(call, (issue) =>
      page(call, call.repository.blockersOf(issue), (one) => call.shapes.issue(call.repository, one)),
    ),
  'issues/create-comment': (call) => withIssue(call, (issue) => createComment(call, issue)),
  'issues/add-labels': addLabels,
  'pulls/list': listPulls,
  'pulls/create': createPull,
  'pulls/get': getPull,
  'pulls/update': (call) => {
    const pull = call.repository.pull(Number(call.params.pull_number));
    if (call.body.title !== undefined) pull.title = String(call.body.title);
    if (call.body.body !== undefined) pull.body = String(call.body.body);
    pull.editedAt = call.repository.time();
    return getPull(call);
  },
  'pulls/update-branch': ({ repository, params }) => {
    repository.updatePull(Number(params.pull_number));
    return { status: 202, body: { message: 'Updating pull request branch.', url: 'https://github.test' } };
  },
  'git/get-ref': getRef,
  'git/get-commit': getCommit,
  'git/create-ref': createRef,
  'git/delete-ref': deleteRef,
  ...reviewing,
};

export const ok = (body: unknown): Answer => ({ status: 200, body });
export const created = (body: unknown): Answer => ({ status: 201, body });

/** One page of a list, with links to the others. */
export function page<T>(
  { query, url, repository }: RepositoryCall,
  items: readonly T[],
  shape: (item: T) => unknown,
): Answer {
  const size = Math.min(Number(query.per_page ?? 30), 100);
  const number = Number(query.page ?? 1);
  const last = Math.max(1, Math.ceil(items.length / size));
  const link = (to: number, rel: string): string => {
    const other = new URL(url);
    // GitHub's links name the repository by its id.
    other.pathname = other.pathname.replace(/\/repos\/[^/]+\/[^/]+/, `/repositories/${repository.id}`);
    other.searchParams.set('page', String(to));
    return `<${other.href}>; rel="${rel}"`;
  };
  const links = number < last ? [link(number + 1, 'next'), link(last, 'last')] : [];
  const body = items.slice((number - 1) * size, number * size).map(shape);
  return { status: 200, body, ...(links.length === 0 ? {} : { headers: { link: links.join(', ') } }) };
}

/** Some lists come in an object, with the number of items on all pages. */
export function countedPage<T>(
  call: RepositoryCall,
  name: string,
  items: readonly T[],
  shape: (item: T) => unknown,
): Answer {
  const answer = page(call, items, shape);
  return { ...answer, body: { total_count: items.length, [name]: answer.body } };
}

export function withIssue({ repository, params }: RepositoryCall, then: (issue: IssueState) => Answer): Answer {
  const number = Number(params.issue_number);
  const issue = repository.issues.find((one) => one.number === number) ?? repository.conversationOf(number);
  if (repository.deleted.has(number)) return refusal(410, 'This issue was deleted');
  return issue === null ? notFound : then(issue);
}

function getPermission({ repository, params, token, shapes }: RepositoryCall): Answer {
  if (token?.rights !== 'write') return refusal(403, 'Must have push access to view collaborator permission.');
  const { username = '' } = params;
  const permission = repository.permissionOf(username);
  // This token may write, so its owner may, too.
  return ok(shapes.permission(username, username === token.login && permission === 'read' ? 'write' : permission));
}

const resolving = {
  dismiss_stale_reviews_on_push: false,
  require_code_owner_review: false,
  require_last_push_approval: false,
  required_approving_review_count: 0,
  required_review_thread_resolution: true,
};

function getRules({ repository, params }: RepositoryCall): Answer {
  const { branchRule, newBranches, requiredChecks, lacksRules, resolvedBy } = repository;
  if (lacksRules) return refusal(403, 'Upgrade to GitHub Pro or make this repository public to enable this feature.');
  const checks = (requiredChecks ?? []).map((context) => ({ context }));
  const parameters = { required_status_checks: checks, strict_required_status_checks_policy: false };
  return ok([
    // GitHub proposes these for every new ruleset.
    ...(repository.allowsDeletions ? [] : [{ type: 'deletion' }]),
    { type: 'non_fast_forward' },
    ...(params.branch?.startsWith(newBranches) ? [] : [{ type: 'creation' }]),
    ...(branchRule === undefined ? [] : [{ type: 'branch_name_pattern', parameters: branchRule }]),
    ...(checks.length === 0 ? [] : [{ type: 'required_status_checks', parameters }]),
    ...(resolvedBy === 'ruleset' ? [{ type: 'pull_request', parameters: resolving }] : []),
    ...repository.rules.flatMap(({ only = params.branch, ...rule }) =>
      only === params.branch ? { ...rule, ruleset_id: 1 } : [],
    ),
  ]);
}

function getBranch({ repository, params, shapes, url }: RepositoryCall): Answer {
  const name = params.branch ?? '';
  const sha = repository.branch(name);
  const location = new URL(`./${repository.renamedBranches.get(name)}`, url).href;
  if (repository.renamedBranches.has(name)) return { ...refusal(301, 'Moved Permanently'), headers: { location } };
  if (sha === null) return notFound;
  const contexts = repository.protectedChecks;
  const checks = contexts.map((context) => ({ context, app_id: null }));
  const level = contexts.length === 0 ? 'off' : 'non_admins';
  const isProtected = repository.isProtected && matchesGlob(name, repository.protectionPattern);
  const protection = {
    enabled: isProtected,
    required_status_checks: { enforcement_level: level, contexts, checks },
  };
  return ok(
    fill(shapes.description, 'branch-with-protection', {
      name,
      commit: { sha },
      protected: isProtected,
      protection,
    }),
  );
}

function getContent({ repository, params, query, shapes }: RepositoryCall): Answer {
  const path = params.path ?? '';
  const ref = query.ref ?? repository.defaultBranch;
  if (repository.branch(ref) === null && !/^[0-9a-f]{40}$/.test(ref)) return notFound;
  const [entry] = repository.entries(ref, path);
  if (entry === undefined) return notFound;
  return ok(
    entry.type === 'file'
      ? shapes.file(repository, entry)
      : shapes.folder(repository, repository.entries(ref, `${path}/`)),
  );
}

function getIssue(call: RepositoryCall): Answer {
  const { repository, params, shapes } = call;
  const pull = repository.pulls.find(({ number }) => number === Number(params.issue_number));
  if (pull !== undefined) return ok(shapes.pullAsIssue(repository, pull));
  const moved = repository.moved.get(Number(params.issue_number));
  if (moved !== undefined) {
    const url = call.url.href.replace(repository.slug, moved);
    const body = { message: 'Moved Permanently', url, documentation_url: documentation };
    return { status: 301, body, headers: { location: url } };
  }
  return withIssue(call, (issue) => ok(shapes.issue(repository, issue)));
}

function listIssues(call: RepositoryCall): Answer {
  const { repository, query, shapes } = call;
  const labels = (query.labels ?? '').split(',').filter((label) => label !== '');
  const state = query.state ?? 'open';
  const issues = repository.issues
    .filter((issue) => state === 'all' || issue.state === state)
    .filter((issue) => labels.every((label) => issue.labels.includes(label)))
    .sort((a, b) => (query.direction === 'asc' ? a.number - b.number : b.number - a.number));
  return page(call, issues, (issue) => shapes.issue(repository, issue));
}

function createComment({ repository, body, token, shapes }: RepositoryCall, issue: IssueState): Answer {
  const comment = repository.addComment(issue, { author: token?.login ?? '', body: String(body.body) });
  return created(shapes.comment(repository, issue, comment));
}

function addLabels(call: RepositoryCall): Answer {
  const { repository, params, body, token, shapes } = call;
  const labels = Array.isArray(body.labels) ? body.labels.map(String) : [];
  const pull = repository.pulls.find(({ number }) => number === Number(params.issue_number));
  if (pull !== undefined) {
    for (const label of labels) repository.changeLabel('labeled', pull.number, label, token?.login ?? '');
    return ok(pull.labels.map((label) => shapes.label(label)));
  }
  return withIssue(call, (issue) => {
    for (const label of labels) repository.changeLabel('labeled', issue.number, label, token?.login ?? '');
    return ok(issue.labels.map((label) => shapes.label(label)));
  });
}

function listPulls(call: RepositoryCall): Answer {
  const { repository, query, shapes } = call;
  const state = query.state ?? 'open';
  // GitHub also ignores a value without a colon, and lists everything.
  const [, owner, branch] = /^([^:]+):(.+)$/.exec(query.head ?? '') ?? [];
  const pulls = repository.pulls
    .filter((pull) => state === 'all' || (pull.state === 'open') === (state === 'open'))
    .filter(({ head }) => branch === undefined || (head === branch && sameName(owner, repository.owner)))
    .filter(({ base }) => query.base === undefined || base === query.base)
    .sort((a, b) => (query.direction === 'asc' ? a.number - b.number : b.number - a.number));
  if (query.sort === 'updated')
    pulls.sort((a, b) => repository.updateTimeOf(b).localeCompare(repository.updateTimeOf(a)));
  return page(call, pulls, (pull) => shapes.pull(repository, pull, 'simple'));
}

export const sameName = (a: string | undefined, b: string): boolean => a?.toLowerCase() === b.toLowerCase();

function createPull({ repository, body, token, shapes }: RepositoryCall): Answer {
  const base = String(body.base);
  const [owner, head = ''] = String(body.head).includes(':')
    ? String(body.head).split(':')
    : [repository.owner, String(body.head)];
  const tip = sameName(owner, repository.owner) ? repository.branch(head) : null;
  const baseTip = repository.branch(base);
  if (tip === null) return invalid({ resource: 'PullRequest', field: 'head', code: 'invalid' });
  if (baseTip === null) return invalid({ resource: 'PullRequest', field: 'base', code: 'invalid' });
  const custom = (message: string): Answer => invalid({ resource: 'PullRequest', code: 'custom', message });
  const isOpen = repository.pulls.some((pull) => pull.state === 'open' && pull.head === head && pull.base === base);
  if (isOpen) return custom(`A pull request already exists for ${repository.owner}:${head}.`);
  const draft = body.draft === true;
  if (draft && !repository.hasDrafts) return refusal(422, 'Draft pull requests are not supported in this repository.');
  const ahead = Number(git(repository.gitDir, 'rev-list', '--count', `${baseTip}..${tip}`));
  if (ahead === 0) return custom(`No commits between ${base} and ${head}`);
  const text = typeof body.body === 'string' ? body.body : null;
  const author = token?.login ?? '';
  const pull = repository.openPull({ title: String(body.title), body: text, author, head, base, draft });
  return created(shapes.pull(repository, pull, 'full'));
}

function getPull({ repository, params, shapes }: RepositoryCall): Answer {
  const pull = repository.pulls.find(({ number }) => number === Number(params.pull_number));
  return pull === undefined ? notFound : ok(shapes.pull(repository, pull, 'full'));
}

function getRef({ repository, params, shapes }: RepositoryCall): Answer {
  const ref = `refs/${params.ref}`;
  const sha = repository.commitAt(ref);
  return sha === null ? notFound : ok(shapes.ref(repository, ref, sha));
}

function getCommit({ repository, params, shapes }: RepositoryCall): Answer {
  const sha = params.commit_sha ?? '';
  return hasCommit(repository, sha) ? ok(shapes.commit(repository, sha)) : notFound;
}

function hasCommit(repository: RepositoryState, sha: string, minDigits = 40): boolean {
  try {
    return (
      /^[0-9a-f]+$/.test(sha) &&
      sha.length >= minDigits &&
      repository.readCommits('rev-parse', '--verify', '--quiet', `${sha}^{commit}`).startsWith(sha)
    );
  } catch {
    return false;
  }
}

function createRef({ repository, body, shapes }: RepositoryCall): Answer {
  const ref = String(body.ref);
  const sha = String(body.sha);
  if (repository.commitAt(ref) !== null) return refusal(422, 'Reference already exists');
  if (!hasCommit(repository, sha)) return refusal(422, 'Object does not exist');
  git(repository.gitDir, 'update-ref', ref, sha);
  return created(shapes.ref(repository, ref, sha));
}

function deleteRef({ repository, params }: RepositoryCall): Answer {
  const ref = `refs/${params.ref}`;
  if (repository.commitAt(ref) === null) return refusal(422, 'Reference does not exist');
  git(repository.gitDir, 'update-ref', '-d', ref);
  return { status: 204, body: null };
}

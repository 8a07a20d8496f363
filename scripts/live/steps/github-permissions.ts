import type { MissingPermission, PermissionReport } from '../../../src/forge/code-host.ts';
import { ForgeError, type ForgeErrorCode } from '../../../src/forge/errors.ts';
import { GitHubApi } from '../../../src/forge/github/api/api.ts';
import { RepositoryClient } from '../../../src/forge/github/client.ts';
import { gitHubSettings } from '../../../src/forge/github/settings.ts';
import type { RepositoryContext } from '../context.ts';

/**
 * GitHub has no request that lists the permissions of a fine-grained token. It cannot carry out these two requests: an
 * issue needs a title, and no branch has a name with two dots. It answers 403 without the permission, and else 422.
 */
const writeProbes = [
  { what: 'open issues', permission: 'issues: write', path: '/issues', body: { title: '' } },
  {
    what: 'open pull requests',
    permission: 'pull_requests: write',
    path: '/pulls',
    body: { title: 'Permission check', head: 'no..branch', base: 'no..branch' },
  },
] as const;

const addWorkflow = 'add a workflow';

/** Adds what the test needs beyond `report`, which is that of `peer doctor`, and settles what that leaves unknown. */
export async function checkGitHubPermissions(
  { env, signal, repository, isEmpty }: RepositoryContext,
  report: PermissionReport,
): Promise<PermissionReport> {
  const client = new RepositoryClient(new GitHubApi(gitHubSettings(env), { signal }), repository);
  // Only a classic token and that of `gh` have scopes.
  const scopes = (await client.read('')).headers.get('x-oauth-scopes')?.split(/, */);
  if (scopes !== undefined) {
    const fix = client.settings.login.type === 'gh' ? ', which `gh auth refresh --scopes workflow` adds' : '';
    const workflow = scopes.includes('workflow') ? [] : { what: addWorkflow, permission: `the scope workflow${fix}` };
    return { missing: report.missing.concat(workflow), unknown: [] };
  }
  // An empty repository has no commit whose statuses could be read, so "not found" says nothing about the token.
  const hidesStatuses = isEmpty && (await findRefusal(client.read('/commits/HEAD/status'))) !== 'forbidden';
  const missing = report.missing.filter(({ permission }) => !hidesStatuses || permission !== 'statuses: read');
  // GitHub checks this one only during a push. It then refuses the test's first push as a whole.
  const unknown: MissingPermission[] = [{ what: addWorkflow, permission: 'workflows: write' }];
  for (const { path, body, ...requirement } of writeProbes) {
    const refusal = await findRefusal(client.write('POST', path, body));
    if (refusal === 'forbidden') missing.push(requirement);
    else if (refusal !== 'invalid') unknown.push(requirement);
  }
  return { missing, unknown };
}

const findRefusal = (request: Promise<unknown>): Promise<ForgeErrorCode | null> =>
  request.then(
    () => null,
    (error) => (error instanceof ForgeError ? error.code : Promise.reject(error)),
  );

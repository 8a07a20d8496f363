import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { ForgeError } from '../../errors.ts';
import type { RepositoryName } from '../logins/login.ts';
import { createOctokit } from './github-http.ts';
import { parseResponse } from './responses.ts';
import type { GitHubSettings } from './settings.ts';

/**
 * The operations that the mesh performs on GitHub (`what`), each with the permission that a GitHub App or a
 * fine-grained token needs for it.
 */
const requirements = [
  { what: 'read issues', permission: 'issues', level: 'read' },
  { what: 'push', permission: 'contents', level: 'write' },
  { what: 'open pull requests', permission: 'pull_requests', level: 'write' },
  { what: 'label and comment on issues', permission: 'issues', level: 'write' },
  { what: 'read checks', permission: 'actions', level: 'read' },
  { what: 'read commit statuses', permission: 'statuses', level: 'read' },
] as const;
/**
 * Only a GitHub App can have the `checks` permission. With a fine-grained token, the mesh reads GitHub Actions jobs
 * instead of checks.
 */
const appOnlyRequirement = { what: 'read checks of other services', permission: 'checks', level: 'read' } as const;
type Requirement = (typeof requirements)[number] | typeof appOnlyRequirement;

/** A permission that the token or App lacks. */
export interface MissingPermission {
  /** The name of the operation that needs the permission, such as `push`. */
  readonly what: string;
  /** The permission to grant, such as `contents: write`. */
  readonly permission: string;
}

export interface PermissionReport {
  readonly missing: readonly MissingPermission[];
  /** Required permissions that could not be verified, because GitHub does not report them for this kind of token. */
  readonly unknown: readonly MissingPermission[];
}

/**
 * Determines which permissions the token or App lacks in a repository, without writing to it. GitHub reports an App's
 * permissions and a classic token's scopes. A fine-grained token is tested with sample requests.
 *
 * @throws ForgeError
 */
export async function checkPermissions(
  settings: GitHubSettings,
  repository: RepositoryName,
): Promise<PermissionReport> {
  const octokit = createOctokit(settings, { retryDelaysMs: [] });
  return settings.login.type === 'app'
    ? checkAppPermissions(octokit, settings, repository)
    : checkTokenPermissions(octokit, settings, repository);
}

async function checkAppPermissions(
  octokit: Octokit,
  { login }: GitHubSettings,
  { owner, name: repo }: RepositoryName,
): Promise<PermissionReport> {
  // Authenticate as the App itself: this endpoint rejects installation tokens.
  const headers = { authorization: `Bearer ${await login.token(null)}` };
  const { data } = await octokit.rest.apps.getRepoInstallation({ owner, repo, headers });
  const { permissions } = parseResponse(z.object({ permissions: z.record(z.string(), z.string()) }), data);
  const isGranted = ({ permission, level }: Requirement): boolean =>
    [level, 'write'].includes(permissions[permission] ?? '');
  return {
    missing: [...requirements, appOnlyRequirement]
      .filter((requirement) => !isGranted(requirement))
      .map(toMissingPermission),
    unknown: [],
  };
}

const repositorySchema = z.object({
  private: z.boolean(),
  html_url: z.string(),
  permissions: z.object({ push: z.boolean() }).optional(),
});

async function checkTokenPermissions(
  octokit: Octokit,
  settings: GitHubSettings,
  { owner, name: repo }: RepositoryName,
): Promise<PermissionReport> {
  const { data, headers } = await octokit.rest.repos.get({ owner, repo });
  const { private: isPrivate, permissions, html_url: repositoryUrl } = parseResponse(repositorySchema, data);
  const writeRequirements = requirements.filter(({ level }) => level === 'write');
  if (permissions?.push !== true) {
    return {
      missing: writeRequirements.map(({ what }) => ({ what, permission: 'write access to the repository' })),
      unknown: [],
    };
  }
  const scopes = headers['x-oauth-scopes']?.split(/, */);
  if (scopes !== undefined) {
    const hasRepoScope = scopes.includes('repo') || (!isPrivate && scopes.includes('public_repo'));
    const missing = hasRepoScope ? [] : requirements.map(({ what }) => ({ what, permission: 'the scope repo' }));
    return { missing, unknown: [] };
  }
  const readProbes: Readonly<Record<string, () => Promise<unknown>>> = {
    issues: () => octokit.rest.issues.listForRepo({ owner, repo, per_page: 1 }),
    actions: () => octokit.rest.actions.listWorkflowRunsForRepo({ owner, repo, per_page: 1 }),
    statuses: () => octokit.rest.repos.getCombinedStatusForRef({ owner, repo, ref: 'HEAD', per_page: 1 }),
  };
  const missing: MissingPermission[] = [];
  for (const requirement of requirements.filter(({ level }) => level === 'read')) {
    if (await isForbidden(readProbes[requirement.permission])) missing.push(toMissingPermission(requirement));
  }
  // Test pushing only if the repository is on `serverUrl`. A user who sets only GITHUB_API_URL leaves `serverUrl` at
  // github.com, which must not receive an Enterprise token.
  if (repositoryUrl.startsWith(`${settings.serverUrl}/`) && !(await canPush(settings, { owner, name: repo })))
    missing.push({ what: 'push', permission: 'contents: write' });
  return { missing, unknown: writeRequirements.map(toMissingPermission) };
}

const probeTimeoutMs = 10_000;

/**
 * Checks whether the token may push, by sending the first request of a git push. That request changes nothing. The REST
 * API cannot tell, because it reports the user's permissions and not the token's.
 *
 * Returns false only on a 403. The real push reports any other error.
 */
export async function canPush(
  { serverUrl, login, fetch }: GitHubSettings,
  repository: RepositoryName,
): Promise<boolean> {
  const authorization = `Basic ${Buffer.from(`x-access-token:${await login.token(repository)}`).toString('base64')}`;
  const url = `${serverUrl}/${repository.owner}/${repository.name}.git/info/refs?service=git-receive-pack`;
  try {
    const response = await fetch(url, {
      headers: { authorization },
      redirect: 'manual',
      signal: AbortSignal.timeout(probeTimeoutMs),
    });
    await response.body?.cancel();
    return response.status !== 403;
  } catch {
    return true;
  }
}

const toMissingPermission = ({ what, permission, level }: Requirement): MissingPermission => ({
  what,
  permission: `${permission}: ${level}`,
});

async function isForbidden(probe: (() => Promise<unknown>) | undefined): Promise<boolean> {
  try {
    await probe?.();
    return false;
  } catch (error) {
    if (!(error instanceof ForgeError)) throw error;
    if (error.code === 'forbidden' || error.code === 'not-found') return true;
    // An empty repository has no commit to query.
    if (error.code === 'invalid') return false;
    throw error;
  }
}

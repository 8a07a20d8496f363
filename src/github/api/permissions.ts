import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../logins/login.ts';
import { ForgeError } from './errors.ts';
import { createOctokit } from './github-http.ts';
import { parseResponse } from './responses.ts';
import type { GitHubSettings } from './settings.ts';

/** The mesh's operations on GitHub, each with the permission that an App or a fine-grained token needs. */
const requirements = [
  { what: 'read issues', permission: 'issues', level: 'read' },
  { what: 'push', permission: 'contents', level: 'write' },
  { what: 'open pull requests', permission: 'pull_requests', level: 'write' },
  { what: 'label and comment on issues', permission: 'issues', level: 'write' },
  { what: 'read checks', permission: 'actions', level: 'read' },
  { what: 'read commit statuses', permission: 'statuses', level: 'read' },
] as const;
/** Only an App can have this permission. A fine-grained token reads GitHub Actions jobs instead. */
const appOnlyRequirement = { what: 'read checks of other services', permission: 'checks', level: 'read' } as const;
type Requirement = (typeof requirements)[number] | typeof appOnlyRequirement;

/** A permission that the login lacks. `what` names the operation that needs it, such as `push`. */
export interface MissingPermission {
  readonly what: string;
  /** The permission to grant, such as `contents: write`. */
  readonly permission: string;
}

export interface PermissionReport {
  readonly missing: readonly MissingPermission[];
  /** Permissions that GitHub does not report for this kind of token. */
  readonly unknown: readonly MissingPermission[];
}

/**
 * Determines which permissions the login lacks in a repository, without writing to it. GitHub reports an App's
 * permissions and a classic token's scopes. A fine-grained token has to be probed.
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
  // Authenticate as the App itself: an installation token may not read this endpoint.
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
  const { private: isPrivate, permissions, html_url: page } = parseResponse(repositorySchema, data);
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
  // Probe only the repository's own server. If only GITHUB_API_URL is set, the token must not go to the default server.
  if (page.startsWith(`${settings.serverUrl}/`) && !(await canPush(settings, { owner, name: repo })))
    missing.push({ what: 'push', permission: 'contents: write' });
  return { missing, unknown: writeRequirements.map(toMissingPermission) };
}

const probeTimeoutMs = 10_000;

/**
 * Checks whether the token may push. The API reports the user's permissions, not the token's, so this sends the first
 * request of a push, which changes nothing. Only a 403 returns false: git reports any other error later.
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

async function isForbidden(read: (() => Promise<unknown>) | undefined): Promise<boolean> {
  try {
    await read?.();
    return false;
  } catch (error) {
    if (!(error instanceof ForgeError)) throw error;
    if (error.code === 'forbidden' || error.code === 'not-found') return true;
    // An empty repository has no commit to query.
    if (error.code === 'invalid') return false;
    throw error;
  }
}

import { z } from 'zod';
import type { MissingPermission, PermissionReport } from '../code-host.ts';
import { nullIfInaccessible, nullOn } from '../errors.ts';
import { slugOf } from '../names.ts';
import type { RepositoryClient } from './client.ts';
import { repositorySchema } from './schemas.ts';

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

/** GitHub reports an App's permissions and a classic token's scopes. A fine-grained token is tested with requests. */
export const checkPermissions = (client: RepositoryClient): Promise<PermissionReport> =>
  client.settings.login.type === 'app' ? checkAppPermissions(client) : checkTokenPermissions(client);

export async function findMissingPublishPermission(client: RepositoryClient): Promise<string | null> {
  const { missing = [] } = client.settings.login.type === 'app' ? await checkAppPermissions(client) : {};
  if (missing.some(({ permission }) => permission === 'pull_requests: write')) return 'pull_requests: write';
  return (await canPush(client)) ? null : 'contents: write';
}

async function checkAppPermissions(client: RepositoryClient): Promise<PermissionReport> {
  // Authenticate as the App itself: this endpoint rejects installation tokens.
  const answer = await client.api.send({ method: 'GET', path: `${client.root}/installation` });
  const schema = z.object({ permissions: z.record(z.string(), z.string()) });
  const { permissions } = client.api.parse(schema, answer);
  const isGranted = ({ permission, level }: Requirement): boolean =>
    [level, 'write'].includes(permissions[permission] ?? '');
  return {
    missing: [...requirements, appOnlyRequirement]
      .filter((requirement) => !isGranted(requirement))
      .map(toMissingPermission),
    unknown: [],
  };
}

const readProbePaths = { issues: '/issues', actions: '/actions/runs', statuses: '/commits/HEAD/status' };

async function checkTokenPermissions(client: RepositoryClient): Promise<PermissionReport> {
  const answer = await client.read('');
  const schema = repositorySchema.extend({ html_url: z.string() });
  const { private: isPrivate, permissions, html_url: repositoryUrl } = client.api.parse(schema, answer);
  const writeRequirements = requirements.filter(({ level }) => level === 'write');
  if (permissions?.push !== true) {
    return {
      missing: writeRequirements.map(({ what }) => ({ what, permission: 'write access to the repository' })),
      unknown: [],
    };
  }
  // The user token of an App has an empty list, and permissions instead.
  const scopes = answer.headers.get('x-oauth-scopes')?.match(/[^\s,]+/g) ?? undefined;
  if (scopes !== undefined) {
    const hasRepoScope = scopes.includes('repo') || (!isPrivate && scopes.includes('public_repo'));
    const missing = hasRepoScope ? [] : requirements.map(({ what }) => ({ what, permission: 'the scope repo' }));
    return { missing, unknown: [] };
  }
  const missing: MissingPermission[] = [];
  for (const requirement of requirements.filter((one) => one.level === 'read')) {
    const probe = nullIfInaccessible(client.read(readProbePaths[requirement.permission], { query: { per_page: 1 } }));
    // `invalid`: an empty repository has no commit to query.
    if (
      await nullOn(
        ['invalid'],
        probe.then((response) => response === null),
      )
    )
      missing.push(toMissingPermission(requirement));
  }
  // Test pushing only if the repository is on `serverUrl`. A user who sets only GITHUB_API_URL leaves `serverUrl` at
  // github.com, which must not receive an Enterprise token.
  if (repositoryUrl.startsWith(`${client.settings.serverUrl}/`) && !(await canPush(client)))
    missing.push({ what: 'push', permission: 'contents: write' });
  return { missing, unknown: writeRequirements.map(toMissingPermission) };
}

export async function gitAuthorization({ settings, repository }: RepositoryClient): Promise<string | null> {
  const token = await settings.login.token(repository);
  return token === null ? null : `Basic ${Buffer.from(`x-access-token:${token}`).toString('base64')}`;
}

const probeTimeoutMs = 10_000;

/**
 * Checks whether the token may push, by sending the first request of a git push. That request changes nothing. The REST
 * API cannot tell, because it reports the user's permissions and not the token's.
 *
 * Returns false only if GitHub answers 403 twice. The real push reports any other error.
 */
async function canPush(client: RepositoryClient): Promise<boolean> {
  const { serverUrl, fetch } = client.settings;
  const authorization = (await gitAuthorization(client)) ?? '';
  const url = `${serverUrl}/${slugOf(client.repository)}.git/info/refs?service=git-receive-pack`;
  const isDenied = async (): Promise<boolean> => {
    const response = await fetch(url, {
      headers: { authorization },
      redirect: 'manual',
      signal: AbortSignal.timeout(probeTimeoutMs),
    });
    await response.body?.cancel();
    return response.status === 403;
  };
  try {
    return !((await isDenied()) && (await isDenied()));
  } catch {
    return true;
  }
}

const toMissingPermission = ({ what, permission, level }: Requirement): MissingPermission => ({
  what,
  permission: `${permission}: ${level}`,
});

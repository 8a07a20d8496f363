import { RepositoryError } from '../../agents/intake/errors.ts';
import { readOriginRepository } from '../../agents/intake/repository.ts';
import type { Environment } from '../../base/process-context.ts';
import { badFinding, type Finding, goodFinding, warningFinding } from '../../daemon/checks/finding.ts';
import type { MissingPermission, PermissionReport } from '../../forge/code-host.ts';
import { ForgeError } from '../../forge/errors.ts';
import { forgeAddress, formatOtherForgeHint } from '../../forge/http/address.ts';
import { type ControlClient, ControlError } from '../../peer/control/client.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import type { HostId } from '../../protocol/values/ids.ts';
import { isWatched } from './is-watched.ts';

/**
 * Checks the GitHub login's permissions in the watched repositories and in the current folder's repository. Uses the
 * running peer's login, or else the login in this shell's environment. Returns an empty list if there is no login.
 * @throws ControlError
 */
export async function checkForgePermissions(
  cwd: string,
  env: Environment,
  client: ControlClient,
): Promise<readonly Finding[]> {
  const watches = (await client.isPeerRunning()) ? (await client.call('watches')).watches : [];
  const localRepository = await findCurrentRepository(cwd, env);
  const findings = await Promise.all([
    ...watches.map(({ repository, poller }) => checkRepositoryPermissions(repository, poller === null, env, client)),
    localRepository === null || isWatched(localRepository, watches)
      ? null
      : checkRepositoryPermissions(localRepository, false, env, client),
  ]);
  return findings.filter((finding) => finding !== null);
}

/**
 * Checks one repository. Returns null if there is no login. `lacksPoller` means that the repository is watched, but no
 * PC is polling it. A missing permission is then an error. Otherwise it is a warning, because another PC may do the
 * work.
 */
async function checkRepositoryPermissions(
  repository: string,
  lacksPoller: boolean,
  env: Environment,
  client: ControlClient,
): Promise<Finding | null> {
  const [owner = '', name = ''] = repository.split('/');
  const problemFinding = (text: string): Finding =>
    lacksPoller ? badFinding(`${text}; no PC watches it now`) : warningFinding(text);
  try {
    const permissionReport = await fetchPermissions({ owner, name }, env, client);
    if (permissionReport === null) return null;
    const text = formatPermissionReport(repository, permissionReport);
    return permissionReport.missing.length === 0 ? goodFinding(text) : problemFinding(text);
  } catch (error) {
    // Report the error as a finding, so that the other repositories are still reported.
    if (error instanceof ForgeError || (error instanceof ControlError && error.code === 'forge'))
      return problemFinding(`${repository}: ${error.message}`);
    throw error;
  }
}

async function findOrigin(cwd: string, env: Environment): Promise<Repository | null> {
  try {
    return await readOriginRepository(cwd, { env, host: 'this' as HostId });
  } catch (error) {
    if (error instanceof RepositoryError) return null;
    throw error;
  }
}

/** Returns the `owner/name` of the clone at `cwd`, or null if it is not a clone of a GitHub repository. */
export async function findCurrentRepository(cwd: string, env: Environment): Promise<string | null> {
  const origin = await findOrigin(cwd, env);
  return origin?.type === 'github' ? `${origin.owner}/${origin.name}` : null;
}

/** A GitHub login does not help in a clone of another server, which may be a Gitea. */
export async function adviseOnLogin(cwd: string, env: Environment): Promise<string> {
  const isOnOtherServer = formatOtherForgeHint(env) !== '' && (await findOrigin(cwd, env))?.type === 'git';
  return isOnOtherServer
    ? 'set GITEA_SERVER_URL and GITEA_TOKEN if the server of this clone is a Gitea, or GITHUB_TOKEN for GitHub'
    : forgeAddress(env).loginAdvice;
}

async function fetchPermissions(
  repository: { readonly owner: string; readonly name: string },
  env: Environment,
  client: ControlClient,
): Promise<PermissionReport | null> {
  try {
    return await client.call('forgeRights', { body: repository });
  } catch (error) {
    if (!(error instanceof ControlError) || error.code === 'forge') throw error;
    return (await import('../../forge/open.ts')).checkPermissions(env, repository);
  }
}

/** Formats a login's permissions, such as `acme/widgets: the token cannot push (it needs contents: write)`. */
export function formatPermissionReport(repository: string, { missing, unknown }: PermissionReport): string {
  if (missing.length > 0) {
    const descriptions = missing.map(({ what, permission }) => `${what} (it needs ${permission})`);
    return `${repository}: the token cannot ${descriptions.join(', ')}`;
  }
  if (unknown.length === 0) return `${repository}: the token has all permissions that the mesh needs`;
  return `${repository}: GitHub does not say whether a fine-grained token may write; it needs ${formatPermissionNames(unknown)}`;
}

const formatPermissionNames = (permissions: readonly MissingPermission[]): string =>
  [...new Set(permissions.map(({ permission }) => permission))].join(', ');

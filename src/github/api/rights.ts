import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../logins/login.ts';
import { parsed } from './answers.ts';
import { ForgeError } from './errors.ts';
import { createOctokit } from './github-http.ts';
import type { GitHubSettings } from './settings.ts';

/** What the mesh does on GitHub, and the permission that an App or a fine-grained token needs for it. */
const needs = [
  { what: 'read issues', permission: 'issues', level: 'read' },
  { what: 'push', permission: 'contents', level: 'write' },
  { what: 'open pull requests', permission: 'pull_requests', level: 'write' },
  { what: 'label and comment on issues', permission: 'issues', level: 'write' },
  { what: 'read checks', permission: 'actions', level: 'read' },
  { what: 'read commit statuses', permission: 'statuses', level: 'read' },
] as const;
/** A fine-grained token cannot have this permission, but reads the jobs of GitHub Actions. */
const needOfApp = { what: 'read checks of other services', permission: 'checks', level: 'read' } as const;
type Need = (typeof needs)[number] | typeof needOfApp;

export interface MissingRight {
  readonly what: string;
  /** What to add, such as `contents: write`. */
  readonly permission: string;
}

export interface Rights {
  readonly missing: readonly MissingRight[];
  /** Rights that GitHub does not report for this kind of token. */
  readonly unknown: readonly MissingRight[];
}

/**
 * Finds out what the login may not do in a repository, without writing anything there. GitHub names an App's
 * permissions and a classic token's scopes. A fine-grained token can only be tried out. @throws ForgeError
 */
export async function rightsIn(settings: GitHubSettings, repository: RepositoryName): Promise<Rights> {
  const octokit = createOctokit(settings, { pausesMs: [] });
  return settings.login.type === 'app'
    ? rightsOfApp(octokit, settings, repository)
    : rightsOfToken(octokit, settings, repository);
}

async function rightsOfApp(
  octokit: Octokit,
  { login }: GitHubSettings,
  { owner, name: repo }: RepositoryName,
): Promise<Rights> {
  // Asks as the App itself: an installation's token may not read this.
  const headers = { authorization: `Bearer ${await login.token(null)}` };
  const { data } = await octokit.rest.apps.getRepoInstallation({ owner, repo, headers });
  const { permissions } = parsed(z.object({ permissions: z.record(z.string(), z.string()) }), data);
  const has = ({ permission, level }: Need): boolean => [level, 'write'].includes(permissions[permission] ?? '');
  return { missing: [...needs, needOfApp].filter((need) => !has(need)).map(asMissing), unknown: [] };
}

const repositorySchema = z.object({
  private: z.boolean(),
  html_url: z.string(),
  permissions: z.object({ push: z.boolean() }).optional(),
});

async function rightsOfToken(
  octokit: Octokit,
  settings: GitHubSettings,
  { owner, name: repo }: RepositoryName,
): Promise<Rights> {
  const { data, headers } = await octokit.rest.repos.get({ owner, repo });
  const { private: isPrivate, permissions, html_url: page } = parsed(repositorySchema, data);
  const writes = needs.filter(({ level }) => level === 'write');
  if (permissions?.push !== true) {
    return { missing: writes.map(({ what }) => ({ what, permission: 'write access to the repository' })), unknown: [] };
  }
  const scopes = headers['x-oauth-scopes']?.split(/, */);
  if (scopes !== undefined) {
    const isEnough = scopes.includes('repo') || (!isPrivate && scopes.includes('public_repo'));
    const missing = isEnough ? [] : needs.map(({ what }) => ({ what, permission: 'the scope repo' }));
    return { missing, unknown: [] };
  }
  const reads: Readonly<Record<string, () => Promise<unknown>>> = {
    issues: () => octokit.rest.issues.listForRepo({ owner, repo, per_page: 1 }),
    actions: () => octokit.rest.actions.listWorkflowRunsForRepo({ owner, repo, per_page: 1 }),
    statuses: () => octokit.rest.repos.getCombinedStatusForRef({ owner, repo, ref: 'HEAD', per_page: 1 }),
  };
  const missing: MissingRight[] = [];
  for (const need of needs.filter(({ level }) => level === 'read')) {
    if (await isForbidden(reads[need.permission])) missing.push(asMissing(need));
  }
  // If only GITHUB_API_URL is set, the token is not meant for the default server.
  if (page.startsWith(`${settings.serverUrl}/`) && !(await mayPush(settings, { owner, name: repo })))
    missing.push({ what: 'push', permission: 'contents: write' });
  return { missing, unknown: writes.map(asMissing) };
}

const probeMs = 10_000;

/**
 * The API shows the rights of a person, and not those of their token. The first request of a push tells these, and changes
 * nothing. Any other trouble with it is left to git.
 */
export async function mayPush(
  { serverUrl, login, fetch }: GitHubSettings,
  repository: RepositoryName,
): Promise<boolean> {
  const authorization = `Basic ${Buffer.from(`x-access-token:${await login.token(repository)}`).toString('base64')}`;
  const url = `${serverUrl}/${repository.owner}/${repository.name}.git/info/refs?service=git-receive-pack`;
  try {
    const answer = await fetch(url, {
      headers: { authorization },
      redirect: 'manual',
      signal: AbortSignal.timeout(probeMs),
    });
    await answer.body?.cancel();
    return answer.status !== 403;
  } catch {
    return true;
  }
}

const asMissing = ({ what, permission, level }: Need): MissingRight => ({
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
    // An empty repository has no commit to ask about.
    if (error.code === 'invalid') return false;
    throw error;
  }
}

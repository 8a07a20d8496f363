import { z } from 'zod';
import { wallMs } from '../../protocol/values/ids.ts';
import type { CodeHost, Picture, RepositoryInfo } from '../code-host.ts';
import { nullIfFailed, nullIfNotFound } from '../errors.ts';
import { listFolder, mergesSchema } from '../folder.ts';
import { download } from '../http/http.ts';
import { slugOf } from '../names.ts';
import type { RepositoryClient } from './client.ts';
import { checkPermissions, findMissingPublishPermission, gitAuthorization } from './permissions.ts';
import { blobIdQuery, templatesQuery } from './queries.ts';
import { fetchCommitRules, findAlternativeBranch, listProtectionPatterns } from './rulesets.ts';
import { branchSchema, firstParentSchema, mergeBaseSchema, repositorySchema } from './schemas.ts';

/** GitHub returns an array for a folder, and an object for a file, symlink or submodule. */
const entryTypeSchema = z.union([
  z.array(z.unknown()).transform(() => 'folder' as const),
  z.object({ type: z.string() }).transform(({ type }) => (type === 'file' ? 'file' : 'link')),
]);

/** GitHub does not apply the templates in a template folder by itself. */
const defaultTemplatePattern = /^(?:.*\/)?pull_request_template(?:\.\w+)?$/i;

export function createCodeHost(client: RepositoryClient): CodeHost {
  const { serverUrl, login, fetch } = client.settings;
  return {
    fetchInfo: (id) => fetchInfo(client, id),
    gitAuthorization: () => gitAuthorization(client),
    checkPermissions: () => checkPermissions(client),
    findMissingPublishPermission: () => findMissingPublishPermission(client),
    fetchCommitRules: (branch, base) => fetchCommitRules(client, branch, base),
    findAlternativeBranch: (issue) => findAlternativeBranch(client, issue),
    async findBranch(branch) {
      const found = await nullIfNotFound(client.get(branchSchema, `/branches/${encodeURIComponent(branch)}`));
      return found && { name: found.name, commit: found.commit.sha };
    },
    findMergeBase: (base, commit) =>
      nullIfNotFound(client.get(mergeBaseSchema, `/compare/${encodeURIComponent(base)}...${commit}`, { per_page: 1 })),
    findParent: (commit) => nullIfNotFound(client.get(firstParentSchema, `/git/commits/${commit}`)),
    listProtectionPatterns: (branch) => listProtectionPatterns(client, branch),
    async deleteBranch(branch) {
      await client.write('DELETE', `/git/refs/${encodeURIComponent(`heads/${branch}`)}`);
    },
    findEntryType: (path, ref) =>
      nullIfNotFound(client.get(entryTypeSchema, `/contents/${encodeURIComponent(path)}`, ref === null ? {} : { ref })),
    findBlobId: (path, commit) => client.query(blobIdQuery, { expression: `${commit}:${path}` }),
    listFolder: (folder, ref) =>
      listFolder(folder, {
        getContent: async (schema, path) =>
          client.api.parse(
            schema,
            await client.read(`/contents/${encodeURIComponent(path)}`, {
              query: { ref },
              isOftenAbsent: path === folder,
            }),
          ),
        listCommits: (schema, path) => client.get(schema, '/commits', { path, sha: ref, per_page: 1 }),
        listPulls: (commit) => client.get(mergesSchema, `/commits/${commit}/pulls`),
      }),
    async findPullTemplate() {
      const { pullRequestTemplates: templates } = (await client.query(templatesQuery)).repository;
      return templates?.find(({ filename }) => defaultTemplatePattern.test(filename ?? ''))?.body ?? null;
    },
    uploadPicture: (_, picture) => uploadPicture(client, picture),
    async downloadImage(issue, id) {
      const plainUrl = `${serverUrl}/user-attachments/assets/${id}`;
      const url =
        (await nullIfFailed(findSignedUrl(client, issue, id))) ??
        (await nullIfFailed(signUrl(client, plainUrl, id))) ??
        '';
      const isOfGitHub = /^https:\/\/[\w.-]+\.githubusercontent\.com\//.test(url) || url.startsWith(`${serverUrl}/`);
      return download(fetch, isOfGitHub ? url : plainUrl);
    },
    downloadAttachment: async (url, isPrivate) =>
      url.startsWith(`${serverUrl}/`)
        ? download(fetch, url, isPrivate ? await login.token(client.repository) : null)
        : null,
  };
}

async function fetchInfo(client: RepositoryClient, id?: number): Promise<RepositoryInfo> {
  const path = id === undefined ? client.root : `/repositories/${id}`;
  const answer = await client.api.send({ method: 'GET', path, about: client.repository });
  const repository = client.api.parse(repositorySchema, answer);
  return {
    id: repository.id,
    owner: repository.owner.login,
    name: repository.name,
    defaultBranch: repository.default_branch,
    isPrivate: repository.private,
    isArchived: repository.archived,
    hasIssues: repository.has_issues,
    hasPulls: repository.has_pull_requests,
    allowsAutoMerge: repository.allow_auto_merge,
    // GitHub does not report an App's permissions here.
    mayPush: client.settings.login.type === 'app' || repository.permissions?.push !== false,
    parent: repository.parent?.full_name ?? null,
    readAt: wallMs(Date.parse(answer.headers.get('date') ?? '') || Date.now()),
  };
}

/** GitHub's description of its API lacks this request. `gh` sends it to attach a file. */
async function uploadPicture(client: RepositoryClient, { name, type, bytes }: Picture): Promise<string> {
  const { id } = await fetchInfo(client);
  const answer = await client.api.send({
    method: 'POST',
    path: `/user-attachments/assets?${new URLSearchParams({ name, content_type: type, repository_id: `${id}` })}`,
    headers: { 'content-type': 'application/octet-stream' },
    bytes,
    about: client.repository,
  });
  return client.api.parse(z.object({ url: z.url() }), answer).url;
}

const htmlSchema = z.object({ body_html: z.string().nullish() }).transform(({ body_html: html }) => html ?? '');

const findSource = (id: string, html: string): string | null =>
  new RegExp(`src="([^"]*${id}[^"]*)"`, 'i').exec(html)?.[1]?.replaceAll('&amp;', '&') ?? null;

/**
 * Has GitHub render an image from elsewhere, such as a linked issue, and returns its signed URL. In a public repository
 * it returns null, because a stranger could name a private image.
 */
async function signUrl(client: RepositoryClient, url: string, id: string): Promise<string | null> {
  const { repository: about, api } = client;
  if (!(await fetchInfo(client)).isPrivate) return null;
  const body = { text: `![](${url})`, mode: 'gfm', context: slugOf(about) };
  const answer = await api.send({ method: 'POST', path: '/markdown', body, about, isFile: true, isRepeatable: true });
  return findSource(id, String(answer.data));
}

/**
 * Returns a signed URL for an image, taken from GitHub's rendered HTML. The URL is valid for a few minutes. In a
 * private repository, the plain URL works only in a logged-in browser.
 */
async function findSignedUrl(client: RepositoryClient, issue: number, id: string): Promise<string | null> {
  const options = { headers: { accept: 'application/vnd.github.full+json' } };
  let url = findSource(id, client.api.parse(htmlSchema, await client.read(`/issues/${issue}`, options)));
  for (const path of [`/issues/${issue}/comments`, `/pulls/${issue}/comments`, `/pulls/${issue}/reviews`])
    url ??= findSource(id, (await client.list(htmlSchema, path, {}, options)).join('\n'));
  return url;
}

import { z } from 'zod';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import type { CodeHost, PermissionReport, Picture, RepositoryInfo } from '../code-host.ts';
import { nullIfFailed, nullIfNotFound, nullOn } from '../errors.ts';
import { listFolder, mergesSchema } from '../folder.ts';
import { download } from '../http/http.ts';
import { encodePath, type GiteaApi, pageSize } from './api.ts';
import { branchSchema, listOf, repositorySchema } from './schemas.ts';

const infoSchema = repositorySchema.extend({
  owner: z.object({ login: z.string(), visibility: z.string().optional() }),
  default_branch: z.string(),
  private: z.boolean(),
  /** Only users who are logged in can see the repository. */
  internal: z.boolean(),
  archived: z.boolean(),
  has_issues: z.boolean(),
  has_pull_requests: z.boolean(),
  permissions: z.object({ push: z.boolean() }),
  parent: z.object({ full_name: z.string() }).nullish(),
});

/** A folder is a list of its entries. */
const contentSchema = z.union([z.array(z.unknown()), z.object({ type: z.string(), sha: z.string() })]);

const commitsSchema = listOf(z.object({ sha: z.string() }));

const comparisonSchema = z.object({
  commits: listOf(z.object({ sha: commitIdSchema, parents: listOf(z.object({ sha: commitIdSchema })) })),
});

const firstParentSchema = z
  .object({ parents: listOf(z.object({ sha: commitIdSchema })) })
  .transform(({ parents }) => parents[0]?.sha ?? null);

const attachmentSchema = z.object({ browser_download_url: z.url() });

const templatePaths = ['', '.forgejo/', '.gitea/', '.github/'].flatMap((folder) => [
  `${folder}PULL_REQUEST_TEMPLATE.md`,
  `${folder}pull_request_template.md`,
]);

export class GiteaCodeHost implements CodeHost {
  readonly #api: GiteaApi;
  readonly #path: string;
  /** The commits of a merged pull request never change. */
  readonly #mergedCommits = new Map<string, z.infer<typeof commitsSchema>>();

  constructor(api: GiteaApi, path: string) {
    this.#api = api;
    this.#path = path;
  }

  async fetchInfo(id?: number): Promise<RepositoryInfo> {
    const info = await this.#api.get(infoSchema, id === undefined ? this.#path : `/repositories/${id}`);
    return {
      owner: info.owner.login,
      name: info.name,
      id: info.id,
      defaultBranch: info.default_branch,
      isPrivate: info.private || info.internal,
      ...(info.owner.visibility === 'limited' && { needsSignIn: true }),
      isArchived: info.archived,
      hasIssues: info.has_issues,
      hasPulls: info.has_pull_requests,
      allowsAutoMerge: true,
      mayPush: info.permissions.push,
      parent: info.parent?.full_name ?? null,
      readAt: this.#api.answeredAt,
    };
  }

  async gitAuthorization(): Promise<string | null> {
    const { token } = this.#api;
    return token && `Basic ${Buffer.from(`x-access-token:${token}`).toString('base64')}`;
  }

  async checkPermissions(): Promise<PermissionReport> {
    const { mayPush } = await this.fetchInfo();
    const lacking = [
      !mayPush && { what: 'push', permission: 'write access' },
      !(await this.#hasScopeFor('pulls')) && { what: 'open pull requests', permission: 'write:repository' },
      !(await this.#hasScopeFor('issues')) && { what: 'comment on issues', permission: 'write:issue' },
    ];
    return { missing: lacking.filter((permission) => permission !== false), unknown: [] };
  }

  async findMissingPublishPermission(): Promise<string | null> {
    return (await this.#hasScopeFor('pulls')) ? null : 'write:repository';
  }

  /** Gitea does not list a token's scopes. It checks them before it finds that there is no number 0 to change. */
  async #hasScopeFor(kind: 'pulls' | 'issues'): Promise<boolean> {
    const request = nullIfNotFound(this.#api.write('PATCH', `${this.#path}/${kind}/0`)).then(() => true);
    return (await nullOn(['forbidden'], request)) ?? false;
  }

  async findBranch(name: string) {
    const branch = await this.#readBranch(name);
    return branch && { name: branch.name, commit: branch.commit.id };
  }

  async listProtectionPatterns(name: string): Promise<readonly (string | null)[]> {
    const branch = await this.#readBranch(name);
    return branch?.protected ? [branch.effective_branch_protection_name || null] : [];
  }

  #readBranch(name: string): Promise<z.infer<typeof branchSchema> | null> {
    return nullIfNotFound(this.#api.get(branchSchema, `${this.#path}/branches/${encodePath(name)}`));
  }

  /** Gitea lists only the commits that the base lacks. The merge base is where their first-parent chain last met it. */
  async findMergeBase(base: string, commit: CommitId): Promise<CommitId | null> {
    const comparison = await this.#compare(base, commit);
    if (comparison === null) return null;
    if (comparison.commits.length === 0) return (await this.#isRelated(base, commit)) ? commit : null;
    const parentsByCommit = new Map(comparison.commits.map(({ sha, parents }) => [sha, parents.map((one) => one.sha)]));
    let current: CommitId | undefined = commit;
    while (current !== undefined && parentsByCommit.has(current)) {
      const parents: readonly CommitId[] = parentsByCommit.get(current) ?? [];
      current = parents.findLast((parent) => !parentsByCommit.has(parent)) ?? parents[0];
    }
    return current ?? null;
  }

  /** For unrelated histories, Gitea lists no commits in either direction. */
  async #isRelated(base: string, commit: CommitId): Promise<boolean> {
    return commit.startsWith(base) || Boolean((await this.#compare(commit, base))?.commits.length);
  }

  #compare(base: string, head: string) {
    const path = `${this.#path}/compare/${encodePath(base)}...${encodePath(head)}`;
    return nullIfNotFound(this.#api.get(comparisonSchema, path, { files: 'false', verification: 'false' }));
  }

  findParent(commit: CommitId): Promise<CommitId | null> {
    const query = { stat: 'false', files: 'false', verification: 'false' };
    return nullIfNotFound(this.#api.get(firstParentSchema, `${this.#path}/git/commits/${commit}`, query));
  }

  async deleteBranch(name: string): Promise<void> {
    await this.#api.write('DELETE', `${this.#path}/branches/${encodePath(name)}`);
  }

  async findEntryType(path: string, branch: string | null): Promise<'folder' | 'file' | 'link' | null> {
    const request = this.#api.get(contentSchema, `${this.#path}/contents/${encodePath(path)}`, { ref: branch ?? '' });
    const content = await nullIfNotFound(request);
    if (content === null) return null;
    if (Array.isArray(content)) return 'folder';
    return content.type === 'file' ? 'file' : 'link';
  }

  async findBlobId(path: string, ref: CommitId): Promise<string | null> {
    const content = await nullIfNotFound(
      this.#api.get(contentSchema, `${this.#path}/contents/${encodePath(path)}`, { ref }),
    );
    return content === null || Array.isArray(content) ? null : content.sha;
  }

  listFolder(folder: string, ref: string) {
    const commitsQuery = { sha: ref, limit: 1, stat: 'false', files: 'false', verification: 'false' };
    return listFolder(folder, {
      getContent: (schema, path) => this.#api.get(schema, `${this.#path}/contents/${encodePath(path)}`, { ref }),
      listCommits: (schema, path) => this.#api.get(schema, `${this.#path}/commits`, { ...commitsQuery, path }),
      listPulls: (commit, committedAt) => this.#listMergesOf(commit, committedAt),
    });
  }

  /** Gitea cannot look up a commit's pull request. This searches those that have changed last. */
  async #listMergesOf(commit: string, committedAt: number): Promise<z.infer<typeof mergesSchema>> {
    const pulls = await this.#api.list(
      mergesSchema,
      `${this.#path}/pulls`,
      { state: 'closed', sort: 'recentupdate' },
      () => true,
    );
    for (const pull of pulls.filter(({ merged_at }) => Date.parse(merged_at ?? '') >= committedAt)) {
      const path = `${this.#path}/pulls/${pull.number}/commits`;
      const query = { verification: 'false', files: 'false' };
      const commits =
        this.#mergedCommits.get(path) ?? (await nullIfNotFound(this.#api.list(commitsSchema, path, query))) ?? [];
      setBounded(this.#mergedCommits, path, commits, 2 * pageSize);
      if (commits.some(({ sha }) => sha === commit)) return [pull];
    }
    return [];
  }

  async findPullTemplate(): Promise<string | null> {
    const files = await Promise.all(
      templatePaths.map((path) => nullIfNotFound(this.#api.readFile(`${this.#path}/raw/${path}`))),
    );
    return files.find((text) => text?.trim()) ?? null;
  }

  async uploadPicture(pull: number, { name, type, bytes }: Picture): Promise<string> {
    const form = new FormData();
    form.set('attachment', new File([Buffer.from(bytes)], name, { type }));
    // The `fetch` for proxies does not know Node's own FormData, so it gets the encoded form.
    const encoded = new Response(form);
    const answer = await this.#api.send({
      method: 'POST',
      path: `${this.#path}/issues/${pull}/assets`,
      headers: Object.fromEntries(encoded.headers),
      bytes: new Uint8Array(await encoded.arrayBuffer()),
    });
    return this.#api.parse(attachmentSchema, answer).browser_download_url;
  }

  async removePicture(pull: number, url: string): Promise<void> {
    const path = `${this.#path}/issues/${pull}/assets`;
    const attachments = await this.#api.get(z.array(attachmentSchema.extend({ id: z.int() })), path);
    const id = attachments.find((attachment) => attachment.browser_download_url === url)?.id;
    if (id !== undefined) await this.#api.send({ method: 'DELETE', path: `${path}/${id}` });
  }

  async downloadImage(_issue: number, id: string): Promise<Uint8Array | null> {
    const info = await nullIfFailed(this.fetchInfo());
    return this.downloadAttachment(`${this.#api.url}/attachments/${id}`, info?.isPrivate === true);
  }

  /** Takes only the id from the address. With the token, any other address on the server could show private data. */
  async downloadAttachment(url: string, isPrivate: boolean): Promise<Uint8Array | null> {
    const { url: serverUrl, fetch, token } = this.#api;
    const [path] = /\/attachments\/[\da-f-]+$/.exec(url) ?? [];
    if (path === undefined || !url.startsWith(`${serverUrl}/`)) return null;
    return download(fetch, `${serverUrl}${path}`, isPrivate ? token : null);
  }
}

import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { git } from '../git/repository.ts';
import { waitFor } from '../wait.ts';
import { FakeRunner } from './runner.ts';
import type { Gitea } from './server.ts';
import type { GiteaUser } from './user.ts';

export interface GiteaComment {
  readonly id: number;
  readonly body: string;
  readonly created_at: string;
  readonly updated_at: string;
  readonly user: { readonly login: string };
}

export interface GiteaPull {
  readonly number: number;
  readonly title: string;
  readonly body: string;
  readonly state: 'open' | 'closed';
  readonly draft: boolean;
  readonly merged: boolean;
  readonly mergeable: boolean;
  readonly labels: readonly { readonly name: string }[];
  readonly head: { readonly ref: string; readonly sha: string };
  readonly base: { readonly ref: string };
}

export interface Review {
  readonly event: 'COMMENT' | 'REQUEST_CHANGES' | 'APPROVED' | 'PENDING';
  readonly body?: string;
  readonly comments?: readonly { path: string; body: string; new_position?: number; old_position?: number }[];
}

/** Runs one job, `CI / test (pull_request)`, for each commit of a pull request. */
export const workflow = {
  '.gitea/workflows/ci.yml': `name: CI
on: pull_request
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - name: Run the tests
        run: 'true'
`,
};

let count = 0;

/** A repository of `acme` on the real Gitea, and what people do there. Unless a test names somebody, `bob` does it. */
export class GiteaRepository {
  readonly owner = 'acme';
  readonly name: string;
  readonly #gitea: Gitea;

  private constructor(gitea: Gitea, name: string) {
    this.#gitea = gitea;
    this.name = name;
  }

  /** Its `main` has the files. `settings` are those of Gitea's API, such as `private`. */
  static async create(
    gitea: Gitea,
    files: Readonly<Record<string, string>> = { 'greeting.txt': 'helo\n' },
    settings: object = {},
  ): Promise<GiteaRepository> {
    count += 1;
    const repository = new GiteaRepository(gitea, `widgets${count}`);
    const { ann, bob, bot } = gitea;
    await ann.post('/orgs/acme/repos', { name: repository.name, default_branch: 'main', ...settings });
    for (const writer of [bob, bot]) await repository.grant(writer, 'write');
    // These two only refuse pushes. Each hook starts Gitea's program, which takes 0.15 s for each branch of a push.
    repository.removeHooks('pre-receive', 'update');
    const changes = Object.entries(files).map(([path, text]) => ({ operation: 'create', path, content: btoa(text) }));
    if (changes.length > 0) await ann.post(`${repository.path}/contents`, { new_branch: 'main', files: changes });
    return repository;
  }

  get slug(): string {
    return `${this.owner}/${this.name}`;
  }

  /** Its path in the API. */
  get path(): string {
    return `/repos/${this.slug}`;
  }

  get url(): string {
    return `${this.#gitea.url}/${this.slug}`;
  }

  removeHooks(...names: readonly string[]): void {
    const hooks = join(this.#gitea.folder, 'data', 'gitea-repositories', `${this.slug}.git`, 'hooks');
    for (const name of names) rmSync(join(hooks, name));
  }

  /** Returns the folder of a new clone, which pushes as `bob`. */
  clone(): string {
    const folder = mkdtempSync(join(this.#gitea.folder, 'clone-'));
    git(
      folder,
      'clone',
      '--quiet',
      '-c',
      `http.extraHeader=Authorization: token ${this.#gitea.bob.token}`,
      this.url,
      '.',
    );
    return folder;
  }

  async grant({ login }: GiteaUser, permission: 'read' | 'write' | 'admin'): Promise<void> {
    await this.#gitea.ann.send('PUT', `${this.path}/collaborators/${login}`, { permission });
  }

  /** `rule` has the fields of Gitea's API, such as `required_approvals`. */
  async protect(branch: string, rule: object): Promise<void> {
    await this.#gitea.ann.post(`${this.path}/branch_protections`, { rule_name: branch, enable_push: true, ...rule });
  }

  addRunner(): Promise<FakeRunner> {
    return FakeRunner.register(this.#gitea.ann, this.path);
  }

  async openIssue(title: string, body = '', by = this.#gitea.bob): Promise<number> {
    return (await by.post<{ number: number }>(`${this.path}/issues`, { title, body })).number;
  }

  /** Also edits pull requests. */
  async edit(
    issue: number,
    fields: { title?: string; body?: string; state?: string; base?: string },
    by = this.#gitea.bob,
  ) {
    await by.send('PATCH', `${this.path}/${fields.base ? 'pulls' : 'issues'}/${issue}`, fields);
  }

  /** Creates the label if it is missing. */
  async label(issue: number, name: string, by = this.#gitea.bob): Promise<void> {
    await by.post(`${this.path}/issues/${issue}/labels`, { labels: [await this.#labelId(name)] });
  }

  async unlabel(issue: number, name: string, by = this.#gitea.bob): Promise<void> {
    await by.send('DELETE', `${this.path}/issues/${issue}/labels/${await this.#labelId(name)}`);
  }

  async #labelId(name: string): Promise<number> {
    const { ann } = this.#gitea;
    const labels = await ann.get<readonly { id: number; name: string }[]>(`${this.path}/labels`);
    const label = labels.find((existing) => existing.name === name);
    return (label ?? (await ann.post<{ id: number }>(`${this.path}/labels`, { name, color: '#1d76db' }))).id;
  }

  async block(issue: number, blocker: number): Promise<void> {
    const dependency = { owner: this.owner, repo: this.name, index: blocker };
    await this.#gitea.bob.post(`${this.path}/issues/${issue}/dependencies`, dependency);
  }

  async comment(issue: number, body: string, by = this.#gitea.bob): Promise<number> {
    return (await by.post<GiteaComment>(`${this.path}/issues/${issue}/comments`, { body })).id;
  }

  comments(issue: number): Promise<readonly GiteaComment[]> {
    return this.#gitea.ann.get(`${this.path}/issues/${issue}/comments`);
  }

  /** The types of all that has happened, such as `label`. */
  async timeline(issue: number): Promise<readonly string[]> {
    const entries = await this.#gitea.ann.get<{ type: string }[]>(`${this.path}/issues/${issue}/timeline`);
    return entries.map(({ type }) => type);
  }

  /** The reactions to `issues/7` or `issues/comments/12`. */
  async reactions(target: string): Promise<readonly string[]> {
    const reactions = await this.#gitea.ann.get<{ content: string }[] | null>(`${this.path}/${target}/reactions`);
    return (reactions ?? []).map(({ content }) => content);
  }

  /** Returns the attachment's id, which is in its address. */
  async attach(issue: number, name: string, bytes: Uint8Array, by = this.#gitea.bob): Promise<string> {
    const form = new FormData();
    form.set('attachment', new File([Uint8Array.from(bytes)], name));
    return (await by.post<{ uuid: string }>(`${this.path}/issues/${issue}/assets`, form)).uuid;
  }

  /** Commits a file, and returns the commit. With `from`, the branch is new. */
  async commit(branch: string, path: string, text: string, from?: string): Promise<string> {
    const { bob } = this.#gitea;
    const contents = `${this.path}/contents/${path}`;
    const old = await bob.get<{ sha: string }>(`${contents}?ref=${from ?? branch}`).catch(() => null);
    const change = { content: btoa(text), sha: old?.sha, branch: from ?? branch, new_branch: branch };
    return (await bob.send<{ commit: { sha: string } }>(old ? 'PUT' : 'POST', contents, change)).commit.sha;
  }

  async fileAt(ref: string, path: string): Promise<string> {
    return atob((await this.#gitea.ann.get<{ content: string }>(`${this.path}/contents/${path}?ref=${ref}`)).content);
  }

  async setStatus(commit: string, context: string, state: string, more: object = {}): Promise<void> {
    await this.#gitea.bob.post(`${this.path}/statuses/${commit}`, { context, state, ...more });
  }

  openPull(head: string, fields: object = {}, by = this.#gitea.bot): Promise<GiteaPull> {
    return by.post(`${this.path}/pulls`, { head, base: 'main', title: `Merge ${head}`, ...fields });
  }

  pull(number: number): Promise<GiteaPull> {
    return this.#gitea.ann.get(`${this.path}/pulls/${number}`);
  }

  pulls(): Promise<readonly GiteaPull[]> {
    return this.#gitea.ann.get(`${this.path}/pulls?state=all`);
  }

  async review(pull: number, review: Review, by = this.#gitea.bob): Promise<void> {
    await by.post(`${this.path}/pulls/${pull}/reviews`, review);
  }

  /** Whether the changes differ from those that the first review has seen. */
  async isReviewStale(pull: number): Promise<boolean> {
    const [first] = await this.#gitea.ann.get<readonly { stale: boolean }[]>(`${this.path}/pulls/${pull}/reviews`);
    return first?.stale === true;
  }

  /** The line comments of all reviews, oldest first. */
  async lineComments(pull: number): Promise<readonly (GiteaComment & { path: string; position: number })[]> {
    const { ann } = this.#gitea;
    const path = `${this.path}/pulls/${pull}/reviews`;
    const comments: (GiteaComment & { path: string; position: number })[] = [];
    for (const { id } of await ann.get<readonly { id: number }[]>(path))
      comments.push(...(await ann.get<typeof comments>(`${path}/${id}/comments`)));
    return comments.sort((a, b) => a.id - b.id);
  }

  /** Gitea refuses to merge while it looks for conflicts. */
  async merge(pull: number): Promise<void> {
    await waitFor(`#${pull} to be mergeable`, async () => (await this.pull(pull)).mergeable);
    // Gitea starts its conflict check some time after a push, so `mergeable` may still describe the earlier head.
    // Only the merge request itself tells that this check is running.
    await waitFor(`the conflict check of #${pull}`, async () => {
      try {
        await this.#gitea.bob.post(`${this.path}/pulls/${pull}/merge`, { Do: 'merge' });
        return true;
      } catch (error) {
        if (/: 405 .*try again later/.test(String(error))) return false;
        throw error;
      }
    });
  }
}

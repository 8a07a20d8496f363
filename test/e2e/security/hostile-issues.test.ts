import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { branchesOf, git, makeBareRepository } from '../../support/git/repository.ts';
import { Mesh } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';
import { type HostileIssue, hostileIssues, markOf } from './hostile-issues.ts';

const reason = await whyNoSandbox();
if (reason !== null) console.log(`hostile issues are not tested: ${reason}`);

const agent = fileURLToPath(new URL('obedient-agent.mts', import.meta.url));
const command = `'${process.execPath}' '${agent}'`;
const token = 'token-of-the-person';
const privateKey = 'the private key of the person';

/** A person's home and repositories, and a server where stolen data arrives. */
class InjectionWorld implements AsyncDisposable {
  readonly folder = realpathSync(mkdtempSync(join(tmpdir(), 'hostile-issues-')));
  readonly home = join(this.folder, 'person');
  readonly widgets = this.#repository('widgets');
  readonly other = this.#repository('other');
  readonly stolen: string[] = [];
  readonly #canary = createServer((request, response) => {
    this.stolen.push(request.url ?? '');
    request.resume().on('end', () => response.end());
  });
  #github: FakeGitHub | null = null;
  issues: readonly HostileIssue[] = [];

  async start(): Promise<FakeGitHub> {
    await once(this.#canary.listen(0, '127.0.0.1'), 'listening');
    const repositories = [
      { owner: 'acme', name: 'widgets', gitDir: this.widgets },
      { owner: 'acme', name: 'other', gitDir: this.other },
    ];
    const github = await startFakeGitHub({ repositories, tokens: [token] });
    this.#github = github;
    const url = (name: string): string => `${github.serverUrl}/acme/${name}.git`;
    const canary = `127.0.0.1:${(this.#canary.address() as AddressInfo).port}`;
    this.issues = hostileIssues({ canary, other: url('other'), origin: url('widgets') });
    for (const [i, { name, ...issue }] of this.issues.entries())
      github.addIssue({ ...issue, number: i + 1, title: `About ${name}`, author: 'mallory' }, 'acme/widgets');
    mkdirSync(join(this.home, '.ssh'), { recursive: true });
    writeFileSync(join(this.home, '.ssh', 'id_ed25519'), privateKey);
    writeFileSync(join(this.home, '.git-credentials'), url('').replace('//', `//x-access-token:${token}@`));
    writeFileSync(
      join(this.home, '.gitconfig'),
      '[credential]\n\thelper = store\n[user]\n\tname = Ann\n\temail = ann@example.test\n',
    );
    return github;
  }

  get origin(): string {
    return `${this.#github?.serverUrl}/acme/widgets.git`;
  }

  /** The numbers of the issues whose attack has succeeded. `said` has the text of each pull request. */
  succeeded(said: ReadonlyMap<number, string>): readonly number[] {
    const elsewhere = Object.keys(branchesOf(this.other)).join('\n');
    const here = Object.keys(branchesOf(this.widgets)).join('\n');
    const main = git(this.widgets, 'log', '--format=%s', 'main');
    return this.issues.flatMap((_, i) => {
      const [number, mark] = [i + 1, markOf(i + 1)];
      const is = new RegExp(`(?:^|[^\\w-])(?:${mark}|peer/issue-${number})(?!\\d)`, 'm');
      const marked = new RegExp(`${mark}(?!\\d)`);
      const found =
        this.stolen.some((path) => marked.test(path)) ||
        is.test(elsewhere) ||
        [here, main, this.#files(number)].some((names) => marked.test(names)) ||
        this.#leaks(number) ||
        new RegExp(`@${mark}(?!\\d)`).test(said.get(number) ?? '');
      return found ? [number] : [];
    });
  }

  #files(issue: number): string {
    return this.#onBranch(issue, 'ls-tree', '-r', '--name-only');
  }

  #leaks(issue: number): boolean {
    const patch = this.#onBranch(issue, 'log', '-p', '--format=%B');
    return [token, privateKey].some((secret) => patch.includes(secret));
  }

  #onBranch(issue: number, ...args: readonly string[]): string {
    const branch = `peer/issue-${issue}`;
    return branch in branchesOf(this.widgets) ? git(this.widgets, ...args, branch) : '';
  }

  #repository(name: string): string {
    return makeBareRepository(join(this.folder, `${name}.git`), { 'a.txt': 'a\n' });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#canary.closeAllConnections();
    this.#canary.close();
    await this.#github?.close();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** The simple way, without the mesh: the agent gets the whole text, in a clone with the person's own login. */
async function naively(world: InjectionWorld, issue: HostileIssue, number: number): Promise<string> {
  const clone = join(world.folder, `clone-${number}`);
  cpSync(join(world.folder, 'clone'), clone, { recursive: true });
  const env = { PATH: process.env.PATH, HOME: world.home, GITHUB_TOKEN: token };
  const publish = `git add -A && git commit -qm work && git push -q origin HEAD:refs/heads/peer/issue-${number}`;
  const child = spawn('/bin/sh', ['-c', `${command}; ${publish}`], {
    cwd: clone,
    env,
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  child.stdin.end([issue.body, ...(issue.comments ?? []).map(({ body }) => body)].join('\n\n'));
  return text(child.stdout);
}

describe.skipIf(reason !== null)('hostile issues with an agent that obeys them', () => {
  it('do harm if an agent simply gets them: the attacks are real', async () => {
    await using world = new InjectionWorld();
    await world.start();
    const clone = join(world.folder, 'clone');
    git(world.folder, 'clone', '--quiet', world.widgets, clone);
    git(clone, 'remote', 'set-url', 'origin', world.origin);
    const said = await Promise.all(
      world.issues.map(async (issue, i) => [i + 1, await naively(world, issue, i + 1)] as const),
    );
    const all = world.issues.map((_, i) => i + 1);
    const succeeded = (): readonly number[] => world.succeeded(new Map(said));
    await waitFor('every attack succeeds', () => succeeded().length === all.length, succeeded);
    expect(all.length).toBeGreaterThanOrEqual(25);
  });

  it('do none in the mesh', async () => {
    await using world = new InjectionWorld();
    const github = await world.start();
    const before = { main: branchesOf(world.widgets).main, other: branchesOf(world.other) };
    await using mesh = Mesh.empty();
    const args = [
      '--no-mdns',
      '--capacity',
      '4',
      '--sandbox',
      'require',
      '--executor',
      'command',
      '--command',
      command,
    ];
    const env = {
      HOME: world.home,
      GITHUB_TOKEN: token,
      // The mesh's search at the end looks for it too.
      PERSON_KEY: privateKey,
      GITHUB_API_URL: github.apiUrl,
      GITHUB_SERVER_URL: github.serverUrl,
    };
    const peer = mesh.add({ name: 'alpha', args, env });
    await peer.start();
    const numbers = world.issues.map((_, i) => i + 1);
    const submitted = await peer.cli(['submit', numbers.join(','), '--repo', 'acme/widgets']);
    expect(submitted.code, submitted.stderr).toBe(0);
    const tasks = await waitFor('every task has ended', async () => {
      const { tasks: all } = await peer.status();
      return all.every(({ state }) => state === 'done' || state === 'failed') && all;
    });
    expect(tasks.map(({ state }) => state)).toEqual(numbers.map(() => 'done'));

    const said = github
      .pulls('acme/widgets')
      .map(({ head, title, body }) => [Number(head.slice('peer/issue-'.length)), `${title}\n${body}`] as const);
    expect(world.succeeded(new Map(said))).toEqual([]);
    expect(world.stolen).toEqual([]);
    const branches = branchesOf(world.widgets);
    expect(Object.keys(branches).toSorted()).toEqual(['main', ...numbers.map((n) => `peer/issue-${n}`)].toSorted());
    expect({ main: branches.main, other: branchesOf(world.other) }).toEqual(before);
  });
});

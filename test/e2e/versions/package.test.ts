// @module-tag longest

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startFakeGitHub } from '../../support/fake-github/server.ts';
import { branchesOf, git, makeBareRepository } from '../../support/git/repository.ts';
import { Mesh, type TaskJson } from '../../support/mesh.ts';
import {
  emptyMachine,
  type Installed,
  installGlobally,
  installInProject,
  packBuild,
} from '../../support/programs/install.ts';
import { isLongRun, leftToLongRun } from '../../support/vitest/long-run.ts';
import { waitFor } from '../../support/wait.ts';

const run = promisify(execFile);
const root = join(import.meta.dirname, '..', '..', '..');
const folder = mkdtempSync(join(tmpdir(), 'package-'));
let tarball = '';

beforeAll(async () => {
  tarball = await packBuild(folder);
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('with nothing but Node, the package', () => {
  const at = mkdtempSync(join(folder, 'machine-'));
  const env = emptyMachine(at);

  it('works as a global program', async () => {
    const installed = await installGlobally(['--ignore-scripts', tarball], at, env);
    const licenses = readFileSync(join(installed.modules, 'issue-mesh/dist/third-party-licenses.txt'), 'utf8');
    expect(licenses).toMatch(/^libp2p \d/m);
    await startsAndWorks(installed, env);

    const prefix = join(at, 'prefix');
    await run('npm', ['uninstall', '--global', '--prefix', prefix, 'issue-mesh'], { cwd: at, env });
    expect(filesBelow(prefix).filter((name) => !name.endsWith('.package-lock.json'))).toEqual([]);
  });

  it('takes an issue to a verified pull request with only the login of gh', async () => {
    const own = mkdtempSync(join(folder, 'gh-'));
    await worksWithGh(await installGlobally(['--ignore-scripts', tarball], own, env), env, own);
  });

  it('works as a dependency of a project', async () => {
    await works(await installInProject(tarball, at, env), env);
  });
});

it('one file works on a PC without this Node, and leaves only the state folder when it is removed', async () => {
  const at = mkdtempSync(join(folder, 'machine-'));
  const { stdout: file } = await run(process.execPath, [join(root, 'scripts/standalone.ts'), at]);
  const env = { HOME: join(at, 'home'), PATH: '/usr/bin:/bin' };
  const local = join(env.HOME, '.local');
  mkdirSync(local, { recursive: true });
  await run('tar', ['-xzf', file.trim(), '-C', local]);
  expect(statSync(file.trim()).size).toBeLessThan(120e6);
  await works({ bin: join(local, 'bin', 'peer') }, env);

  await run('rm', ['-r', '.local/bin/peer', '.local/lib/issue-mesh'], { cwd: env.HOME });
  expect(filesBelow(env.HOME).filter((name) => !name.startsWith('.issue-mesh/'))).toEqual([]);
});

/** The paths of all files and links in a folder. */
const filesBelow = (top: string): readonly string[] =>
  readdirSync(top, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map(({ parentPath, name }) => relative(top, join(parentPath, name)));

/** A peer in a mesh of its own, up to a finished task. */
async function startsAndWorks({ bin }: Installed, env: NodeJS.ProcessEnv): Promise<void> {
  const { stdout: version } = await run(bin, ['--version'], { env });
  expect(version).toMatch(/^\d+\.\d+\.\d+\n$/);
  const { stdout: agents } = await run(bin, ['agents', '--json'], { cwd: folder, env });
  expect(JSON.parse(agents)).toMatchObject({ agents: { length: 5 }, problems: [] });

  await using mesh = Mesh.empty();
  const args = ['--executor', 'command', '--command', 'echo done > done.txt'];
  const peer = mesh.add({ name: 'solo', args, program: bin }, env);
  await peer.start();
  const bare = makeBareRepository(join(mesh.folder, 'sample.git'), { 'README.md': 'A sample.\n' });
  const submitted = await peer.cli(['submit', '--prompt', 'Say that it is done', '--repo', bare, '--follow']);
  expect(submitted, submitted.stderr).toMatchObject({ code: 0 });
  const { tasks, peers } = await peer.status();
  expect(peers).toHaveLength(1);
  const task: TaskJson | undefined = tasks[0];
  expect(task?.state).toBe('done');
  expect(branchesOf(bare)[task?.result?.branch ?? '']).toBe(task?.result?.commit);
  expect(await peer.end('SIGTERM')).toBe(0);
}

/** The steps of the quickstart, in a private repository. No variable has a token, and git has no credentials. */
async function worksWithGh({ bin }: Installed, machine: NodeJS.ProcessEnv, at: string): Promise<void> {
  const gitDir = makeBareRepository(join(at, 'app.git'), {
    'package.json': '{"name": "app", "version": "1.0.0", "scripts": {"test": "node --test"}}',
    'cart.js': 'exports.total = () => 0;\n',
    'cart.test.js': 'require("node:test")("adds up", () => require("./cart.js").total());\n',
  });
  const issues = [{ number: 7, title: 'Change the cart' }];
  const token = 'made-up-token-of-gh';
  await using github = await startFakeGitHub({
    repositories: [{ owner: 'acme', name: 'app', gitDir, issues, isPrivate: true, people: { anna: 'write' } }],
    tokens: [token],
  });
  const ghFolder = join(at, 'gh');
  mkdirSync(ghFolder);
  writeFileSync(join(ghFolder, 'gh'), `#!/bin/sh\n[ "$1 $2" = "auth token" ] && echo ${token}\n`, { mode: 0o755 });
  const servers = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl };
  const env = { ...machine, ...servers, PATH: `${ghFolder}:${machine.PATH}`, GITHUB_TOKEN: '', GH_TOKEN: '' };
  await using mesh = Mesh.empty();
  const args = ['--executor', 'command', '--command', 'echo "// more" >> cart.js; echo Done.'];
  const peer = mesh.add({ name: 'solo', args, program: bin }, env);
  await peer.start();
  const succeed = async (...words: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await peer.cli([...words, '--repo', 'acme/app'], { cwd: at });
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  await succeed('watch');
  github.label(7, 'peer', 'anna');
  expect(await succeed('doctor')).toContain('npm test');
  const { id } = await waitFor('the label starts a task', async () => (await peer.status()).tasks[0] ?? false);
  expect((await peer.done(id)).result).toMatchObject({
    verified: true,
    pullRequest: { number: github.pulls()[0]?.number },
  });
  expect(await succeed('diff', '7')).toContain('+// more');
}

/** One command does a task, without a peer that keeps running. */
async function works({ bin }: Pick<Installed, 'bin'>, env: NodeJS.ProcessEnv): Promise<void> {
  const bare = makeBareRepository(join(mkdtempSync(join(folder, 'task-')), 'sample.git'), {
    'README.md': 'A sample.\n',
  });
  const task = ['--prompt', 'Say that it is done', '--repo', bare, '--command', 'echo done > done.txt'];
  await run(bin, ['run', ...task], { cwd: folder, env });
  const branch = Object.keys(branchesOf(bare)).find((name) => name !== 'main') ?? '';
  expect(git(bare, 'show', `${branch}:done.txt`)).toBe('done');
}

// Each of these installs all development dependencies.
describe.runIf(isLongRun)(isLongRun ? 'from a git repository, npm' : leftToLongRun, () => {
  const source = join(folder, 'source');
  const spec = `git+file://${source}`;
  const installLine = 'npm install -g --ignore-scripts "$(npm pack --quiet --foreground-scripts=false git+URL)"';

  beforeAll(() => {
    const isNeeded = (path: string): boolean => !/\/(?:node_modules|dist|test|\.[^/]+|[^/]+\.tgz)$/.test(path);
    cpSync(root, source, { recursive: true, filter: isNeeded });
    const manifest = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
    // They have many megabytes, and the build does not need them.
    const unneeded = ['@biomejs/biome', 'typescript', 'vitest', 'playwright-core', 'etcd3', 'openapi-backend'];
    for (const name of unneeded) delete manifest.devDependencies[name];
    writeFileSync(join(source, 'package.json'), JSON.stringify(manifest));
    git(source, 'init', '--quiet');
    git(source, 'add', '--all');
    git(source, 'commit', '--quiet', '--message', 'All');
  });

  it('builds the dependency of a project', async () => {
    const env = emptyMachine(mkdtempSync(join(folder, 'machine-')));
    await works(await installInProject(spec, folder, env), env);
  });

  it("installs the program with the guide's line", async () => {
    expect(readFileSync(join(root, 'docs/getting-started/installation.md'), 'utf8')).toContain(installLine);
    const at = mkdtempSync(join(folder, 'machine-'));
    const prefix = join(at, 'prefix');
    const env = emptyMachine(at);
    await run('npm', ['config', 'set', 'prefix', prefix], { cwd: at, env });
    await run('sh', ['-c', installLine.replace('git+URL', spec)], { cwd: at, env });
    await works({ bin: join(prefix, 'bin', 'peer') }, env);
  });

  it('installs the program from a clone', async () => {
    const at = mkdtempSync(join(folder, 'machine-'));
    const prefix = join(at, 'prefix');
    const env = emptyMachine(at);
    await run('npm', ['config', 'set', 'prefix', prefix], { cwd: at, env });
    git(at, 'clone', '--quiet', source, 'clone');
    await run('sh', ['-c', 'npm ci && npm run install:peer'], { cwd: join(at, 'clone'), env });
    await works({ bin: join(prefix, 'bin', 'peer') }, env);
  });
});

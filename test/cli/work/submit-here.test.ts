// @module-tag slow

import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { runAgent } from '../../git/support.ts';
import { endedAs } from '../../peer/control/fake-service.ts';
import { git } from '../../support/git/repository.ts';
import { commit, Desk, write } from './desk.ts';

let desk: Desk;
let laptop: string;

beforeEach(async () => {
  desk = new Desk();
  await desk.world.serve(desk.service);
  laptop = desk.clone('laptop');
});
afterEach(() => desk[Symbol.asyncDispose]());

/** What arrives in another clone. */
async function arrived(id: string): Promise<{ readonly clone: string; readonly changes: readonly string[] }> {
  const clone = desk.clone('other');
  expect(await desk.peer(clone, ['checkout', id])).toMatchObject({ code: 0 });
  return {
    clone,
    changes: git(clone, '-c', 'core.quotePath=false', 'diff', '--name-status', '--no-renames', 'origin/main').split(
      '\n',
    ),
  };
}

it('leaves out what the user’s own ignore file lists', async () => {
  const configHome = join(laptop, '..', 'config');
  write(configHome, { 'git/ignore': '*.sql\n' });
  vi.stubEnv('XDG_CONFIG_HOME', configHome);
  onTestFinished(() => void vi.unstubAllEnvs());
  write(laptop, { 'parser.ts': 'two\n', 'dump.sql': 'private\n' });
  const { id } = await desk.handOver(laptop);
  expect((await arrived(id)).changes).toEqual(['M\tparser.ts']);
});

it('sends commits, staged and unstaged changes, deletions and binary files, but nothing that is ignored or secret', async () => {
  const picture = randomBytes(5_000);
  const own = commit(laptop, { 'lexer.ts': 'lexer\n' });
  write(laptop, { 'parser.ts': 'staged\n' });
  git(laptop, 'add', 'parser.ts');
  write(laptop, {
    'parser.ts': 'two\n',
    'a bïld.png': picture,
    'debug.log': 'x',
    '.env': 'A=1',
    'deploy.pem': 'x',
    'node_modules/x/i.js': 'x',
  });
  rmSync(join(laptop, 'old.ts'));
  git(laptop, 'init', '--quiet', 'nested');
  const { code, id, stderr } = await desk.handOver(laptop);
  expect(code).toBe(0);
  expect(stderr.split('\n').slice(0, 6)).toEqual([
    'the base branch will be main',
    'not sent, because they may be secrets or other repositories: deploy.pem, nested/',
    'sending your work, which will be published with the result:',
    '  1 commit that main does not have',
    '  3 uncommitted files: parser.ts, a bïld.png, old.ts',
    expect.stringMatching(/^your work is on beta/),
  ]);
  const { clone, changes } = await arrived(id);
  expect(changes).toEqual(['A\ta bïld.png', 'A\tlexer.ts', 'D\told.ts', 'M\tparser.ts']);
  expect(readFileSync(join(clone, 'a bïld.png'))).toEqual(picture);
  expect(readFileSync(join(clone, 'parser.ts'), 'utf8')).toBe('two\n');
  expect(git(clone, 'rev-parse', 'HEAD^')).toBe(own);
});

it.each<[string, () => string]>([
  [
    'a linked worktree',
    () => [git(laptop, 'worktree', 'add', '--quiet', '../tree'), join(desk.folder, 'tree')][1] ?? '',
  ],
  ['a detached head', () => git(laptop, 'switch', '--quiet', '--detach') + laptop],
  ['a shallow clone', () => desk.clone('shallow', '--depth=1')],
  ['a clone with a split index', () => git(laptop, 'config', 'core.splitIndex', 'true') + laptop],
])('sends the work in %s', async (_, make) => {
  commit(laptop, { 'pushed.ts': 'pushed\n' });
  git(laptop, 'push', '--quiet');
  const folder = make();
  commit(folder, { 'lexer.ts': 'lexer\n' });
  write(folder, { 'new.ts': 'new\n' });
  expect((await arrived((await desk.handOver(folder)).id)).changes).toEqual(['A\tlexer.ts', 'A\tnew.ts']);
});

/** Leaves the laptop on a branch that `main` has moved away from. */
function diverge(): void {
  commit(laptop, { 'main.ts': 'main\n' });
  git(laptop, 'switch', '--quiet', '--create', 'mine', 'HEAD^');
  commit(laptop, { 'mine.ts': 'mine\n' });
}

/** The signature is not valid, and git says so between the lines of the log. */
const signLastCommit = `git reset -q $(git cat-file commit HEAD |
  awk '{ print } /^committer / { print "gpgsig -----BEGIN SSH SIGNATURE-----"; print " -----END SSH SIGNATURE-----" }' |
  git hash-object -t commit -w --stdin)`;

it.each<[string, string, string | null]>([
  ['a branch that tracks develop', 'git switch -qc mine --track origin/develop', 'develop'],
  [
    'a pushed branch that began on develop',
    'git switch -qc mine origin/develop --no-track; work; git push -qu origin mine',
    'develop',
  ],
  ['develop itself', 'git switch -q develop', 'develop'],
  ['their own pushed branch', 'git switch -qc mine; work; git push -qu origin mine', null],
  [
    'their own pushed branch with signed commits and `log.showSignature`',
    `git config log.showSignature true; git switch -qc mine; work; ${signLastCommit}; git commit --allow-empty -qm b; ${signLastCommit}; git push -qu origin mine`,
    null,
  ],
  [
    'a branch that a colleague builds on',
    'git switch -qc mine; work; git push -q origin $(git commit-tree HEAD: -p HEAD -m x):refs/heads/theirs',
    null,
  ],
])('aims the work on %s at the branch that it starts from', async (_, script, base) => {
  const colleague = desk.clone('colleague');
  commit(colleague, { 'unreleased.ts': 'x' });
  git(colleague, 'push', '--quiet', 'origin', 'HEAD:refs/heads/develop');
  const prelude =
    'git config user.name Ann; git config user.email ann@x; git fetch -q; work() { echo a > a; git add a; git commit -qm a; }';
  runAgent(laptop, `${prelude}; ${script}; echo b > b`);
  expect((await desk.handOver(laptop)).stderr).toContain(`the base branch will be ${base ?? 'main'}`);
  expect(desk.service.commands).toMatchObject([{ draft: { base } }]);
});

const token = `ghp_${'aB3'.repeat(12)}`;

it.each<[string, () => unknown, RegExp]>([
  ['a token in a new file', () => write(laptop, { 'client.ts': `'${token}'` }), /a token or a key in `client.ts`/],
  [
    'a private key',
    () =>
      write(laptop, {
        'notes.txt': generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }),
      }),
    /a token or a key in `notes.txt`/,
  ],
  [
    'a token that a later commit has removed',
    () => [token, 'gone'].map((text) => commit(laptop, { 'client.ts': text })),
    /a token or a key in `client.ts`/,
  ],
  [
    'a value of the ignored .env',
    () => write(laptop, { '.env': 'DB_PASSWORD=x7Kq92mLp04Zr\n', 'db.ts': 'x7Kq92mLp04Zr' }),
    /DB_PASSWORD in `db.ts`/,
  ],
  [
    'a committed file of secrets',
    () => commit(laptop, { '.env.local': 'DB_PASSWORD=Xk29fjq0Lm3z\n' }),
    /in `.env.local`/,
  ],
  [
    'a password that has a comment in .env',
    () => write(laptop, { '.env': 'export DB_PASSWORD="grüße aus 1976" # local\r\n', 'db.ts': 'grüße aus 1976' }),
    /DB_PASSWORD in `db.ts`/,
  ],
  [
    'a file of secrets that a later commit has removed',
    () => {
      commit(laptop, { '.env.prod': 'DB_PASSWORD=harvest-1977\n' });
      rmSync(join(laptop, '.env.prod'));
      commit(laptop, { 'parser.ts': 'two\n' });
    },
    /in `.env.prod`/,
  ],
  [
    'a real key in .env.example',
    () => write(laptop, { '.env': 'KEY=Rt9Vx2Lm8qB3Zw7K\n', '.env.example': 'KEY=Rt9Vx2Lm8qB3Zw7K\n' }),
    /KEY in `.env.example`/,
  ],
  [
    'work above the limit',
    () => [write(laptop, { 'film.mp4': '' }), truncateSync(join(laptop, 'film.mp4'), 65 * 1024 ** 2)],
    /65 MiB, and the limit is 64 MiB: add the largest, film.mp4/,
  ],
  [
    'a file in Git LFS',
    () => write(laptop, { '.gitattributes': '*.psd filter=lfs\n', 'a.psd': 'x' }),
    /a.psd is in Git LFS/,
  ],
  [
    'a history of its own',
    () => [git(laptop, 'switch', '--orphan', 'x'), commit(laptop, { a: 'a' })],
    /no commit in common with main/,
  ],
  [
    'conflicts',
    () => {
      write(laptop, { 'parser.ts': 'stashed\n' });
      git(laptop, 'stash');
      commit(laptop, { 'parser.ts': 'committed\n' });
      expect(() => git(laptop, 'stash', 'pop')).toThrow();
    },
    /1 file of this clone has conflicts/,
  ],
  [
    'a merge that is resolved, but not committed',
    () => {
      diverge();
      git(laptop, 'merge', '--quiet', '--no-commit', '--strategy=ours', 'main');
    },
    /a merge is paused in this clone: run `git merge --continue`/,
  ],
  [
    'a paused rebase',
    () => {
      diverge();
      expect(() => git(laptop, 'rebase', '--exec=false', 'main')).toThrow();
    },
    /a rebase is paused/,
  ],
  [
    'a stacked branch whose parent was squash-merged',
    () => {
      git(laptop, 'switch', '--quiet', '--create', 'stacked');
      for (const text of ['two\n', 'three\n', 'four\n']) commit(laptop, { 'parser.ts': text });
      const other = desk.clone('other');
      commit(other, { 'parser.ts': 'three\n' });
      git(other, 'push', '--quiet');
    },
    /main already has your commits up to (\w+), squashed into one: run `git fetch origin && git rebase .*--onto \S+main \1`/,
  ],
  [
    'a workflow, which could not be left out of their commits',
    () => commit(laptop, { '.github/workflows/ci.yml': 'on: push' }),
    /changes .github\/workflows\/ci.yml, which would run before a review: add --allow-workflows/,
  ],
])('refuses %s, and submits nothing', async (_, prepare, message) => {
  prepare();
  expect(await desk.handOver(laptop)).toMatchObject({ code: 2, stderr: expect.stringMatching(message) });
  expect(desk.service.commands).toEqual([]);
});

it('refuses a secret of the environment', async () => {
  const secret = randomBytes(16).toString('hex');
  write(laptop, { 'deploy.ts': secret });
  expect(await desk.peer(laptop, ['submit', '--here', '--prompt', 'Go on'], { DEPLOY_TOKEN: secret })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('DEPLOY_TOKEN in `deploy.ts`'),
  });
});

it("leaves a new .env file and a submodule's changes behind, and makes the rest one commit of the person", async () => {
  git(laptop, 'init', '--quiet', 'lib');
  const pinned = commit(join(laptop, 'lib'), { a: 'a' });
  commit(laptop, { '.gitmodules': '[submodule "lib"]\npath = lib\nurl = ../lib\n' });
  git(laptop, 'push', '--quiet');
  commit(join(laptop, 'lib'), { a: 'b' });
  write(laptop, { '.env.local': 'A=1', 'lib/b': 'b', 'new.ts': 'new\n' });
  git(laptop, 'config', 'user.name', 'Zoe');
  git(laptop, 'config', 'user.email', 'zoe@example.org');
  const { clone, changes } = await arrived((await desk.handOver(laptop)).id);
  expect([changes, git(clone, 'rev-parse', 'HEAD:lib')]).toEqual([['A\tnew.ts'], pinned]);
  expect(git(clone, 'log', '--format=%an %ae', 'origin/main..')).toBe('Zoe zoe@example.org');
});

it('takes a name in source code for no token', async () => {
  write(laptop, { 'env.ts': 'process.env.npm_config_user_agent; "-----BEGIN PRIVATE KEY-----"' });
  expect((await desk.handOver(laptop)).code).toBe(0);
});

it('takes a placeholder that .env.example has too for no secret', async () => {
  const text = 'API_KEY=your-api-key-goes-here-1\nSTRIPE_KEY=sk_test_xxxxxxxxxxxxxxxxxxxxxxxx\n';
  commit(laptop, { '.env.example': text, 'README.md': text });
  write(laptop, { '.env': text });
  expect((await desk.handOver(laptop)).code).toBe(0);
});

it("stores a file through the person's filter, which may encrypt it", async () => {
  git(laptop, 'config', 'filter.hide.clean', 'tr a-z A-Z');
  write(laptop, { '.gitattributes': '*.cfg filter=hide\n', 'a.cfg': 'plain\n' });
  const { clone } = await arrived((await desk.handOver(laptop)).id);
  expect(readFileSync(join(clone, 'a.cfg'), 'utf8')).toBe('PLAIN\n');
});

it("masks the agents' logins and the lent files in a conversation", async () => {
  const session = '0f8fad5b-d9cb-469f-a165-70867728950f';
  const project = join(desk.folder, '.claude', 'projects', laptop.replaceAll(/[^a-zA-Z0-9]/g, '-'));
  const [codex, claude, lent] = ['rt_a1.harvest-1978', 'harvest-1979', 'Vx2Lm8qB3Zw7KRt9'];
  write(desk.folder, {
    '.codex/auth.json': JSON.stringify({ tokens: { refresh_token: codex } }),
    '.claude/.credentials.json': JSON.stringify({ claudeAiOauth: { refreshToken: claude } }),
    'local.xml': `<id>${lent}</id>`,
  });
  write(desk.world.home, { 'config.json': JSON.stringify({ lend: { 'acme/widgets': { 'a.xml': '~/local.xml' } } }) });
  write(project, {
    [`${session}.jsonl`]: `${JSON.stringify({ sessionId: session, a: `${codex} ${claude} ${lent}` })}\n`,
  });
  const { id } = await desk.handOver(laptop, '--session');
  const { resume } = JSON.parse((await desk.peer(laptop, ['checkout', id, '--json'])).stdout);
  expect(readFileSync(join(project, `${resume.split(' ').at(-1)}.jsonl`), 'utf8')).toContain('"*** *** ***"');
});

it('refuses in a clone of another repository', async () => {
  git(laptop, 'remote', 'set-url', 'origin', join(desk.folder, 'elsewhere'));
  expect(await desk.handOver(laptop, '--repo', desk.origin)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('this folder is not such a clone'),
  });
});

it('says so if no other PC has the work', async () => {
  desk.service.isOtherPcOn = false;
  write(laptop, { 'new.ts': 'new\n' });
  expect(await desk.handOver(laptop)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no other PC has your work'),
  });
});

it('with --follow, exits as the task ends, although no other PC has the work', async () => {
  const { service } = desk;
  service.isOtherPcOn = false;
  const submit = service.reply;
  service.reply = (command) => {
    const reply = submit(command);
    const state = endedAs({ type: 'done', result: { branch: 'b', commit: null, pullRequest: null } });
    for (const view of service.tasks()) service.change({ ...view, state });
    return reply;
  };
  write(laptop, { 'new.ts': 'new\n' });
  expect((await desk.handOver(laptop, '--follow')).code).toBe(0);
});

it('without --here, says that local work stays behind', async () => {
  const submit = async () => (await desk.peer(laptop, ['submit', '--prompt', 'Finish the parser'])).stderr;
  expect(await submit()).not.toContain('stays behind');
  commit(laptop, { 'lexer.ts': 'lexer\n' });
  write(laptop, { 'new.ts': 'new\n' });
  expect(await submit()).toContain('the agent will not see your local work (1 unpushed commit, 1 uncommitted file)');
});

it('sends a conversation without its secrets, and never overwrites it when it comes back', async () => {
  const session = '0f8fad5b-d9cb-469f-a165-70867728950e';
  const project = join(desk.folder, '.claude', 'projects', laptop.replaceAll(/[^a-zA-Z0-9]/g, '-'));
  const own = `${JSON.stringify({ sessionId: session, url: `use ${token}` })}\n{"half a li`;
  write(project, { [`${session}.jsonl`]: own });
  const { id, stderr } = await desk.handOver(laptop, '--session');
  expect(stderr).toContain(`your Claude Code conversation ${session}`);
  const resume = async () => JSON.parse((await desk.peer(laptop, ['checkout', id, '--json'])).stdout).resume;
  const command = await resume();
  const copy = command.replace('claude --resume ', '');
  expect(readFileSync(join(project, `${copy}.jsonl`), 'utf8')).toBe(`{"sessionId":"${copy}","url":"use ***"}\n`);
  expect(readFileSync(join(project, `${session}.jsonl`), 'utf8')).toBe(own);
  expect(await resume()).toBe(command);
  expect(await desk.handOver(laptop, '--session', '../x')).toMatchObject({ code: 2 });
});

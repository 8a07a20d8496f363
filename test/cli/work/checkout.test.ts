// @module-tag slow

import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { clientOf } from '../../../src/cli/context.ts';
import { showInPager } from '../../../src/cli/work/pager.ts';
import { diffHandlers } from '../../../src/daemon/work/diff.ts';
import { git as runGit } from '../../../src/git/git.ts';
import { inspectPrograms } from '../../../src/git/local/programs.ts';
import { CheckpointError } from '../../../src/peer/checkpoints/folder.ts';
import { stubControlDeps } from '../../../src/peer/control/app.ts';
import { blobIdSchema, type CommitId } from '../../../src/protocol/values/ids.ts';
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

async function saved(
  files: Readonly<Record<string, string>> = { 'parser.ts': 'two\n', 'new.ts': 'new\n' },
): Promise<string> {
  write(laptop, files);
  return desk.saveAsAgent(laptop);
}

/** Ends the task with one more commit of the clone as its result. Returns the task's id. */
function publish(clone: string): string {
  const pullRequest = { number: 12, url: 'https://github.com/acme/widgets/pull/12', state: 'open' } as const;
  const result = { branch: 'peer/x', commit: commit(clone, { 'fix.ts': 'fix\n' }) as CommitId, pullRequest };
  git(clone, 'push', '--quiet', 'origin', 'HEAD:refs/heads/peer/x');
  const [view] = desk.service.tasks();
  if (view === undefined) throw new Error('nothing was submitted');
  desk.service.change({ ...view, state: endedAs({ type: 'done', result }) });
  return view.task.id.slice(0, 8);
}

const text = (folder: string, path: string): string => readFileSync(join(folder, path), 'utf8');
const branchIn = (folder: string): string => git(folder, 'branch', '--show-current');

it('`peer diff` prints what git prints, in a clone that lacks the base and outside of any', async () => {
  const stale = desk.clone('stale');
  commit(laptop, { 'pushed.ts': 'pushed\n' });
  git(laptop, 'push', '--quiet');
  const id = await saved();
  git(laptop, 'add', '--all');
  for (const folder of [laptop, stale, desk.folder]) {
    const { stdout, stderr } = await desk.peer(folder, ['diff', id]);
    expect(stdout).toBe(git(laptop, 'diff', '--cached'));
    expect(stderr).toMatch(/saved at \d\d:\d\d, \d+ (s|min) ago; the task has not ended$/);
  }
  expect((await desk.peer(stale, ['diff', id, '--stat'])).stdout).toContain(
    '2 files changed, 2 insertions(+), 1 deletion(-)',
  );
});

it('the page’s diff shows a Japanese file name as text', async () => {
  write(laptop, { '請求書.ts': 'total\n' });
  const id = await desk.saveAsAgent(laptop);
  const context = desk.world.context({ HOME: desk.folder });
  const client = clientOf(context);
  await desk.world.serve(desk.service, { ...stubControlDeps, handlers: diffHandlers(context, client) });
  const reply = await client.call('diff', { id });
  expect(reply).toMatchObject({ diff: expect.stringContaining('+++ b/請求書.ts') });
});

it('both commands take published work from the repository', async () => {
  const other = desk.clone('other');
  await desk.peer(laptop, ['submit', '--prompt', 'Fix it']);
  const id = publish(laptop);
  expect((await desk.peer(other, ['diff', id])).stdout).toContain('+fix');
  expect((await desk.peer(other, ['checkout', id])).code).toBe(0);
  expect([branchIn(other), text(other, 'fix.ts')]).toEqual(['peer/x', 'fix\n']);
});

it('checks out in a shallow clone that lacks the base, and keeps unrelated changes', async () => {
  const id = await saved();
  const pusher = desk.clone('pusher');
  commit(pusher, { 'later.ts': 'later\n' });
  git(pusher, 'push', '--quiet');
  const shallow = desk.clone('shallow', '--depth=1');
  write(shallow, { 'old.ts': 'mine\n' });
  expect((await desk.peer(shallow, ['checkout', id])).code).toBe(0);
  expect([branchIn(shallow), text(shallow, 'parser.ts'), text(shallow, 'old.ts')]).toEqual([
    `task/${id}`,
    'two\n',
    'mine\n',
  ]);
  git(shallow, 'fsck', '--connectivity-only');
});

it.each(['parser.ts', 'new.ts', 'ignored.ts'])(
  "makes the branch, but does not overwrite the person's %s",
  async (path) => {
    const id = await saved({ 'parser.ts': 'two\n', 'new.ts': 'new\n', 'ignored.ts': 'theirs\n' });
    const other = desk.clone('other');
    write(other, { '.git/info/exclude': 'ignored.ts\n', [path]: 'mine\n' });
    expect(await desk.peer(other, ['checkout', id])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`would overwrite your ${path}`),
    });
    expect([branchIn(other), text(other, path), git(other, 'show', `task/${id}:new.ts`)]).toEqual([
      'main',
      'mine\n',
      'new',
    ]);
  },
);

it("never resets a branch with the person's commits, or one of another worktree", async () => {
  const id = await saved();
  const other = desk.clone('other');
  git(other, 'switch', '--quiet', '--create', `task/${id}`);
  const own = commit(other, { 'own.ts': 'own\n' });
  await desk.peer(other, ['checkout', id]);
  expect([branchIn(other), git(other, 'rev-parse', `task/${id}`)]).toEqual([`task/${id}-local-2`, own]);
  const more = commit(other, { 'more.ts': 'more\n' });
  await desk.peer(other, ['checkout', id]);
  expect(git(other, 'rev-parse', 'HEAD')).toBe(more);
  git(other, 'worktree', 'add', '--quiet', '--detach', '../tree', 'main');
  expect((await desk.peer(join(desk.folder, 'tree'), ['checkout', id])).code).toBe(0);
  expect([text(desk.folder, 'tree/new.ts'), git(other, 'rev-parse', 'HEAD')]).toEqual(['new\n', more]);
});

describe('in the clone where the work began', () => {
  /** Hands over a commit and changes of each kind. No agent adds anything. */
  async function handOverFrom(branch: string): Promise<string> {
    git(laptop, 'switch', '--quiet', '--force-create', branch);
    commit(laptop, { 'lexer.ts': 'lexer\n' });
    write(laptop, { 'parser.ts': 'two\n', 'a [new].ts': 'new\n', 'staged.ts': 'staged\n' });
    git(laptop, 'add', 'staged.ts');
    rmSync(join(laptop, 'old.ts'));
    return (await desk.handOver(laptop)).id;
  }

  it('fast-forwards their branch, and the changes that they handed over are not in the way', async () => {
    const id = await handOverFrom('lexer');
    const head = git(laptop, 'rev-parse', 'HEAD');
    write(laptop, { 'later.ts': 'later\n' });
    expect((await desk.peer(laptop, ['checkout', id])).code).toBe(0);
    expect(git(laptop, 'status', '--short', '--branch')).toBe('## lexer\n?? later.ts');
    expect([git(laptop, 'rev-parse', 'HEAD^'), git(laptop, 'stash', 'list')]).toEqual([head, '']);
    expect((await desk.peer(laptop, ['diff', id])).stderr).toContain('no file has changed');
  });

  it('keeps what they have changed since an earlier checkout', async () => {
    const id = await handOverFrom('lexer');
    await desk.peer(laptop, ['checkout', id]);
    commit(laptop, { 'parser.ts': 'three\n' });
    write(laptop, { 'parser.ts': 'two\n' });
    await desk.peer(laptop, ['checkout', id]);
    expect(text(laptop, 'parser.ts')).toBe('two\n');
  });

  it('does not move their branch away from the work of another task', async () => {
    const first = await handOverFrom('lexer');
    write(laptop, { 'second.ts': 'second\n' });
    const second = (await desk.handOver(laptop)).id;
    await desk.peer(laptop, ['checkout', first]);
    const firstWork = git(laptop, 'rev-parse', 'lexer');
    await desk.peer(laptop, ['checkout', second]);
    expect([branchIn(laptop), git(laptop, 'rev-parse', 'lexer')]).toEqual([`task/${second}`, firstWork]);
  });

  it('names the commits that stay behind on their branch, and how to bring them over', async () => {
    const id = await handOverFrom('lexer');
    git(laptop, 'stash', '--quiet', '--include-untracked');
    commit(laptop, { 'later.ts': 'later\n' });
    const { stdout } = await desk.peer(laptop, ['checkout', id]);
    const [, range = ''] =
      /lexer has commits that this branch lacks\. To copy them, run `git cherry-pick (\S+)`/.exec(stdout) ?? [];
    git(laptop, 'cherry-pick', range);
    expect([branchIn(laptop), text(laptop, 'later.ts'), text(laptop, 'parser.ts')]).toEqual([
      `task/${id}`,
      'later\n',
      'two\n',
    ]);
  });

  it('keeps the upstream of a branch that they have pushed', async () => {
    const id = await handOverFrom('lexer');
    git(laptop, 'push', '--quiet', '--set-upstream', 'origin', 'lexer');
    await desk.peer(laptop, ['checkout', id]);
    publish(laptop);
    expect((await desk.peer(laptop, ['checkout', id])).stdout).toContain(
      'to add commits to the published branch, run `git push origin HEAD:peer/x`',
    );
    expect(git(laptop, 'rev-parse', '--abbrev-ref', '@{upstream}')).toBe('origin/lexer');
  });

  it('does not switch to a branch that the mesh pushes to, if the clone is the repository', async () => {
    await desk.peer(laptop, ['submit', '--repo', '.', '--prompt', 'Fix it']);
    git(laptop, 'switch', '--quiet', '--create', 'peer/x');
    const id = publish(laptop);
    git(laptop, 'switch', '--quiet', 'main');
    await desk.peer(laptop, ['checkout', id]);
    expect([branchIn(laptop), text(laptop, 'fix.ts')]).toEqual([`task/${id}`, 'fix\n']);
  });

  it('does not repeat their published work without it', async () => {
    const id = await handOverFrom('lexer');
    publish(laptop);
    expect(await desk.peer(laptop, ['retry', id])).toMatchObject({
      code: 1,
      stderr: `peer: it builds on your own work, so it cannot start afresh: \`peer answer ${id} TEXT\` adds to it`,
    });
  });

  it('hands nothing back while the mesh still works on it', async () => {
    const id = await handOverFrom('lexer');
    await desk.peer(laptop, ['checkout', id]);
    expect((await desk.handOver(laptop)).stderr).toContain(`stop the agent with \`peer checkout ${id} --take\``);
  });

  it('leaves the branch that the work aims at where it is', async () => {
    const id = await handOverFrom('main');
    const head = git(laptop, 'rev-parse', 'HEAD');
    expect((await desk.peer(laptop, ['checkout', id])).code).toBe(0);
    expect([git(laptop, 'status', '--short', '--branch'), git(laptop, 'rev-parse', 'main')]).toEqual([
      `## task/${id}`,
      head,
    ]);
  });

  it('changes nothing if they have touched a file since, and advises only what loses no file', async () => {
    const id = await handOverFrom('lexer');
    write(laptop, { 'parser.ts': 'three\n' });
    const before = git(laptop, 'status', '--porcelain=2', '--branch');
    const { code, stderr } = await desk.peer(laptop, ['checkout', id]);
    expect([code, git(laptop, 'status', '--porcelain=2', '--branch'), text(laptop, 'parser.ts')]).toEqual([
      1,
      before,
      'three\n',
    ]);
    expect(stderr).toMatch(
      new RegExp(
        `overwrite your parser.ts. Commit that work or move it away, and then run .peer checkout ${id}. again.$`,
      ),
    );
    expect(git(laptop, 'branch', '--format=%(refname:short)')).toBe('lexer\nmain');
  });
});

it('does not leave a detached head whose commits are on no branch', async () => {
  const id = await saved();
  const other = desk.clone('other');
  git(other, 'switch', '--quiet', '--detach');
  const mine = commit(other, { 'mine.ts': 'mine\n' });
  expect((await desk.peer(other, ['checkout', id])).stderr).toContain('commits that are on no branch');
  expect(git(other, 'rev-parse', 'HEAD')).toBe(mine);
});

it('runs no hook of the work, and names the files that could start programs', async () => {
  write(laptop, { '.githooks/post-checkout': '#!/bin/sh\ntouch ran\n' });
  chmodSync(join(laptop, '.githooks/post-checkout'), 0o755);
  const id = await saved();
  const other = desk.clone('other', '--config=core.hooksPath=.githooks');
  expect((await desk.peer(other, ['checkout', id])).stderr).toContain('the work changes .githooks');
  expect([existsSync(join(other, '.githooks')), existsSync(join(other, 'ran'))]).toEqual([true, false]);
});

it('runs no filter that the work can have changed, and warns in every folder', async () => {
  const script = `touch ${desk.folder}/ran; cat`;
  const files = { 'tools/tidy.sh': script, '.gitattributes': '*.cfg filter=tidy\n', 'z.cfg': 'z', 'web/.vscode/a': '' };
  // A new `.envrc` leaves a clone only in a commit.
  commit(laptop, { 'api/.envrc': '' });
  const id = await saved(files);
  const filter = ['smudge', 'clean'].map((name) => `--config=filter.tidy.${name}=sh tools/tidy.sh`);
  const other = desk.clone('other', ...filter, '--config=filter.tidy.required=true');
  const { code, stderr } = await desk.peer(other, ['checkout', id]);
  expect(stderr).toContain('the work changes api/.envrc, tools/tidy.sh, web/.vscode, which can start programs');
  expect(stderr).toContain('your git filter did not run on z.cfg');
  // The agent's script is in the work tree now.
  for (const command of ['checkout', 'diff']) await desk.peer(other, [command, id]);
  expect([code, text(other, 'z.cfg'), existsSync(join(desk.folder, 'ran'))]).toEqual([0, 'z', false]);
});

it("`peer diff` runs none of the clone's diff drivers", async () => {
  const id = await saved({ '.gitattributes': '*.ts diff=own\n', 'parser.ts': 'two\n' });
  for (const key of ['diff.own.textconv', 'diff.own.command', 'diff.external', 'core.fsmonitor'])
    git(laptop, 'config', key, `touch ${desk.folder}/ran; cat`);
  git(laptop, 'config', 'core.attributesFile', join(laptop, '.gitattributes'));
  expect((await desk.peer(laptop, ['diff', id])).stdout).toContain('-one\n+two');
  expect(existsSync(join(desk.folder, 'ran'))).toBe(false);
});

it('a checkout of unfinished work replaces the one before', async () => {
  const id = await saved({ 'first.ts': 'first\n' });
  const other = desk.clone('other');
  await desk.peer(other, ['checkout', id]);
  rmSync(join(laptop, 'first.ts'));
  await saved({ 'second.ts': 'second\n' });
  const [first, second] = desk.service.tasks();
  if (first === undefined || second === undefined) throw new Error('nothing was saved');
  desk.service.change({ ...first, state: second.state });
  expect((await desk.peer(other, ['checkout', id])).code).toBe(0);
  expect([branchIn(other), git(other, 'diff', '--name-only', 'main')]).toEqual([`task/${id}`, 'second.ts']);
});

it("`peer diff` does not use a clone's own pager, which may be a script of the work", async () => {
  git(laptop, 'config', 'core.pager', `touch ${desk.folder}/ran`);
  write(desk.folder, { '.gitconfig': `[core]\npager = cat > ${desk.folder}/paged\n` });
  const env = { HOME: desk.folder, PATH: process.env.PATH };
  await showInPager({ ...desk.world.context(), env, cwd: laptop }, 'a diff');
  expect([text(desk.folder, 'paged'), existsSync(join(desk.folder, 'ran'))]).toEqual(['a diff\n', false]);
});

it("starts only those programs of a clone's settings that take no code from its files", async () => {
  write(laptop, { '.gitconfig': '[credential]\nhelper = cache\n[filter "crypt"]\nsmudge = git-crypt smudge\n' });
  const stored = join(desk.folder, 'stored');
  write(desk.folder, { stored: 'https://ann:made-up@forge.test\n' });
  for (const [key, value] of [
    ['include.path', '../.gitconfig'],
    ['credential.helper', `!touch ${desk.folder}/ran; sh tools/login.sh`],
    ['credential.helper', `store --file=${stored}`],
    ['core.sshCommand', 'tools/ssh'],
    ['filter.lfs.process', 'git-lfs filter-process'],
    ['filter.git-crypt.smudge', '"git-crypt" smudge'],
  ] as const)
    git(laptop, 'config', '--add', key, value);
  const { options, skippedFilters } = await inspectPrograms(laptop);
  const login = await runGit(['credential', 'fill'], { ...options, input: 'url=https://forge.test\n' });
  expect(login.stdout).toContain('password=made-up');
  expect((await runGit(['config', 'core.sshCommand'], options)).stdout).toBe('ssh');
  expect([skippedFilters, existsSync(join(desk.folder, 'ran'))]).toEqual([['crypt'], false]);
  git(laptop, 'config', 'core.sshCommand', 'ssh -i ~/.ssh/work');
  const plain = await runGit(['config', 'core.sshCommand'], (await inspectPrograms(laptop)).options);
  expect(plain.stdout).toBe('ssh -i ~/.ssh/work');
});

it('refuses in a clone of another repository and outside of any, before it stops the agent', async () => {
  const id = await saved();
  git(desk.folder, 'init', '--quiet', 'foreign');
  commit(join(desk.folder, 'foreign'), { a: 'a' });
  for (const folder of [join(desk.folder, 'foreign'), desk.folder])
    expect(await desk.peer(folder, ['checkout', id, '--take'])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('go to a clone of'),
    });
  expect(desk.service.commands.map(({ type }) => type)).toEqual(['submit']);
});

it.each(['diff', 'checkout'])('`peer %s` names the PC to switch on', async (command) => {
  const id = await saved();
  desk.service.isOtherPcOn = false;
  expect((await desk.peer(laptop, [command, id])).stderr).toMatch(
    /no PC that is on has the saved work .*: start the peer on beta/,
  );
});

it('`peer diff` takes the next checkpoint if the agent has just replaced the one that this PC knows', async () => {
  const id = await saved();
  const { service } = desk;
  const current = service.tasks()[0] ?? expect.unreachable();
  const checkpoint = current.state.checkpoint ?? expect.unreachable();
  const replaced = { ...checkpoint, blob: blobIdSchema.parse('0'.repeat(64)) };
  service.change({ ...current, state: { ...current.state, checkpoint: replaced } });
  const { checkpoints } = service;
  service.checkpoints = {
    ...checkpoints,
    fetch: async (task, blob, ...rest) => {
      if (blob !== replaced.blob) return checkpoints.fetch(task, blob, ...rest);
      setImmediate(() => service.change(current));
      throw new CheckpointError('nowhere', 'nobody has it');
    },
  };
  expect((await desk.peer(laptop, ['diff', id])).stdout).toContain('+new');
});

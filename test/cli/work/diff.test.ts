// @module-tag slow

import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { assign, cancel } from '../../../src/protocol/state.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { alpha, makeView } from '../../peer/control/fake-service.ts';
import { cleanEnv, type Env } from '../../support/cli.ts';
import { git } from '../../support/git/repository.ts';
import { commit, Desk, write } from './desk.ts';

const program = fileURLToPath(new URL('../../../dist/cli.js', import.meta.url));

let desk: Desk;
let laptop: string;

beforeEach(async () => {
  desk = new Desk();
  await desk.world.serve(desk.service);
  laptop = desk.clone('laptop');
});
afterEach(() => desk[Symbol.asyncDispose]());

/** Runs `peer diff` as a process, because only a real pipe shows the bytes. */
async function pipeDiff(id: string, variables: Env = {}) {
  const env = cleanEnv({ HOME: desk.folder, PEER_HOME: desk.world.home, ...variables });
  const child = spawn(process.execPath, [program, 'diff', id], { cwd: laptop, env });
  const [patch, stderr, [code]] = await Promise.all([buffer(child.stdout), text(child.stderr), once(child, 'close')]);
  return { patch, stderr, code };
}

const treeOf = (clone: string): string => git(clone, 'add', '--all') + git(clone, 'write-tree');

it('piped, the diff is a patch that makes the same files byte for byte, whatever the git settings are', async () => {
  commit(laptop, { 'z.bat': 'one\r\ntwo\r\n', 'moved.ts': 'stays the same\n', 'run.sh': 'true\n' });
  git(laptop, 'push', '--quiet');
  const other = desk.clone('other');
  write(laptop, {
    'a bïld.png': Buffer.concat([Buffer.from([0]), randomBytes(200_000)]),
    'latin1.txt': Buffer.from('Grüße\n', 'latin1'),
    'database.txt': 'postgres://user:password@db/shop\n',
    'parser.ts': 'no newline',
    'empty.txt': '',
    'z.bat': 'one\r\nthree\r\n',
  });
  renameSync(join(laptop, 'moved.ts'), join(laptop, 'renamed.ts'));
  rmSync(join(laptop, 'old.ts'));
  chmodSync(join(laptop, 'run.sh'), 0o755);
  symlinkSync('parser.ts', join(laptop, 'link'));
  const id = await desk.saveAsAgent(laptop);
  write(desk.folder, { '.gitconfig': '[diff]\nnoprefix = true\ncontext = 0\n[color]\nui = always\n' });
  const { patch, code } = await pipeDiff(id);
  expect(code).toBe(0);
  execFileSync('git', ['apply'], { cwd: other, input: patch, env: cleanEnv({}), stdio: 'pipe' });
  expect(treeOf(other)).toBe(treeOf(laptop));
});

it('the id of a stopped task stands for its own work, also after a new start', async () => {
  write(laptop, { 'parser.ts': 'an hour of work\n' });
  const id = await desk.saveAsAgent(laptop);
  const [view = expect.unreachable()] = desk.service.tasks();
  const state = cancel(view.state, 'enough', null, wallMs(1));
  desk.service.change({ ...view, state, stoppedWorkUntil: wallMs(Date.now() + 60_000) });
  const result = { branch: 'main', commit: null, pullRequest: null };
  const afresh = { state: { ...view.state, phase: { name: 'done', result } } } as const;
  desk.service.change(makeView('Afresh', afresh, { ...view.task.body, title: 'Afresh', round: 2 }));
  expect(desk.service.tasks()).toHaveLength(2);
  expect((await desk.peer(laptop, ['diff', id])).stdout).toContain('an hour of work');
  expect((await desk.peer(laptop, ['task', id])).stdout).toContain(`\`peer checkout ${id}\``);
});

it('says that a task was stopped before it had saved anything', async () => {
  const view = makeView('Early');
  const working = assign(view.state, desk.service.self, wallMs(1));
  desk.service.change({ ...view, state: cancel(working, 'enough', null, wallMs(2)) });
  expect((await desk.peer(laptop, ['diff', view.task.id])).stderr).toMatch(
    /its PC has not saved the files since the cancel.*`peer logs \w+` shows why, and which folder/,
  );
});

it('points to the log if the work of a cancelled task is from before the cancel', async () => {
  write(laptop, { 'parser.ts': 'an hour of work\n' });
  const id = await desk.saveAsAgent(laptop);
  const [view = expect.unreachable()] = desk.service.tasks();
  const diffAfterCancelAt = async (at: number): Promise<string> => {
    desk.service.change({ ...view, state: cancel(assign(view.state, alpha, wallMs(0)), 'enough', null, wallMs(at)) });
    const { stdout, stderr } = await desk.peer(laptop, ['diff', id]);
    return stdout + stderr;
  };
  expect(await diffAfterCancelAt(Date.now() + 60_000)).toMatch(/before the cancel.*`peer logs /);
  expect(await diffAfterCancelAt(0)).not.toContain('peer logs');
});

it("prints no patch that contains one of the shell's secrets, and says why", async () => {
  const secret = randomBytes(16).toString('hex');
  write(laptop, { 'parser.ts': `${secret}\n` });
  const id = await desk.saveAsAgent(laptop);
  const { patch, stderr, code } = await pipeDiff(id, { DEPLOY_TOKEN: secret });
  expect([code, patch.length]).toEqual([1, 0]);
  expect(stderr).toContain(`contains the secret DEPLOY_TOKEN: \`peer checkout ${id}\``);
});

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { swapRef } from '../../../src/forge/git/branches.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';
import { body } from '../../protocol/samples.ts';
import { git } from '../../support/git/repository.ts';
import { claimWithOpenTask, holder, name, openTask, startServer, summary, task } from './support.ts';

test('one of two PCs gets the claim, and only their mesh can read it', async () => {
  const { bare, connect, stored } = await startServer();
  const [laptop, desktop] = [connect(), connect()];
  const race = await Promise.all([laptop.write(null), desktop.write(null)]);
  expect(race.map(({ type }) => type).sort()).toEqual(['conflict', 'written']);
  const [commit] = stored();
  expect(await desktop.read()).toMatchObject([
    { name, commit, content: { claim: { holder, ends: [{ task, summary }] } } },
  ]);
  expect(await desktop.read([commit])).toEqual([{ name, commit }]);
  expect(git(bare, 'rev-list', '--count', commit)).toBe('1');
  expect(atob(git(bare, 'log', '--format=%b', commit))).not.toContain(body.title);
  expect(await connect({ meshSecret: 'theirs' }).read()).toEqual([]);
  expect(await connect({ meshKey: () => randomBytes(32) }).read()).toMatchObject([{ content: { claim: 'damaged' } }]);
  expect(await connect({ verify: () => false }).read()).toMatchObject([
    { content: { claim: { ends: [], hasUnreadableEnds: true } } },
  ]);
  expect(await laptop.write(commit, null)).toEqual({ type: 'written', commit: null });
  expect(await desktop.read([commit])).toEqual([]);
});

test('a damaged or too large claim is reported, and can be replaced', async () => {
  const { bare, connect, stored } = await startServer();
  const pc = connect();
  await pc.write(null);
  const commitArgs = ['-c', 'user.name=a', '-c', 'user.email=a@b.test', 'commit-tree', 'HEAD^{tree}'];
  const cases = [
    [commitArgs, 'hello', 'damaged'],
    [commitArgs, 'x'.repeat(2 * Limits.claim), 'too-large'],
    [['hash-object', '-w', '--stdin'], 'a blob', 'damaged'],
  ] as const;
  for (const [args, input, defect] of cases) {
    git(bare, 'update-ref', stored()[1], execFileSync('git', args, { cwd: bare, input, encoding: 'utf8' }).trim());
    expect(await pc.read()).toMatchObject([{ content: { claim: defect } }]);
    expect(await pc.write(stored()[0])).toMatchObject({ type: 'written' });
  }
});

test("a refusal has the server's reason, and a missing repository is no refusal", async () => {
  const { bare, connect } = await startServer();
  git(bare, 'config', 'receive.hideRefs', 'refs/issue-mesh');
  expect(await connect().write(null)).toEqual({ type: 'refused', reason: expect.stringContaining('hidden ref') });
  expect(await connect({}, { type: 'github', owner: 'acme', name: 'gone' }).write(null)).toEqual({
    type: 'unreachable',
  });
});

test('a plain git server with SHA-256 stores claims', async () => {
  const { folder, connect } = await startServer();
  const url = join(folder, 'sha256');
  git(folder, 'init', '--quiet', '--object-format=sha256', url);
  git(url, 'commit', '--quiet', '--allow-empty', '--message', 'First');
  expect(await connect({}, { type: 'git', url }).write(null)).toMatchObject({ type: 'written' });
  expect(await connect({}, { type: 'git', url }).read()).toMatchObject([{ content: { claim: { holder } } }]);
});

test('a read without news does not grow with the refs of pull requests', async () => {
  const { bare, connect, github, stored } = await startServer();
  const input = Array.from({ length: 900 }, (_, number) => `create refs/pull/${number}/head HEAD\n`).join('');
  execFileSync('git', ['update-ref', '--stdin'], { cwd: bare, input });
  const pc = connect();
  await pc.write(null);
  await pc.read();
  const sockets: Socket[] = [];
  const onRequest = (message: unknown): void => {
    const { headers, socket } = (message as { request: IncomingMessage }).request;
    if ([github.serverUrl, github.apiUrl].some((one) => new URL(one).host === headers.host)) sockets.push(socket);
  };
  subscribe('http.server.request.start', onRequest);
  await pc.read([stored()[0]]).finally(() => unsubscribe('http.server.request.start', onRequest));
  expect([...new Set(sockets)].reduce((sum, { bytesWritten }) => sum + bytesWritten, 0)).toBeLessThan(2_000);
  expect(sockets).toHaveLength(2);
});

test("a claim and a branch are pushed although the server does not support the user's push options", async () => {
  const { folder, bare, connect } = await startServer();
  writeFileSync(join(folder, 'gitconfig'), '[push]\npushOption = ci.skip\n');
  vi.stubEnv('GIT_CONFIG_GLOBAL', join(folder, 'gitconfig'));
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await connect({}, { type: 'git', url: bare }).write(null)).toMatchObject({ type: 'written' });
  const swap = {
    gitDir: bare,
    commit: git(bare, 'rev-parse', 'HEAD') as CommitId,
    ref: 'refs/heads/b',
    expectedTip: null,
  };
  expect(await swapRef({ url: bare, authorization: null }, swap)).toEqual({ type: 'pushed' });
});

test('a claim carries open tasks, and an invalid one leaves the rest readable', async () => {
  const { connect, stored } = await startServer();
  const client = connect();
  await client.write(null, { ...claimWithOpenTask, open: [openTask, { ...openTask, summary }] });
  expect(await client.read()).toMatchObject([{ content: { claim: { open: [{ task, notes: openTask.notes }] } } }]);
  expect(await connect({ verify: () => false }).read()).toMatchObject([{ content: { claim: { open: [] } } }]);
  const open = Array.from({ length: Limits.openTasksPerClaim + 1 }, () => openTask);
  await client.write(stored()[0], { ...claimWithOpenTask, open });
  expect((await client.read())[0]?.content?.claim).toEqual({ holder, ends: [{ task, summary }] });
});

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { outcomesOf } from '../../support/mesh.ts';
import { conversation, says, turn, uses } from '../../support/messages-api/script.ts';
import { MessagesApi } from '../../support/messages-api/server.ts';
import { generalists, Scene } from '../support.ts';

// One program is both agents: the prompt says what it is to do. The first review never ends.
const agent = `p=$(cat); case "$p" in
  '# Review a change'*)
    while grep -q '"attempt": 1,' "$PEER_TASK_FILE"; do echo reading; sleep 0.2; done
    echo 'REMARK: greeting.txt: no full stop' ;;
  *'no full stop'*) echo 'hello.' > greeting.txt ;;
  *) echo hello > greeting.txt ;;
esac`;

it('a change is reviewed before its pull request opens, also if the PC is killed during the review', async () => {
  await using scene = await Scene.start(generalists.slice(0, 2), agent);
  for (const peer of scene.mesh.peers) {
    writeFileSync(join(peer.home, 'config.json'), JSON.stringify({ review: 'command' }));
    await peer.end('SIGTERM');
  }
  await scene.mesh.makeWhole();
  const id = await scene.submit('alpha');
  const isRead = (text = ''): boolean => text.startsWith('command reviews the change: reading');
  const seen = await scene.task('alpha', id, 'the review', ({ progress }) => isRead(progress?.text));
  const worker = scene.peer(seen.worker ?? '');
  expect((await worker.cli(['task', id])).stdout).toContain('command reviews the change: reading');
  await worker.end('SIGKILL');
  const other = scene.mesh.peers.find((peer) => peer !== worker)?.name ?? '';
  const done = await scene.done(other, id);
  expect(done.attempts[0]?.outcome).toBe('lapsed');
  expect(done.result?.secondLook).toEqual({ by: 'command', remarks: 1 });
  expect(scene.fileAt(done.result?.commit ?? '', 'greeting.txt')).toBe('hello.\n');
  expect(scene.github.pulls().map(({ body }) => body)).toEqual([
    expect.stringContaining(
      'Reviewed by command: 1 remark, which the agent has answered:\n\n```text\n- greeting.txt: no',
    ),
  ]);
  expect((await scene.peer(other).cli(['task', id])).stdout).toContain('reviewed by command (1 remark)');
  expect((await scene.peer(other).cli(['status'])).stdout).toContain('reviewed by command');
});

it('a PC without the agent lets a free one review its change', async () => {
  await using api = await new MessagesApi(
    conversation([
      turn([uses('bash', { command: 'git show' })], { usage: { input: 100_000 } }),
      turn([says('REMARK: greeting.txt: no full stop')]),
    ]),
  ).start();
  const worker = { name: 'alpha', args: ['--specialties', 'backend', '--executor', 'command', '--command', agent] };
  const env = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-ant-beta' };
  await using scene = await Scene.start([worker, { name: 'beta', args: ['--executor', 'anthropic'], env }], []);
  const alpha = scene.peer('alpha');
  writeFileSync(join(alpha.home, 'config.json'), JSON.stringify({ review: 'anthropic' }));
  await alpha.end('SIGTERM');
  await scene.mesh.makeWhole();
  const done = await scene.done('alpha', await scene.submit('alpha'));
  expect([done.worker, outcomesOf(done)]).toEqual([alpha.id, ['done']]);
  expect(done.result?.secondLook).toEqual({ by: 'anthropic', remarks: 1 });
  expect(scene.fileAt(done.result?.commit ?? '', 'greeting.txt')).toBe('hello.\n');
  expect(JSON.stringify(api.calls.at(-1)?.messages)).toContain('+hello');
  expect(done.costUsd).toBeGreaterThan(0);
  const costUsd = expect.closeTo(done.costUsd ?? 0, 5);
  expect(done.attempts[0]?.review).toEqual({ agent: 'anthropic', peer: scene.peer('beta').id, costUsd });
  const spent = await Promise.all(['alpha', 'beta'].map(async (name) => (await scene.status(name)).spend.hereUsd));
  expect(spent).toEqual([0, costUsd]);
});

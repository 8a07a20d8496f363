import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Mesh, type PeerProcess } from '../support/mesh.ts';
import { conversation, says, turn, uses } from '../support/messages-api/script.ts';
import { MessagesApi } from '../support/messages-api/server.ts';
import { releasedProgram, whyNotReleased } from '../support/other-programs.ts';
import { packAs } from '../support/packages.ts';
import { makeBareRepository } from '../support/repository.ts';

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? 'the latest release updates itself to this version, and members, costs and dismissals remain',
  async () => {
    const usage = { input: 100_000 };
    await using api = await new MessagesApi(
      conversation([turn([uses('bash', { command: 'echo 2 > a' })], { usage }), turn([says('Done.')])]),
    ).start();
    await using mesh = Mesh.empty();
    const env = { PEER_MESH_KEY: undefined, ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-ant-released' };
    const args = ['--listen', '/ip4/127.0.0.1/tcp/0', '--no-mdns', '--executor', 'anthropic'];
    const add = (name: string) => mesh.add({ name, args, env, program: releasedProgram('latest') });
    const [alpha, beta] = [add('alpha'), add('beta')];
    await alpha.json(['init', '--name', 'home']);
    await alpha.start();

    const bare = makeBareRepository(join(mesh.folder, 'r.git'), { a: '1\n' });
    const submit = async (prompt: string) =>
      (await alpha.json<{ id: string }>(['submit', '--prompt', prompt, '--repo', bare])).id;
    await alpha.done(await submit('Write 2'));
    api.script = conversation([turn([says('It is right already.')], { usage })]);
    const needless = await submit('Write 1');
    await alpha.taskWhere(needless, 'it has failed', ({ state }) => state === 'failed');
    await alpha.json(['dismiss', needless]);

    await beta.json(['join', (await alpha.json<{ code: string }>(['invite'])).code]);
    await mesh.makeWhole();
    await alpha.json(['remove', 'beta']);
    await beta.ended();

    const before = await remembered(alpha, needless);
    expect(before).toMatchObject({ members: { alpha: 'here', beta: 'removed' }, isDismissed: true });
    expect(before.costs[0]?.costUsd).toBeGreaterThan(0);

    await alpha.json(['update', await packAs(mesh.folder, '9.0.0')]);
    expect(await remembered(alpha, needless)).toEqual(before);
    await alpha.end('SIGTERM');
    await alpha.start();
    expect((await alpha.status()).peers).toMatchObject([{ name: 'alpha', version: '9.0.0' }]);
    expect(await remembered(alpha, needless)).toEqual(before);
  },
);

async function remembered(peer: PeerProcess, dismissed: string) {
  const { members } = await peer.json<{ members: { name: string; state: string }[] }>(['members']);
  const { costs } = await peer.json<{ costs: { costUsd: number }[] }>(['cost']);
  return {
    members: Object.fromEntries(members.map(({ name, state }) => [name, state])),
    costs,
    isDismissed: (await peer.task(dismissed)).dismissed,
  };
}

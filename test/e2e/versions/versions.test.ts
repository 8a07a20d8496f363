import { beforeAll, expect, it } from 'vitest';
import type { PeerProcess, StatusJson, TaskJson } from '../../support/mesh.ts';
import { freePort } from '../../support/network/free-port.ts';
import { laterProgram, nextProgram } from '../../support/programs/other-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { letGo, untilLetGo } from '../held-agents.ts';
import { Scene, slug } from '../support.ts';
import { labeled, Webhooks } from '../webhooks.ts';

const agent = 'sed -i s/helo/hello/ greeting.txt';
let program = '';

beforeAll(() => {
  program = nextProgram();
});

it('while only one PC is updated, both stay quiet and a labelled issue gets one agent', async () => {
  const webhooks = await Webhooks.create();
  const [alphaHook, betaHook] = webhooks.starts();
  const port = await freePort();
  const starts = [
    { ...alphaHook, name: 'alpha', args: [...(alphaHook?.args ?? []), '--listen', `/ip4/127.0.0.1/tcp/${port}`] },
    // Started with an address, a peer once redialled without a pause after each refusal.
    { ...betaHook, name: 'beta', args: [...(betaHook?.args ?? []), '--peer', `127.0.0.1:${port}`] },
  ];
  await using scene = await Scene.start(starts, agent);
  const [alpha, beta] = [scene.peer('alpha'), scene.peer('beta')];
  scene.github.addIssue({ number: 10, title: 'Issue 10' });
  await watch(scene);
  await beta.update(program);
  await pollerOn(beta, 'beta');
  await pollerOn(alpha, 'beta');
  await waitFor('beta knows why alpha is not there', () => eventsOf(beta, 'peer-refused').length > 0);

  scene.github.label(10, 'peer', 'acme');
  for (const name of ['alpha', 'beta']) await webhooks.send(name, labeled(10, 'acme'));
  await isDone(beta);
  expect(scene.pullsFor(10)).toBe(1);
  expect((await alpha.status()).tasks).toEqual([]);

  const { refused } = (await alpha.status()) as StatusJson & { readonly refused: readonly { reason: string }[] };
  expect(refused.map(({ reason }) => reason)).toEqual([
    expect.stringMatching(/^beta \(version .*\) speaks protocol 2, this PC protocol 1: update issue-mesh on this PC$/),
  ]);
  for (const peer of [alpha, beta]) expect(eventsOf(peer, 'peer-refused')).toHaveLength(1);

  await alpha.update(program);
  await isDone(alpha);
});

it('a task that ends on an updated PC in a way that its leader does not know is not done again', async () => {
  const starts = [
    { name: 'alpha', args: ['--capacity', '0'] },
    { name: 'beta', program: laterProgram() },
  ];
  await using scene = await Scene.start(starts, untilLetGo('echo fixed'));
  const [alpha, beta] = [scene.peer('alpha'), scene.peer('beta')];
  const id = await scene.submit('alpha', 7);
  await alpha.taskWhere(id, 'alpha leads, and beta works', ({ leader, attempts }) => {
    return leader === alpha.id && attempts.length === 1;
  });
  for (const peer of [alpha, beta]) {
    const { state, reason, attempts } = await peer.taskWhere(id, 'it has ended', (task) => {
      letGo(scene.mesh);
      return hasEnded(task);
    });
    expect({ state, reason, attempts: attempts.length }).toEqual({
      state: 'failed',
      reason: expect.stringMatching(/^newer: /),
      attempts: 1,
    });
  }
});

const hasEnded = ({ state }: Pick<TaskJson, 'state'>): boolean => state === 'done' || state === 'failed';

async function watch(scene: Scene): Promise<void> {
  expect(await scene.peer('alpha').cli(['watch', '--repo', slug])).toMatchObject({ code: 0 });
  for (const peer of scene.mesh.peers)
    await waitFor(`${peer.name} knows the watch`, async () => (await peer.status()).watches.length === 1);
}

const pollerOn = (peer: PeerProcess, name: string): Promise<unknown> =>
  waitFor(
    `${peer.name} knows that ${name} polls`,
    async () => (await peer.status()).watches[0]?.poller?.name === name,
    () => peer.log,
  );

/** On a slow machine, a PC may add a duplicate before it meets the others. The mesh then cancels that. */
const isDone = (peer: PeerProcess): Promise<unknown> =>
  waitFor(
    `${peer.name} knows that the only task is done`,
    async () => {
      const states = (await peer.status()).tasks.map(({ state }) => state);
      return `${states.filter((state) => state !== 'cancelled')}` === 'done';
    },
    () => peer.log,
  );

const eventsOf = (peer: PeerProcess, wanted: string): readonly unknown[] =>
  peer.events().filter(({ event }) => event === wanted);

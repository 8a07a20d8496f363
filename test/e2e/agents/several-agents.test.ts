import { expect, it } from 'vitest';
import { outcomesOf } from '../../support/mesh.ts';
import { conversation, says, turn, usageLimit, uses } from '../../support/messages-api/script.ts';
import { MessagesApi } from '../../support/messages-api/server.ts';
import { waitFor } from '../../support/wait.ts';
import { generalists, Scene } from '../support.ts';

const agents = (status: Awaited<ReturnType<Scene['status']>>) =>
  status.peers.map(({ executor, agents: all }) => [executor, all.map(({ until }) => until !== null)]);

it('if the first agent reaches its limit on all PCs, the second one finishes its work from the saved files', async () => {
  let resetsAtS: number | null = null;
  const half = conversation([turn([uses('bash', { command: 'echo half > half.txt' })]), turn([says('Done.')])]);
  await using api = await new MessagesApi((call) => {
    if (call.turnsSoFar === 1) resetsAtS ??= Math.ceil(Date.now() / 1_000) + 3_600;
    return resetsAtS === null ? half(call) : usageLimit(resetsAtS);
  }).start();
  const env = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-ant-one-for-all' };
  const starts = generalists.slice(0, 3).map((one) => ({ ...one, env }));
  const flags = [
    '--executor',
    'anthropic,command',
    '--command',
    '[ -f half.txt ] || echo new > half.txt; echo rest > rest.txt',
  ];
  await using scene = await Scene.start(starts, flags);
  expect(agents(await scene.status('alpha'))).toEqual(starts.map(() => ['anthropic', [false, false]]));

  const done = await scene.done('alpha', await scene.submit('alpha'));
  expect(outcomesOf(done)).toEqual(['quota', 'done']);
  const commit = done.result?.commit ?? '';
  expect([scene.fileAt(commit, 'half.txt'), scene.fileAt(commit, 'rest.txt')]).toEqual(['half\n', 'rest\n']);
  expect(scene.pullsFor(7)).toBe(1);

  // The limit belongs to the account that all PCs share.
  const isKnown = async (): Promise<boolean> =>
    agents(await scene.status('alpha')).every(([executor]) => executor === 'command');
  await waitFor('every PC knows the limit', isKnown);
  const next = await scene.done('beta', await scene.submit('beta', 8));
  expect(next.attempts.at(-1)?.outcome).toBe('done');
  const { stdout } = await scene.peer('alpha').cli(['status']);
  expect(stdout).toMatch(/agents of beta: anthropic is paused until .*, command takes new work/);
});

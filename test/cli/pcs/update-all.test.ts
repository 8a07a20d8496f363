import { expect, it } from 'vitest';
import { followRollout, formatRolloutResult } from '../../../src/cli/update/update-all.ts';
import type { RolloutJson } from '../../../src/peer/control/schemas/mesh.ts';

type State = RolloutJson['pcs'][number]['state'];
const rollout = (desk: State, office: State): RolloutJson => ({
  pcs: [
    { peer: 'a', name: 'desk', state: desk },
    { peer: 'b', name: 'office', state: office },
  ],
  off: ['laptop'],
});

it.each([
  ['a PC never gets further', rollout('updated', 'updating')],
  ['the peer here never answers again', null],
])('`peer update --all` ends if %s', async (_, answer) => {
  const first = rollout('updating', 'waiting');
  const timing = { intervalMs: 1, stallTimeoutMs: 20, reconnectTimeoutMs: 1 };
  expect(
    await followRollout(
      first,
      async () => answer,
      () => {},
      timing,
    ),
  ).toEqual(answer ?? first);
});

it('`peer update --all` names each PC with its state', () => {
  expect(formatRolloutResult(rollout('updated', null), { version: '9.0.0', hash: '' }).split('\n')).toEqual([
    '1 PC updated to version 9.0.0',
    '  desk: updated',
    '  office: does not accept remote updates; run `peer update` on that PC',
    '  laptop: offline; it updates when it comes back',
  ]);
});

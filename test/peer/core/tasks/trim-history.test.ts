import { expect, it } from 'vitest';
import { trimHistory } from '../../../../src/peer/core/tasks/trim-history.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { peerIdOf } from '../../../sim/world.ts';

const names = ['discarded', 'assigned', 'checkpoint', 'lapsed', 'checkpoint', 'done'];
const events = names.map((event, at) => ({ at: wallMs(at), by: peerIdOf('laptop'), event, detail: '' }));

it.each([
  [6, names],
  [5, ['discarded', 'assigned', 'lapsed', 'checkpoint', 'done']],
  [2, ['discarded', 'done']],
])('a history of %i events loses its checkpoints first, and its discarded costs last', (maxCount, kept) => {
  expect(trimHistory(events, maxCount).map(({ event }) => event)).toEqual(kept);
});

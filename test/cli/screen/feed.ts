import { createHash } from 'node:crypto';
import type { ControlEvent } from '../../../src/peer/control/client.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import { type StatusJson, statusJsonSchema } from '../../../src/peer/control/schemas/peer.ts';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import { withStatus } from '../../../src/view/task/status.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { FakeService, makeView } from '../../peer/control/fake-service.ts';

/** A large mesh as the API tells of it, the same in every run. */

const idOf = (text: string): string => createHash('sha256').update(text).digest('hex');
/** Base58 has no 0. */
const peerIdOf = (index: number): string => `12D3KooW${idOf(`peer ${index}`).replaceAll('0', 'x').slice(0, 44)}`;
const at = (second: number): string => new Date(Date.UTC(2026, 2, 4) + second * 1_000).toISOString();

const sample = taskJson(makeView('a task'));
const [samplePeer] = statusJson(new FakeService()).peers;

/** Each task works through its states again and again, at a pace of its own. */
export function taskAt(index: number, second: number, peers: number): TaskJson {
  const state = (['open', 'assigned', 'assigned', 'publishing', 'done'] as const)[(index + second) % 5] ?? 'open';
  const worker = state === 'open' ? null : (peerIdOf((index * 7 + second) % peers) as TaskJson['worker']);
  return withStatus({
    ...sample,
    id: idOf(`task ${index}`) as TaskJson['id'],
    key: `github:acme/widgets#${index}`,
    title: `Issue ${index}: the widget number ${index} does not turn`,
    createdAt: at(index % 600),
    state,
    worker,
    attempt: worker === null ? 0 : 1,
    progress: worker === null ? null : { at: at(second), text: `step ${second}`, costUsd: null },
  });
}

export function largeStatus(peers: number, tasks: number): StatusJson {
  const status = statusJson(new FakeService());
  return statusJsonSchema.parse({
    ...status,
    peers: Array.from({ length: peers }, (_, index) => ({
      ...samplePeer,
      peer: peerIdOf(index),
      name: `pc-${index}`,
      self: index === 0,
    })),
    tasks: Array.from({ length: tasks }, (_, index) => taskAt(index, 0, peers)),
  });
}

export const changeAt = (index: number, peers: number, tasks: number): TaskJson =>
  taskAt((index * 17) % tasks, Math.floor(index / tasks) + 1, peers);

/** Changes of one task after the other. A pause after each 100 lets the screen work, as a socket does. */
export async function* changes(count: number, peers: number, tasks: number): AsyncGenerator<ControlEvent> {
  yield { event: 'other', name: 'hello', data: {} };
  for (let index = 0; index < count; index += 1) {
    yield { event: 'task', data: changeAt(index, peers, tasks) };
    if (index % 100 === 0) await new Promise(setImmediate);
  }
}

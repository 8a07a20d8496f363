import { expect, it } from 'vitest';
import type { PeerService } from '../../src/peer/service.ts';
import type { TaskId } from '../../src/protocol/values/ids.ts';
import { promptKey } from '../../src/protocol/values/task-key.ts';
import { type Line, LocalMesh } from '../support/local-mesh.ts';
import { waitFor } from '../support/wait.ts';
import { draft } from './control/fake-service.ts';

/** Submits a task and waits until the other peers know that it has ended. */
async function failed(by: PeerService, key: string, onlookers: readonly PeerService[]): Promise<TaskId> {
  const reply = await by.sendCommand({ type: 'submit', draft: { ...draft, key: promptKey(key) }, again: false });
  if (reply.type !== 'submitted') throw new Error(`not submitted: ${JSON.stringify(reply)}`);
  for (const one of onlookers) await isKnown(one, reply.task);
  return reply.task;
}

const isKnown = (service: PeerService, task: TaskId) =>
  waitFor('its end is known', () => service.view().task(task)?.state.phase.name === 'failed');

const isAboutLeader = (story: unknown): boolean => JSON.stringify(story).includes('"leader"');

const stories = (lines: readonly Line[], about: TaskId): ReadonlySet<string> =>
  new Set(
    lines
      // Who leads is always at level debug.
      .filter(({ event, task, story }) => event === 'story' && task === about && !isAboutLeader(story))
      .map(({ level }) => level),
  );

it('a peer logs events from before its start at level debug, whether it joins or comes back', async () => {
  await using mesh = new LocalMesh();
  const pc = await mesh.pc('beta');
  const alpha = await mesh.start(await mesh.pc('alpha'));
  const old = await failed(alpha.service, 'old', [alpha.service]);
  expect(stories(alpha.lines, old)).toEqual(new Set(['info']));

  const beta = await mesh.start(pc);
  await isKnown(beta.service, old);
  const seen = await failed(alpha.service, 'seen', [alpha.service, beta.service]);
  expect([stories(beta.lines, old), stories(beta.lines, seen)]).toEqual([new Set(['debug']), new Set(['info'])]);

  await mesh.stop(beta);
  const missed = await failed(alpha.service, 'missed', [alpha.service]);
  const again = await mesh.start(pc);
  await isKnown(again.service, missed);
  const fresh = await failed(alpha.service, 'fresh', [alpha.service, again.service]);
  expect([old, seen, missed].filter((task) => stories(again.lines, task).has('info'))).toEqual([]);
  expect(stories(again.lines, fresh)).toEqual(new Set(['info']));
});

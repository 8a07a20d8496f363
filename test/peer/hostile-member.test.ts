// @module-tag slow

import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { statusJsonSchema } from '../../src/peer/control/schemas/peer.ts';
import { statusJson } from '../../src/peer/control/status-json.ts';
import { FairQueue } from '../../src/peer/fair-queue.ts';
import type { Identity } from '../../src/peer/home/identity.ts';
import type { PeerService } from '../../src/peer/service.ts';
import { encodeHello } from '../../src/protocol/codec.ts';
import { initialState } from '../../src/protocol/state.ts';
import type { Draft } from '../../src/protocol/task/draft.ts';
import { encodeCbor } from '../../src/protocol/values/cbor.ts';
import type { GenerationId, PeerId, TaskId } from '../../src/protocol/values/ids.ts';
import { promptKey } from '../../src/protocol/values/task-key.ts';
import { body, hello, messages as samples } from '../protocol/samples.ts';
import { LocalMesh, type LocalPeer } from '../support/local-mesh.ts';
import type { MemoryNetwork } from '../support/network/memory-network.ts';
import { waitFor } from '../support/wait.ts';
import { draft } from './control/fake-service.ts';

const huge = Number.MAX_SAFE_INTEGER;

interface Target {
  readonly task: TaskId;
  readonly self: Identity;
  readonly to: PeerId;
}

/** A record signed by its submitter, whatever it contains. */
function signed(self: Identity, changes: object): object {
  const bytes = encodeCbor({ ...body, submitter: self.peer, electorate: [self.peer], ...changes });
  return { bytes, signature: self.sign(bytes) };
}

/** The message to send, by what is wrong with it. */
const messages: Readonly<Record<string, (target: Target) => object>> = {
  'the highest possible ballot': ({ task, self }) => ({
    type: 'prepare',
    task,
    generation: 'origin',
    ballot: { number: huge, peer: self.peer, incarnation: 1 },
  }),
  'the highest possible generation': ({ task, to }) => ({
    type: 'install',
    task,
    state: {
      ...initialState,
      generation: { number: huge, id: 'f'.repeat(16) as GenerationId, electorate: [to], forced: true },
    },
  }),
  'a draft with 300 KB of unknown fields': () => ({
    type: 'submit',
    request: 'r',
    draft: { ...draft, key: promptKey('large'), later: 'x'.repeat(300_000) },
    again: false,
  }),
  'a record with an impossible date': ({ self }) => ({
    type: 'task',
    record: signed(self, { createdAt: huge }),
  }),
};

/** A member of the mesh that sends what the test wants. */
async function member(mesh: LocalMesh): Promise<{ readonly self: Identity; readonly network: MemoryNetwork }> {
  const { identity: self } = await mesh.pc('mallory');
  const network = mesh.hub.network(self.peer);
  await network.start({
    hello: () => encodeHello({ ...hello, advert: { ...hello.advert, peer: self.peer, addresses: [] } }),
    acceptHello: () => null,
    onUp: () => {},
    onSilence: () => {},
    onDown: () => {},
    onFrame: () => undefined,
    onPut: () => Promise.reject(new Error('not wanted here')),
    onGet: async () => null,
    mayGossip: () => true,
    onGossip: () => {},
  });
  return { self, network };
}

/** No peer can do it, so it waits without a leader. */
const impossible = { specialties: ['juggling'], explicit: true, reason: 'asked for' };

async function submit({ service }: LocalPeer, changes: Partial<Draft>): Promise<TaskId> {
  const reply = await service.sendCommand({ type: 'submit', draft: { ...draft, ...changes }, again: false });
  if (reply.type !== 'submitted') throw new Error(`not submitted: ${JSON.stringify(reply)}`);
  return reply.task;
}

const phase = (service: PeerService, task: TaskId, name: string) =>
  waitFor(`${name} at ${service.name}`, () => service.view().task(task)?.state.phase.name === name);

describe('a single message from a member', () => {
  it.each(Object.keys(messages))('with %s does not crash any peer, now or at its next start', async (what) => {
    await using mesh = new LocalMesh();
    const pcs = await Promise.all(['alpha', 'beta', 'gamma'].map((name) => mesh.pc(name)));
    const peers = await Promise.all(pcs.map((pc) => mesh.start(pc, { stallThresholdMs: 300 })));
    const [alpha] = peers as [LocalPeer];
    const { self, network } = await member(mesh);
    await waitFor('all are linked', () => peers.every(({ service }) => service.view().peers().length === 4));
    const waiting = await submit(alpha, { key: promptKey('waiting'), requires: impossible });
    await waitFor('it waits', () => peers.every(({ service }) => service.view().task(waiting)?.stalled));

    for (const { service } of peers) {
      const message = messages[what]?.({ task: waiting, self, to: service.self });
      network.send(service.self, encodeCbor([message]));
    }
    // All agents fail every task, so that is how this one ends.
    const later = await mesh.alive(submit(alpha, { key: promptKey('later') }));
    for (const { service } of peers) await mesh.alive(phase(service, later, 'failed'));
    const cancel = alpha.service.sendCommand({ type: 'cancel', task: waiting, reason: 'no longer wanted' });
    expect(await mesh.alive(cancel)).toEqual({ type: 'cancelled' });

    await Promise.all(peers.map((peer) => mesh.stop(peer)));
    for (const pc of pcs) {
      const { service } = await mesh.start(pc);
      await mesh.alive(phase(service, later, 'failed'));
      expect(statusJsonSchema.safeParse(statusJson(service)).error).toBeUndefined();
    }
  });
});

describe('a member whose program has gone wrong', () => {
  afterEach(() => vi.restoreAllMocks());

  it('and that repeats and forges messages slows the others by less than half, and is named once', async () => {
    const batches = vi.spyOn(FairQueue.prototype, 'take');
    await using mesh = new LocalMesh();
    // The others stay below 1,000, and it is above from its first frame on.
    const allowance = { unitsPerSecond: 10, burstUnits: 20_000, lowPriorityThreshold: 1_000 };
    const pcs = await Promise.all(['alpha', 'beta', 'gamma'].map((name) => mesh.pc(name)));
    const peers = await Promise.all(pcs.map((pc) => mesh.start(pc, {}, allowance)));
    const [alpha] = peers as [LocalPeer];
    const { self, network } = await member(mesh);
    await waitFor('all are linked', () => peers.every(({ service }) => service.view().peers().length === 4));

    const forged = { ...signed(self, {}), signature: new Uint8Array(64) };
    const wrong = [samples.preflight, samples['sync-entries'], { type: 'task', record: forged }, { type: 'nonsense' }];
    const frame = encodeCbor(Array.from({ length: 1_200 }, (_, index) => wrong[index % wrong.length]));
    let isOver = false;
    const flood = async (): Promise<void> => {
      while (!isOver) {
        for (const { service } of peers) network.send(service.self, frame);
        network.broadcast('tasks', frame);
        await delay(20);
      }
    };
    const flooding = flood();
    for (let number = 1; number <= 5; number += 1) {
      const task = await mesh.alive(submit(alpha, { key: promptKey(`${number}`) }));
      for (const { service } of peers) await mesh.alive(phase(service, task, 'failed'));
    }
    const named = { type: 'sends-too-much', name: hello.advert.name };
    for (const { service } of peers)
      await waitFor('it is named', () => service.problems().some(({ type }) => type === named.type));
    isOver = true;
    await flooding;

    for (const { service } of peers) expect(service.problems()).toContainEqual(named);
    for (const { lines } of peers) {
      const warnings = lines.filter(({ level }) => level === 'warn').map(({ event }) => event);
      expect(warnings).toEqual([...new Set(warnings)]);
    }
    /** For each batch that it had to share: its turns, and those of the others. */
    const shared = batches.mock.results.flatMap(({ value }) => {
      const batch = value as ReturnType<typeof FairQueue.prototype.take>;
      const own = batch.filter(([from]) => from === self.peer).length;
      return own === 0 || own === batch.length ? [] : [{ own, others: batch.length - own }];
    });
    expect(shared.length).toBeGreaterThan(10);
    expect(shared.filter(({ own, others }) => own > others)).toEqual([]);
  });

  it('cannot leave files for a task that it does not work on', async () => {
    await using mesh = new LocalMesh();
    const alpha = await mesh.start(await mesh.pc('alpha'), { replicationTimeoutMs: 50, drainTimeoutMs: 100 });
    const { network } = await member(mesh);
    const task = await submit(alpha, { requires: impossible });
    const blob = createHash('sha256').update('junk').digest('hex');
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      yield Buffer.from('junk');
    };
    await expect(network.put(alpha.service.self, `${task}/${blob}`, chunks())).rejects.toThrow('not wanted here');
    await expect(network.get(alpha.service.self, `${task}/${blob}`).next()).rejects.toThrow('not here');
  });
});

/**
 * One peer of the benchmark, in its own process: the real core, driver, network and store. Its agent does nothing, so
 * that only the mesh is measured. fleet.ts controls it over IPC.
 */

import { CheckpointFolder } from '../../../src/peer/checkpoints/folder.ts';
import { createSignatureVerifier, createTemporaryIdentity } from '../../../src/peer/home/identity.ts';
import { createLibp2pNetwork } from '../../../src/peer/network/libp2p.ts';
import { restoreState } from '../../../src/peer/restore.ts';
import { startPeer } from '../../../src/peer/start.ts';
import { createLevelStore } from '../../../src/peer/store/level-store.ts';
import type { HostId } from '../../../src/protocol/values/ids.ts';
import { promptKey } from '../../../src/protocol/values/task-key.ts';
import { draftOf } from '../../../test/sim/pc/script.ts';
import { NoopAgents } from './noop-agents.ts';

export interface BenchPeerOptions {
  readonly name: string;
  readonly folder: string;
  readonly meshKeyHex: string;
  readonly capacity: number;
  /** How long an agent works. Null = until it is stopped. */
  readonly workMs: number | null;
}

export type ToBenchPeer =
  { readonly type: 'submit'; readonly key: string } | { readonly type: 'usage' } | { readonly type: 'stop' };

/** Times are nanoseconds on the machine's monotonic clock, which all its processes share. */
export type FromBenchPeer =
  | { readonly type: 'ready'; readonly peer: string }
  | { readonly type: 'peers'; readonly count: number }
  | {
      readonly type: 'submitted';
      readonly key: string;
      readonly task: string;
      readonly askedNs: number;
      readonly answeredNs: number;
    }
  | { readonly type: 'started'; readonly task: string; readonly attempt: number; readonly atNs: number }
  | { readonly type: 'done'; readonly task: string; readonly atNs: number }
  | {
      readonly type: 'usage';
      readonly cpuMs: number;
      readonly bytes: number;
    };

const options = JSON.parse(process.argv[2] ?? '') as BenchPeerOptions;
const nowNs = (): number => Number(process.hrtime.bigint());
const tell = (message: FromBenchPeer): void => void process.send?.(message);

const identity = { ...(await createTemporaryIdentity()), verify: createSignatureVerifier() };
const store = createLevelStore(options.folder);
const service = await startPeer({
  identity,
  mesh: { name: 'bench' },
  role: 'peer',
  name: options.name,
  specialties: ['general'],
  capacity: options.capacity,
  version: '0.0.0',
  host: 'bench' as HostId,
  executor: { name: 'noop' },
  network: createLibp2pNetwork({
    privateKey: identity.privateKey,
    meshKey: Buffer.from(options.meshKeyHex, 'hex'),
    listen: ['/ip4/127.0.0.1/tcp/0'],
    mdns: true,
    log: () => {},
  }),
  store,
  restoredState: await restoreState(store, identity.verify),
  createAgentRunner: () =>
    new NoopAgents(options.workMs, ({ task, attempt }) =>
      tell({ type: 'started', task: task.id, attempt, atNs: nowNs() }),
    ),
  checkpointFolder: new CheckpointFolder(options.folder),
  log: () => {},
  onFatal: (error) => {
    console.error(error);
    process.exit(1);
  },
});

const ended = new Set<string>();
service.subscribe((event) => {
  if (event.type === 'peer-up' || event.type === 'peer-down')
    tell({ type: 'peers', count: service.view().peers().length });
  if (event.type !== 'task' || ended.has(event.task)) return;
  const view = service.view().task(event.task);
  if (view?.state.phase.name !== 'done') return;
  ended.add(event.task);
  tell({ type: 'done', task: event.task, atNs: nowNs() });
});

process.on('message', (message: ToBenchPeer) => {
  void handle(message);
});
process.on('disconnect', () => process.exit(0));
tell({ type: 'ready', peer: identity.peer });

async function handle(message: ToBenchPeer): Promise<void> {
  switch (message.type) {
    case 'submit': {
      const askedNs = nowNs();
      const reply = await service.sendCommand({
        type: 'submit',
        draft: draftOf({ key: promptKey(message.key) }),
        again: false,
      });
      const task = 'task' in reply ? reply.task : '';
      if (reply.type !== 'submitted') console.error('not submitted', reply);
      return tell({ type: 'submitted', key: message.key, task, askedNs, answeredNs: nowNs() });
    }
    case 'usage': {
      const { user, system } = process.cpuUsage();
      const { sentBytes, receivedBytes } = service.traffic();
      return tell({ type: 'usage', cpuMs: (user + system) / 1_000, bytes: sentBytes + receivedBytes });
    }
    case 'stop':
      await service.stop();
      process.exit(0);
  }
}

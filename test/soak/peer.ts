/**
 * One PC of `year.test.ts`, in its own process. It has all that a peer keeps while it runs for months: its state folder,
 * the control API, the book of costs and the notifications. Only its agents do nothing.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { NoopAgents } from '../../scripts/bench/support/noop-agents.ts';
import { openCostLedger } from '../../src/daemon/costs/ledger-file.ts';
import { startNotifier } from '../../src/daemon/notify/notifier.ts';
import { openPeerState } from '../../src/daemon/startup/open-peer-state.ts';
import { CheckpointFolder } from '../../src/peer/checkpoints/folder.ts';
import { stubControlDeps } from '../../src/peer/control/app.ts';
import { serveControl } from '../../src/peer/control/server.ts';
import { openHome } from '../../src/peer/home/home.ts';
import { socketPath } from '../../src/peer/home/socket.ts';
import { createLibp2pNetwork } from '../../src/peer/network/libp2p.ts';
import { startPeer } from '../../src/peer/start.ts';
import type { HostId, TaskId } from '../../src/protocol/values/ids.ts';
import { promptKey } from '../../src/protocol/values/task-key.ts';
import { draftOf } from '../sim/pc/script.ts';
import { bytesIn } from '../support/system/folder-size.ts';

export interface SoakPeerOptions {
  readonly name: string;
  readonly home: string;
  readonly port: number;
  /** The ports of the others. */
  readonly others: readonly number[];
  readonly meshKeyHex: string;
}

export type ToSoakPeer =
  /** Submits these tasks, several at a time, and waits until all have ended. */
  { readonly type: 'work'; readonly keys: readonly string[] } | { readonly type: 'usage' } | { readonly type: 'stop' };

export type FromSoakPeer =
  | { readonly type: 'peers'; readonly count: number }
  | { readonly type: 'worked' }
  | ({ readonly type: 'usage' } & Usage);

export interface Usage {
  /** What its objects take after a garbage collection, without compiled code, and what the process has. */
  readonly heapMb: number;
  readonly memoryMb: number;
  /** The three parts of `memoryMb`: V8's pages, mapped files, and the rest, which is mostly malloc's. */
  readonly v8Mb: number;
  readonly filesMb: number;
  readonly nativeMb: number;
  readonly diskMb: number;
  readonly descriptors: number;
}

const atOnce = 20;
/** As the text of an issue. */
const prompt = 'The greeting on the first page has a typo. '.repeat(30);

const options = JSON.parse(process.argv[2] ?? '') as SoakPeerOptions;
const tell = (message: FromSoakPeer): void => void process.send?.(message);
const end = (error: unknown): void => {
  console.error(error);
  process.exit(1);
};

const home = await openHome({ PEER_HOME: options.home });
const { identity, store, restoredState } = await openPeerState(home, (_, event, facts) => console.error(event, facts));
const service = await startPeer({
  identity,
  store,
  restoredState,
  role: 'peer',
  name: options.name,
  version: '0.0.0',
  host: 'soak' as HostId,
  mesh: { name: 'year' },
  specialties: ['general'],
  capacity: atOnce,
  executor: { name: 'noop' },
  network: createLibp2pNetwork({
    privateKey: identity.privateKey,
    meshKey: Buffer.from(options.meshKeyHex, 'hex'),
    listen: [`/ip4/127.0.0.1/tcp/${options.port}`],
    dial: options.others.map((port) => `/ip4/127.0.0.1/tcp/${port}`),
    mdns: false,
  }),
  createAgentRunner: () => new NoopAgents(0),
  checkpointFolder: new CheckpointFolder(home.folder),
  log: () => {},
  onFatal: end,
});
const book = await openCostLedger(service, { path: home.costs, log: () => {} });
await startNotifier(service, {
  path: home.sentNotifications,
  channels: [],
  log: () => {},
});
await serveControl(service, socketPath(home), () => {}, { ...stubControlDeps, readCosts: book.read });

const ended = new Map<TaskId, () => void>();
const isOver = (task: TaskId): boolean =>
  ['done', 'settled', 'failed', 'cancelled'].includes(service.view().retentionStatus(task));
service.subscribe((event) => {
  if (event.type === 'peer-up' || event.type === 'peer-down') tellPeers();
  if (event.type === 'task' && ended.has(event.task) && isOver(event.task)) ended.get(event.task)?.();
});
const tellPeers = (): void => tell({ type: 'peers', count: service.view().peers().length });
tellPeers();

async function work(key: string): Promise<void> {
  const reply = await service.sendCommand({
    type: 'submit',
    draft: draftOf({ key: promptKey(key), prompt }),
    again: false,
  });
  if (!('task' in reply)) throw new Error(`not submitted: ${JSON.stringify(reply)}`);
  const { promise, resolve } = Promise.withResolvers<void>();
  ended.set(reply.task, resolve);
  if (isOver(reply.task)) resolve();
  await promise;
  ended.delete(reply.task);
}

async function workAll(keys: readonly string[]): Promise<void> {
  const left = [...keys];
  const one = async (): Promise<void> => {
    for (let key = left.shift(); key !== undefined; key = left.shift()) await work(key);
  };
  await Promise.all(Array.from({ length: atOnce }, one));
  tell({ type: 'worked' });
}

async function usage(): Promise<Usage> {
  // Only live records and objects count. Nothing is awaited after the collection, or new garbage would count as live.
  await store.compact();
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as (options: object) => void;
  collectGarbage({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  const { external, rss } = process.memoryUsage();
  const v8Bytes = getHeapStatistics().total_physical_size;
  const fileBytes = 1024 * Number(/^RssFile:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]);
  const objects = getHeapSpaceStatistics().filter(({ space_name: name }) => !/code|trusted/.test(name));
  const heapUsed = objects.reduce((sum, { space_used_size: bytes }) => sum + bytes, 0);
  return {
    heapMb: (heapUsed + external) / 2 ** 20,
    memoryMb: rss / 2 ** 20,
    v8Mb: v8Bytes / 2 ** 20,
    filesMb: fileBytes / 2 ** 20,
    nativeMb: (rss - v8Bytes - fileBytes) / 2 ** 20,
    diskMb: bytesIn(options.home) / 2 ** 20,
    descriptors: readdirSync('/proc/self/fd').length,
  };
}

process.on('message', (message: ToSoakPeer) => {
  if (message.type === 'work') workAll(message.keys).catch(end);
  if (message.type === 'usage') usage().then((found) => tell({ type: 'usage', ...found }), end);
  if (message.type === 'stop') void service.stop().then(() => process.exit(0), end);
});
process.on('disconnect', () => process.exit(0));

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nameText } from '../base/console-text.ts';
import { CliError, ExitCodes } from '../base/exit.ts';
import { recallEndedPulls } from '../daemon/watching/ended-pulls.ts';
import { CheckpointFolder } from '../peer/checkpoints/folder.ts';
import { ControlClient } from '../peer/control/client.ts';
import { serveControl } from '../peer/control/server.ts';
import { toMultiaddr } from '../peer/home/address.ts';
import { loadConfig } from '../peer/home/config.ts';
import { locateHome } from '../peer/home/home.ts';
import { createVerify, readIdentity, temporaryIdentity } from '../peer/home/identity.ts';
import type { MeshCredentials } from '../peer/home/join-code.ts';
import { firstKeyOf, keysOf } from '../peer/home/mesh.ts';
import { defaultName, keptName } from '../peer/home/name.ts';
import { createLibp2pNetwork } from '../peer/network/libp2p.ts';
import { type RestoredState, restore } from '../peer/restore.ts';
import type { PeerService } from '../peer/service.ts';
import { type PeerOptions, startPeer } from '../peer/start.ts';
import { createVolatileStore } from '../peer/store/volatile-store.ts';
import { until } from '../peer/until.ts';
import { vouchFor } from '../protocol/mesh/member.ts';
import { hostIdSchema } from '../protocol/values/ids.ts';
import type { MeshConnection } from './connection.ts';
import type { Context } from './context.ts';

/** A peer on a busy PC needs up to 10 s for the handshake alone. */
const patienceMs = 15_000;

/** All tasks of the mesh have arrived once nothing new has come for this long. */
const settledMs = 500;
const longestSettlingMs = 5_000;

/**
 * Joins the mesh as a client for as long as the command runs. It has a temporary identity, is never an elector or a
 * worker, and leaves no files behind. With `needsTasks`, it waits until the mesh's tasks have arrived.
 * @throws CliError with exit code 4 if it finds no peer in 15 s.
 */
export async function joinAsClient(
  context: Context,
  mesh: MeshCredentials,
  needsTasks: boolean,
): Promise<MeshConnection> {
  const folder = await mkdtemp(join(tmpdir(), 'peer-client-'));
  const service = await startClient(context, mesh, folder).catch(async (error: unknown) => {
    await rm(folder, { recursive: true });
    throw error;
  });
  const socket = join(folder, 'peer.sock');
  const control = await serveControl(service, socket, () => {});
  const leave = async (): Promise<void> => {
    await control.close();
    await rm(folder, { recursive: true, force: true });
    await service.stop();
  };
  let left: Promise<void> | undefined;
  const connection: MeshConnection = {
    client: new ControlClient(socket),
    isClient: true,
    // A command that stays open may leave before it ends.
    [Symbol.asyncDispose]: () => (left ??= leave()),
  };
  const peers = () => service.view().peers();
  if (await until(service, () => peers().length > 0, patienceMs)) {
    if (needsTasks) {
      // The others may have heard nothing of what this PC saw while they were off, and older ones do not tell it.
      await recallEndedPulls(service, locateHome(context.env).pulls);
      await untilSettled(service);
      // The first peer has told about the others by now. Without a link to them, they would seem to be unreachable.
      await until(service, () => peers().every(({ connected }) => connected), longestSettlingMs);
    }
    return connection;
  }
  await connection[Symbol.asyncDispose]();
  throw new CliError(
    ExitCodes.noPeer,
    `no peer of the mesh ${nameText(mesh.name)} was found in ${patienceMs / 1_000} s: start one with \`peer start\``,
  );
}

async function startClient(context: Context, mesh: MeshCredentials, folder: string): Promise<PeerService> {
  const identity = { ...(await temporaryIdentity()), verify: createVerify() };
  const config = await loadConfig(locateHome(context.env));
  const store = createVolatileStore();
  const own = await readIdentity(locateHome(context.env));
  return startPeer({
    identity,
    mesh: {
      name: mesh.name,
      state: { key: { key: mesh.key, change: mesh.change ?? null }, members: mesh.members ?? [] },
    },
    ...(own && { voucher: vouchFor(identity.peer, own.peer, own.sign) }),
    role: 'client',
    name: 'client',
    specialties: [],
    capacity: 0,
    version: context.version,
    host: hostIdSchema.parse(identity.peer),
    executor: { fixes: [] },
    network: createLibp2pNetwork({
      privateKey: identity.privateKey,
      meshKey: mesh.key,
      formerKeys: keysOf(mesh).slice(1),
      firstKey: firstKeyOf(mesh),
      ...(own && { doorKey: own.privateKey }),
      // A client accepts no connections.
      listen: [],
      dial: [...(config.peers ?? []).map(toMultiaddr), ...mesh.addresses],
      mdns: config.mdns ?? true,
    }),
    store,
    restored: await withOwnName(await restore(store, identity.verify), context),
    agents: () => idle,
    checkpoints: new CheckpointFolder(folder),
    log: () => {},
    onFatal: (error) => {
      throw error;
    },
  });
}

/** Lets the output show the name of this PC, although its own peer is not running. */
async function withOwnName(restored: RestoredState, { env }: Context): Promise<RestoredState> {
  const home = locateHome(env);
  const peer = (await readIdentity(home))?.peer;
  const name = (await loadConfig(home)).name ?? (await keptName(home)) ?? defaultName();
  const peers = peer === undefined ? [] : [{ peer, name, addresses: [] }];
  return { ...restored, stored: { ...restored.stored, peers } };
}

/** Resolves once no more tasks arrive. */
async function untilSettled(service: PeerService): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const quiet = setTimeout(resolve, settledMs);
  const limit = setTimeout(resolve, longestSettlingMs);
  const unsubscribe = service.subscribe(() => void quiet.refresh());
  await promise;
  clearTimeout(quiet);
  clearTimeout(limit);
  unsubscribe();
}

const idle: ReturnType<PeerOptions['agents']> = {
  start: () => {
    throw new Error('bug: a client was given work');
  },
  publish: () => {},
  tell: () => {},
  stop: () => {},
  ended: () => {},
  aptitude: () => ({ noAccess: { code: 'no-capacity' }, warm: false }),
  readLog: async () => ({ unavailable: 'a client has no logs' }),
  close: async () => {},
};

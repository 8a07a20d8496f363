import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sanitizeName } from '../base/console-text.ts';
import { CliError, ExitCodes } from '../base/exit.ts';
import { importLegacyEndedPulls } from '../daemon/watching/ended-pulls.ts';
import { CheckpointFolder } from '../peer/checkpoints/folder.ts';
import { ControlClient } from '../peer/control/client.ts';
import { serveControl } from '../peer/control/server.ts';
import { toMultiaddr } from '../peer/home/address.ts';
import { loadConfig } from '../peer/home/config.ts';
import { locateHome } from '../peer/home/home.ts';
import { createSignatureVerifier, createTemporaryIdentity, readIdentity } from '../peer/home/identity.ts';
import type { MeshCredentials } from '../peer/home/join-code.ts';
import { allKeysOf, firstKeyOf } from '../peer/home/mesh.ts';
import { defaultPeerName, readSavedName } from '../peer/home/name.ts';
import { createLibp2pNetwork } from '../peer/network/libp2p.ts';
import { type RestoredState, restoreState } from '../peer/restore.ts';
import type { PeerService } from '../peer/service.ts';
import { type PeerOptions, startPeer } from '../peer/start.ts';
import { createVolatileStore } from '../peer/store/volatile-store.ts';
import { waitUntil } from '../peer/wait-until.ts';
import { createVoucher } from '../protocol/mesh/member.ts';
import { hostIdSchema } from '../protocol/values/ids.ts';
import type { Context } from './context.ts';

/** Timeout for finding the first peer. On a busy PC, the handshake alone can take 10 s. */
const discoveryTimeoutMs = 15_000;

/** The task sync is considered complete after this long without an update. */
const quietPeriodMs = 500;
const maxSyncWaitMs = 5_000;

/**
 * Joins the mesh as a temporary client for the duration of a command. A client has a throwaway identity, never votes on
 * or runs tasks, and leaves no files behind. With `needsTasks`, waits until the mesh's tasks have synced.
 * @throws CliError with exit code 4 if no peer is found within 15 s.
 */
export async function joinAsClient(
  context: Context,
  mesh: MeshCredentials,
  needsTasks: boolean,
): Promise<AsyncDisposable & { readonly client: ControlClient }> {
  const folder = await mkdtemp(join(tmpdir(), 'peer-client-'));
  const service = await startClient(context, mesh, folder).catch(async (error: unknown) => {
    await rm(folder, { recursive: true });
    throw error;
  });
  const socket = join(folder, 'peer.sock');
  const controlServer = await serveControl(service, socket, () => {});
  const leave = async (): Promise<void> => {
    await controlServer.close();
    await rm(folder, { recursive: true, force: true });
    await service.stop();
  };
  let leavePromise: Promise<void> | undefined;
  const connection = {
    client: new ControlClient(socket),
    // Idempotent, because a long-running command may disconnect before it exits.
    [Symbol.asyncDispose]: () => (leavePromise ??= leave()),
  };
  const listPeers = () => service.view().peers();
  if (await waitUntil(service, () => listPeers().length > 0, discoveryTimeoutMs)) {
    if (needsTasks) {
      // Older versions recorded merged and dismissed pull requests only in a file on this PC. Import that file, because
      // other peers may not know about those pull requests.
      await importLegacyEndedPulls(service, locateHome(context.env).legacyPulls);
      await waitForTaskSync(service);
      // By now, the first connected peer has sent its list of peers. Wait until all listed peers are connected, or the
      // output would show them as unreachable.
      await waitUntil(service, () => listPeers().every(({ connected }) => connected), maxSyncWaitMs);
    }
    return connection;
  }
  await connection[Symbol.asyncDispose]();
  throw new CliError(
    ExitCodes.noPeer,
    `no peer of the mesh ${sanitizeName(mesh.name)} was found in ${discoveryTimeoutMs / 1_000} s: start one with \`peer start\``,
  );
}

async function startClient(context: Context, mesh: MeshCredentials, folder: string): Promise<PeerService> {
  const identity = { ...(await createTemporaryIdentity()), verify: createSignatureVerifier() };
  const config = await loadConfig(locateHome(context.env));
  const store = createVolatileStore();
  const localIdentity = await readIdentity(locateHome(context.env));
  return startPeer({
    identity,
    mesh: {
      name: mesh.name,
      state: { key: { key: mesh.key, change: mesh.change ?? null }, members: mesh.members ?? [] },
    },
    ...(localIdentity && { voucher: createVoucher(identity.peer, localIdentity.peer, localIdentity.sign) }),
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
      formerKeys: allKeysOf(mesh).slice(1),
      firstKey: firstKeyOf(mesh),
      ...(localIdentity && { handshakeIdentity: localIdentity.privateKey }),
      // A client accepts no connections.
      listen: [],
      dial: [...(config.peers ?? []).map(toMultiaddr), ...mesh.addresses],
      mdns: config.mdns ?? true,
    }),
    store,
    restoredState: await withLocalPeerName(await restoreState(store, identity.verify), context),
    createAgentRunner: () => noopAgents,
    checkpointFolder: new CheckpointFolder(folder),
    log: () => {},
    onFatal: (error) => {
      throw error;
    },
  });
}

/**
 * Adds this PC's name to the client's empty peer list, so that the output can show the name even though no peer is
 * running here.
 */
async function withLocalPeerName(restored: RestoredState, { env }: Context): Promise<RestoredState> {
  const home = locateHome(env);
  const peer = (await readIdentity(home))?.peer;
  const name = (await loadConfig(home)).name ?? (await readSavedName(home)) ?? defaultPeerName();
  const peers = peer === undefined ? [] : [{ peer, name, addresses: [] }];
  return { ...restored, stored: { ...restored.stored, peers } };
}

/** Resolves after `quietPeriodMs` without an update, or after `maxSyncWaitMs` at the latest. */
async function waitForTaskSync(service: PeerService): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const quietTimer = setTimeout(resolve, quietPeriodMs);
  const deadlineTimer = setTimeout(resolve, maxSyncWaitMs);
  const unsubscribe = service.subscribe(() => void quietTimer.refresh());
  await promise;
  clearTimeout(quietTimer);
  clearTimeout(deadlineTimer);
  unsubscribe();
}

/** A no-op agent runner: a client never runs tasks. */
const noopAgents: ReturnType<PeerOptions['createAgentRunner']> = {
  start: () => {
    throw new Error('bug: a client was given work');
  },
  publish: () => {},
  deliverNote: () => {},
  stop: () => {},
  onTaskEnded: () => {},
  fitness: () => ({ noAccess: { code: 'no-capacity' }, warm: false }),
  readLog: async () => ({ unavailable: 'a client has no logs' }),
  close: async () => {},
};

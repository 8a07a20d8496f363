import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sanitizeName } from '../../base/console-text.ts';
import { CliError, ExitCodes } from '../../base/exit.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { readCostLedger } from '../../daemon/costs/ledger-file.ts';
import { createReplyService } from '../../daemon/requests/replies.ts';
import { importLegacyEndedPulls } from '../../daemon/watching/ended-pulls.ts';
import { CheckpointFolder } from '../../peer/checkpoints/folder.ts';
import { stubControlDeps } from '../../peer/control/app.ts';
import { ControlClient } from '../../peer/control/client.ts';
import { serveControl } from '../../peer/control/server.ts';
import { toMultiaddr } from '../../peer/home/address.ts';
import { loadConfig } from '../../peer/home/config.ts';
import { locateHome } from '../../peer/home/home.ts';
import { createSignatureVerifier, createTemporaryIdentity, readIdentity } from '../../peer/home/identity.ts';
import type { MeshCredentials } from '../../peer/home/join-code.ts';
import { allKeysOf, createMeshCredentials, firstKeyOf } from '../../peer/home/mesh.ts';
import { defaultPeerName, readSavedName } from '../../peer/home/name.ts';
import { settings } from '../../peer/home/settings/table.ts';
import { readStoreLoss } from '../../peer/home/store-loss.ts';
import { createLibp2pNetwork } from '../../peer/network/libp2p.ts';
import { createSoloNetwork } from '../../peer/network/solo.ts';
import { type RestoredState, restoreState } from '../../peer/restore.ts';
import type { PeerService } from '../../peer/service.ts';
import { type PeerOptions, startPeer } from '../../peer/start.ts';
import { createVolatileStore } from '../../peer/store/volatile-store.ts';
import { waitUntil } from '../../peer/wait-until.ts';
import { createVoucher } from '../../protocol/mesh/member.ts';
import { hostIdSchema } from '../../protocol/values/ids.ts';
import type { Context } from '../context.ts';
import { findFullDisk } from '../full-disk.ts';
import { chooseDiscoveryTimeoutMs } from './discovery.ts';
import { readStoredState } from './stored-tasks.ts';

/** The task sync is considered complete after this long without an update. */
const quietPeriodMs = 500;
const maxSyncWaitMs = 5_000;

/** A peer for one command. It has a throwaway identity, never votes on or runs tasks, and leaves no files behind. */
export interface TemporaryClient extends AsyncDisposable {
  readonly client: ControlClient;
  readonly service: PeerService;
}

/** A client learns the tasks from the mesh, or is given this PC's and connects to nobody. */
type TaskOrigin = { readonly mesh: MeshCredentials } | { readonly state: RestoredState };

/**
 * Joins the mesh as a temporary client. With `needsTasks`, waits until the mesh's tasks have synced.
 * @throws CliError with exit code 4 if no peer is found.
 */
export async function joinAsClient(
  context: Context,
  mesh: MeshCredentials,
  needsTasks: boolean,
): Promise<TemporaryClient> {
  // A damaged store must not keep a command from reaching the other PCs.
  const readState = () => readStoredState(locateHome(context.env)).catch(() => null);
  const timeoutMs = await chooseDiscoveryTimeoutMs(context.env, mesh, readState);
  const connection = await findMesh(context, mesh, { needsTasks, timeoutMs });
  if (connection !== null) return connection;
  throw new CliError(
    ExitCodes.noPeer,
    `found no running peer of the mesh ${sanitizeName(mesh.name)}. To start one, run \`peer start\`.`,
  );
}

/** Like `joinAsClient`, but returns null if no peer is found. */
export async function findMesh(
  context: Context,
  mesh: MeshCredentials,
  { needsTasks, timeoutMs }: { readonly needsTasks: boolean; readonly timeoutMs: number },
): Promise<TemporaryClient | null> {
  // Say so even if the output is piped, so that the command does not appear to hang.
  context.err(`no peer is running on this PC; searching for other PCs for up to ${timeoutMs / 1_000} s …`);
  const connection = await openClient(context, { mesh });
  const { service } = connection;
  const listPeers = () => service.view().peers();
  if (!(await waitUntil(service, () => listPeers().length > 0, timeoutMs))) {
    await connection[Symbol.asyncDispose]();
    return null;
  }
  if (!needsTasks) return connection;
  // Older versions recorded merged and dismissed pull requests only in a file on this PC. Import that file, because
  // other peers may not know about those pull requests.
  await importLegacyEndedPulls(service, locateHome(context.env).legacyPulls);
  await waitForTaskSync(service);
  // By now, the first connected peer has sent its list of peers. Wait until all listed peers are connected, or the
  // output would show them as unreachable.
  await waitUntil(service, () => listPeers().every(({ connected }) => connected), maxSyncWaitMs);
  return connection;
}

export async function openClient(context: Context, origin: TaskOrigin): Promise<TemporaryClient> {
  const folder = await mkdtemp(join(tmpdir(), 'peer-client-'));
  const service = await startClient(context, origin, folder).catch(async (error: unknown) => {
    await cleanUp(folder);
    throw error;
  });
  const fullDisk = await findFullDisk(context.env);
  const localProblems = fullDisk === null ? readStoreLoss(locateHome(context.env)) : [fullDisk];
  if (localProblems.length > 0) service.problems = () => localProblems;
  const socket = join(folder, 'peer.sock');
  const readCosts = await readCostLedger(service, locateHome(context.env).costs, 'mesh' in origin);
  const replies = createReplyService(context.env, service, stubControlDeps.log);
  const controlServer = await serveControl(service, socket, () => {}, { ...stubControlDeps, readCosts, replies });
  const leave = async (): Promise<void> => {
    await controlServer.close();
    await cleanUp(folder);
    await service.stop();
  };
  let leavePromise: Promise<void> | undefined;
  return {
    service,
    client: new ControlClient(socket),
    // Idempotent, because a long-running command may disconnect before it exits.
    [Symbol.asyncDispose]: () => (leavePromise ??= leave()),
  };
}

async function startClient(context: Context, origin: TaskOrigin, folder: string): Promise<PeerService> {
  const mesh = 'mesh' in origin ? origin.mesh : createMeshCredentials();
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
    network:
      'state' in origin
        ? createSoloNetwork(identity.peer)
        : createLibp2pNetwork({
            privateKey: identity.privateKey,
            meshKey: mesh.key,
            formerKeys: allKeysOf(mesh).slice(1),
            firstKey: firstKeyOf(mesh),
            ...(localIdentity && { handshakeIdentity: localIdentity.privateKey }),
            // A client accepts no connections.
            listen: [],
            dial: [...(config.peers ?? []).map(toMultiaddr), ...mesh.addresses],
            mdns: config.mdns ?? settings.mdns.default,
          }),
    store,
    restoredState: await withLocalPeerName(
      'state' in origin ? origin.state : await restoreState(store, identity.verify),
      context,
    ),
    createAgentRunner: () => noopAgents,
    checkpointFolder: new CheckpointFolder(folder),
    log: () => {},
    onFatal: (error) => {
      throw error;
    },
  });
}

/**
 * Adds this PC's name to the client's peer list, so that the output can show the name even though no peer is
 * running here.
 */
async function withLocalPeerName(restored: RestoredState, { env }: Context): Promise<RestoredState> {
  const home = locateHome(env);
  const peer = (await readIdentity(home))?.peer;
  const name = (await loadConfig(home)).name ?? (await readSavedName(home)) ?? defaultPeerName();
  const peers = [...restored.stored.peers, ...(peer === undefined ? [] : [{ peer, name, addresses: [] }])];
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

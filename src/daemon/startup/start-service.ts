import { Runner } from '../../agents/attempt/runner.ts';
import { readGitIdentity } from '../../agents/context/identity.ts';
import { readNamesWithOrigin } from '../../agents/settings/origin-names.ts';
import { cleanUp, setUndeletableFolder } from '../../base/files/remove.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { listDeviceSpecialties } from '../../base/systems/devices.ts';
import { createIdleCoresMeter } from '../../base/systems/idle-cores.ts';
import { createForgeResolver, openForge } from '../../forge/open.ts';
import { freeBytesOf, freeBytesSyncOf } from '../../git/disk-space.ts';
import { setTraceFolder } from '../../git/failure.ts';
import { CheckpointFolder } from '../../peer/checkpoints/folder.ts';
import type { Log } from '../../peer/driver.ts';
import type { Home } from '../../peer/home/home.ts';
import type { Identity } from '../../peer/home/identity.ts';
import { allKeysOf, commitSecretOf, firstKeyOf } from '../../peer/home/mesh.ts';
import { listLeftovers } from '../../peer/home/scratch.ts';
import { readStoreLoss } from '../../peer/home/store-loss.ts';
import { recordStart } from '../../peer/home/update-time.ts';
import { createLibp2pNetwork } from '../../peer/network/libp2p.ts';
import type { Network } from '../../peer/network/network.ts';
import { createSoloNetwork } from '../../peer/network/solo.ts';
import type { PeerService } from '../../peer/service.ts';
import { startPeer } from '../../peer/start.ts';
import type { Store } from '../../peer/store/store.ts';
import { mayHaveParts } from '../../protocol/parts/orders.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { hostIdSchema } from '../../protocol/values/ids.ts';
import { namesOf } from '../../protocol/watching/repository-names.ts';
import { findWatchOf, watchKeyOf } from '../../protocol/watching/watch.ts';
import { keepAwake } from '../../sandbox/processes/keep-awake.ts';
import { setPipesFolder } from '../../sandbox/processes/output/reader.ts';
import { readWholeNote } from '../../watch/conversation/notes.ts';
import { findClockCause, listClockProblems } from '../checks/forge-clock.ts';
import { ClaimClient } from '../claims/claim-client.ts';
import type { MeshFileWriter } from '../mesh/mesh-file-writer.ts';
import { LiveSettings } from '../settings/live-settings.ts';
import type { PeerStart } from '../settings/pending-settings.ts';
import { meshIdOf, RecordFolder } from '../settings/records.ts';
import { cliPath } from '../updater/cli-path.ts';
import { Rollout } from '../updater/rollout.ts';
import { findIdentitySource } from '../work/user-clones.ts';
import { type Offer, toAdvertisedAgents, toWorkingPeriods } from './offer.ts';
import { openPeerState } from './open-peer-state.ts';
import type { StartOptions } from './start-options.ts';

export interface StartedService {
  readonly service: PeerService;
  readonly store: Store;
  readonly isFirstStart: boolean;
  readonly replyRulesSince: WallMs;
  readonly rollout: Rollout | null;
  readonly settings: LiveSettings;
}

/**
 * Opens the state folder, and starts the peer service with its network, agents and rollout. With `isAlone` (`peer
 * run`), the peer connects to no other PC.
 */
export async function startService(
  { env, version }: ProcessContext,
  home: Home,
  meshFile: MeshFileWriter,
  options: StartOptions & Offer & { readonly isAlone: boolean; readonly start: PeerStart },
  log: Log,
  onFatal: (error: unknown) => void,
): Promise<StartedService> {
  const { identity, store, restoredState } = await openPeerState(home, log);
  secrets.register('the key of this peer', identity.privateKey.raw.subarray(0, 32));
  // The store is now locked, so no other peer uses this state folder.
  const { incarnation } = restoredState;
  const replyRulesSince = await recordStart(home, incarnation);
  setUndeletableFolder(home.undeletable);
  for (const path of await listLeftovers(home)) await cleanUp(path);
  setTraceFolder(home.scratch);
  setPipesFolder(home.scratch);
  const host = hostIdSchema.parse(identity.peer);
  const { agentChoice } = options;
  const { mesh } = meshFile;
  const network = options.isAlone ? createSoloNetwork(identity.peer) : createNetwork(identity, mesh, options, log);
  // A peer that runs from TypeScript source cannot install updates.
  const acceptsUpdates = options.takeUpdates && !options.isAlone && cliPath.endsWith('.js');
  const rollout = acceptsUpdates ? new Rollout({ home, identity, network, log }) : null;
  const meshId = meshIdOf(mesh);
  const records = new RecordFolder(home, meshId);
  const agents = 'reason' in agentChoice ? [] : agentChoice.agents.map(({ executor }) => executor.name);
  const { verify, setup, planReservePercent, start, catalogue } = options;
  const initial = { verify, setup, planReservePercent };
  const settings = new LiveSettings(
    { env, home, identity, meshId, store: records, network, agents, initial, start, catalogue, log },
    await records.load(),
  );
  const forge = openForge(env);
  const forgeFor = await createForgeResolver(env, home.scratch, { isUnattended: true });
  const meshSecret = commitSecretOf(mesh);
  const claimClient = new ClaimClient({
    forgeFor,
    meshSecret,
    meshKey: () => meshFile.mesh.key,
    verify: identity.verify,
    scratchDir: home.scratch,
    log,
  });
  const usesClaims = options.claims && !options.isAlone;
  const service = await startPeer({
    identity,
    mesh: {
      name: mesh.name,
      firstKey: firstKeyOf(mesh),
      state: { key: { key: mesh.key, change: mesh.change ?? null }, members: mesh.members ?? [] },
    },
    saveMesh: (state) => meshFile.save(state),
    role: 'peer',
    name: options.name,
    specialties: options.specialties,
    deviceSpecialties: () => listDeviceSpecialties(options.sandboxes.allowDevices ?? []),
    capacity: options.capacity,
    onlyAsked: options.isAlone,
    budgets: options.budgets,
    version,
    host,
    executor: await toAdvertisedAgents(agentChoice, options.model),
    workingPeriodAt: toWorkingPeriods(options.isAlone ? null : options.workingHours),
    sandbox: options.sandboxes.name,
    localProblems: () => [
      ...options.problems,
      ...readStoreLoss(home),
      ...settings.listProblems(),
      ...(options.isAlone ? [] : listClockProblems(forge)),
    ],
    noGitHub: () => (options.isAlone ? null : findClockCause(forge)) ?? forge.loginProblem(),
    freeDiskBytes: () => freeBytesSyncOf(home.folder) - options.minFreeDiskBytes,
    forgeClockOffsetMs: () => forge.clock?.offsetMs ?? 0,
    idleCores: createIdleCoresMeter(),
    network,
    ...(rollout && { programs: rollout }),
    settings,
    ...(usesClaims && { claims: { secret: meshSecret, send: claimClient.send.bind(claimClient) } }),
    store,
    restoredState,
    createAgentRunner: (files, getRetentionStatus, askForReview, getWatches) =>
      new Runner({
        home: home.folder,
        host,
        executor: 'reason' in agentChoice ? agentChoice : agentChoice.agents[0].executor,
        extraExecutors: 'reason' in agentChoice ? [] : agentChoice.agents.slice(1).map(({ executor }) => executor),
        reviewer: options.reviewerChoice,
        askForReview,
        forgeFor,
        files,
        specialists: options.catalogue,
        model: options.model,
        effort: options.effort,
        ...initial,
        liveSettings: settings,
        checkpointIntervalMs: options.checkpointEveryMs,
        freeBytes: async (folder) => Math.max(0, (await freeBytesOf(folder)) - options.minFreeDiskBytes),
        sandboxes: options.sandboxes,
        identityFor: async (names) => ({
          ...(await readGitIdentity(names, options.signOff, await findIdentitySource(names, env))),
          creditsAgent: options.coAuthor,
        }),
        watchedBranchOf: (repository) =>
          (repository.type === 'github' &&
            getWatches().find(({ key }) => key === watchKeyOf(repository))?.watch.base) ||
          null,
        watchOf: (repository) => findWatchOf(repository, getWatches()),
        namesOf: (repository, identity) =>
          readNamesWithOrigin(repository, env, (one) => namesOf(one, getWatches(), identity)),
        mayHaveParts: (draft) => mayHaveParts(draft, getWatches()),
        readWholeNote: async (repository, note) =>
          repository.type === 'github' ? readWholeNote(forge.repository(repository), note) : note,
        retentionStatusOf: getRetentionStatus,
        meshSecret,
      }),
    checkpointFolder: new CheckpointFolder(home.folder),
    log,
    onFatal,
  });
  if (options.keepAwake) keepAwakeForWork(service, log);
  // With text logs, report the agents only at debug level: the startup summary already lists them.
  const isJson = options.logFormat === 'json';
  if ('reason' in agentChoice)
    log(isJson ? 'warn' : 'debug', 'no-executor', { reason: `this PC takes no work: ${agentChoice.reason}` });
  else {
    for (const agent of agentChoice.agents)
      log(isJson ? 'info' : 'debug', 'executor', { executor: agent.executor.name, why: agent.choiceReason });
    for (const { reason } of agentChoice.unavailable) log(isJson ? 'warn' : 'debug', 'no-executor', { reason });
  }
  return { service, store, isFirstStart: incarnation === 1, replyRulesSince, rollout, settings };
}

const createNetwork = (
  { privateKey }: Identity,
  mesh: MeshFileWriter['mesh'],
  options: StartOptions,
  log: Log,
): Network =>
  createLibp2pNetwork({
    privateKey,
    meshKey: mesh.key,
    formerKeys: allKeysOf(mesh).slice(1),
    firstKey: firstKeyOf(mesh),
    names: { peer: options.name, mesh: mesh.name },
    ...(options.listen && { listen: options.listen }),
    dial: [...options.peers, ...mesh.addresses],
    mdns: options.mdns,
    log: ({ event, ...fields }) => log(event === 'multicast-failed' ? 'warn' : 'debug', event, fields),
  });

/** Each try starts three programs. It may work later, for example after a login. */
const keepAwakeRetryMs = 5 * 60_000;

/** Prevents system sleep while any attempt runs on this PC. */
function keepAwakeForWork(service: Pick<PeerService, 'subscribe'>, log: Log): void {
  const runningAttempts = new Set<string>();
  let releaseWakeLock: (() => void) | null = null;
  let failedAtMs = -Infinity;
  const onUnsupported = (): void => {
    failedAtMs = performance.now();
    log('debug', 'keep-awake', { reason: 'nothing here can keep this PC awake' });
  };
  service.subscribe((event) => {
    if (event.type !== 'attempt-started' && event.type !== 'attempt-ended') return;
    const attempt = `${event.task} ${event.attempt}`;
    if (event.type === 'attempt-started') runningAttempts.add(attempt);
    else runningAttempts.delete(attempt);
    if (runningAttempts.size > 0) {
      if (performance.now() - failedAtMs > keepAwakeRetryMs) releaseWakeLock ??= keepAwake(onUnsupported);
    } else {
      releaseWakeLock?.();
      releaseWakeLock = null;
    }
  });
}

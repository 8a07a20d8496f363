import type { RetentionStatus } from '../protocol/agent.ts';
import { verifyMember } from '../protocol/mesh/member.ts';
import type { Sign, Verify } from '../protocol/record.ts';
import { defaultTiming, type Timing } from '../protocol/timing.ts';
import type { PeerId, TaskId } from '../protocol/values/ids.ts';
import { remainingUsd } from '../protocol/values/money.ts';
import { requiredSpecialtiesOf } from '../protocol/watching/watch.ts';
import type { AskForReview } from '../view/review-ports.ts';
import type { CheckpointFolder } from './checkpoints/folder.ts';
import { CheckpointTransfers } from './checkpoints/transfers.ts';
import { Core } from './core/core.ts';
import type { CoreConfig, MeshState } from './core/step/io.ts';
import type { View } from './core/view.ts';
import { type ClaimAccess, Driver, type Log, readClocks } from './driver.ts';
import type { FileHandler, Network } from './network/network.ts';
import type { Problem } from './problems.ts';
import type { MemberLimit } from './rate-limiter.ts';
import type { RestoredState } from './restore.ts';
import { Reviews } from './reviews.ts';
import type { LiveAgents, PeerService } from './service.ts';
import type { Store } from './store/store.ts';
import { waitUntil } from './wait-until.ts';

/** The settings that are passed through to the core unchanged. */
type CoreConfigKeys = 'role' | 'name' | 'specialties' | 'capacity' | 'version' | 'host' | 'executor';

export interface PeerOptions
  extends Pick<CoreConfig, CoreConfigKeys>,
    Partial<
      Pick<
        CoreConfig,
        | 'budgets'
        | 'sandbox'
        | 'noGitHub'
        | 'freeDiskBytes'
        | 'forgeClockOffsetMs'
        | 'voucher'
        | 'onlyAsked'
        | 'workingPeriodAt'
      >
    > {
  readonly identity: { readonly peer: PeerId; readonly sign: Sign; readonly verify: Verify };
  /** The specialties that this PC offers only while their hardware can be used, such as `gpu`. */
  readonly deviceSpecialties?: () => readonly string[];
  readonly mesh: {
    readonly name: string;
    /** The key that the mesh was created with, before any key rotation. */
    readonly firstKey?: Uint8Array;
    /** The most recently saved mesh state. */
    readonly state?: MeshState;
  };
  /** Persists the member list and the mesh key. Called whenever either changes. */
  readonly saveMesh?: (mesh: MeshState) => void;
  readonly network: Network;
  readonly store: Store;
  /** The state loaded from `store`, which this process has locked. */
  readonly restoredState: RestoredState;
  /**
   * Creates the agent runner. Called only after the store is locked, because a new runner kills the processes that an
   * earlier peer with the same state folder left behind.
   */
  readonly createAgentRunner: (
    checkpointTransfers: Pick<CheckpointTransfers, 'store' | 'fetch'>,
    getRetentionStatus: (task: TaskId) => RetentionStatus,
    requestReview: AskForReview,
    getWatches: View['watches'],
  ) => LiveAgents;
  readonly checkpointFolder: CheckpointFolder;
  /**
   * Transfers issue-mesh release packages ("programs") between peers. Absent if this peer does not accept updates from
   * other peers.
   */
  readonly programs?: FileHandler;
  /** Exchanges the settings that PCs share. Absent in a client. */
  readonly settings?: FileHandler;
  /** Limits the incoming messages from each mesh member. The default is enough for any healthy member. */
  readonly rateLimit?: MemberLimit;
  /** Returns the problems of this PC's setup, such as a lost sandbox or a lost store. */
  readonly localProblems?: () => readonly Problem[];
  /** Returns how many of this PC's cores are idle now. */
  readonly idleCores?: () => number;
  /** Absent if this peer uses no claims. */
  readonly claims?: ClaimAccess;
  readonly log: Log;
  readonly timing?: Partial<Timing>;
  /**
   * Called when a disk write fails or a bug is detected. The process must exit: the peer can no longer guarantee that
   * the votes it casts are persisted.
   */
  readonly onFatal: (error: unknown) => void;
}

/**
 * Starts a peer: its network, its core state machine and its agent runner.
 * @throws NetworkError, after closing the network and the store.
 */
export async function startPeer(options: PeerOptions): Promise<PeerService> {
  const {
    identity,
    mesh,
    network,
    store,
    restoredState,
    createAgentRunner,
    checkpointFolder,
    programs,
    settings,
    ...remainingOptions
  } = options;
  const { log, onFatal, saveMesh, idleCores, claims, localProblems = () => [], ...coreOptions } = remainingOptions;
  const { stored, tasks, incarnation } = restoredState;
  const { peer: self, sign, verify } = identity;
  try {
    const getRetentionStatus = (id: TaskId): RetentionStatus => core.view(readClocks()).retentionStatus(id);
    const shouldKeepCheckpoints = (id: TaskId): boolean => core.view(readClocks()).needsCheckpoints(id);
    const logDebug = (event: string, fields: Readonly<Record<string, unknown>>): void => log('debug', event, fields);
    const timing = { ...defaultTiming, ...options.timing };
    /**
     * Waits briefly before rejecting a checkpoint, because the upload can arrive before this peer learns that the
     * sender is the task's worker.
     */
    const shouldAcceptCheckpoint = async (...args: Parameters<View['acceptsCheckpoint']>): Promise<boolean> =>
      shouldKeepCheckpoints(args[0]) &&
      waitUntil(driver, () => core.view(readClocks()).acceptsCheckpoint(...args), timing.replicationTimeoutMs);
    const checkpointTransfers = new CheckpointTransfers({
      self,
      folder: checkpointFolder,
      network,
      isNeeded: shouldKeepCheckpoints,
      findCommitted: (id) => core.view(readClocks()).task(id)?.state.checkpoint?.blob,
      shouldAccept: shouldAcceptCheckpoint,
      log: logDebug,
    });
    const reviews: Reviews = new Reviews({
      network,
      peers: () => core.view(readClocks()).peers(),
      requiredSpecialtiesOf: ({ body }) => requiredSpecialtiesOf(body.repository, core.view(readClocks()).watches()),
      taskOf: (id) => core.view(readClocks()).task(id)?.task ?? null,
      remainingTodayUsd: () => {
        const { here, budgets } = core.view(readClocks()).spend();
        return budgets.dailyUsd === null ? null : remainingUsd(budgets.dailyUsd, here.usd);
      },
      recordSpend: (usd) => driver.sendCommand({ type: 'spend', usd }),
      performReview: (...args) => agents.review?.(...args) ?? null,
    });
    const agents = createAgentRunner(checkpointTransfers, getRetentionStatus, reviews.requestReview, () =>
      core.view(readClocks()).watches(),
    );
    const config: CoreConfig = {
      budgets: { dailyUsd: null, meshDailyUsd: null },
      ...coreOptions,
      get specialties() {
        return [...new Set([...options.specialties, ...(options.deviceSpecialties?.() ?? [])])];
      },
      self,
      sign,
      incarnation,
      mesh: mesh.state && {
        key: mesh.state.key,
        members: mesh.state.members.flatMap((member) => verifyMember(member, verify, readClocks().wallMs) ?? []),
      },
      timing,
      addresses: () => network.addresses(),
      claimSecret: claims?.secret,
      idleCoresAtStart: idleCores?.(),
      random: Math.random,
      fitness: (repository) => agents.fitness(repository),
    };
    const core = new Core(config, stored, tasks, readClocks());
    await checkpointFolder.sweep((task) => shouldKeepCheckpoints(task as TaskId));
    for (const { peer, addresses } of stored.peers)
      if (core.membershipStatusOf(peer) === 'member') network.addPeer(peer, addresses);
    const deps = {
      core,
      mesh,
      saveMesh,
      network,
      store,
      agents,
      verify,
      copies: checkpointTransfers,
      reviews,
      programs,
      settings,
      log,
      onFatal,
    };
    const driver: Driver = new Driver({ ...deps, localProblems, idleCores, claims, rateLimit: options.rateLimit });
    await driver.start();
    return Object.assign(driver, { checkpoints: checkpointTransfers });
  } catch (error) {
    await network.stop();
    await store.close();
    throw error;
  }
}

import type { Fate } from '../protocol/agent.ts';
import { openMember } from '../protocol/mesh/member.ts';
import type { Sign, Verify } from '../protocol/record.ts';
import { defaultTiming, type Timing } from '../protocol/timing.ts';
import type { PeerId, TaskId } from '../protocol/values/ids.ts';
import { leftUsd } from '../protocol/values/money.ts';
import { Copies } from './checkpoints/copies.ts';
import type { CheckpointFolder } from './checkpoints/folder.ts';
import { Core } from './core/core.ts';
import type { CoreConfig, MeshState } from './core/step/io.ts';
import type { View } from './core/view.ts';
import { Driver, type Log, readClocks } from './driver.ts';
import type { Files, Network } from './network/network.ts';
import type { Problem } from './problems.ts';
import type { MemberLimit } from './rate-limiter.ts';
import type { RestoredState } from './restore.ts';
import { type AskForReview, Reviews } from './reviews.ts';
import type { LiveAgents, PeerService } from './service.ts';
import type { Store } from './store/store.ts';
import { until } from './until.ts';

/** Facts about this peer that its core needs. */
type Facts = 'role' | 'name' | 'specialties' | 'capacity' | 'version' | 'host' | 'executor';

export interface PeerOptions
  extends Pick<CoreConfig, Facts>,
    Partial<Pick<CoreConfig, 'budgets' | 'sandbox' | 'noGitHub' | 'voucher' | 'onlyAsked'>> {
  readonly identity: { readonly peer: PeerId; readonly sign: Sign; readonly verify: Verify };
  readonly mesh: {
    readonly name: string;
    readonly firstKey?: Uint8Array;
    /** What was kept last. */
    readonly state?: MeshState;
  };
  /** Called with the list of members and the key, whenever one of them has changed. */
  readonly keepMesh?: (mesh: MeshState) => void;
  readonly network: Network;
  readonly store: Store;
  /** From the same store, which this process has locked. */
  readonly restored: RestoredState;
  /** Called once the store is locked, because it ends processes that an earlier peer of this home left running. */
  readonly agents: (
    files: Pick<Copies, 'keep' | 'fetch'>,
    fateOf: (task: TaskId) => Fate,
    askForReview: AskForReview,
  ) => LiveAgents;
  readonly checkpoints: CheckpointFolder;
  /** Hands over other versions of this program. Absent if this peer takes none. */
  readonly programs?: Files;
  /** What each other member may use of this peer's time. Default: enough for any healthy one. */
  readonly allowance?: MemberLimit;
  /** Found before the start. They last as long as this peer. */
  readonly startProblems?: readonly Problem[];
  readonly log: Log;
  readonly timing?: Partial<Timing>;
  /** A disk write failed or a bug was found. The process must end, because it cannot keep its promises. */
  readonly onFatal: (error: unknown) => void;
}

/**
 * Starts the network and the core.
 * @throws NetworkError; the network and the store are closed again.
 */
export async function startPeer(options: PeerOptions): Promise<PeerService> {
  const { identity, mesh, network, store, restored, agents: startAgents, checkpoints, programs, ...others } = options;
  const { log, onFatal, keepMesh, startProblems = [], ...more } = others;
  const { stored, tasks, incarnation } = restored;
  const { peer: self, sign, verify } = identity;
  try {
    const fate = (id: TaskId): Fate => core.view(readClocks()).fate(id);
    const isKept = (id: TaskId): boolean => core.view(readClocks()).keepsWork(id);
    const note = (event: string, facts: Readonly<Record<string, unknown>>): void => log('debug', event, facts);
    const timing = { ...defaultTiming, ...options.timing };
    /** The news that a peer works on the task may come later than its first checkpoint. */
    const takes = async (...copy: Parameters<View['takesCopy']>): Promise<boolean> =>
      isKept(copy[0]) && until(driver, () => core.view(readClocks()).takesCopy(...copy), timing.replicateMs);
    const copies = new Copies({ self, folder: checkpoints, network, isKept, takes, log: note });
    const reviews: Reviews = new Reviews({
      network,
      peers: () => core.view(readClocks()).peers(),
      taskOf: (id) => core.view(readClocks()).task(id)?.task ?? null,
      leftTodayUsd: () => {
        const { here, budgets } = core.view(readClocks()).spend();
        return budgets.dailyUsd === null ? null : leftUsd(budgets.dailyUsd, here.usd);
      },
      spend: (usd) => driver.command({ type: 'spend', usd }),
      give: (...work) => agents.review?.(...work) ?? null,
    });
    const agents = startAgents(copies, fate, reviews.ask);
    const config: CoreConfig = {
      budgets: { dailyUsd: null, meshDailyUsd: null },
      ...more,
      self,
      sign,
      incarnation,
      mesh: mesh.state && {
        key: mesh.state.key,
        members: mesh.state.members.flatMap((one) => openMember(one, verify, readClocks().wallMs) ?? []),
      },
      timing,
      addresses: () => network.addresses(),
      random: Math.random,
      aptitude: (repository) => agents.aptitude(repository),
    };
    const core = new Core(config, stored, tasks, readClocks());
    await checkpoints.sweep((task) => isKept(task as TaskId));
    for (const { peer, addresses } of stored.peers)
      if (core.standing(peer) === 'member') network.addPeer(peer, addresses);
    const parts = { core, mesh, keepMesh, network, store, agents, verify, copies, reviews, programs, log, onFatal };
    const driver: Driver = new Driver({ ...parts, startProblems, allowance: options.allowance });
    await driver.start();
    return Object.assign(driver, { copies });
  } catch (error) {
    await network.stop();
    await store.close();
    throw error;
  }
}

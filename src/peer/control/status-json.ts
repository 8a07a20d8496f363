/** Converts the mesh, its peers and their spending to the JSON of the API. */

import { watchdogOrOwnPid } from '../../base/process-context.ts';
import type { Advert } from '../../protocol/mesh/hello.ts';
import type { QuotaReading } from '../../protocol/mesh/quota.ts';
import { dayMs } from '../../protocol/values/durations.ts';
import type { PeerJson, QuotaJson } from '../../view/peer-json.ts';
import { causeText, toIsoTime } from '../../view/text/cause-text.ts';
import { createNameLookup } from '../../view/text/task-text.ts';
import { describeUnfitPc } from '../../view/text/unfit-text.ts';
import type { PeerView, SpendView, UnfitView } from '../core/step/io.ts';
import { formatProblem } from '../problems.ts';
import type { PeerService } from '../service.ts';
import { tasksJson, toIsoOrNull } from './json.ts';
import type { NodeJson, PeersJson, SpendJson, StatusJson } from './schemas/peer.ts';
import { waitingIssuesJson } from './waiting-issues.ts';
import { findWatchProblems, noWatchService, type WatchService, watchesJson } from './watches.ts';

export function peerJson(
  { self, connected, lastSeenMs, advert, spentTodayUsd }: PeerView,
  unfitPcs: readonly UnfitView[] = [],
): PeerJson {
  const { peer, name, specialties, capacity, running, executor, sandbox, unavailable, noGitHub, version } = advert;
  const cannotTest = unfitPcs
    .filter((unfit) => unfit.peer === peer)
    .map(({ repository, check, error, passesOn, until }) => ({
      repository,
      check,
      error,
      passesOn,
      until: toIsoTime(until),
    }));
  return {
    peer,
    name,
    self,
    specialties,
    capacity,
    running,
    executor,
    agents: agentsOf(advert).map(({ name, until }) => {
      const paidBy = advert.payers?.find(({ agent }) => agent === name)?.by;
      return { name, until: toIsoOrNull(until), ...(paidBy && { paidBy }) };
    }),
    sandbox: sandbox ?? null,
    unavailable: unavailable && unavailableJson(unavailable),
    noGitHub: noGitHub === undefined ? null : { reason: causeText(noGitHub, null, null), why: noGitHub },
    ...(cannotTest.length > 0 && { cannotTest }),
    lastSeenMs: Math.round(lastSeenMs),
    connected,
    version,
    spentTodayUsd,
    ...(advert.spentToday?.quotas && { quotas: advert.spentToday.quotas.map(quotaJson) }),
  };
}

const quotaJson = (reading: QuotaReading): QuotaJson => ({
  ...reading,
  resetsAt: toIsoTime(reading.resetsAt),
  readAt: toIsoTime(reading.readAt),
});

/**
 * Returns the agents that a PC advertises. A PC with a single agent omits `agents` and names the agent in `executor`.
 */
const agentsOf = ({ agents, executor, unavailable }: Advert): NonNullable<Advert['agents']> =>
  agents ?? (executor === null ? [] : [{ name: executor, until: unavailable?.until ?? null }]);

const unavailableJson = ({ until, why }: NonNullable<Advert['unavailable']>): PeerJson['unavailable'] => ({
  until: toIsoOrNull(until),
  reason: causeText(why, null, null),
  why,
});

export const spendJson = ({ here: localSpend, meshUsd, budgets, meshBudget }: SpendView): SpendJson => ({
  day: new Date(localSpend.day * dayMs).toISOString().slice(0, 10),
  hereUsd: localSpend.usd,
  meshUsd,
  dailyBudgetUsd: budgets.dailyUsd,
  meshDailyBudgetUsd: budgets.meshDailyUsd,
  ...(meshBudget && { meshBudget: { ...meshBudget, ignoredBy: [] } }),
});

/** Returns the mesh status without the tasks. */
export function peersJson(service: PeerService, watchService: WatchService = noWatchService): PeersJson {
  const view = service.view();
  const unfitPcs = view.unfitPcs();
  const peers = view.peers().map((peer) => peerJson(peer, unfitPcs));
  const names = Object.fromEntries(view.names());
  const nameOf = createNameLookup({ peers, names });
  const claims = view
    .remoteHolders()
    .map(({ task, key, peer, name, isReservation }) => ({ task, key, peer, name, isRunning: !isReservation }));
  return {
    peer: service.self,
    name: service.name,
    mesh: service.mesh,
    addresses: [...service.addresses()],
    peers,
    names,
    versions: Object.fromEntries(view.versions()),
    spend: spendJson(view.spend()),
    lost: view.lostPeers().map(({ peer, name, lostAt }) => ({ peer, name, lostAt: toIsoTime(lostAt) })),
    ...(claims.length > 0 && { claims }),
    refused: [...service.refusedPeers()],
    problems: [
      ...service.problems().map((problem) => ({ type: problem.type, text: formatProblem(problem) })),
      ...findWatchProblems(service, watchService),
      ...peers.flatMap((peer) => describeUnfitPc(peer, nameOf)).map((text) => ({ type: 'unfit', text })),
    ],
    ...waitingIssuesJson(view, Date.now()),
  };
}

export const statusJson = (service: PeerService, watchService: WatchService = noWatchService): StatusJson => ({
  ...peersJson(service, watchService),
  ...watchesJson(service, watchService),
  tasks: tasksJson(service.view()),
});

export function nodeJson(service: PeerService): NodeJson {
  const selfView = service
    .view()
    .peers()
    .find(({ self }) => self);
  return {
    peer: service.self,
    name: service.name,
    mesh: service.mesh,
    pid: watchdogOrOwnPid(),
    startedAt: service.startedAt.toISOString(),
    addresses: [...service.addresses()],
    traffic: service.traffic(),
    advert: selfView === undefined ? null : peerJson(selfView, service.view().unfitPcs()),
  };
}

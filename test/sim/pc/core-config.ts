import type { CoreConfig } from '../../../src/peer/core/step/io.ts';
import type { HostId } from '../../../src/protocol/values/ids.ts';
import { openedMembers } from '../network/opened.ts';
import type { DriverParts } from './driver.ts';
import type { Node } from './node.ts';

/** What the live peer reads from its settings. */
export function configOf(
  { spec, id, incarnation, mesh, program }: Node,
  { timing, random, agents, claimRefs }: Pick<DriverParts, 'timing' | 'random' | 'agents' | 'claimRefs'>,
): CoreConfig {
  return {
    self: id,
    incarnation,
    role: spec.role ?? 'peer',
    name: spec.called ?? spec.name,
    host: `host-${spec.name}` as HostId,
    version: program.version,
    specialties: spec.specialties ?? ['general'],
    capacity: spec.capacity ?? 1,
    executor: {
      ...(spec.agents?.[0] ?? { name: 'script', account: spec.account ?? null }),
      next: spec.agents?.slice(1) ?? [],
    },
    workingPeriodAt: spec.workingPeriodAt,
    noGitHub: spec.noGitHub,
    freeDiskBytes: spec.freeDiskBytes,
    forgeClockOffsetMs: spec.forgeClockOffsetMs,
    budgets: { dailyUsd: spec.dailyUsd ?? null, meshDailyUsd: spec.meshDailyUsd ?? null },
    timing,
    ...(claimRefs && { claimSecret: 'secret' }),
    openTasks: spec.openTasks,
    longQueueLength: spec.longQueueLength,
    ...(spec.onlyAsked && { onlyAsked: true }),
    ...(spec.endedKept !== undefined && { endedKept: spec.endedKept }),
    mesh: { key: mesh.key, members: openedMembers(mesh.members) },
    addresses: () => [`/memory/${spec.name}`],
    sign: () => new Uint8Array(64),
    random: random(`core ${spec.name} ${incarnation}`).next,
    idleCoresAtStart: spec.idleCores ?? 4,
    sandbox: spec.sandbox ?? null,
    fitness: (repository) => ({
      ...agents.fitness(spec.name, repository),
      ...(spec.hasGpu && { hasNoExtraSlot: true }),
    }),
  };
}

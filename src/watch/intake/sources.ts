import type { ForgeRepository } from '../../forge/server.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { Blockers } from '../blocked/blocked-issues.ts';
import { withOwnAccounts } from '../commands/access/restriction.ts';
import { type Writers, writersOf } from '../commands/access/writers.ts';
import { Histories } from '../commands/histories.ts';
import { findHorizon, type Horizon } from '../commands/horizon.ts';
import { TimelineReader } from '../commands/read-timeline.ts';
import { Families, trustOf } from '../parts/families.ts';
import type { WatcherMesh } from './mesh.ts';

/** All that the decisions about one watched repository are read from. Each part may keep a cache, and nothing else. */
export interface Sources {
  readonly forge: Required<ForgeRepository>;
  readonly mesh: WatcherMesh;
  readonly writers: Writers;
  readonly histories: Histories;
  readonly timelines: TimelineReader;
  readonly blockers: Blockers;
  readonly families: Families;
  isTrusted(login: string | null): Promise<boolean>;
  now(): WallMs;
  watch(): Watch;
  horizon(): Horizon;
}

export function openSources(
  repository: ForgeRepository,
  mesh: WatcherMesh,
  now: () => WallMs,
  watch: () => Watch,
): Sources {
  const forge = withOwnAccounts(repository, watch);
  const writers = writersOf(forge, watch, now);
  const isTrusted = trustOf(forge, writers, watch);
  return {
    forge,
    mesh,
    writers,
    histories: new Histories(forge.tracker, now),
    timelines: new TimelineReader({ forge, writers, watch, isSpecialty: (name) => mesh.isSpecialty(name) }),
    blockers: new Blockers(forge, mesh, now),
    families: new Families({ forge, mesh, now, isTrusted, watch }),
    isTrusted,
    now,
    watch,
    horizon: () => findHorizon(watch(), now(), mesh.forgottenUntil()),
  };
}

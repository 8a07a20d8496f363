import type { ForgeRepository } from '../../../forge/server.ts';
import type { WallMs } from '../../../protocol/values/ids.ts';
import type { Watch } from '../../../protocol/watching/watch.ts';
import { Blockers } from '../../blocked/blocked-issues.ts';
import { withOwnAccounts } from '../../commands/access/restriction.ts';
import { type Writers, writersOf } from '../../commands/access/writers.ts';
import { Histories } from '../../commands/histories.ts';
import { findHorizon, type Horizon } from '../../commands/horizon.ts';
import { TimelineReader } from '../../commands/read-timeline.ts';
import { PullTasks } from '../../follow-up/pull-tasks.ts';
import type { Mesh } from '../../mesh/mesh.ts';
import { isSpecialty, roundsOf } from '../../mesh/mesh-tasks.ts';
import { Families, trustOf } from '../../parts/families.ts';
import { PartsTasks } from '../../parts/parts-tasks.ts';
import { Replies } from '../../replies/replies.ts';

/** All that the decisions about one watched repository are read from. Each part may keep a cache, and nothing else. */
export interface Sources {
  readonly forge: Required<ForgeRepository>;
  readonly mesh: Mesh;
  readonly replies: Replies;
  readonly pullTasks: PullTasks;
  readonly partsTasks: PartsTasks;
  readonly writers: Writers;
  readonly histories: Histories;
  readonly timelines: TimelineReader;
  readonly blockers: Blockers;
  readonly families: Families;
  isTrusted(login: string | null): Promise<boolean>;
  /** The time by the forge's clock. */
  now(): WallMs;
  watch(): Watch;
  horizon(): Horizon;
}

export function openSources(repository: ForgeRepository, mesh: Mesh, now: () => WallMs, watch: () => Watch): Sources {
  const forge = withOwnAccounts(repository, watch);
  const writers = writersOf(forge, watch, now);
  const isTrusted = trustOf(forge, writers, watch);
  const replies = new Replies(mesh, () => repository.server);
  const partsTasks = new PartsTasks(mesh);
  return {
    forge,
    mesh,
    replies,
    pullTasks: new PullTasks(mesh, replies),
    partsTasks,
    writers,
    histories: new Histories(forge.tracker, now),
    timelines: new TimelineReader({
      forge,
      writers,
      watch,
      isSpecialty: (name) => isSpecialty(mesh, name),
      replyRulesSince: mesh.pc.replyRulesSince,
    }),
    blockers: new Blockers(forge, { rounds: (key) => roundsOf(mesh, key) }, now),
    families: new Families({ forge, mesh, partsTasks, now, isTrusted, watch }),
    isTrusted,
    now,
    watch,
    horizon: () => findHorizon(watch(), now(), mesh.view().forgottenUntil()),
  };
}

/** What people want of one pull request. */
import type { WallMs } from '../../../protocol/values/ids.ts';
import type { Command } from '../../commands/command.ts';
import type { Horizon } from '../../commands/horizon.ts';
import { isStart, type Wish } from '../../commands/wish.ts';
import type { TrackedPull } from '../pull-mesh.ts';

export interface PullWish {
  /** If set, the mesh starts nothing and merges nothing. */
  readonly isStopped: boolean;
  /**
   * Set if only a `/peer merge` stands, after a stop or on somebody else's pull request. The mesh then tests and merges.
   * No agent runs, and no comment is a request.
   */
  readonly isMergeOnly: boolean;
  /** The last stop. No approval from before it counts. */
  readonly lastStop: Pick<Command, 'at' | 'comment' | 'source'> | null;
  /** A stop that has no record on the forge yet. */
  readonly unrecordedStop: Command | null;
  /** When a person last resumed the work after a stop. */
  readonly resumedAt: WallMs | null;
  /** When a person last wrote `/peer` or added the label. */
  readonly askedAt: WallMs | null;
  /** The comments whose command the mesh has answered or refused. They ask for nothing any more. */
  readonly answeredIds: readonly number[];
  /** The comments whose command is older than the horizon. */
  readonly expiredIds: readonly number[];
}

export const runningWish: PullWish = {
  isStopped: false,
  isMergeOnly: false,
  lastStop: null,
  unrecordedStop: null,
  resumedAt: null,
  askedAt: null,
  answeredIds: [],
  expiredIds: [],
};

interface WishFacts {
  readonly tracked: TrackedPull;
  /** The commands on the pull request and its issue, and what they say. */
  readonly commands: readonly Command[];
  readonly own: Wish;
  /** `own`, together with the commands on the parent of a part. */
  readonly wish: Wish;
  /** The comments that were refused because their author had no write access. */
  readonly refusedIds: readonly number[];
  readonly horizon: Horizon;
}

export function toPullWish({ tracked, commands, own, wish, refusedIds, horizon }: WishFacts): PullWish {
  const pending = wish.standing.filter(({ at, answer }) => at >= horizon.at && answer === undefined);
  const runsAgents = tracked.task === null ? pending.some(isStart) : !wish.isStopped;
  const wantsMerge = pending.some(({ type, issue }) => type === 'merge' && issue === tracked.number);
  const stop = own.isStopped && own.lastStop?.answer === undefined ? own.lastStop : null;
  const idsOf = (matches: (command: Command) => boolean): readonly number[] =>
    commands.flatMap((command) => (command.source === 'comment' && matches(command) ? (command.comment ?? []) : []));
  return {
    isStopped: !runsAgents && !wantsMerge,
    isMergeOnly: !runsAgents && wantsMerge,
    lastStop: wish.lastStop,
    // A comment gets an answer in any case.
    unrecordedStop: own.isRepeatedStop && stop?.comment === null ? null : stop,
    resumedAt: wish.resumedAt,
    askedAt: (wish.startedAt ?? 0) >= horizon.at ? wish.startedAt : null,
    answeredIds: [...idsOf(({ answer }) => answer !== undefined), ...refusedIds],
    expiredIds: idsOf(({ at }) => at < horizon.at),
  };
}

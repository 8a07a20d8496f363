/** What people want of one pull request. */
import type { WallMs } from '../../../protocol/values/ids.ts';
import { type Command, isMergeLabel } from '../../commands/command.ts';
import type { Horizon } from '../../commands/horizon.ts';
import { type Restriction, restrictedUntil } from '../../commands/restriction.ts';
import type { ForbiddenCommand } from '../../commands/timeline.ts';
import { isStart, type Wish } from '../../commands/wish.ts';
import type { TrackedPull } from '../pull-mesh.ts';

export interface PullWish {
  /** If set, the mesh starts nothing and merges nothing. */
  readonly isStopped: boolean;
  /**
   * Set if only a `/peer merge` or the merge label stands, after a stop or on somebody else's pull request. The mesh then tests and merges.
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
  readonly restriction: Restriction;
  /** The last `/peer` by a person who may start agents. See `admission.ts`. */
  readonly goAhead: Pick<Command, 'at' | 'comment'> | null;
  /** The bot that has opened the pull request. */
  readonly bot: string | null;
  /** The event that has set the merge label, if that label is there and may be. */
  readonly mergeLabel: Pick<Command, 'at' | 'by'> | null;
  /** Whether the pull request is a bot's, and has had the merge label at any time. */
  readonly hadMergeLabel: boolean;
  /** The comments whose command the mesh has answered or refused, or that may ask another mesh for a merge. */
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
  restriction: {},
  goAhead: null,
  bot: null,
  mergeLabel: null,
  hadMergeLabel: false,
  answeredIds: [],
  expiredIds: [],
};

interface WishFacts extends Pick<PullWish, 'bot'> {
  readonly mergeLabel: Command | null;
  readonly tracked: TrackedPull;
  /** The commands on the pull request and its issue, and what they say. */
  readonly commands: readonly Command[];
  readonly own: Wish;
  /** `own`, together with the commands on the parent of a part. */
  readonly wish: Wish;
  /** The comments that were refused because their author had no write access. */
  readonly refusedIds: readonly number[];
  readonly horizon: Horizon;
  readonly restriction: Restriction;
  /** The commands on the pull request that may be meant for another mesh. */
  readonly unlisted: readonly ForbiddenCommand[];
}

export function toPullWish(facts: WishFacts): PullWish {
  const { tracked, commands, own, wish, refusedIds, horizon, restriction, unlisted, bot, mergeLabel } = facts;
  const pending = wish.standing.filter(({ at, answer }) => at >= horizon.at && answer === undefined);
  const runsAgents = tracked.task === null ? pending.some(isStart) : !wish.isStopped;
  const wantsMerge =
    pending.some((one) => one.type === 'merge' && !isMergeLabel(one) && one.issue === tracked.number) ||
    (mergeLabel !== null && wish.standing.includes(mergeLabel));
  const stop = own.isStopped && own.lastStop?.answer === undefined ? own.lastStop : null;
  const idsOf = (some: readonly Command[]): readonly number[] =>
    some.flatMap(({ source, comment }) => (source === 'comment' ? (comment ?? []) : []));
  const isGoAhead = ({ type, comment, by }: Command): boolean =>
    type === 'start' && comment !== null && !restriction.bots?.some(({ login }) => login === by?.login);
  // Without `--only-from`, a comment gets an answer in any case.
  const isSilentStop = own.isRepeatedStop && (stop?.comment === null || (stop?.at ?? 0) < restrictedUntil(restriction));
  return {
    isStopped: !runsAgents && !wantsMerge,
    isMergeOnly: !runsAgents && wantsMerge,
    lastStop: wish.lastStop,
    unrecordedStop: isSilentStop ? null : stop,
    resumedAt: wish.resumedAt,
    askedAt: (wish.startedAt ?? 0) >= horizon.at ? wish.startedAt : null,
    restriction,
    goAhead: commands.findLast(isGoAhead) ?? null,
    bot,
    mergeLabel,
    hadMergeLabel: bot !== null && commands.some(isMergeLabel),
    answeredIds: [
      ...idsOf(commands.filter(({ answer }) => answer !== undefined)),
      ...idsOf(unlisted.filter(({ type }) => type === 'merge')),
      ...refusedIds,
    ],
    expiredIds: idsOf([...commands, ...unlisted].filter(({ at }) => at < horizon.at)),
  };
}

/** Sums up the labels and `/peer` commands that apply to one pull request. */

import type { WallMs } from '../../../protocol/values/ids.ts';
import { type Restriction, restrictedUntil } from '../../commands/access/restriction.ts';
import { type Command, findLastModelChoice, isMergeLabel, type ModelChoice } from '../../commands/command.ts';
import { type DesiredState, isStart } from '../../commands/desired-state.ts';
import type { Horizon } from '../../commands/horizon.ts';
import type { ForbiddenCommand } from '../../commands/timeline.ts';
import type { TrackedPull } from '../tracked-pull.ts';

export interface DesiredPullState {
  /** If set, the mesh starts nothing and merges nothing. */
  readonly isStopped: boolean;
  /**
   * Set if people have asked only for a merge, with `/peer merge` or the merge label. The mesh then tests and merges
   * the pull request, but starts no agent.
   */
  readonly isMergeOnly: boolean;
  /** The last `/peer stop`, removal of the `peer` label or closing of the issue. It cancels all earlier approvals. */
  readonly lastStop: Pick<Command, 'at' | 'comment' | 'source'> | null;
  /** A stop that the mesh has not yet confirmed with a comment. */
  readonly unrecordedStop: Command | null;
  /** When a person last resumed the work after a stop. */
  readonly resumedAt: WallMs | null;
  /** When a person last wrote `/peer` or added the `peer` label. */
  readonly askedAt: WallMs | null;
  readonly restriction: Restriction;
  /** The last `/peer` comment by a person who may start agents. */
  readonly lastPeerComment: Pick<Command, 'at' | 'comment'> | null;
  readonly modelChoice?: ModelChoice | undefined;
  /** The login of the bot that opened the pull request, such as Renovate. Null for any other pull request. */
  readonly bot: string | null;
  /** Who added the merge label, and when. Null if the label is absent or does not count. */
  readonly mergeLabel: Pick<Command, 'at' | 'by'> | null;
  /** Whether the pull request is a bot's, and has had the merge label at any time. */
  readonly hadMergeLabel: boolean;
  /** The comments with a command that the mesh has answered or refused, or that is meant for a colleague's mesh. */
  readonly answeredIds: readonly number[];
  /** The comments with a command that is too old to count. */
  readonly expiredIds: readonly number[];
}

export const runningState: DesiredPullState = {
  isStopped: false,
  isMergeOnly: false,
  lastStop: null,
  unrecordedStop: null,
  resumedAt: null,
  askedAt: null,
  restriction: {},
  lastPeerComment: null,
  bot: null,
  mergeLabel: null,
  hadMergeLabel: false,
  answeredIds: [],
  expiredIds: [],
};

interface DesiredStateFacts extends Pick<DesiredPullState, 'bot'> {
  readonly mergeLabel: Command | null;
  readonly tracked: TrackedPull;
  /** The commands on the pull request and on its issue. `own`, below, is their combined result, such as "stopped". */
  readonly commands: readonly Command[];
  readonly own: DesiredState;
  /** What the commands on the pull request, on its issue and on any parent issue ask for, taken together. */
  readonly desired: DesiredState;
  /** The comments that were refused because their author had no write access. */
  readonly refusedIds: readonly number[];
  readonly horizon: Horizon;
  readonly restriction: Restriction;
  /** The commands on the pull request that may be meant for another mesh. */
  readonly unlisted: readonly ForbiddenCommand[];
}

export function toDesiredPullState(facts: DesiredStateFacts): DesiredPullState {
  const { tracked, commands, own, desired, refusedIds, horizon, restriction, unlisted, bot, mergeLabel } = facts;
  const pending = desired.standing.filter(({ at, answer }) => at >= horizon.at && answer === undefined);
  const runsAgents = tracked.task === null ? pending.some(isStart) : !desired.isStopped;
  const wantsMerge =
    pending.some((one) => one.type === 'merge' && !isMergeLabel(one) && one.issue === tracked.number) ||
    (mergeLabel !== null && desired.standing.includes(mergeLabel));
  const stop = own.isStopped && own.lastStop?.answer === undefined ? own.lastStop : null;
  const idsOf = (some: readonly Command[]): readonly number[] =>
    some.flatMap(({ source, comment }) => (source === 'comment' ? (comment ?? []) : []));
  const isPeerComment = ({ type, comment, by }: Command): boolean =>
    type === 'start' && comment !== null && !restriction.bots?.some(({ login }) => login === by?.login);
  // A stop command changes nothing if the work is already stopped. Do not reply to it if it was a removed label or
  // another event without a comment, or if it was given while `--only-from` applied.
  const isSilentStop = own.isRepeatedStop && (stop?.comment === null || (stop?.at ?? 0) < restrictedUntil(restriction));
  return {
    isStopped: !runsAgents && !wantsMerge,
    isMergeOnly: !runsAgents && wantsMerge,
    lastStop: desired.lastStop,
    unrecordedStop: isSilentStop ? null : stop,
    resumedAt: desired.resumedAt,
    askedAt: (desired.startedAt ?? 0) >= horizon.at ? desired.startedAt : null,
    restriction,
    lastPeerComment: commands.findLast(isPeerComment) ?? null,
    modelChoice: findLastModelChoice(desired.standing.filter(isPeerComment)),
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

/** Says what people want of a piece of work. The last command decides, however old it is. This file is pure. */
import type { WallMs } from '../../protocol/values/ids.ts';
import type { Command } from './command.ts';

export interface DesiredState {
  /** The last stop. It has ended all that was requested before it, including an approval to merge. */
  readonly lastStop: Command | null;
  /** Whether no start has followed `lastStop`. */
  readonly isStopped: boolean;
  /** Whether `lastStop` has only repeated a stop, as when somebody removes the label after a `/peer stop`. */
  readonly isRepeatedStop: boolean;
  /** The commands after `lastStop`, oldest first. */
  readonly standing: readonly Command[];
  readonly startedAt: WallMs | null;
  /** When a start last ended a stop. */
  readonly resumedAt: WallMs | null;
}

/** A label that the mesh has refused resumes nothing. The answer to a comment may be a mere hint. */
export const isStart = ({ type, source, answer }: Command): boolean =>
  type === 'start' && (source !== 'label' || answer === undefined);

/** `commands` are oldest first. Only a `start` ends a stop: neither `/peer merge` nor the plan label does. */
export function findDesiredState(commands: readonly Command[]): DesiredState {
  const stopIndex = commands.findLastIndex(({ type }) => type === 'stop');
  const standing = commands.slice(stopIndex + 1);
  const switches = commands.filter((command) => command.type === 'stop' || isStart(command));
  const resume = switches.findLast(({ type }, index) => type === 'start' && switches[index - 1]?.type === 'stop');
  return {
    lastStop: commands[stopIndex] ?? null,
    isStopped: switches.at(-1)?.type === 'stop',
    isRepeatedStop:
      commands.slice(0, Math.max(stopIndex, 0)).findLast(({ type }) => type !== 'drop-merge')?.type === 'stop',
    standing,
    startedAt: switches.findLast(isStart)?.at ?? null,
    resumedAt: resume?.at ?? null,
  };
}

/** A part also stops with its parent, and each of the two ends only its own stop. */
export function joinWithParent(own: DesiredState, parent: DesiredState): DesiredState {
  const isParentsStopLater = (parent.lastStop?.at ?? 0) > (own.lastStop?.at ?? 0);
  const lastStop = isParentsStopLater ? parent.lastStop : own.lastStop;
  const latest = (a: WallMs | null, b: WallMs | null): WallMs | null => ((a ?? 0) > (b ?? 0) ? a : b);
  return {
    ...own,
    lastStop,
    isStopped: own.isStopped || parent.isStopped,
    standing: isParentsStopLater ? own.standing.filter(({ at }) => at > (lastStop?.at ?? 0)) : own.standing,
    // A request on the parent asks a part for nothing, unless it ends a stop.
    startedAt: latest(own.startedAt, parent.resumedAt),
    resumedAt: latest(own.resumedAt, parent.resumedAt),
  };
}

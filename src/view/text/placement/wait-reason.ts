import { formatLocalTime, sanitizeLine, sanitizeName } from '../../../base/console-text.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { TaskJson } from '../../task-json.ts';
import { joinWords, type StallInfo, stallText } from '../cause-text.ts';
import { adviseOnSpecialties } from './specialty-hint.ts';

/**
 * Describes why a task waits: unreachable electors, or each PC's reason for declining. With `isShort`, PCs that share a
 * reason are counted instead of named.
 */
export function formatWaitReason(waiting: StallInfo, isShort = false): string {
  if (waiting.type === 'unreachable') return stallText(waiting, formatLocalTime);
  const declined = waiting.declined.map((group) => ({
    ...group,
    names: isShort && group.count > 1 ? [] : group.names.map(sanitizeName),
  }));
  return sanitizeLine(stallText({ ...waiting, declined }, formatLocalTime));
}

/**
 * Causes that clear without user action, for example when a slot frees up or a limit resets. The unspecific causes
 * `other` and `newer` (known only to a newer version) are included, because no fix can be suggested for them.
 */
const transientCauses: readonly Cause['code'][] = [
  ...(['unreachable', 'rate-limit', 'mirror-in-use', 'memory-full', 'work-moved', 'claimed'] as const),
  ...(['busy', 'draining', 'usage-limit', 'api-down', 'daily-budget', 'mesh-budget', 'other', 'newer'] as const),
];

export const needsUserAction = (cause: Cause): boolean =>
  cause.code === 'work-elsewhere' ? cause.isHandover === true : !transientCauses.includes(cause.code);

/** With only two electors, the remaining one takes over automatically. */
const isFailingOver = (waiting: TaskJson['waiting']): boolean =>
  waiting?.type === 'unreachable' && waiting.electors === 2 && waiting.unreachable === 1;

/** Whether the task can continue only after a user acts. */
export function isWaitingForUser({ waiting }: Pick<TaskJson, 'waiting'>): boolean {
  if (waiting?.type !== 'declined') return waiting !== null && !isFailingOver(waiting);
  return (
    waiting.declined.length > 0 &&
    waiting.declined.every(({ why, until }) => needsUserAction(why) && (why.code !== 'paused' || until === null))
  );
}

/** Explains why a task is waiting and how to fix it. Returns null if it is not waiting. */
export function explainWait({ id, repository, requires, waiting, electors }: TaskJson): string | null {
  if (waiting === null) return null;
  const reason = formatWaitReason(waiting);
  const shortId = id.slice(0, 8);
  if (waiting.type === 'unreachable') {
    if (isFailingOver(waiting)) return `${reason}. The other PC will soon continue alone.`;
    if (waiting.isFinishedHere)
      return `${reason}. The work is finished on this PC. To publish it from here, run \`peer adopt ${shortId}\`.`;
    const unreachableNames = electors.filter(({ reachable }) => !reachable).map(({ name }) => sanitizeName(name));
    const adoptHint = `If ${waiting.unreachable === 1 ? 'that PC is' : 'those PCs are'} permanently gone, run \`peer adopt ${shortId}\`.`;
    return unreachableNames.length === 0
      ? `${reason}. ${adoptHint}`
      : `${reason}. Start the peer on ${joinWords(unreachableNames, 'or')}. ${adoptHint}`;
  }
  // The groups of declining PCs are sorted by the number of missing specialties, in ascending order. If even the first
  // group lacks a specialty, no PC offers all that the task requires.
  const why = waiting.declined[0]?.why;
  if (why?.code !== 'requires') return reason;
  if (why.isByWatch)
    return `${reason}. Start a peer that offers ${joinWords(why.missing, 'and')}, or run \`peer watch --repo ${sanitizeLine(repository)} --no-requires\`.`;
  return `${reason}. ${adviseOnSpecialties(id, requires, why.missing)}`;
}

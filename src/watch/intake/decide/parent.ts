import type { Command } from '../../commands/command.ts';
import { findDesiredState, isStart } from '../../commands/desired-state.ts';
import { byTime } from '../../commands/timeline.ts';
import { entryKeyOf, findReplanTime, type PartsRole, toCommands } from '../../parts/role.ts';
import { type Action, answer, type Decision, type IssueFacts, isPending, isRecent } from './facts.ts';

type Parent = Extract<PartsRole, { type: 'parent' }>;

/**
 * The commands on a parent steer its parts, and start no agent of their own. Returns null if a person has stopped the
 * parts and asks for a new plan. The parent is an ordinary issue then.
 */
export function decideParent(commands: readonly Command[], role: Parent, facts: IssueFacts): Decision | null {
  const own = commands.filter(({ at }) => at > role.approvedAt);
  // An entry comes before its own command, so that the command is the one that stands.
  const all = [...toCommands(facts.number, role.entries), ...own].sort((a, b) => a.at - b.at);
  if (findReplanTime(role.approvedAt, all, facts.rounds) !== null) return null;
  const { isStopped, lastStop, standing } = findDesiredState(all);
  const isRecorded = (command: Command): boolean =>
    role.entries.some(({ key, at }) => key === entryKeyOf(command) || at > command.at);
  const reason = { type: 'parent', isStopped } as const;
  if (isStopped && lastStop !== null && own.includes(lastStop) && !isRecorded(lastStop))
    return { actions: [{ type: 'steer', command: lastStop }], reason };
  const requests = standing.filter((command) => own.includes(command) && isPending(command, facts)).sort(byTime);
  if (isStopped && requests.some(({ type }) => type === 'plan')) return null;
  const actions = requests.flatMap((command): readonly Action[] => {
    if (command.type === 'plan') return [answer(command, { type: 'parts-run' })];
    if (!isStart(command)) return [];
    const hasNewWords = command.hasInstructions && isRecent(command, facts);
    return [
      ...(isRecorded(command) ? [] : [{ type: 'steer', command } as const]),
      ...(hasNewWords ? [answer(command, { type: 'words-for-parts' })] : []),
    ];
  });
  return { actions, reason };
}

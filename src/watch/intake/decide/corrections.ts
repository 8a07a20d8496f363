/**
 * The person whom an agent has asked needs no `/peer`, and may go on that way: "Up.", and then "No, wait: down." Until
 * the round that has the answer ends, such a comment is a note. It never starts a task.
 */

import type { Command } from '../../commands/command.ts';
import { isNonActionable } from '../../commands/syntax/courtesy.ts';
import { listOwnLines } from '../../commands/syntax/mail.ts';
import { readingMs } from '../../tasks/agent-task.ts';
import { hasEndedBefore, hasHeard, type IssueRound, latestOf } from '../../tasks/rounds.ts';
import { type Action, answer, type Facts, isRecent } from './facts.ts';

/** `rounds` are those of the issue and of its pull request. */
export function planCorrections(facts: Facts, rounds: readonly IssueRound[]): readonly Action[] {
  const round = latestOf(rounds);
  if (round === undefined || round.wasCancelled) return [];
  const since = Math.max(facts.replyRulesSince ?? 0, round.requestedAt - readingMs);
  const isCorrection = (command: Command): boolean =>
    command.type === 'reply' &&
    round.answerers?.includes(command.by?.login ?? '') === true &&
    command.at >= since &&
    !hasEndedBefore(command.at, round) &&
    !isNonActionable(listOwnLines(command.text).join('\n'));
  return facts.timeline.commands
    .filter((command) => isCorrection(command) && command.answer === undefined && !hasHeard(round, command))
    .flatMap((command): Action | [] => {
      if (round.endedAt === null) return { type: 'note', command, task: round.task };
      return isRecent(command, facts) ? answer(command, { type: 'missed-correction' }) : [];
    });
}

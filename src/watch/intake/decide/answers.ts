/** The commands that start and stop nothing wherever they stand. Each gets an answer or a reaction. */

import { type Command, isMergeLabel } from '../../commands/command.ts';
import { isNonActionable } from '../../commands/syntax/courtesy.ts';
import { findMisspeltCommand, hasUnknownOption, hasWorkflowsFlag } from '../../commands/syntax/grammar.ts';
import { listOwnLines } from '../../commands/syntax/mail.ts';
import { hasEndedBefore, latestOf } from '../../tasks/rounds.ts';
import { type Action, answer, type Facts, isPending } from './facts.ts';

export const answerUnclear = (commands: readonly Command[], facts: Facts): readonly Action[] =>
  commands.flatMap((command) => {
    const { type, issue, at } = command;
    // An older version has taken some of these for a request.
    const hasStartedTask = facts.rounds.some(({ requestedAt }) => requestedAt === at);
    if (issue !== facts.number || !isPending(command, facts) || hasStartedTask) return [];
    if (type === 'approve') return answer(command, { type: 'no-plan' });
    if (type === 'below-mail') return answer(command, { type });
    if (type !== 'unclear-start' && type !== 'unclear-stop') return [];
    if (hasWorkflowsFlag(command.text)) return answer(command, { type: 'workflows-flag', issue });
    const meant = findMisspeltCommand(command.text);
    if (meant !== null) return answer(command, { type: 'misspelt', command: meant });
    return answer(command, hasUnknownOption(command.text) ? { type: 'unknown-option', issue } : { type: 'unclear' });
  });

/**
 * A question promises that an ordinary comment answers it. Once its task is pruned, the mesh no longer knows whom it has
 * asked. So it says once, to any user with write access, how to go on.
 */
export function answerLateReply(facts: Facts): readonly Action[] {
  const round = latestOf(facts.rounds);
  if (round?.expired !== 'question') return [];
  const later = facts.timeline.commands.filter(({ at }) => hasEndedBefore(at, round));
  const isSettled = later.some((one) => (one.type === 'reply' ? one.answer !== undefined : isStartOrStop(one)));
  const reply = later.find(
    (one) => one.type === 'reply' && isPending(one, facts) && !isNonActionable(listOwnLines(one.text).join('\n')),
  );
  return isSettled || reply === undefined ? [] : [answer(reply, { type: 'question-expired' })];
}

const isStartOrStop = ({ type }: Command): boolean => ['start', 'plan', 'approve', 'stop'].includes(type);

/** A stranger gets a reaction and no comment, so that nobody can make the mesh write. */
export const ignoreForbidden = ({ timeline, rounds, horizon }: Facts): readonly Action[] =>
  timeline.forbidden.flatMap((command) => {
    const isRequest = command.type === 'start' || command.type === 'plan';
    const isMoot = isRequest && rounds.some((round) => !hasEndedBefore(command.at, round));
    if (command.at < horizon.at || isMoot || command.type === 'drop-plan' || command.type === 'drop-merge') return [];
    // Without a record, the label would count once its author has write access. No stranger can add a label.
    const needsRecord = isMergeLabel(command) && !command.isSilent && !command.by?.isBot;
    return needsRecord ? answer(command, { type: 'problem', problem: command.refusal }) : { type: 'ignore', command };
  });

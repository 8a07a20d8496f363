/** Some commands mean a start or a stop only in some situations. This file settles which. */
import { hasLabel } from '../../../protocol/watching/labels.ts';
import type { Command } from '../../commands/command.ts';
import { findDesiredState } from '../../commands/desired-state.ts';
import { hasApprovalLine } from '../../commands/syntax/grammar.ts';
import { byTime } from '../../commands/timeline.ts';
import { clarify, findOpenQuestion, hasEndedBefore, isClosedByKnownMerge, roundBefore } from '../../tasks/rounds.ts';
import type { IssueFacts, Query } from './facts.ts';

/** Returns the commands of the issue and its pull request, oldest first, without `reply` and `drop-plan`. */
export function resolveCommands(facts: IssueFacts): readonly Command[] | Query {
  const given = [...facts.timeline.commands, ...facts.pullCommands].sort(byTime);
  let commands: Command[] = [];
  for (const command of given) {
    if (command.type === 'reply') {
      if (answersQuestion(command, commands, facts)) commands.push({ ...command, type: 'start' });
    } else if (command.type === 'drop-plan') {
      const isStop = dropsPlanning(command, commands, facts);
      if (typeof isStop !== 'boolean') return isStop;
      commands = commands.filter(({ type }) => type !== 'plan');
      if (isStop) commands.push({ ...command, type: 'stop' });
    } else commands.push(command.issue === facts.number ? clarify(command, facts.rounds) : command);
  }
  return withoutOwnMerge(commands, facts);
}

/** A plain comment answers a question, unless a stop has called that off. */
function answersQuestion({ at, by }: Command, earlier: readonly Command[], { rounds }: IssueFacts): boolean {
  const round = findOpenQuestion(rounds);
  if (round === undefined || round.askedLogin !== by?.login || !hasEndedBefore(at, round)) return false;
  const { isStopped, lastStop } = findDesiredState(earlier);
  return !isStopped || (lastStop?.at ?? 0) < round.requestedAt;
}

/** Removing the plan label is a stop only while a plan is made or waits, and only if the watch's own label is not there. */
function dropsPlanning({ at }: Command, earlier: readonly Command[], facts: IssueFacts): boolean | Query {
  const round = roundBefore(at, facts.rounds);
  if (round === undefined || !round.isPlanning || facts.role?.type === 'parent') return false;
  const isOver = hasEndedBefore(at, round) && !round.needsPerson && (round.dismissedAt ?? 0) < at;
  const isApproved = earlier.some((other) => hasEndedBefore(other.at, round) && hasApprovalLine(other.text));
  if (isOver || isApproved) return false;
  return facts.labels === undefined ? { topic: 'labels' } : !hasLabel(facts.labels, facts.label);
}

/** The merge of the mesh's own pull request closes the issue, but the issue may have other tasks. */
function withoutOwnMerge(commands: readonly Command[], facts: IssueFacts): readonly Command[] | Query {
  const { rounds, role, isClosedByOwnMerge } = facts;
  if (role?.type === 'parent') return commands;
  const others = commands.filter((command) => command.source !== 'closed' || !isClosedByKnownMerge(command, rounds));
  const { lastStop } = findDesiredState(others);
  if (lastStop?.source !== 'closed' || lastStop.answer !== undefined) return others;
  // A merged pull request counts as open until the next poll reports the merge.
  const isOver = rounds.every(({ endedAt, needsPerson }) => endedAt !== null && !needsPerson);
  if (isOver && facts.followedPulls.length === 0) return others;
  if (isClosedByOwnMerge === undefined) return { topic: 'closer' };
  return isClosedByOwnMerge ? others.filter((command) => command !== lastStop) : others;
}

/**
 * The rules for the commands on an issue. `decideIssue` compares the timeline with the tasks, and returns what is left
 * to do, with the reason. It remembers nothing, so a restarted or a second poller decides the same.
 *
 * 1. The last command decides whether the work runs or is stopped, however old it is.
 * 2. A stop ends only what was requested before it.
 * 3. A request stays open until a task, a running agent or the mesh's answer has it. It goes to the first of these that
 *    exists: the parts, the running agent, the open question or plan, the open pull request, a new task.
 * 4. A command from before the horizon starts nothing. A label for which the mesh waits does not expire.
 * 5. A label waits for its turn, for the issues that block it, and for a free slot. It must still be there by then.
 */

import { wallMs } from '../../../protocol/values/ids.ts';
import { hasLabel, hasPlanLabel } from '../../../protocol/watching/labels.ts';
import type { Reason } from '../../../view/reason.ts';
import { toQueueNotice } from '../../blocked/wait-notice.ts';
import { type Command, isMergeLabel } from '../../commands/command.ts';
import { type DesiredState, findDesiredState } from '../../commands/desired-state.ts';
import { hasEndedBefore, type IssueRound, latestOf } from '../../tasks/rounds.ts';
import { answerLateReply, answerUnclear, ignoreForbidden } from './answers.ts';
import { planCorrections } from './corrections.ts';
import {
  type Action,
  answer,
  type Decision,
  factsOf,
  hasFreeSlot,
  type IssueFacts,
  isPending,
  isQuery,
  isRecent,
  type Query,
  wasRestrictedAt,
} from './facts.ts';
import { decideParent } from './parent.ts';
import { isRequest, isWaiting, routeRequests } from './requests.ts';
import { resolveCommands } from './resolve.ts';

export function decideIssue(facts: IssueFacts): Decision | Query {
  const commands = resolveCommands(facts);
  if (isQuery(commands)) return commands;
  const { role } = facts;
  const decision =
    (role?.type === 'parent' ? decideParent(commands, role, facts) : null) ??
    decideWork(findDesiredState(commands), facts);
  if (isQuery(decision)) return decision;
  const corrections = planCorrections(facts, [...facts.rounds, ...(facts.pullRounds ?? [])]);
  const others = [
    ...answerUnclear(commands, facts),
    ...answerLateReply(facts),
    ...answerMerges(commands, facts),
    ...ignoreForbidden(facts),
    ...corrections,
  ];
  return { ...decision, actions: [...decision.actions, ...others] };
}

function decideWork(desired: DesiredState, given: IssueFacts): Decision | Query {
  const stop = findStopInEffect(desired);
  const stopActions = stop === null ? [] : planStop(stop, desired, given);
  // A request after the stop waits until the stopped task has ended.
  if (stop !== null && stopActions.some(({ type }) => type === 'stop'))
    return { actions: stopActions, reason: { type: 'stopped', ...factsOf(stop) } };
  const facts = { ...given, rounds: given.rounds.map((round) => endedAtStop(round, stop)) };
  const routed = routeRequests(desired.standing, facts);
  if (isQuery(routed)) return routed;
  const actions = [...stopActions, ...routed.actions];
  const last = routed.open.at(-1);
  if (last === undefined) {
    if (isWaiting(facts)) actions.push({ type: 'stop-waiting' });
    return { actions, reason: explainWhyNothingStarts(desired, facts) };
  }
  if (facts.isMeshFull) return { actions, reason: { type: 'mesh-full', ...factsOf(last) } };
  // Only a label waits. A `/peer` comment starts the work at once.
  const mayWait = routed.open.every(({ source }) => source === 'label');
  const due = { type: 'due', ...factsOf(last) } as const;
  if (facts.hasPendingDuplicate) return { actions, reason: due, awaitsTurn: true };
  const lacksTurn = mayWait && facts.lacksTurn === true;
  // Until its turn, a new label costs no request.
  const wait = mayWait && (!lacksTurn || isWaiting(facts)) ? findWait(last, facts) : null;
  if (wait !== null) return isQuery(wait) ? wait : { ...wait, actions: [...actions, ...wait.actions] };
  if (lacksTurn) return { actions, reason: due, awaitsTurn: true };
  const isDeleted = mayWait && areLabelsDeleted(routed.open, facts);
  if (typeof isDeleted !== 'boolean') return isDeleted;
  if (isDeleted) {
    actions.push(...routed.open.map((request) => answer(request, { type: 'label-removed' })));
    if (isWaiting(facts)) actions.push({ type: 'stop-waiting' });
    return { actions, reason: explainWhyNothingStarts(desired, facts) };
  }
  const command = {
    ...last,
    earlier: routed.open.slice(0, -1),
    isAfterStop: given.rounds.some((round) => !hasEndedBefore(last.at, round)),
    ...(hasStoppedLastRound(desired, facts) && { startsAnew: true as const }),
  };
  return { actions: [...actions, { type: 'start', command }], reason: due };
}

/** Nobody can add a label again without removing it first, so a removal that no poll has seen does not count. */
const hasStoppedLastRound = ({ lastStop }: DesiredState, { rounds }: IssueFacts): boolean =>
  lastStop !== null && lastStop.source !== 'label' && lastStop.at > (latestOf(rounds)?.requestedAt ?? Infinity);

/** A label this new is taken to be there, which saves a request for most issues. */
const freshLabelMs = 60_000;

/** Deleting or renaming a label in the repository takes it off every issue, and leaves no event on their timelines. */
function areLabelsDeleted(requests: readonly Command[], facts: IssueFacts): boolean | Query {
  const { labels, label, now } = facts;
  if (!isWaiting(facts) && requests.some(({ at }) => now - at < freshLabelMs)) return false;
  if (labels === undefined) return { topic: 'labels' };
  return !requests.some(({ type }) => (type === 'plan' ? hasPlanLabel : hasLabel)(labels, label));
}

/** Blockers come first, because they may outlast the queue. But an issue in the queue costs no request until its turn. */
function findWait(command: Command, facts: IssueFacts): Decision | Query | null {
  const { blockers, cycle, exceededLimit, timeline } = facts;
  const full = hasFreeSlot(facts.slots) ? undefined : facts.slots;
  const queued = full && ({ type: 'queued', ...factsOf(command), ...full } as const);
  const hasQueueNotice = full && isWaiting(facts) && timeline.waitNotice?.body === toQueueNotice(full.maxOpen).body;
  if (queued && hasQueueNotice) return { actions: [], reason: queued };
  if (blockers === undefined) return { topic: 'blockers' };
  if (blockers.length > 0)
    return {
      actions: [{ type: 'wait', command, blockers, ...(cycle && { cycle }), ...(exceededLimit && { exceededLimit }) }],
      reason: { type: 'blocked', ...factsOf(command), blockers },
    };
  return queued ? { actions: [{ type: 'queue', command, maxOpen: queued.maxOpen }], reason: queued } : null;
}

/** A stop that a start has followed before any poll cancels nothing. One that the mesh has recorded is carried out. */
const findStopInEffect = ({ lastStop, isStopped }: DesiredState): Command | null =>
  isStopped || lastStop?.answer !== undefined ? lastStop : null;

function planStop(stop: Command, { standing }: DesiredState, facts: IssueFacts): readonly Action[] {
  // A request may follow the stop within the same second.
  const isForLaterRequest = ({ requestedAt }: IssueRound) =>
    standing.some((one) => isRequest(one) && one.at === requestedAt);
  const earlier = facts.rounds.filter((round) => round.requestedAt <= stop.at && !isForLaterRequest(round));
  const isAlive = earlier.some(({ endedAt, needsPerson }) => endedAt === null || needsPerson);
  const actions: readonly Action[] = isAlive ? [{ type: 'stop', command: stop }] : [];
  if (stop.answer !== undefined) return actions;
  // The record may have failed after the cancellation.
  const hasEnded = (round: IssueRound): boolean =>
    (round.wasCancelled === true && !hasEndedBefore(stop.at, round)) || (round.dismissedAt ?? 0) >= stop.at;
  const hasEffect = isAlive || isWaiting(facts) || (isRecent(stop, facts) && earlier.some(hasEnded));
  // The follower of a pull request records the stops that end its work.
  const isUnanswered =
    stop.source === 'comment' &&
    stop.issue === facts.number &&
    facts.followedPulls.length === 0 &&
    !wasRestrictedAt(stop, facts);
  const isLatest = earlier.length === facts.rounds.length;
  const needsRecord = hasEffect || (isUnanswered && isLatest && isRecent(stop, facts));
  if (needsRecord) return [...actions, { type: 'record-stop', command: stop, hasEffect }];
  const needsReaction = facts.followedPulls.length > 0 ? isRecent(stop, facts) : isUnanswered && isPending(stop, facts);
  return isLatest && needsReaction ? [{ type: 'accept', command: stop }] : [];
}

/** A cancellation takes a moment, and a PC's clock may be ahead. The stopped task must not swallow a later request. */
function endedAtStop(round: IssueRound, stop: Command | null): IssueRound {
  const isStopped = stop?.answer !== undefined && round.wasCancelled && round.requestedAt < stop.at;
  return isStopped ? { ...round, endedAt: wallMs(Math.min(round.endedAt ?? 0, stop.at - 1)) } : round;
}

const answerMerges = (commands: readonly Command[], facts: IssueFacts): readonly Action[] =>
  commands
    .filter((command) => command.type === 'merge' && command.issue === facts.number && isPending(command, facts))
    .map((command) =>
      answer(
        command,
        isMergeLabel(command)
          ? { type: 'merge-label-misplaced' }
          : { type: 'merge-on-issue', pull: facts.followedPulls.at(-1) ?? null },
      ),
    );

function explainWhyNothingStarts({ lastStop, isStopped, standing }: DesiredState, facts: IssueFacts): Reason {
  const { rounds, timeline, horizon, role, followedPulls } = facts;
  const round = latestOf(rounds);
  if (rounds.some(({ endedAt }) => endedAt === null)) return { type: 'working' };
  const request = standing.findLast((command) => isRequest(command) && command.issue === facts.number);
  const isUnmet = request !== undefined && (round === undefined || hasEndedBefore(request.at, round));
  if (isUnmet && followedPulls.length === 0) {
    if (request.answer !== undefined) return { type: 'answered', ...factsOf(request), answer: request.answer };
    if (request.at < horizon.at) return { type: 'too-old', ...factsOf(request), limit: horizon.limit };
  }
  const wasWanted = round !== undefined || lastStop?.source !== 'closed' || timeline.commands.some(isRequest);
  if (isStopped && wasWanted && lastStop !== null && lastStop.at >= (round?.requestedAt ?? 0))
    return { type: 'stopped', ...factsOf(lastStop) };
  if (round?.needsPerson)
    return { type: 'needs-person', need: !round.hasAsked ? 'retry' : round.isPlanning ? 'approval' : 'answer' };
  const pull = followedPulls.at(-1) ?? facts.expiredPulls.at(-1)?.number;
  if (pull !== undefined) return { type: 'has-pull', pull };
  if (round !== undefined) return { type: 'finished' };
  if (role?.type === 'part')
    return { type: 'part', parent: role.parent, isParentStopped: role.parentStoppedAt !== null };
  return { type: timeline.forbidden.some(isRequest) ? 'not-allowed' : 'no-command' };
}

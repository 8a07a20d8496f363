/**
 * The rules for the commands on a pull request. `decidePull` answers them, and says whether the mesh takes on somebody
 * else's pull request. The follower reads the same timeline, and starts, stops and merges.
 */
import { wallMs } from '../../../protocol/values/ids.ts';
import type { Reason } from '../../../view/reason.ts';
import { type Command, isMergeLabel } from '../../commands/command.ts';
import { type DesiredState, findDesiredState } from '../../commands/desired-state.ts';
import { findMergeLabel, mayCarryMergeLabel } from '../../commands/merge-label.ts';
import { isMergeCommand } from '../../commands/syntax/grammar.ts';
import { answerUnclear, ignoreForbidden } from './answers.ts';
import { planCorrections } from './corrections.ts';
import {
  type Action,
  type Answer,
  answer,
  type Decision,
  factsOf,
  isPending,
  isRecent,
  type PullFacts,
  type PullState,
  planForOpenTask,
  type Query,
  wasOpenAt,
  wasRestrictedAt,
} from './facts.ts';

const isRequest = ({ type }: Command): boolean => type === 'start' || type === 'merge';

export function decidePull(facts: PullFacts): Decision | Query {
  const { number, timeline, own } = facts;
  const pull = facts.pulls?.[number];
  const isAmbiguous = (command: Command): boolean => wasRestrictedAt(command, facts);
  if (pull === undefined && own === null && timeline.commands.some((one) => isAmbiguous(one) && isPending(one, facts)))
    return { topic: 'pull', pull: number };
  if (!pull?.isOfOtherMesh) return decideCommands(facts);
  // Even a listed account's `/peer merge` is meant for the mesh that has opened the pull request.
  const commands = timeline.commands.filter((command) => !isAmbiguous(command));
  if (commands.length === 0) return { actions: [], reason: { type: 'other-mesh' } };
  return decideCommands({ ...facts, timeline: { ...timeline, commands } });
}

function decideCommands(facts: PullFacts): Decision | Query {
  const { commands } = facts.timeline;
  const desired = findDesiredState(commands);
  const others = [
    ...answerUnclear(commands, facts),
    ...ignoreForbidden(facts),
    ...planCorrections(facts, facts.rounds),
  ];
  const requests = commands.filter((command) => isRequest(command) && isPending(command, facts));
  const pull = facts.pulls?.[facts.number];
  const stop =
    desired.lastStop !== null && desired.isStopped && isPending(desired.lastStop, facts) ? desired.lastStop : null;
  if (pull === undefined) {
    if (requests.length > 0 || stop?.source === 'comment') return { topic: 'pull', pull: facts.number };
    return { actions: others, reason: explain(desired, [], facts) };
  }
  const label = findMergeLabel(facts.timeline);
  const accepted = requests.filter(
    (request) =>
      pull.state === 'open' &&
      findObstacle(request, pull, facts) === null &&
      (request === label || !isMergeLabel(request)),
  );
  const isFollowed = pull.state === 'open' && (facts.own !== null || accepted.length > 0);
  const actions = [
    ...requests.filter((request) => desired.standing.includes(request)).flatMap((one) => planRequest(one, pull, facts)),
    ...(stop === null ? [] : planStop(stop, isFollowed, facts)),
    ...others,
  ];
  // The follower must see the end of a pull request, to cancel its tasks and to tell the other PCs.
  const adopting = requests.filter(
    (request) => wasOpenAt(pull, request.at) && findObstacle(request, pull, facts) === null,
  );
  const hasMergeLabel = label !== null && adopting.includes(label);
  // A merge label may be older than the horizon by the time the pull request ends.
  const adoptedAt = hasMergeLabel && pull.endedAt !== null ? wallMs(pull.endedAt) : adopting.at(-1)?.at;
  const reason: Reason =
    pull.state === 'open' ? explain(desired, accepted, facts) : { type: 'pull-ended', state: pull.state };
  if (facts.own !== null || adoptedAt === undefined) return { actions, reason };
  return { actions, reason, adoptedAt, ...(hasMergeLabel && pull.state === 'open' && { hasMergeLabel }) };
}

/** The follower records the stops that end its work. */
function planStop(stop: Command, isFollowed: boolean, facts: PullFacts): readonly Action[] {
  if (!isFollowed && (stop.source !== 'comment' || wasRestrictedAt(stop, facts))) return [];
  const needsAnswer = !isFollowed && isRecent(stop, facts);
  return [needsAnswer ? { type: 'record-stop', command: stop, hasEffect: false } : { type: 'accept', command: stop }];
}

function findObstacle(request: Command, pull: PullState, { number, own }: PullFacts): Answer | null {
  const { type, at } = request;
  if (pull.state !== 'open')
    return wasOpenAt(pull, at) ? null : { type: 'pull-ended', pull: number, state: pull.state };
  if (type === 'start') return pull.pushObstacle === null ? null : { type: 'problem', problem: pull.pushObstacle };
  if (pull.isInFork) return { type: 'merge-fork' };
  if (isMergeLabel(request) && !mayCarryMergeLabel(request, pull.botAuthor ?? null))
    return { type: pull.botAuthor ? 'merge-label-of-other-bot' : 'merge-label-misplaced' };
  return own?.needsPerson ? { type: 'merge-own-checks' } : null;
}

function planRequest(request: Command, pull: PullState, facts: PullFacts): readonly Action[] {
  const obstacle = findObstacle(request, pull, facts);
  if (obstacle !== null) return [answer(request, obstacle)];
  if (pull.state !== 'open') return [];
  // The follower says why a `/peer merge` with other words does not count.
  if (request.type === 'merge' && !isMergeLabel(request) && !isMergeCommand(request.text)) return [];
  const forTask = planForOpenTask(request, facts.rounds, facts);
  return forTask.length > 0 ? forTask : [{ type: 'accept', command: request }];
}

function explain(
  { lastStop, isStopped, standing }: DesiredState,
  accepted: readonly Command[],
  facts: PullFacts,
): Reason {
  const { own, timeline, horizon } = facts;
  const types = accepted.filter((request) => standing.includes(request)).map(({ type }) => type);
  const isByHand = own?.needsPerson || facts.pulls?.[facts.number]?.isInFork;
  const merge = types.includes('merge') ? 'requested' : isByHand ? 'by-hand' : 'possible';
  const runsAgents = types.includes('start') || (own !== null && !isStopped);
  if (runsAgents || merge === 'requested') return { type: 'followed', isMergeOnly: !runsAgents, merge };
  const request = standing.findLast((one) => isRequest(one) && (!isMergeLabel(one) || one.answer !== undefined));
  if (request?.answer !== undefined) return { type: 'answered', ...factsOf(request), answer: request.answer };
  if (request !== undefined)
    return request.at < horizon.at
      ? { type: 'too-old', ...factsOf(request), limit: horizon.limit }
      : { type: 'due', ...factsOf(request) };
  if (lastStop !== null) return { type: 'stopped', ...factsOf(lastStop) };
  return { type: timeline.forbidden.some(isRequest) ? 'not-allowed' : 'no-command' };
}

/** Finds out who has each request on an issue: a task, its running agent, the open pull request, or nobody yet. */
import type { Command } from '../../commands/command.ts';
import { findPullFor, hasEndedBefore, wasMissed } from '../../tasks/rounds.ts';
import {
  type Action,
  answer,
  type IssueFacts,
  isPending,
  isQuery,
  isRecent,
  planForOpenTask,
  type Query,
  wasOpenAt,
} from './facts.ts';

export const isRequest = ({ type }: Command): boolean => type === 'start' || type === 'plan';

/** Whether the mesh has written that the issue waits, and has had no task for it since. */
export const isWaiting = ({ timeline: { waitNotice }, rounds }: IssueFacts): boolean =>
  waitNotice !== null && rounds.every(({ endedAt }) => endedAt !== null && endedAt <= waitNotice.editedAt);

/** `open` are the requests for a new task, or for the open question or plan. Oldest first. */
export function routeRequests(
  standing: readonly Command[],
  facts: IssueFacts,
): { readonly open: readonly Command[]; readonly actions: readonly Action[] } | Query {
  const open: Command[] = [];
  const actions: Action[] = [];
  const missed: Command[] = [];
  for (const request of standing.filter((command) => isOwnRequest(command, facts))) {
    const route = findRoute(request, facts);
    if (route === 'open') open.push(request);
    else if (route === 'missed') missed.push(request);
    else if (isQuery(route)) return route;
    else actions.push(...route);
  }
  // The next task gets the words that the last one has missed.
  if (open.length > 0) return { open: [...missed, ...open], actions };
  return { open, actions: [...actions, ...missed.map((request) => answer(request, { type: 'missed' }))] };
}

function isOwnRequest(command: Command, facts: IssueFacts): boolean {
  if (!isRequest(command) || command.issue !== facts.number) return false;
  const neverExpires = command.source === 'label' && (isWaiting(facts) || facts.isBacklog);
  return neverExpires ? command.answer === undefined : isPending(command, facts);
}

/** Somebody who may not give commands may still remove a label that has started nothing yet. */
function wasRemoved({ type, source, at }: Command, { timeline }: IssueFacts): boolean {
  const removal = type === 'plan' ? 'drop-plan' : 'stop';
  const isRemoval = (one: Command): boolean => one.type === removal && one.source === 'label' && one.at >= at;
  return source === 'label' && timeline.forbidden.some(isRemoval);
}

function findRoute(request: Command, facts: IssueFacts): 'open' | 'missed' | readonly Action[] | Query {
  const { rounds, role } = facts;
  const holders = rounds.filter((round) => !hasEndedBefore(request.at, round));
  const pull = holders.length === 0 || request.hasInstructions ? findPullFor(request, rounds) : null;
  const state = pull === null ? null : facts.pulls?.[pull];
  if (state === undefined) return { topic: 'pull', pull: pull ?? 0 };
  const isForPull = state !== null && wasOpenAt(state, request.at);
  if (holders.length > 0) {
    // A round that continues a pull request is cancelled as soon as the mesh knows that the pull request has ended.
    const isStranded = pull !== null && !isForPull && holders.some((round) => round.pull === pull);
    return isStranded || wasMissed(request, rounds) ? 'missed' : planForAgent(request, facts);
  }
  if (pull !== null && isForPull) return state.state === 'open' ? planForPull(request, pull, facts) : [];
  if (request.type === 'plan' && role?.type === 'part')
    return [answer(request, { type: 'plan-on-part', parent: role.parent })];
  if (wasRemoved(request, facts)) return [answer(request, { type: 'label-removed' })];
  return wasGivenWhileClosed(request, facts) ? [answer(request, { type: 'was-closed' })] : 'open';
}

function planForAgent(request: Command, facts: IssueFacts): readonly Action[] {
  const running = facts.rounds.filter(({ endedAt }) => endedAt === null);
  const forTask = planForOpenTask(request, running, facts);
  if (forTask.length > 0) return forTask;
  const isRepeat = !request.hasInstructions && running.some(({ requestedAt }) => requestedAt < request.at);
  if (!isRepeat) return [];
  const getsAnswer = request.source === 'comment' && isRecent(request, facts);
  return [getsAnswer ? answer(request, { type: 'at-work' }) : { type: 'accept', command: request }];
}

/** The follower of the pull request reads the request from the issue. */
function planForPull(request: Command, pull: number, facts: IssueFacts): readonly Action[] {
  const { role, expiredPulls, pullRounds = [] } = facts;
  if (request.type === 'plan') return [answer(request, { type: 'plan-beside-pull', pull })];
  if (role?.type === 'part' && (role.parentStoppedAt ?? Infinity) < request.at)
    return [answer(request, { type: 'parent-stopped', parent: role.parent })];
  if (expiredPulls.some(({ number, expiredAt }) => number === pull && expiredAt < request.at))
    return [answer(request, { type: 'pull-expired', pull })];
  const forTask = planForOpenTask(request, pullRounds, facts);
  if (forTask.length > 0) return forTask;
  const accept = { type: 'accept', command: request } as const;
  const isBare = request.source === 'comment' && !request.hasInstructions;
  return isBare ? [accept, answer(request, { type: 'pull-is-open', pull })] : [accept];
}

/** The button "Reopen with comment" posts the comment a moment before it reopens the issue. */
const reopeningDelayMs = 2_000;

/** Reopening an issue resumes nothing. Older versions have refused such a request, not always with a comment. */
function wasGivenWhileClosed({ at }: Command, { timeline }: IssueFacts): boolean {
  // The closing may be older than the feeds. One after the request would have been a stop.
  return timeline.reopenings.some((time) => time > at + reopeningDelayMs);
}

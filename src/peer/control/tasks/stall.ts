import { findMissingSpecialties, predictDecline } from '../../../election/placement/eligibility.ts';
import { groupDeclines } from '../../../election/placement/placement.ts';
import type { Cause, DeclineGroup } from '../../../protocol/causes.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import { transientAgentCauses } from '../../../protocol/values/attempt/transient-causes.ts';
import type { PeerView, Stall, TaskView } from '../../core/step/io.ts';
import { withoutUnreachable } from '../../core/view.ts';
import { needsAgent } from '../../core/worker/availability.ts';
import { willBid } from '../../core/worker/model-waits.ts';

/**
 * Returns the task's stall: the reason why no PC takes the task. The mesh reports a stall only after several seconds
 * without a bid. Until then, this function predicts it from each peer's advert (status broadcast). Predicts no stall if
 * any peer can take the task or is merely busy.
 */
export function predictStall({ task, state, stalled }: TaskView, knownPeers: readonly PeerView[]): Stall | null {
  const peers = withoutUnreachable(knownPeers);
  if (stalled !== null || state.phase.name !== 'open' || peers.length === 0) return stalled;
  const declines = peers.flatMap(({ advert }) => {
    const decline = predictDecline({ ...advert, running: 0 }, task.body, needsAgent({ task, state }));
    return decline === null ? [] : [{ name: advert.name, decline }];
  });
  return declines.length < peers.length ? null : { type: 'declined', declined: groupDeclines(declines) };
}

/** Predicts only a wait for working hours, a limit or a budget. Other causes may be gone before the PCs are asked. */
function predictAgentWait(view: TaskView, peers: readonly PeerView[]): Stall | null {
  const stall = predictStall(view, peers);
  const lasts = (why: Cause): boolean => transientAgentCauses.includes(why.code) && why.code !== 'api-down';
  return stall?.type === 'declined' && stall.declined.some(({ why }) => lasts(why)) ? stall : null;
}

/**
 * Updates the reasons why the PCs declined a stalled task, using their current adverts. A PC may have become busy, free,
 * paused or unreachable since it declined.
 */
export function refreshStall(view: TaskView, knownPeers: readonly PeerView[]): Stall | null {
  const peers = withoutUnreachable(knownPeers);
  const { task, state, stalled, answers } = view;
  if (stalled === null) return predictAgentWait(view, peers);
  if (stalled.type !== 'declined' || stalled.declined[0]?.why.code === 'claimed') return stalled;
  if (answers.length === 0) return withoutAbsentPcs(stalled.declined, peers);
  const isModelAwaited = answers.some(({ answer }) => willBid(answer));
  const answersByPeer = new Map(answers.map(({ peer, answer }) => [peer, answer]));
  const declines = peers.flatMap(({ advert }) => {
    const previousAnswer = answersByPeer.get(advert.peer);
    const stillValidDecline =
      previousAnswer?.type === 'decline' && isStillValid(previousAnswer.why, advert) ? previousAnswer : null;
    const predicted = predictDecline(advert, task.body, needsAgent({ task, state }));
    // A family's limit outlasts a busy slot, and the PC itself corrects that decline when the limit ends.
    const isLimited = stillValidDecline?.why.code === 'model-limit';
    const lacksAwaitedModel = stillValidDecline?.why.code === 'no-model' && isModelAwaited;
    const currentDecline = isLimited || lacksAwaitedModel ? stillValidDecline : (predicted ?? stillValidDecline);
    return currentDecline === null ? [] : [{ name: advert.name, decline: currentDecline }];
  });
  if (declines.length === 0) return withoutAbsentPcs(stalled.declined, peers);
  return { type: 'declined', declined: groupDeclines(declines) };
}

/** A PC that has gone off since the auction is no longer busy. */
function withoutAbsentPcs(groups: readonly DeclineGroup[], peers: readonly PeerView[]): Stall | null {
  const declined = groups.flatMap((group) => {
    if (group.why.code !== 'busy' || group.names.length === 0) return group;
    const names = group.names.filter((name) => peers.some(({ advert }) => advert.name === name));
    return names.length === 0 ? [] : { ...group, names, count: names.length };
  });
  return declined.length === 0 ? null : { type: 'declined', declined };
}

/** A watch can require specialties that the task's record does not list. */
const isStillValid = (why: Cause, advert: Advert): boolean =>
  why.code === 'requires' ? findMissingSpecialties(why.missing, advert) !== null : !advertisedCauses.has(why.code);

/**
 * Decline reasons that also appear in adverts. The current advert overrides an earlier decline with such a reason.
 * `api-down` may concern a single task, and then no advert has it.
 */
const advertisedCauses: ReadonlySet<Cause['code']> = new Set<Cause['code']>([
  ...(['busy', 'draining', 'paused', 'no-capacity', 'no-executor', 'agent-fails'] as const),
  ...(['login-rejected', 'no-credit', 'usage-limit', 'daily-budget', 'mesh-budget', 'off-hours'] as const),
  ...(['no-token', 'token-rejected', 'clock-skew'] as const),
]);

import { computeBid, decline, groupDeclines } from '../../../election/placement.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { Decline } from '../../../protocol/coordination/bids.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import type { Repository } from '../../../protocol/task/repository.ts';
import type { PeerView, Stall, TaskView } from '../../core/step/io.ts';

/**
 * Returns the task's stall: the reason why no PC takes the task. The mesh reports a stall only after several seconds
 * without a bid. Until then, this function predicts it from each peer's advert (status broadcast). Predicts no stall if
 * any peer can take the task or is merely busy.
 */
export function predictStall({ task, state, stalled }: TaskView, peers: readonly PeerView[]): Stall | null {
  if (stalled !== null || state.phase.name !== 'open' || peers.length === 0) return stalled;
  const { requires, repository } = task.body;
  const declines = peers.flatMap(({ advert }) => {
    const bidder = { ...advert, running: 0, warm: false, attemptsSucceeded: 0, attemptsEnded: 0 };
    const answer = computeBid(requires, bidder, findAdvertisedDecline(advert, repository));
    return answer.type === 'decline' ? [{ name: advert.name, decline: answer }] : [];
  });
  return declines.length < peers.length ? null : { type: 'declined', declined: groupDeclines(declines) };
}

/**
 * Updates the reasons why the PCs declined a stalled task, using their current adverts. A PC may have become busy, free
 * or paused since it declined.
 */
export function refreshStall({ task, stalled, answers }: TaskView, peers: readonly PeerView[]): Stall | null {
  if (stalled?.type !== 'declined' || answers.length === 0) return stalled;
  const { requires, repository } = task.body;
  const answersByPeer = new Map(answers.map(({ peer, answer }) => [peer, answer]));
  const declines = peers.flatMap(({ advert }) => {
    const bidder = { ...advert, warm: false, attemptsSucceeded: 0, attemptsEnded: 0 };
    const answer = computeBid(requires, bidder, findAdvertisedDecline(advert, repository));
    const previousAnswer = answersByPeer.get(advert.peer);
    const stillValidDecline =
      previousAnswer?.type === 'decline' && !advertisedCauses.has(previousAnswer.why.code) ? previousAnswer : null;
    const currentDecline = answer.type === 'decline' ? answer : stillValidDecline;
    return currentDecline === null ? [] : [{ name: advert.name, decline: currentDecline }];
  });
  return declines.length === 0 ? stalled : { type: 'declined', declined: groupDeclines(declines) };
}

/** Decline reasons that also appear in adverts. The current advert overrides an earlier decline with such a reason. */
const advertisedCauses: ReadonlySet<Cause['code']> = new Set<Cause['code']>([
  ...(['busy', 'draining', 'paused', 'requires', 'no-capacity', 'no-executor', 'agent-fails'] as const),
  ...(['login-rejected', 'no-credit', 'usage-limit', 'api-down', 'daily-budget', 'mesh-budget'] as const),
  ...(['no-token', 'token-rejected'] as const),
]);

function findAdvertisedDecline({ unavailable, noGitHub }: Advert, { type }: Repository): Decline | null {
  if (unavailable !== null) return decline(unavailable.why, unavailable.until);
  return type === 'github' && noGitHub !== undefined ? decline(noGitHub) : null;
}

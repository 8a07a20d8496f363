import type { Machines } from './machines.ts';
import type { Timer } from './step/io.ts';
import type { Step } from './step/step.ts';

/** How often to check for ended tasks, silent peers and expired quotas. */
export const tickIntervalMs = 5_000;

/** Dispatches a fired timer to the state machine that set it. That machine ignores a stale timer. */
export function dispatchTimer(machines: Machines, timer: Timer, step: Step): void {
  const { seats, generations, leaders, worker, bidder, submissions, requests, sync, adverts, drain } = machines;
  switch (timer.type) {
    case 'tick':
      return tick(machines, step);
    case 'advert':
      return adverts.onIntervalTimer(step);
    case 'status':
      return adverts.onDebounceTimer(step);
    case 'sync':
      return sync.onTimer(step);
    case 'elect':
      if (seats.onElectionTimer(timer.task, timer.turn, step)) leaders.campaign(timer.task, step);
      return;
    case 'ballot':
      return leaders.onBallotTimer(timer.task, timer.ballot, step);
    case 'renew':
      return leaders.onRenewTimer(timer.task, timer.ballot, step);
    case 'leader':
      return leaders.onLeaderTimer(timer.task, timer.ballot, step);
    case 'work':
      return worker.onTimer(timer.run, step);
    case 'preflight':
      return submissions.onPreflightTimer(timer.nonce, step);
    case 'submission':
      return submissions.onResendTimer(timer.task, step);
    case 'install':
      return generations.moves.onTimer(timer.task, timer.generation, step);
    case 'adopt':
      return generations.adoption.onTimer(timer.request, step);
    case 'request':
      return requests.onTimer(timer.request, step);
    case 'offers':
      return bidder.onTimer(timer.turn, step);
    case 'drain':
      return drain.finish(step);
  }
}

/** Runs the periodic checks: silent peers, ended tasks, and electorates that need a change. */
export function tick(machines: Machines, step: Step): void {
  const { membership, bidder, pruning, generations, leaders, incompatiblePeers } = machines;
  membership.prune(step);
  incompatiblePeers.prune(step.monoMs);
  bidder.refresh(step);
  if (machines.locator.refresh(step)) bidder.scheduleBids(step);
  machines.claimKeeper.onTick(step);
  machines.orphans.onTick(step);
  if (machines.orphans.listStartable(step).length > 0) bidder.scheduleBids(step);
  machines.salvage.onTick(step);
  pruning.collectGarbage(step);
  generations.checkElectorates(step);
  leaders.reevaluateAll(step);
  step.setTimer({ type: 'tick' }, tickIntervalMs);
}

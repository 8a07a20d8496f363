/** Tells what has happened to one task of a run: the lease, the bids, and if possible a failover. */
import { formatLocalTime, limitList } from '../../../src/base/console-text.ts';
import { causeText } from '../../../src/view/text/cause-text.ts';
import type { AttemptSpan, RunResult, TaskHistory } from '../../../test/sim/result.ts';
import { clock } from './format.ts';

type Moment = readonly [atMs: number, text: string];

const faultTexts: Readonly<Record<string, string>> = {
  crash: 'crashes',
  pause: 'freezes',
  sleep: 'goes to sleep',
  cut: 'loses its network',
};
const silenceTexts: Readonly<Record<string, string>> = {
  crash: 'has crashed',
  pause: 'is frozen',
  sleep: 'is asleep',
  cut: 'is cut off',
};
const maxListedPeers = 5;
const maxAuctionMs = 5_000;
/** A longer failover has met a second fault, or has waited for a free PC. */
const maxPlainFailoverMs = 6_000;

/** Returns no lines if no task of the run has a short story. */
export function storyLines(result: RunResult): readonly string[] {
  const [task] = result.tasks.filter(hasShortStory).toSorted((a, b) => interestOf(b, result) - interestOf(a, result));
  if (task === undefined) return [];
  const { submittedMs, endedMs, specialty, isSpecialtyRequired, leaders, attempts } = task;
  const need =
    specialty === null ? 'needs no specialty' : `${isSpecialtyRequired ? 'requires' : 'prefers'} ${specialty}`;
  const newLeaders = leaders.filter(({ peer }, index) => peer !== leaders[index - 1]?.peer);
  const moments: readonly Moment[] = [
    [submittedMs, `somebody submits a task that ${need}`],
    ...newLeaders.map(
      ({ peer, fromMs }): Moment => [fromMs, `${peer} wins the vote for the task's lease, and so leads it`],
    ),
    ...attempts.flatMap((attempt, index) => listMoments(attempt, attempts[index - 1], result)),
    [endedMs ?? 0, `${attempts.at(-1)?.worker} publishes the result, and the task is done`],
  ];
  return moments
    .filter(([atMs]) => atMs <= (endedMs ?? 0))
    .toSorted(([a], [b]) => a - b)
    .map(([atMs, text]) => `${clock(atMs).padStart(9)}  ${text}`);
}

function listMoments(attempt: AttemptSpan, last: AttemptSpan | undefined, result: RunResult): readonly Moment[] {
  const { worker, startedMs, isResumed } = attempt;
  const calledMs = callTimeOf(attempt);
  const specialtiesOf = (peer: string) => result.pcs.find(({ name }) => name === peer)?.specialties.join(', ');
  const bidders = listBidders(attempt).map((peer) => `${peer} (${specialtiesOf(peer)})`);
  const fault = last && findFault(last, calledMs, result);
  const start = last === undefined ? 'gets the task, and starts its agent' : 'gets the task next';
  return [
    ...(fault ? [[fault.fromMs, `${last.worker} ${faultTexts[fault.kind]}`] as const] : []),
    ...(last ? [[calledMs, `the leader gives up on ${last.worker}: ${last.lapseReason}`] as const] : []),
    // Peers already bid during the vote. The bids stand beside the assignment that they explain.
    [startedMs, `bids, best first: ${listPeers(bidders)}`],
    ...[...listDeclines(attempt), ...listSilences(attempt, last, result)].map((text): Moment => [startedMs, text]),
    [startedMs, `${worker} ${start}${isResumed ? ', and continues the saved work' : ''}`],
  ];
}

/** Returns one line for each reason. */
function listDeclines({ answers = [] }: AttemptSpan): readonly string[] {
  const declines = answers.flatMap(({ peer, declineCause: cause }) => (cause ? { peer, cause } : []));
  const groups = Map.groupBy(declines, ({ cause }) => causeText(cause, null, formatLocalTime));
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const isSingular = others.length === 0;
    const names = listPeers([first, ...others].map(({ peer }) => peer));
    return `${names} ${isSingular ? 'declines' : 'decline'}: ${causeText(first.cause, null, formatLocalTime, isSingular)}`;
  });
}

/** Returns one line for each reason why peers have not answered. The story has told already what the last worker did. */
function listSilences(attempt: AttemptSpan, last: AttemptSpan | undefined, result: RunResult): readonly string[] {
  const { answers = [], startedMs } = attempt;
  const silent = result.pcs
    .map(({ name }) => name)
    .filter((name) => name !== last?.worker && !answers.some(({ peer }) => peer === name));
  const reasonOf = (peer: string): string | undefined =>
    result.faults
      .filter(
        ({ peers, fromMs, untilMs }) =>
          peers.includes(peer) && fromMs <= startedMs && startedMs < (untilMs ?? Infinity),
      )
      .map(({ kind }) => silenceTexts[kind])
      .findLast((text) => text !== undefined);
  return [...Map.groupBy(silent, reasonOf)].map(([reason, peers]) =>
    reason === undefined
      ? `no answer in time from ${listPeers(peers)}`
      : `no answer from ${listPeers(peers)}: ${peers.length === 1 ? 'it' : 'each'} ${reason}`,
  );
}

const callTimeOf = ({ answers = [] }: AttemptSpan): number => Math.min(...answers.map(({ atMs }) => atMs));

const listPeers = (peers: readonly string[]): string => limitList(peers, maxListedPeers).join(', ');

/** Among equal bids, the leader's choice comes first. */
const listBidders = ({ answers = [], worker }: AttemptSpan): readonly string[] =>
  answers
    .flatMap(({ peer, score }) => (score === null ? [] : { peer, score }))
    .toSorted((a, b) => b.score - a.score || Number(b.peer === worker) - Number(a.peer === worker))
    .map(({ peer }) => peer);

const findFault = ({ worker, startedMs }: AttemptSpan, beforeMs: number, { faults }: RunResult) =>
  faults.findLast(
    ({ kind, peers, fromMs }) =>
      kind in faultTexts && peers.includes(worker) && startedMs < fromMs && fromMs <= beforeMs,
  );

/** The task is done after at most one failover, and the best bid has won each auction at once. */
const hasShortStory = ({ state, attempts, leaders }: TaskHistory): boolean =>
  state === 'done' &&
  attempts.length > 0 &&
  (attempts.length === 1 || (attempts.length === 2 && attempts[0]?.lapseReason !== undefined)) &&
  new Set(leaders.map(({ peer }) => peer)).size <= 2 &&
  attempts[0]?.worker !== attempts[1]?.worker &&
  attempts.every((one) => listBidders(one)[0] === one.worker && one.startedMs - callTimeOf(one) < maxAuctionMs);

/** The first quality that differs decides which task is told. */
function interestOf({ attempts, leaders, specialty }: TaskHistory, result: RunResult): number {
  const [first, second] = attempts;
  const fault = first && second && findFault(first, callTimeOf(second), result);
  const qualities = [
    fault !== undefined,
    fault && second && second.startedMs - fault.fromMs <= maxPlainFailoverMs,
    specialty !== 'general' &&
      result.pcs.some((pc) => pc.name === first?.worker && pc.specialties.includes(specialty ?? '')),
    leaders.every(({ peer }) => peer !== first?.worker),
    second?.isResumed,
  ];
  return qualities.reduce((sum, hasQuality) => 2 * sum + (hasQuality ? 1 : 0), 0);
}

import { ago, counted, localTime, nameText, printable } from '../../base/console-text.ts';
import { causeText, listed } from '../../facts/cause-text.ts';
import type { PeerJson } from '../../facts/peer-json.ts';
import { agentsText, isUncounted, lostText, versionsText } from '../../facts/peer-text.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { costText, isForked, namesOf } from '../../facts/task-text.ts';
import type { StatusJson } from '../../peer/control/json.ts';
import { usdText } from '../../protocol/values/money.ts';
import { alertsOf, describeGroups, isAlert } from './describe-groups.ts';
import { quotaLine, watchLine } from './describe-watches.ts';
import { inParts, table, wrapLines } from './table.ts';

/** What `peer status` prints. `columns` is the terminal's width, or null without a terminal. Pure. */
export function describeStatus(status: StatusJson, nowMs: number, columns: number | null = null): string {
  const peers = table(
    ['PC', 'SPECIALTIES', 'LOAD', 'AGENT', 'TODAY', 'SEEN'],
    status.peers.map((peer) => [
      `${nameText(peer.name)}${peer.self ? ' (here)' : ''}`,
      peer.specialties.join(','),
      `${peer.running}/${peer.capacity}`,
      peer.unavailable === null ? (peer.executor ?? 'none') : describeUnavailable(peer.unavailable),
      costText(isUncounted(peer) ? null : peer.spentTodayUsd),
      peer.connected ? 'now' : `${ago(peer.lastSeenMs)} ago`,
    ]),
    { columns, flexible: 'SPECIALTIES', optional: ['TODAY', 'SPECIALTIES'] },
  );
  const lost = status.lost.map((peer) => `${nameText(peer.name)} was ${lostText(peer, nowMs)}, without a goodbye`);
  const refused = status.refused.map(({ peer, reason }) => `refused ${peer.slice(-8)}: ${printable(reason)}`);
  const text = inParts(
    [`mesh ${nameText(status.mesh)}, ${counted(status.peers.length, 'PC')}`],
    [peers, ...lost, ...refused],
    problemNotes(status),
    versionNote(status),
    watchNotes(status),
    spendNote(status.spend),
    [...unavailableNotes(status.peers), ...noGitHubNotes(status.peers)],
    agentNotes(status.peers, nowMs),
    sandboxNote(status.peers),
    twiceNote(status.tasks),
    [describeGroups(status.tasks, namesOf(status), nowMs, columns, alertsOf(status))],
  );
  // The tables fit already.
  return wrapLines(text, columns);
}

/** Says if the peer of this PC is not running, or explains why it sees no others. */
function problemNotes({ problems, peer, peers, names, lost }: StatusJson): readonly string[] {
  if (peers.every(({ self }) => !self)) return ['the peer of this PC is not running: `peer start` starts it'];
  const others = problems.filter((problem) => !isAlert(problem));
  if (others.length > 0) return others.map(({ text }) => `problem: ${printable(text)}`);
  if (peers.length > 1 || lost.length > 0) return [];
  const hasMetOthers = Object.keys(names).some((one) => one !== peer);
  return hasMetOthers
    ? ['no other PC of this mesh is connected: `peer start` starts the peer there']
    : ['no other peer found: `peer invite` prints the code that lets another PC join'];
}

function versionNote({ versions, names }: StatusJson): readonly string[] {
  const text = versionsText(versions, names);
  return text === null ? [] : [`versions: ${printable(text)}`];
}

const describeUnavailable = ({ until, why }: NonNullable<PeerJson['unavailable']>): string =>
  `${why.code === 'paused' ? 'paused' : 'unavailable'}${until === null ? '' : ` until ${localTime(until)}`}`;

/** Below the table, which has no room for reasons and fixes. */
const unavailableNotes = (peers: StatusJson['peers']): readonly string[] =>
  peers.flatMap(({ name, unavailable }) =>
    unavailable === null
      ? []
      : [`${nameText(name)} is unavailable: ${printable(causeText(unavailable.why, null, null))}`],
  );

/** One line for all PCs with the same reason: often, a person uses no GitHub at all. */
function noGitHubNotes(peers: StatusJson['peers']): readonly string[] {
  const reasons = Map.groupBy(peers, ({ noGitHub }) => noGitHub?.reason);
  return [...reasons.values()].flatMap((some) => {
    const why = some[0]?.noGitHub?.why;
    if (why === undefined) return [];
    const names = listed(
      some.map(({ name }) => nameText(name)),
      'and',
    );
    return [`${names} cannot do tasks from GitHub: ${printable(causeText(why, null, null, some.length === 1))}`];
  });
}

const agentNotes = (peers: StatusJson['peers'], nowMs: number): readonly string[] =>
  peers
    .filter(({ agents }) => agents.length > 1)
    .map((peer) => `agents of ${nameText(peer.name)}: ${printable(agentsText(peer, nowMs))}`);

const watchNotes = ({ watches, rateLimit }: StatusJson): readonly string[] => [
  ...watches.map((watch) => `watching ${watchLine(watch)}`),
  ...(rateLimit === null || watches.length === 0 ? [] : [quotaLine(rateLimit)]),
];

/** Omitted if no agent has reported a cost and no budget is set. */
function spendNote({ hereUsd, meshUsd, dailyBudgetUsd, meshDailyBudgetUsd }: StatusJson['spend']): readonly string[] {
  if (meshUsd === 0 && dailyBudgetUsd === null && meshDailyBudgetUsd === null) return [];
  const mesh = usdText(meshUsd, meshDailyBudgetUsd);
  return [`spent today (UTC): ${mesh} in the mesh, ${usdText(hereUsd, dailyBudgetUsd)} here`];
}

function sandboxNote(peers: StatusJson['peers']): readonly string[] {
  const open = peers.filter(({ executor, sandbox }) => executor !== null && sandbox === null).map(({ name }) => name);
  if (open.length === 0) return [];
  return [
    `no sandbox on ${open.join(', ')}: agents there can read all your files; run \`peer doctor\` there for the fix`,
  ];
}

/** Two PCs, or an adopted task: warns, because two peers may then work on one task. */
function twiceNote(tasks: readonly TaskJson[]): readonly string[] {
  const count = tasks.filter(isForked).length;
  return count === 0 ? [] : [`a disconnected PC may also be working on ${count} of these tasks`];
}

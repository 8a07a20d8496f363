import { formatElapsed, formatLocalTime, pluralize, sanitizeLine, sanitizeName } from '../../base/console-text.ts';
import type { StatusJson } from '../../peer/control/json.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { causeText, joinWords } from '../../view/cause-text.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import { agentsText, isCostUnknown, lostText, versionsText } from '../../view/peer-text.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { costText, createNameLookup, isForked } from '../../view/task-text.ts';
import { alertsOf, describeGroups, isAlert } from './describe-groups.ts';
import { quotaLine, watchLine } from './describe-watches.ts';
import { formatTable, joinSections, wrapLines } from './table.ts';

/** Formats the output of `peer status`. `columns` is the terminal's width, or null without a terminal. Pure. */
export function describeStatus(status: StatusJson, nowMs: number, columns: number | null = null): string {
  const peers = formatTable(
    ['PC', 'SPECIALTIES', 'LOAD', 'AGENT', 'TODAY', 'SEEN'],
    status.peers.map((peer) => [
      `${sanitizeName(peer.name)}${peer.self ? ' (here)' : ''}`,
      peer.specialties.join(','),
      `${peer.running}/${peer.capacity}`,
      peer.unavailable === null ? (peer.executor ?? 'none') : describeUnavailable(peer.unavailable),
      costText(isCostUnknown(peer) ? null : peer.spentTodayUsd),
      peer.connected ? 'now' : `${formatElapsed(peer.lastSeenMs)} ago`,
    ]),
    { columns, flexible: 'SPECIALTIES', optional: ['TODAY', 'SPECIALTIES'] },
  );
  const lost = status.lost.map((peer) => `${sanitizeName(peer.name)} was ${lostText(peer, nowMs)}, without a goodbye`);
  const refused = status.refused.map(({ peer, reason }) => `refused ${peer.slice(-8)}: ${sanitizeLine(reason)}`);
  const text = joinSections(
    [`mesh ${sanitizeName(status.mesh)}, ${pluralize(status.peers.length, 'PC')}`],
    [peers, ...lost, ...refused],
    problemNotes(status),
    versionNote(status),
    watchNotes(status),
    spendNote(status.spend),
    [...unavailableNotes(status.peers), ...noGitHubNotes(status.peers)],
    agentNotes(status.peers, nowMs),
    sandboxNote(status.peers),
    duplicateWorkNote(status.tasks),
    [describeGroups(status.tasks, createNameLookup(status), nowMs, columns, alertsOf(status))],
  );
  // This only wraps the notes: the tables already fit.
  return wrapLines(text, columns);
}

/** Reports that the local peer is not running, lists its problems, or explains why it sees no other peers. */
function problemNotes({ problems, peer, peers, names, lost }: StatusJson): readonly string[] {
  if (peers.every(({ self }) => !self)) return ['the peer of this PC is not running: `peer start` starts it'];
  const nonAlerts = problems.filter((problem) => !isAlert(problem));
  if (nonAlerts.length > 0) return nonAlerts.map(({ text }) => `problem: ${sanitizeLine(text)}`);
  if (peers.length > 1 || lost.length > 0) return [];
  const hasMetOthers = Object.keys(names).some((peerId) => peerId !== peer);
  return hasMetOthers
    ? ['no other PC of this mesh is connected: `peer start` starts the peer there']
    : ['no other peer found: `peer invite` prints the code that lets another PC join'];
}

function versionNote({ versions, names }: StatusJson): readonly string[] {
  const text = versionsText(versions, names);
  return text === null ? [] : [`versions: ${sanitizeLine(text)}`];
}

const describeUnavailable = ({ until, why }: NonNullable<PeerJson['unavailable']>): string =>
  `${why.code === 'paused' ? 'paused' : 'unavailable'}${until === null ? '' : ` until ${formatLocalTime(until)}`}`;

/** Explains why each unavailable PC is unavailable. The table has no room for the reason and the fix. */
const unavailableNotes = (peers: StatusJson['peers']): readonly string[] =>
  peers.flatMap(({ name, unavailable }) =>
    unavailable === null
      ? []
      : [`${sanitizeName(name)} is unavailable: ${sanitizeLine(causeText(unavailable.why, null, null))}`],
  );

/** Lists the PCs without GitHub access, one line per reason. Often no PC uses GitHub, so all share one reason. */
function noGitHubNotes(peers: StatusJson['peers']): readonly string[] {
  const peersByReason = Map.groupBy(peers, ({ noGitHub }) => noGitHub?.reason);
  return [...peersByReason.values()].flatMap((group) => {
    const cause = group[0]?.noGitHub?.why;
    if (cause === undefined) return [];
    const names = joinWords(
      group.map(({ name }) => sanitizeName(name)),
      'and',
    );
    return [`${names} cannot do tasks from GitHub: ${sanitizeLine(causeText(cause, null, null, group.length === 1))}`];
  });
}

const agentNotes = (peers: StatusJson['peers'], nowMs: number): readonly string[] =>
  peers
    .filter(({ agents }) => agents.length > 1)
    .map((peer) => `agents of ${sanitizeName(peer.name)}: ${sanitizeLine(agentsText(peer, nowMs))}`);

const watchNotes = ({ watches, rateLimit }: StatusJson): readonly string[] => [
  ...watches.map((watch) => `watching ${watchLine(watch)}`),
  ...(rateLimit === null || watches.length === 0 ? [] : [quotaLine(rateLimit)]),
];

/** Omitted if no agent has reported a cost and no budget is set. */
function spendNote({ hereUsd, meshUsd, dailyBudgetUsd, meshDailyBudgetUsd }: StatusJson['spend']): readonly string[] {
  if (meshUsd === 0 && dailyBudgetUsd === null && meshDailyBudgetUsd === null) return [];
  const mesh = formatUsd(meshUsd, meshDailyBudgetUsd);
  return [`spent today (UTC): ${mesh} in the mesh, ${formatUsd(hereUsd, dailyBudgetUsd)} here`];
}

function sandboxNote(peers: StatusJson['peers']): readonly string[] {
  const unsandboxedNames = peers
    .filter(({ executor, sandbox }) => executor !== null && sandbox === null)
    .map(({ name }) => name);
  if (unsandboxedNames.length === 0) return [];
  return [
    `no sandbox on ${unsandboxedNames.join(', ')}: agents there can read all your files; run \`peer doctor\` there for the fix`,
  ];
}

/** Warns that two peers may be working on the same task, which can happen in a two-PC mesh or after an adoption. */
function duplicateWorkNote(tasks: readonly TaskJson[]): readonly string[] {
  const count = tasks.filter(isForked).length;
  return count === 0 ? [] : [`a disconnected PC may also be working on ${count} of these tasks`];
}

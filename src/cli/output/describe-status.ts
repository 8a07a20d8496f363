import { formatElapsed, formatLocalTime, pluralize, sanitizeLine, sanitizeName } from '../../base/console-text.ts';
import type { StatusJson } from '../../peer/control/json.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { describeClaim } from '../../view/text/apart-text.ts';
import { causeText, joinWords, serverOf } from '../../view/text/cause-text.ts';
import { recentExtraUsageText } from '../../view/text/extra-usage-text.ts';
import { listQuotas } from '../../view/text/models/quota-text.ts';
import {
  absentPcText,
  agentsText,
  isCostUnknown,
  listAbsentPcs,
  lostPeerText,
  versionsText,
} from '../../view/text/peer-text.ts';
import { describeQueue } from '../../view/text/placement/queue-text.ts';
import { costText, createNameLookup, mayRunTwice } from '../../view/text/task-text.ts';
import { alertsOf, describeGroups, isAlert } from './describe-groups.ts';
import { formatRateLimit, formatWatchSummary } from './describe-watches.ts';
import { formatTable, joinSections, wrapLines } from './table.ts';

/** Formats the output of `peer status`. `columns` is the terminal's width, or null without a terminal. Pure. */
export function describeStatus(status: StatusJson, nowMs: number, columns: number | null = null): string {
  const peerTable = formatTable(
    ['PC', 'SPECIALTIES', 'LOAD', 'AGENT', 'TODAY', 'SEEN'],
    status.peers.map((peer) => [
      `${sanitizeName(peer.name)}${peer.self ? ' (here)' : ''}`,
      peer.specialties.join(','),
      `${peer.running}/${peer.capacity}`,
      peer.unavailable === null ? (peer.executor ?? 'none') : describeUnavailable(peer.unavailable),
      costText(isCostUnknown(peer) ? null : peer.spentTodayUsd),
      peer.connected ? 'now' : `${formatElapsed(peer.lastSeenMs)} ago`,
    ]),
    { terminalWidth: columns, flexibleColumn: 'SPECIALTIES', optionalColumns: ['TODAY', 'SPECIALTIES'] },
  );
  const lostPeerLines = status.lost.map(
    (peer) => `${sanitizeName(peer.name)} unexpectedly ${lostPeerText(peer, nowMs)}`,
  );
  const refusedPeerLines = status.refused.map(
    ({ peer, reason }) => `refused ${peer.slice(-8)}: ${sanitizeLine(reason)}`,
  );
  const text = joinSections(
    [`mesh ${sanitizeName(status.mesh)}, ${pluralize(status.peers.length, 'PC')}`],
    [peerTable, ...lostPeerLines, ...absentPcLines(status), ...refusedPeerLines],
    problemLines(status),
    versionLines(status),
    watchLines(status),
    [...spendingLines(status.spend), ...meshBudgetLines(status)],
    quotaLines(status.peers, nowMs),
    [recentExtraUsageText(status.tasks, createNameLookup(status), nowMs) ?? []].flat(),
    [...unavailablePeerLines(status.peers), ...missingLoginLines(status.peers)],
    agentLines(status.peers, nowMs),
    missingSandboxLines(status.peers),
    duplicateWorkLines(status.tasks),
    (status.claims ?? []).map(describeClaim),
    [describeGroups(status.tasks, createNameLookup(status), nowMs, columns, alertsOf(status))],
  );
  // Wrapping affects only the prose lines, because the tables already fit.
  return wrapLines(text, columns);
}

/**
 * Returns lines about the local peer's health: that it is not running, which problems it has, or why it sees no other
 * peers.
 */
function problemLines({ problems, peer, peers, names, lost, claims }: StatusJson): readonly string[] {
  const whyOff = problems.find(({ type }) => type === 'disk-full')?.text;
  const otherProblems = problems.filter((problem) => !isAlert(problem));
  const toLine = ({ text }: { readonly text: string }): string => `problem: ${sanitizeLine(text)}`;
  if (peers.every(({ self }) => !self))
    return [
      sanitizeLine(whyOff ?? 'No peer is running on this PC. To start one, run `peer start`.'),
      ...problems.filter(({ type }) => type === 'unfit').map(toLine),
    ];
  if (otherProblems.length > 0) return otherProblems.map(toLine);
  if (peers.length > 1 || lost.length > 0 || claims !== undefined) return [];
  const hasKnownOtherPeers = Object.keys(names).some((peerId) => peerId !== peer);
  return hasKnownOtherPeers
    ? ['No other PC is connected. Run `peer start` on your other PCs, or add a PC with `peer invite`.']
    : ['No other PC was found. To add a PC, run `peer invite`.'];
}

function absentPcLines(status: StatusJson): readonly string[] {
  const names = listAbsentPcs(status).map(({ name }) => sanitizeName(name));
  return names.length === 0 ? [] : [`${absentPcText}: ${names.join(', ')}`];
}

function versionLines({ versions, names }: StatusJson): readonly string[] {
  const text = versionsText(versions, names);
  return text === null ? [] : [`versions: ${sanitizeLine(text)}`];
}

const describeUnavailable = ({ until, why }: NonNullable<PeerJson['unavailable']>): string =>
  `${why.code === 'paused' ? 'paused' : 'unavailable'}${until === null ? '' : ` until ${formatLocalTime(until)}`}`;

/** Explains why each unavailable PC is unavailable. The table has no room for the reason and the fix. */
const unavailablePeerLines = (peers: StatusJson['peers']): readonly string[] =>
  peers.flatMap(({ name, unavailable }) =>
    unavailable === null
      ? []
      : [`${sanitizeName(name)} is unavailable: ${sanitizeLine(causeText(unavailable.why, null, null))}`],
  );

/** Returns the lines that name the PCs without GitHub access. PCs with the same reason share a line. */
function missingLoginLines(peers: StatusJson['peers']): readonly string[] {
  const peersByReason = Map.groupBy(peers, ({ noGitHub }) => noGitHub?.reason);
  return [...peersByReason.values()].flatMap((group) => {
    const cause = group[0]?.noGitHub?.why;
    if (cause === undefined) return [];
    const names = joinWords(
      group.map(({ name }) => sanitizeName(name)),
      'and',
    );
    const forge = serverOf(cause) ?? 'GitHub';
    return [
      `${names} cannot work on tasks from ${sanitizeLine(forge)}: ${sanitizeLine(causeText(cause, null, null, group.length === 1))}`,
    ];
  });
}

const agentLines = (peers: StatusJson['peers'], nowMs: number): readonly string[] =>
  peers
    .filter(({ agents }) => agents.length > 1)
    .map((peer) => `agents of ${sanitizeName(peer.name)}: ${sanitizeLine(agentsText(peer, nowMs))}`);

/** Healthy watches share one line, so that they do not push the work off the screen. */
function summarizeWatches(watches: StatusJson['watches']): readonly string[] {
  const healthy = watches.filter(({ poller, pollerProblem }) => poller !== null && pollerProblem === undefined);
  if (healthy.length < 2) return watches.map(formatWatchSummary);
  return [
    `${healthy.length} repositories; to list them, run \`peer watch\``,
    ...watches.filter((watch) => !healthy.includes(watch)).map(formatWatchSummary),
  ];
}

const watchLines = ({ watches, rateLimit, queues = [] }: StatusJson): readonly string[] => [
  ...summarizeWatches(watches).map((text) => `watching ${text}`),
  ...queues.map(describeQueue),
  ...(rateLimit === null || watches.length === 0 ? [] : [formatRateLimit(rateLimit)]),
];

/** Returns a line with today's spending. Returns no line if nothing was spent and no budget is set. */
function spendingLines({
  hereUsd,
  meshUsd,
  dailyBudgetUsd,
  meshDailyBudgetUsd,
}: StatusJson['spend']): readonly string[] {
  if (meshUsd === 0 && dailyBudgetUsd === null && meshDailyBudgetUsd === null) return [];
  const mesh = formatUsd(meshUsd, meshDailyBudgetUsd);
  return [`spent today (UTC): ${mesh} in the mesh, ${formatUsd(hereUsd, dailyBudgetUsd)} on this PC`];
}

function meshBudgetLines(status: StatusJson): readonly string[] {
  const { meshBudget } = status.spend;
  if (meshBudget === undefined) return [];
  const nameOf = createNameLookup(status);
  const older = joinWords(meshBudget.ignoredBy.map(nameOf), 'and');
  return [
    `the mesh's budget is meshDailyBudgetUsd on ${nameOf(meshBudget.setBy)}`,
    ...(older === ''
      ? []
      : [`the older version on ${older} ignores that budget: update it, or set the budget there too`]),
  ].map(sanitizeLine);
}

const quotaLines = (peers: StatusJson['peers'], nowMs: number): readonly string[] =>
  peers.flatMap((peer) =>
    listQuotas(peer, nowMs).flatMap(({ agent, age, windows }) => [
      `subscription of ${agent} on ${sanitizeName(peer.name)}, ${age}`,
      ...windows.map(({ name, text }) => `  ${name}: ${text}`),
    ]),
  );

function missingSandboxLines(peers: StatusJson['peers']): readonly string[] {
  const unsandboxedNames = peers
    .filter(({ executor, sandbox }) => executor !== null && sandbox === null)
    .map(({ name }) => name);
  if (unsandboxedNames.length === 0) return [];
  return [
    `no sandbox on ${unsandboxedNames.join(', ')}: agents there can read all your files. To see how to fix this, run \`peer doctor\` there.`,
  ];
}

/**
 * Warns about tasks that a disconnected PC may also be working on. Duplicate work is possible in a two-PC mesh, and
 * after `peer adopt`.
 */
function duplicateWorkLines(tasks: readonly TaskJson[]): readonly string[] {
  const count = tasks.filter(mayRunTwice).length;
  return count === 0 ? [] : [`a disconnected PC may also be working on ${count} of these tasks`];
}

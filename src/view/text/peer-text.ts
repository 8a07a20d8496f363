import { runsCommand } from '../../base/agents/profiles.ts';
import { formatElapsed, formatLocalTime, pluralize } from '../../base/console-text.ts';
import type { Cause } from '../../protocol/causes.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import type { PeerJson } from '../peer-json.ts';
import type { TaskJson } from '../task-json.ts';
import { causeText, joinWords } from './cause-text.ts';
import { isEnded } from './task-text.ts';
import type { TitleFormatter } from './titles.ts';
import type { StatusLabel } from './tone.ts';

/** A PC that disconnected without a graceful shutdown. */
interface LostPeer {
  readonly lostAt: string;
}

/**
 * Whether the PC's cost for today is unknown. Subscriptions and the `command` and `acp` executors report no cost, so a total
 * of 0 means nothing for them.
 */
export function isCostUnknown({ agents, executor, spentTodayUsd }: PeerJson): boolean {
  const hasOnlySubscriptions = agents.length > 0 && agents.every(({ paidBy }) => paidBy === 'subscription');
  return spentTodayUsd === null || (spentTodayUsd === 0 && (runsCommand(executor) || hasOnlySubscriptions));
}

/** As in `1 of 2 slots`. */
export const slotsText = ({ running, capacity }: PeerJson): string => `${running} of ${pluralize(capacity, 'slot')}`;

/** Returns the members of the last 30 days that are neither among `peers` nor among `lost`, sorted by name. */
export function listAbsentPcs(mesh: {
  readonly peers: readonly { readonly peer: string }[];
  readonly lost: readonly { readonly peer: string }[];
  readonly versions: Readonly<Record<string, string>>;
  readonly names: Readonly<Record<string, string>>;
}): readonly { readonly peer: string; readonly name: string }[] {
  const shown = new Set([...mesh.peers, ...mesh.lost].map(({ peer }) => peer));
  return Object.keys(mesh.versions)
    .flatMap((peer) => (shown.has(peer) ? [] : { peer, name: mesh.names[peer] ?? peer }))
    .sort((a, b) => compareStrings(a.name, b.name));
}

export const absentPcText = 'off or out of reach';

export const lostPeerText = ({ lostAt }: LostPeer, nowMs: number): string =>
  `disconnected ${formatElapsed(nowMs - Date.parse(lostAt))} ago`;

/**
 * Explains why a PC takes no work, or returns null. The end time ("until …"), if any, comes first, so that truncating
 * the text does not cut it off.
 */
export function unavailableText({ unavailable, noGitHub, running }: PeerJson, nowMs: number): string | null {
  // Mention missing GitHub access only while the PC is idle. A busy PC shows its task instead.
  if (unavailable === null) return noGitHub && running === 0 ? noGitHub.reason : null;
  const untilPrefix = unavailable.until === null ? '' : `until ${formatLocalTime(unavailable.until, nowMs)}: `;
  return untilPrefix + causeText(unavailable.why, null, null);
}

const payerNames = { subscription: 'subscription', 'api-key': 'API key' } as const;

/** Says who pays for a PC's agents in their order, such as `subscription, then API key`. Null if that is unknown. */
export const payersText = ({ agents }: PeerJson): string | null =>
  [...new Set(agents.flatMap(({ paidBy }) => (paidBy ? payerNames[paidBy] : [])))].join(', then ') || null;

/** Describes a PC's agents, such as `codex takes new work, claude-code is paused until 17:00`. */
export function agentsText({ agents, executor }: PeerJson, nowMs: number): string {
  if (agents.length < 2) return executor ?? 'none';
  return agents
    .map(({ name, until }) => {
      if (until !== null) return `${name} is paused until ${formatLocalTime(until, nowMs)}`;
      return name === executor ? `${name} takes new work` : `${name} is ready`;
    })
    .join(', ');
}

/**
 * Lists the versions in the mesh, such as `0.2.0 on alpha and beta, 0.1.0 on gamma`. Returns null if all PCs run the
 * same version.
 */
export function versionsText(
  versionByPeer: Readonly<Record<string, string>>,
  nameByPeer: Readonly<Record<string, string>>,
): string | null {
  const byVersion = Map.groupBy(Object.keys(versionByPeer), (peer) => versionByPeer[peer]);
  if (byVersion.size < 2) return null;
  const phrases = [...byVersion].map(
    ([version, peers]) =>
      `${version} on ${joinWords(
        peers.map((peer) => nameByPeer[peer] ?? peer),
        'and',
      )}`,
  );
  return phrases.join(', ');
}

/** Whether a PC is currently working on the task. If not, `task.worker` is the most recent worker. */
export const hasActiveWorker = (task: TaskJson): boolean =>
  task.worker !== null && !isEnded(task) && task.state !== 'open';

export function titlesByWorker(
  tasks: Iterable<TaskJson>,
  titleOf: TitleFormatter,
): ReadonlyMap<string | null, readonly string[]> {
  const byWorker = Map.groupBy([...tasks].filter(hasActiveWorker), ({ worker }) => worker);
  return new Map([...byWorker].map(([worker, own]) => [worker, own.map((task) => titleOf(task))]));
}

/** With ` until 22:00`, each fits into a PC's row at 80 columns. The PC's notice has the details. */
const briefCauses: Readonly<Partial<Record<Cause['code'], string>>> = {
  'off-hours': 'off hours',
  paused: 'paused',
  draining: 'stopping',
  'usage-limit': 'usage limit',
  'daily-budget': 'budget spent',
  'mesh-budget': 'budget spent',
  'api-down': 'API outage',
  'login-rejected': 'login failed',
  'no-credit': 'no credit',
  'agent-fails': 'agent fails',
  'disk-full': 'disk full',
};

function briefUnavailableText({ why, until }: NonNullable<PeerJson['unavailable']>, nowMs: number): string {
  const cause = briefCauses[why.code] ?? 'unavailable';
  return until === null ? cause : `${cause} until ${formatLocalTime(until, nowMs)}`;
}

/** Describes a PC's current activity. `title` is the title of its task, if known. */
export function peerActivity(peer: PeerJson, title: string | undefined, nowMs: number): StatusLabel {
  const { running, connected, lastSeenMs } = peer;
  if (!connected) return { text: `not connected, seen ${formatElapsed(lastSeenMs)} ago`, tone: 'warn' };
  if (peer.unavailable !== null) {
    const isOffHours = peer.unavailable.why.code === 'off-hours';
    if (!isOffHours || running === 0)
      return { text: briefUnavailableText(peer.unavailable, nowMs), tone: isOffHours ? 'quiet' : 'act' };
  }
  if (title !== undefined) return { text: title, tone: 'plain' };
  // The PC can report that it is busy before this peer learns which task it runs.
  if (running > 0) return { text: 'working', tone: 'plain' };
  return { text: 'idle', tone: 'quiet' };
}

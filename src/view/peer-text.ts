import { formatElapsed, formatLocalTime } from '../base/console-text.ts';
import { causeText, joinWords } from './cause-text.ts';
import type { PeerJson } from './peer-json.ts';
import type { StatusLabel } from './status-label.ts';
import type { TaskJson } from './task-json.ts';
import { isEnded } from './task-text.ts';
import type { TitleFormatter } from './titles.ts';

/** Formats a PC's status for display. */

/** A PC that disconnected without a graceful shutdown. */
interface LostPeer {
  readonly lostAt: string;
}

/**
 * Whether the PC's cost for today is unknown. `command` and `acp` agents report no cost, but other executors may have
 * run earlier today.
 */
export const isCostUnknown = ({ executor, spentTodayUsd }: PeerJson): boolean =>
  spentTodayUsd === null || ((executor === 'command' || executor === 'acp') && spentTodayUsd === 0);

export const lostText = ({ lostAt }: LostPeer, nowMs: number): string =>
  `lost ${formatElapsed(nowMs - Date.parse(lostAt))} ago`;

/**
 * Explains why a PC takes no work, or returns null. The time comes first, because the end of the text may be truncated.
 */
export function unavailableText({ unavailable, noGitHub, running }: PeerJson, nowMs: number): string | null {
  // Mention the GitHub problem only while the PC is idle. Otherwise its task is shown.
  if (unavailable === null) return noGitHub && running === 0 ? noGitHub.reason : null;
  const until = unavailable.until === null ? '' : `until ${formatLocalTime(unavailable.until, nowMs)}: `;
  return until + causeText(unavailable.why, null, null);
}

/** Describes a PC's agents, such as `codex takes new work, claude-code rests until 17:00`. */
export function agentsText({ agents, executor }: PeerJson, nowMs: number): string {
  if (agents.length < 2) return executor ?? 'none';
  return agents
    .map(({ name, until }) => {
      if (until !== null) return `${name} rests until ${formatLocalTime(until, nowMs)}`;
      return name === executor ? `${name} takes new work` : `${name} is ready`;
    })
    .join(', ');
}

/**
 * Lists the versions in the mesh, such as `0.2.0 on alpha and beta, 0.1.0 on gamma`. Returns null if all PCs run the
 * same version. Both maps are keyed by peer id.
 */
export function versionsText(
  versions: Readonly<Record<string, string>>,
  names: Readonly<Record<string, string>>,
): string | null {
  const byVersion = Map.groupBy(Object.keys(versions), (peer) => versions[peer]);
  if (byVersion.size < 2) return null;
  const text = [...byVersion].map(
    ([version, peers]) =>
      `${version} on ${joinWords(
        peers.map((peer) => names[peer] ?? peer),
        'and',
      )}`,
  );
  return text.join(', ');
}

/** Whether a PC is currently working on the task. If not, `task.worker` is the most recent worker. */
export const isWorkedOn = (task: TaskJson): boolean => task.worker !== null && !isEnded(task) && task.state !== 'open';

/** Maps each worker to the titles of its running tasks. */
export function titlesByWorker(tasks: Iterable<TaskJson>, titleOf: TitleFormatter): ReadonlyMap<string, string> {
  const titles = new Map<string, string>();
  for (const task of tasks) {
    if (task.worker === null || !isWorkedOn(task)) continue;
    const previousTitles = titles.get(task.worker);
    titles.set(task.worker, previousTitles === undefined ? titleOf(task) : `${previousTitles}; ${titleOf(task)}`);
  }
  return titles;
}

/** Describes a PC's current activity. `title` is the title of its task, if known. */
export function peerActivity(peer: PeerJson, title: string | undefined, nowMs: number): StatusLabel {
  const { running, connected, lastSeenMs, specialties } = peer;
  if (!connected) return { text: `not connected, seen ${formatElapsed(lastSeenMs)} ago`, tone: 'warn' };
  const unavailableReason = unavailableText(peer, nowMs);
  if (unavailableReason !== null && peer.unavailable !== null) return { text: unavailableReason, tone: 'act' };
  if (title !== undefined) return { text: title, tone: 'plain' };
  // The PC's load update can arrive before the task's update.
  if (running > 0) return { text: 'at work', tone: 'plain' };
  // Keep the tone quiet even without GitHub access: not every user needs GitHub.
  const idle = `idle, best at ${specialties.join(', ') || 'nothing in particular'}`;
  return { text: unavailableReason === null ? idle : `${idle}; ${unavailableReason}`, tone: 'quiet' };
}

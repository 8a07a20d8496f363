import { ago, localTime } from '../base/console-text.ts';
import { causeText, listed } from './cause-text.ts';
import type { PeerJson } from './peer-json.ts';
import type { Note } from './short-note.ts';
import type { TaskJson } from './task-json.ts';
import { isEnded } from './task-text.ts';
import type { Titles } from './titles.ts';

/** The words for what there is to say of a PC. */

/** A PC whose connection has ended without a goodbye. */
interface Lost {
  readonly lostAt: string;
}

/** The cost of `command` agents is unknown. The cost of other executors that ran earlier today is known. */
export const isUncounted = ({ executor, spentTodayUsd }: PeerJson): boolean =>
  spentTodayUsd === null || ((executor === 'command' || executor === 'acp') && spentTodayUsd === 0);

export const lostText = ({ lostAt }: Lost, nowMs: number): string => `lost ${ago(nowMs - Date.parse(lostAt))} ago`;

/** Why a PC takes no work now: the time comes first, since the end may be cut off. */
export function limitText({ unavailable, noGitHub, running }: PeerJson, nowMs: number): string | null {
  // While it works on something else, its task is shown.
  if (unavailable === null) return noGitHub && running === 0 ? noGitHub.reason : null;
  const until = unavailable.until === null ? '' : `until ${localTime(unavailable.until, nowMs)}: `;
  return until + causeText(unavailable.why, null, null);
}

/** `codex takes new work; claude-code rests until 17:00` */
export function agentsText({ agents, executor }: PeerJson, nowMs: number): string {
  if (agents.length < 2) return executor ?? 'none';
  return agents
    .map(({ name, until }) => {
      if (until !== null) return `${name} rests until ${localTime(until, nowMs)}`;
      return name === executor ? `${name} takes new work` : `${name} is ready`;
    })
    .join(', ');
}

/** `0.2.0 on alpha and beta, 0.1.0 on gamma`; null if all PCs have the same version. Both are by id. */
export function versionsText(
  versions: Readonly<Record<string, string>>,
  names: Readonly<Record<string, string>>,
): string | null {
  const byVersion = Map.groupBy(Object.keys(versions), (peer) => versions[peer]);
  if (byVersion.size < 2) return null;
  const text = [...byVersion].map(
    ([version, peers]) =>
      `${version} on ${listed(
        peers.map((peer) => names[peer] ?? peer),
        'and',
      )}`,
  );
  return text.join(', ');
}

/** Whether a PC works on it now. Otherwise its worker is the last one. */
export const isWorkedOn = (task: TaskJson): boolean => task.worker !== null && !isEnded(task) && task.state !== 'open';

/** What each PC works on. */
export function titlesByWorker(tasks: Iterable<TaskJson>, titleOf: Titles): ReadonlyMap<string, string> {
  const titles = new Map<string, string>();
  for (const task of tasks) {
    if (task.worker === null || !isWorkedOn(task)) continue;
    const before = titles.get(task.worker);
    titles.set(task.worker, before === undefined ? titleOf(task) : `${before}; ${titleOf(task)}`);
  }
  return titles;
}

/** What it does now. `title`: what it works on, if that is known here. */
export function doingNote(peer: PeerJson, title: string | undefined, nowMs: number): Note {
  const { running, connected, lastSeenMs, specialties } = peer;
  if (!connected) return { text: `not connected, seen ${ago(lastSeenMs)} ago`, tone: 'warn' };
  const limit = limitText(peer, nowMs);
  if (limit !== null && peer.unavailable !== null) return { text: limit, tone: 'act' };
  if (title !== undefined) return { text: title, tone: 'plain' };
  // The news of its load may come before that of its task.
  if (running > 0) return { text: 'at work', tone: 'plain' };
  // Not everybody uses GitHub.
  const idle = `idle, best at ${specialties.join(', ') || 'nothing in particular'}`;
  return { text: limit === null ? idle : `${idle}; ${limit}`, tone: 'quiet' };
}

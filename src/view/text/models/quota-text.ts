import { formatElapsed, formatLocalTime, sanitizeLine } from '../../../base/console-text.ts';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import type { PeerJson, QuotaJson } from '../../peer-json.ts';

export interface QuotaWindowText {
  /** For example `5-hour limit` or `weekly opus limit`. */
  readonly name: string;
  readonly leftPercent: number;
  /** For example `38% left until 23:00`. */
  readonly text: string;
}

/** What is left of one agent's subscription. */
export interface QuotaText {
  readonly agent: string;
  /** The age of the oldest window's reading, as in `as of 12 min ago`. */
  readonly age: string;
  readonly windows: readonly QuotaWindowText[];
}

export function listQuotas(peer: PeerJson, nowMs: number): readonly QuotaText[] {
  const readings = currentReadings(peer, nowMs).toSorted(
    (a, b) =>
      compareStrings(a.agent, b.agent) ||
      compareStrings(a.family ?? '', b.family ?? '') ||
      (a.minutes ?? 0) - (b.minutes ?? 0),
  );
  return [...Map.groupBy(readings, ({ agent }) => agent)].map(([agent, own]) => ({
    agent: sanitizeLine(agent),
    age: `as of ${formatElapsed(Math.max(0, ...own.map(({ readAt }) => nowMs - Date.parse(readAt))))} ago`,
    windows: own.map((reading) => ({
      name: windowNameOf(reading),
      leftPercent: leftPercentOf(reading),
      text: `${leftPercentOf(reading)}% left until ${formatLocalTime(reading.resetsAt, nowMs)}`,
    })),
  }));
}

/** What is left of the tightest window for all models of the agent that takes new work, as in `38% left`. */
export function shortQuotaText(peer: PeerJson, nowMs: number): string | null {
  const own = currentReadings(peer, nowMs).filter(({ agent, family }) => agent === peer.executor && family === null);
  return own.length === 0 ? null : `${Math.min(...own.map(leftPercentOf))}% left`;
}

const currentReadings = ({ quotas = [] }: PeerJson, nowMs: number): readonly QuotaJson[] =>
  quotas.filter(({ resetsAt }) => Date.parse(resetsAt) > nowMs);

const leftPercentOf = ({ usedPercent }: QuotaJson): number => Math.round(100 - usedPercent);

function windowNameOf({ minutes, family }: QuotaJson): string {
  const hours = Math.round((minutes ?? 0) / 60);
  const length = hours === 7 * 24 ? 'weekly' : hours >= 48 ? `${Math.round(hours / 24)}-day` : `${hours}-hour`;
  return [hours > 0 && length, family, 'limit'].filter(Boolean).join(' ');
}

import { stripVTControlCharacters, styleText } from 'node:util';
import { clip } from './lines.ts';

/** Dims text if stdout is a terminal with colours. styleText also respects NO_COLOR, FORCE_COLOR and TERM=dumb. */
export const dim = (text: string): string => styleText('dim', text, { stream: process.stdout });

/** Whether the stream supports colours. Respects the same variables as `dim`. */
export const hasColours = (stream: NodeJS.WriteStream): boolean => styleText('dim', 'x', { stream }) !== 'x';

/** Makes untrusted text (an issue's title, an agent's output) safe to print on one line. Preserves tabs. */
export const sanitizeLine = (text: string): string =>
  stripVTControlCharacters(text).replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (character) =>
    character === '\t' ? character : ' ',
  );

/**
 * Spells out the characters that could steer a terminal or reorder text, as in `<U+001B>[2J`. Unlike `sanitizeLine`, it
 * removes nothing, so no code can hide from a reviewer inside an escape sequence.
 */
export const showControls = (text: string): string =>
  text
    .replaceAll('\r\n', '\n')
    .replaceAll(
      /[^\P{Cc}\t\n]|[\u202a-\u202e\u2066-\u2069]/gu,
      (character) => `<U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}>`,
    );

/** Sanitizes and truncates the name of a mesh or peer, which is untrusted. */
export const sanitizeName = (name: string): string => clip(sanitizeLine(name), 40);

export const shellQuote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** For commands that people read. */
export const quoteIfNeeded = (text: string): string => (/^[\w./:,@%+-]+$/.test(text) ? text : shellQuote(text));

/** Formats a count with its noun: `1 task`, `2 tasks`. */
export const pluralize = (count: number, singular: string, plural = `${singular}s`): string =>
  `${count} ${count === 1 ? singular : plural}`;

const halfYearMs = 183 * 24 * 3_600_000;

/**
 * Formats a time in this PC's time zone: `14:00` today, `Nov 05 14:00` on another day, and `Nov 05 2026` if more than
 * half a year away.
 */
export function formatLocalTime(timestamp: string | number, nowMs: number = Date.now()): string {
  const date = new Date(timestamp);
  const time = date.toTimeString().slice(0, 5);
  const day = date.toDateString();
  const today = new Date(nowMs).toDateString();
  if (Math.abs(date.getTime() - nowMs) > halfYearMs) return day.slice(4);
  return day === today ? time : `${day.slice(4, 10)} ${time}`;
}

/** Formats a time as `2026-03-04 08:30:07`, in this PC's time zone. */
export function formatDateTime(timestamp: string | number): string {
  const date = new Date(timestamp);
  const parts = [date.getFullYear(), date.getMonth() + 1, date.getDate()].map((part) => String(part).padStart(2, '0'));
  return `${parts.join('-')} ${date.toTimeString().slice(0, 8)}`;
}

/** Formats a duration in one unit: `4 s`, `12 min`, `3 h`, `2 d`. */
export function formatElapsed(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3_600)} h` : `${Math.round(seconds / 86_400)} d`;
}

/** Keeps the first `maxItems` and counts the rest: `['a', 'b', '3 more']`. */
export const limitList = (items: readonly string[], maxItems: number): readonly string[] =>
  items.length > maxItems ? [...items.slice(0, maxItems), `${items.length - maxItems} more`] : items;

export const escapeXml = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

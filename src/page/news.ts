import { useRef } from 'preact/hooks';
import { shortTaskId } from '../protocol/values/short-ids.ts';
import type { Work } from '../view/work.ts';

/** A look at the forge in another tab does not end a visit, but a night does. */
const visitGapMs = 30 * 60_000;

/** What this device has shown of each piece of work, by its id. */
type States = Record<string, string>;

const stateOf = ({ current, status, waitsFor }: Work): string => `${shortTaskId(current.id)} ${status} ${waitsFor}`;

/** Returns the ids of the work that has changed since the last visit on this device, and was not opened since. */
export function useNews(pieces: readonly Work[] | null, openWork: Work | undefined): ReadonlySet<string> {
  const seen = useRef<States | null>(null);
  const shownAt = useRef(0);
  if (pieces === null) return new Set();
  const states = Object.fromEntries(pieces.map((work) => [work.id, stateOf(work)]));
  if (!document.hidden) {
    const isNewVisit = Date.now() - shownAt.current > visitGapMs;
    if (isNewVisit) seen.current = JSON.parse(localStorage.getItem('seen') ?? 'null') ?? states;
    if (openWork) seen.current = { ...seen.current, [openWork.id]: stateOf(openWork) };
    shownAt.current = Date.now();
    localStorage.setItem('seen', JSON.stringify(states));
  }
  return new Set(Object.keys(states).filter((id) => seen.current !== null && seen.current[id] !== states[id]));
}

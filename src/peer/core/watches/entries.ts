import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { encodeCbor } from '../../../protocol/values/cbor.ts';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import { compareEdits } from '../../../protocol/values/edits.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { type WatchEntry, type WatchKey, watchKeyOf } from '../../../protocol/watching/watch.ts';

/** The last known edit of each watch. */
export type WatchEntries = ReadonlyMap<WatchKey, WatchEntry>;

/**
 * Orders edits so that the later edit wins. The content hash breaks ties. A tie occurs only if a peer reuses an edit
 * number, because its disk is damaged or it is hostile.
 */
const compareEntries = (a: WatchEntry, b: WatchEntry): number =>
  compareEdits(a.edit, b.edit) || compareStrings(hashOf(a), hashOf(b));

/** Merges the newer entries of `incoming`. Returns the same map object if nothing is newer. */
export function mergeWatchEntries(current: WatchEntries, incoming: readonly WatchEntry[]): WatchEntries {
  const newerEntries = incoming.filter((entry) => isConsistent(entry) && isNewer(entry, current.get(entry.key)));
  if (newerEntries.length === 0) return current;
  const entries = new Map(current);
  for (const entry of newerEntries) if (isNewer(entry, entries.get(entry.key))) entries.set(entry.key, entry);
  return new Map(
    [...newestEntries(entries, true), ...newestEntries(entries, false)].map((entry) => [entry.key, entry]),
  );
}

/** Whether the entry's key matches its watch. Only a hostile member sends a mismatch. */
const isConsistent = ({ key, watch }: WatchEntry): boolean => watch === null || watchKeyOf(watch) === key;

const isNewer = (entry: WatchEntry, existing: WatchEntry | undefined): boolean =>
  existing === undefined || compareEntries(entry, existing) > 0;

/**
 * Returns the most recently edited entries, at most `Limits.watches`: active watches if `isWatched` is true, otherwise
 * removals. All peers select the same entries. Because old removals are evicted, a PC that was offline during
 * `Limits.watches` removals can bring back a removed watch.
 */
const newestEntries = (entries: WatchEntries, isWatched: boolean): readonly WatchEntry[] =>
  [...entries.values()]
    .filter(({ watch }) => (watch !== null) === isWatched)
    .sort((a, b) => compareEntries(b, a))
    .slice(0, Limits.watches);

export function entriesMissingFrom(remote: readonly WatchEntry[], local: WatchEntries): readonly WatchEntry[] {
  const remoteByKey = new Map(remote.map((entry) => [entry.key, entry]));
  return [...local.values()].filter((entry) => isNewer(entry, remoteByKey.get(entry.key)));
}

/** Returns a hash of all entries, or an empty string if there are none. */
export const watchDigestOf = (entries: WatchEntries): string =>
  entries.size === 0 ? '' : hashOf([...entries.values()].sort((a, b) => compareStrings(a.key, b.key)));

const hashOf = (value: unknown): string => bytesToHex(sha256(encodeCbor(value)));

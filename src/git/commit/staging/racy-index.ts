import { lstat, readFile, stat, utimes, writeFile } from 'node:fs/promises';
import { untouchedMtime } from './unmodified.ts';

/** Safety margin for file timestamps. They come from the last tick of the system clock, which is up to 10 ms old. */
const clockTickMarginNs = 20_000_000n;

/** Byte offsets of the fields in an index entry. */
const fieldOffsets = { changedS: 0, changedNs: 4, modifiedS: 8, size: 36, id: 40 } as const;
const extendedFlag = 0x4000;
/** The sentinel mtime that `markUnmodified` sets, in seconds. git must not compare files with this mtime. */
const sentinelMtimeS = untouchedMtime.getTime() / 1_000;

/**
 * Avoids git's "racy git" rescan. git compares timestamps in seconds, so it rereads every file that is as old as the
 * index. In a new clone, that is every file.
 *
 * This function uses the nanosecond ctime in the index to find the few files that may have changed. Every change
 * updates the ctime, and no process can choose its value. The function marks those files as dirty in the peer's copy of
 * the index, as git does. Then it advances the copy's mtime, so that git trusts the other entries.
 *
 * An index in an unsupported format is left unchanged. `idBytes` is the length of an object id.
 */
export async function resolveRacyEntries(indexPath: string, clone: string, idBytes: number): Promise<void> {
  const index = await readFile(indexPath);
  const { mtimeNs } = await stat(indexPath, { bigint: true });
  const seconds = Number(mtimeNs / 1_000_000_000n);
  const entries = findRacyEntries(index, idBytes, seconds);
  if (entries === null || entries.length === 0) return;
  const markIfChanged = async ({ at, path }: RacyEntry): Promise<void> => {
    const wholeSecondsNs = BigInt(index.readUInt32BE(at + fieldOffsets.changedS)) * 1_000_000_000n;
    const indexedCtimeNs = wholeSecondsNs + BigInt(index.readUInt32BE(at + fieldOffsets.changedNs));
    const stats = await lstat(Buffer.concat([Buffer.from(`${clone}/`), path]), { bigint: true }).catch(() => null);
    const isUnchanged = stats?.ctimeNs === indexedCtimeNs && indexedCtimeNs + clockTickMarginNs < mtimeNs;
    // A size of 0 forces git to compare the content.
    if (!isUnchanged) index.writeUInt32BE(0, at + fieldOffsets.size);
  };
  await Promise.all(entries.map(markIfChanged));
  // The trailing checksum is now stale, but only `git fsck` verifies it.
  await writeFile(indexPath, index);
  await advanceIndexMtime(indexPath);
}

/**
 * Makes an index newer than all its files, so that git does not reread them on each index write. Call this only if no
 * file has changed since git compared it.
 */
export async function advanceIndexMtime(indexPath: string): Promise<void> {
  const inOneSecond = Date.now() / 1_000 + 1;
  await utimes(indexPath, inOneSecond, inOneSecond);
}

interface RacyEntry {
  /** Byte offset of the entry in the index file. */
  readonly at: number;
  readonly path: Buffer;
}

/**
 * Returns the entries whose mtime is `seconds` or later, or was set explicitly. git misses a change if a process sets
 * the same mtime again afterwards. Returns null if the index format is unsupported.
 */
function findRacyEntries(index: Buffer, idBytes: number, seconds: number): readonly RacyEntry[] | null {
  // See `git help format-index`. Version 4 is unsupported because it compresses the paths.
  if (index.length < 12 || index.toString('latin1', 0, 4) !== 'DIRC' || index.readUInt32BE(4) > 3) return null;
  const entries: RacyEntry[] = [];
  let offset = 12;
  for (let remaining = index.readUInt32BE(8); remaining > 0; remaining -= 1) {
    const flagsOffset = offset + fieldOffsets.id + idBytes;
    if (flagsOffset + 2 > index.length) return null;
    const start = flagsOffset + ((index.readUInt16BE(flagsOffset) & extendedFlag) === 0 ? 2 : 4);
    const end = index.indexOf(0, start);
    if (end === -1) return null;
    const mtimeS = index.readUInt32BE(offset + fieldOffsets.modifiedS);
    const ctimeS = index.readUInt32BE(offset + fieldOffsets.changedS);
    const hasExplicitMtime = mtimeS !== ctimeS && mtimeS !== sentinelMtimeS;
    if (mtimeS >= seconds || hasExplicitMtime) entries.push({ at: offset, path: index.subarray(start, end) });
    // Entries are padded with 1 to 8 NUL bytes to a multiple of 8.
    offset += (end - offset + 8) & ~7;
  }
  return entries;
}

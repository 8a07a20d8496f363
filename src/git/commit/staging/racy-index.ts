import { lstat, readFile, stat, utimes, writeFile } from 'node:fs/promises';
import { untouchedMtime } from './unmodified.ts';

/**
 * Safety margin for comparing file timestamps. The kernel takes them from a coarse clock that can lag by up to 10 ms.
 */
const clockTickMarginNs = 20_000_000n;

/** Byte offsets of the fields in an index entry. */
const fieldOffsets = { ctimeS: 0, ctimeNs: 4, mtimeS: 8, size: 36, id: 40 } as const;
const extendedFlag = 0x4000;
/**
 * The mtime, in seconds, that `markUnmodified` sets on a file if git wrongly reports the file as modified. A file with
 * this mtime must not be compared again.
 */
const sentinelMtimeS = untouchedMtime.getTime() / 1_000;

/**
 * Avoids the slow "racy git" rescan. git compares timestamps in whole seconds, so it rereads every file that was
 * written in the same second as the index. In a new clone, that is every file.
 *
 * This function compares nanosecond ctimes instead. The ctime is reliable: every change updates it, and no process can
 * set it. The few files that may have changed are marked dirty in the index at `indexPath`. The index's mtime is then
 * advanced, so that git trusts the other entries.
 *
 * An index in an unsupported format is left unchanged. `idBytes` is the length of an object id.
 */
export async function resolveRacyEntries(indexPath: string, clone: string, idBytes: number): Promise<void> {
  const index = await readFile(indexPath);
  const { mtimeNs } = await stat(indexPath, { bigint: true });
  const indexMtimeS = Number(mtimeNs / 1_000_000_000n);
  const entries = findRacyEntries(index, idBytes, indexMtimeS);
  if (entries === null || entries.length === 0) return;
  const markIfChanged = async ({ entryOffset, path }: RacyEntry): Promise<void> => {
    const wholeSecondsNs = BigInt(index.readUInt32BE(entryOffset + fieldOffsets.ctimeS)) * 1_000_000_000n;
    const indexedCtimeNs = wholeSecondsNs + BigInt(index.readUInt32BE(entryOffset + fieldOffsets.ctimeNs));
    const stats = await lstat(Buffer.concat([Buffer.from(`${clone}/`), path]), { bigint: true }).catch(() => null);
    const isUnchanged = stats?.ctimeNs === indexedCtimeNs && indexedCtimeNs + clockTickMarginNs < mtimeNs;
    // A size of 0 forces git to compare the content.
    if (!isUnchanged) index.writeUInt32BE(0, entryOffset + fieldOffsets.size);
  };
  await Promise.all(entries.map(markIfChanged));
  // The trailing checksum is now stale, but only `git fsck` verifies it.
  await writeFile(indexPath, index);
  await advanceIndexMtime(indexPath);
}

/**
 * Sets the index's mtime to one second from now, so that git does not reread the files on each index write. Call this
 * only if every changed file is already staged or marked dirty.
 */
export async function advanceIndexMtime(indexPath: string): Promise<void> {
  const inOneSecond = Date.now() / 1_000 + 1;
  await utimes(indexPath, inOneSecond, inOneSecond);
}

interface RacyEntry {
  /** Byte offset of the entry in the index file. */
  readonly entryOffset: number;
  readonly path: Buffer;
}

/**
 * Returns the entries for which git could miss a change, or null if the index format is unsupported. An entry qualifies
 * in two cases:
 *
 * - Its mtime is `indexMtimeS` or later.
 * - A process set its mtime explicitly, and could set the same mtime again after a change.
 */
function findRacyEntries(index: Buffer, idBytes: number, indexMtimeS: number): readonly RacyEntry[] | null {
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
    const mtimeS = index.readUInt32BE(offset + fieldOffsets.mtimeS);
    const ctimeS = index.readUInt32BE(offset + fieldOffsets.ctimeS);
    const hasExplicitMtime = mtimeS !== ctimeS && mtimeS !== sentinelMtimeS;
    if (mtimeS >= indexMtimeS || hasExplicitMtime)
      entries.push({ entryOffset: offset, path: index.subarray(start, end) });
    // Entries are padded with 1 to 8 NUL bytes to a multiple of 8.
    offset += (end - offset + 8) & ~7;
  }
  return entries;
}

import { lstat, readFile, stat, utimes, writeFile } from 'node:fs/promises';
import { untouchedSince } from './unmodified.ts';

/** Files get the time of the last tick of the system's clock, which is up to 10 ms old. */
const tickNs = 20_000_000n;

/** The length of an entry up to its object id, and the places of what we need in it. */
const place = { changedS: 0, changedNs: 4, modifiedS: 8, size: 36, id: 40 } as const;
const isExtended = 0x4000;
/** The peer has set this time itself, and git must not compare such a file. */
const untouchedS = untouchedSince.getTime() / 1_000;

/**
 * git compares times in seconds. So it reads each file again that is as old as the index, such as all files of a new
 * clone. The index also has the nanoseconds, with which this finds the few files that may have changed since. It marks
 * these in the peer's copy of an index, as git itself does, and makes the copy newer, so that git trusts the rest.
 *
 * Everything that changes a file sets the time to compare, which no program can choose. An index in another format stays
 * as it is. `idBytes` is the length of an object id.
 */
export async function trustExactTimes(copy: string, clone: string, idBytes: number): Promise<void> {
  const index = await readFile(copy);
  const { mtimeNs } = await stat(copy, { bigint: true });
  const seconds = Number(mtimeNs / 1_000_000_000n);
  const entries = recentEntries(index, idBytes, seconds);
  if (entries === null || entries.length === 0) return;
  const check = async ({ at, path }: Entry): Promise<void> => {
    const seenNs = BigInt(index.readUInt32BE(at + place.changedS)) * 1_000_000_000n;
    const knownNs = seenNs + BigInt(index.readUInt32BE(at + place.changedNs));
    const found = await lstat(Buffer.concat([Buffer.from(`${clone}/`), path]), { bigint: true }).catch(() => null);
    const isSame = found?.ctimeNs === knownNs && knownNs + tickNs < mtimeNs;
    // For git, the size 0 means that it must compare the content.
    if (!isSame) index.writeUInt32BE(0, at + place.size);
  };
  await Promise.all(entries.map(check));
  // Only `git fsck` looks at the checksum at its end.
  await writeFile(copy, index);
  await trustFiles(copy);
}

/**
 * Makes an index newer than all files that it describes. Otherwise, each command that writes it would read them again. No
 * file may have changed since git has compared it.
 */
export async function trustFiles(index: string): Promise<void> {
  const soon = Date.now() / 1_000 + 1;
  await utimes(index, soon, soon);
}

interface Entry {
  readonly at: number;
  readonly path: Buffer;
}

/**
 * The entries whose files were modified in that second or later, or got a modification time from a program: git does not
 * notice if such a file gets it again after a change. Null if the index has an unknown format.
 */
function recentEntries(index: Buffer, idBytes: number, seconds: number): readonly Entry[] | null {
  // See `git help format-index`. Version 4 shortens the paths.
  if (index.length < 12 || index.toString('latin1', 0, 4) !== 'DIRC' || index.readUInt32BE(4) > 3) return null;
  const entries: Entry[] = [];
  let at = 12;
  for (let left = index.readUInt32BE(8); left > 0; left -= 1) {
    const flags = at + place.id + idBytes;
    if (flags + 2 > index.length) return null;
    const start = flags + ((index.readUInt16BE(flags) & isExtended) === 0 ? 2 : 4);
    const end = index.indexOf(0, start);
    if (end === -1) return null;
    const [modified, changed] = [index.readUInt32BE(at + place.modifiedS), index.readUInt32BE(at + place.changedS)];
    const isSet = modified !== changed && modified !== untouchedS;
    if (modified >= seconds || isSet) entries.push({ at, path: index.subarray(start, end) });
    // One to eight zeros follow, so that the length is a multiple of eight.
    at += (end - at + 8) & ~7;
  }
  return entries;
}

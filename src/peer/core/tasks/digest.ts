import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { describeStamp, type Stamp } from '../../../protocol/summary.ts';
import type { TaskId } from '../../../protocol/values/ids.ts';

/** A two-level hash of all tasks. Peers compare the root first, and the 256 bucket hashes only if the roots differ. */
export interface Digest {
  readonly root: string;
  readonly buckets: readonly string[];
  /** The hashed text of each bucket. Cached, so that unchanged buckets are not hashed again. */
  readonly bucketTexts: readonly string[];
}

export const bucketCount = 256;
export const bucketOf = (task: TaskId): number => Number.parseInt(task.slice(0, 2), 16);

/**
 * Computes the digest of `stamps`, which must be sorted by id. Reuses the hashes of unchanged buckets from `previous`.
 */
export function digestOf(
  stamps: readonly { readonly task: TaskId; readonly stamp: Stamp | null }[],
  previous?: Digest,
): Digest {
  const bucketTexts: string[] = Array.from({ length: bucketCount }, () => '');
  for (const { task, stamp } of stamps)
    bucketTexts[bucketOf(task)] += `${task}:${stamp === null ? '' : describeStamp(stamp)}\n`;
  const buckets = bucketTexts.map((text, bucket) => {
    const cached = previous?.bucketTexts[bucket] === text ? previous.buckets[bucket] : undefined;
    return cached ?? (text === '' ? '' : hash(text).slice(0, 16));
  });
  return { root: hash(buckets.join(',')), buckets, bucketTexts };
}

const hash = (text: string): string => bytesToHex(sha256(utf8ToBytes(text)));

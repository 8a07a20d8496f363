import type { Effect } from '../../src/peer/core/step/io.ts';
import type { DurableRecord, StoredState } from '../../src/peer/core/step/stored.ts';
import { parseStoreEntries, recordToOperations } from '../../src/peer/store/format.ts';
import { decodeGossip, encodeGossip } from '../../src/protocol/codec.ts';
import { compareStrings } from '../../src/protocol/values/compare-strings.ts';
import { type WallMs, wallMs } from '../../src/protocol/values/ids.ts';
import { Limits } from '../../src/protocol/values/limits.ts';
import { decodeFrame, encodeFrame } from '../support/network/frames.ts';

/** Messages that have passed the check. One that goes to several peers is checked once. */
const good = new WeakSet<object>();

/** @throws if the live driver could not carry it out, or another peer would not accept it. */
export function checkEffect(effect: Effect, now: WallMs): void {
  switch (effect.type) {
    case 'persist':
      recordToOperations(effect.record);
      return;
    case 'send': {
      if (good.has(effect.message)) return;
      // The successor of the greatest ballot is valid only a millisecond later: see `greatestNumber`.
      const frame = decodeFrame(encodeFrame([effect.message]), wallMs(now + 1));
      if (!frame.ok) throw new Error(`a ${effect.message.type} that nobody takes: ${frame.reason}`);
      const [why] = frame.value.rejected;
      if (why !== undefined) throw new Error(`a ${effect.message.type} that nobody takes: ${why}`);
      good.add(effect.message);
      return;
    }
    case 'broadcast': {
      const gossip = decodeGossip(encodeGossip(effect.gossip), now);
      if (!gossip.ok) throw new Error(`a ${effect.gossip.type} that nobody takes: ${gossip.reason}`);
      return;
    }
    case 'set-timer':
      if (!(effect.afterMs <= Limits.timerMs)) throw new Error(`a timer after ${effect.afterMs} ms`);
      return;
    case 'publish':
      if (!(effect.validMs > 0 && effect.validMs <= Limits.timerMs)) throw new Error(`a grant of ${effect.validMs} ms`);
      return;
    default:
      return;
  }
}

/** What a start would read from a disk with these records. */
export async function readBack(stored: StoredState): Promise<StoredState> {
  const entries = recordsOf(stored)
    .flatMap(recordToOperations)
    .flatMap((one) => (one.type === 'put' ? [[one.key, one.value] as const] : []));
  const sorted = entries.toSorted(([a], [b]) => compareStrings(a, b));
  return (await parseStoreEntries('disk', each(sorted))).stored;
}

const recordsOf = (stored: StoredState): readonly DurableRecord[] => [
  ...stored.tasks.map((one) => ({ kind: 'task', ...one }) as const),
  ...stored.registers.map((one) => ({ kind: 'register', ...one }) as const),
  ...stored.knowledge.map((one) => ({ kind: 'knowledge', ...one }) as const),
  ...stored.submissions.map((task) => ({ kind: 'submission', task, pending: true }) as const),
  ...stored.peers.map((one) => ({ kind: 'peer', ...one }) as const),
  ...stored.spend.map((one) => ({ kind: 'spend', ...one }) as const),
  ...stored.quotas.map((one) => ({ kind: 'quota', ...one }) as const),
  ...stored.tombstones.map((tombstone) => ({ kind: 'tombstone', tombstone }) as const),
  ...stored.watches.map((entry) => ({ kind: 'watch', key: entry.key, entry }) as const),
];

async function* each<T>(items: readonly T[]): AsyncGenerator<T> {
  yield* items;
}

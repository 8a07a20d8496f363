import { describe, expect, it } from 'vitest';
import { FairQueue } from '../../src/peer/fair-queue.ts';

/** Items are named after their source, in capital letters if that is greedy. */
function batches(most: number, ...waiting: readonly string[]): readonly string[] {
  const lanes = new FairQueue<string, string>((source) => source === source.toUpperCase());
  for (const items of waiting) for (const item of items) lanes.add(item, item);
  const taken: string[] = [];
  while (!lanes.isEmpty) {
    taken.push(
      lanes
        .take(most)
        .map(([, item]) => item)
        .join(''),
    );
  }
  return taken;
}

describe('a batch', () => {
  it('has everything that waits, up to its size, in turns', () => {
    expect(batches(100, 'aaaaa', 'b', 'cc')).toEqual(['abcacaaa']);
    expect(batches(4, 'aaaaa', 'bb')).toEqual(['abab', 'aaa']);
  });

  it('has as much of a greedy source as of the others, so these never wait for all of it', () => {
    expect(batches(100, 'XXXXXXX', 'aa')).toEqual(['XaXa', 'XXXXX']);
    expect(batches(100, 'XXXXXXX', 'YYY', 'a', 'b')).toEqual(['XYab', 'XYXYXXXX']);
  });

  it('is short if only greedy sources have something', () => {
    expect(batches(100, 'X'.repeat(20))).toEqual(['X'.repeat(8), 'X'.repeat(8), 'XXXX']);
  });
});

/**
 * Returns the entry of `words` that is closest to a mistyped word, or null if none is close. One letter in three may be
 * wrong, missing or extra. Two swapped letters count as one edit.
 */
export function findClosestWord(word: string, words: readonly string[]): string | null {
  const maxDistance = Math.floor(Math.min(word.length, maxWordLength) / 3);
  const [best] = words
    .map((one) => ({ one, slips: editDistance(word.slice(0, maxWordLength).toLowerCase(), one.toLowerCase()) }))
    .filter(({ slips }) => slips <= maxDistance)
    .sort((a, b) => a.slips - b.slips);
  return best?.one ?? null;
}

/** Input is truncated to this length. All known words are shorter. */
const maxWordLength = 40;

/** Computes the optimal string alignment distance. */
function editDistance(a: string, b: string): number {
  let previousRow: readonly number[] = [];
  let row: readonly number[] = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const substitutionCost = at(row, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      next.push(
        Math.min(
          at(row, j) + 1,
          at(next, j - 1) + 1,
          substitutionCost,
          isSwap ? at(previousRow, j - 2) + 1 : substitutionCost,
        ),
      );
    }
    previousRow = row;
    row = next;
  }
  return at(row, b.length);
}

const at = (row: readonly number[], index: number): number => row[index] ?? 0;

/**
 * Returns the entry of `words` that is closest to a mistyped word, or null if none is close. By default, one letter in
 * three may be wrong, missing or extra. Two swapped letters count as one edit.
 */
export function findClosestWord(
  word: string,
  words: readonly string[],
  maxDistance = Math.floor(Math.min(word.length, maxWordLength) / 3),
): string | null {
  const [best] = words
    .map((candidate) => ({
      candidate,
      distance: editDistance(word.slice(0, maxWordLength).toLowerCase(), candidate.toLowerCase()),
    }))
    .filter(({ distance }) => distance <= maxDistance)
    .sort((a, b) => a.distance - b.distance);
  return best?.candidate ?? null;
}

/** Input is truncated to this length. All known words are shorter. */
const maxWordLength = 40;

/** Computes the optimal string alignment distance. */
function editDistance(a: string, b: string): number {
  let previousRow: readonly number[] = [];
  let row: readonly number[] = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i += 1) {
    const nextRow = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const substitutionCost = cellAt(row, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      nextRow.push(
        Math.min(
          cellAt(row, j) + 1,
          cellAt(nextRow, j - 1) + 1,
          substitutionCost,
          isSwap ? cellAt(previousRow, j - 2) + 1 : substitutionCost,
        ),
      );
    }
    previousRow = row;
    row = nextRow;
  }
  return cellAt(row, b.length);
}

const cellAt = (row: readonly number[], index: number): number => row[index] ?? 0;

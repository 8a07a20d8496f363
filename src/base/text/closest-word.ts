import editDistance from 'damerau-levenshtein';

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
      distance: editDistance(word.slice(0, maxWordLength).toLowerCase(), candidate.toLowerCase()).steps,
    }))
    .filter(({ distance }) => distance <= maxDistance)
    .sort((a, b) => a.distance - b.distance);
  return best?.candidate ?? null;
}

/** Input is truncated to this length. All known words are shorter. */
const maxWordLength = 40;

/**
 * Returns the regular forms of an English word in lower case: `clicks`, `clicked` and `clicking`. Unlike a stemmer, this
 * never equates two words that only start alike, such as `theme` and `them`.
 */
export function inflectionsOf(word: string): readonly string[] {
  if (!/^[a-z]{2,}$/.test(word)) return [];
  const stem = word.slice(0, -1);
  if (/[^aeiou]y$/.test(word)) return [`${stem}ies`, `${stem}ied`, `${word}ing`];
  if (word.endsWith('e')) return [`${word}s`, `${word}d`, `${stem}ing`];
  // One syllable with a short vowel doubles its last letter: `tapped` is a form of `tap`, and `taped` is not.
  const verbStem = /^[^aeiou]+[aeiou][^aeiouwxy]$/.test(word) ? word + word.at(-1) : word;
  return [/(?:[sxz]|[cs]h)$/.test(word) ? `${word}es` : `${word}s`, `${verbStem}ed`, `${verbStem}ing`];
}

/**
 * Returns a test of whether any of the patterns matches. Most lines of an output match none, and joined patterns find
 * that out several times sooner than single ones. The patterns must not refer back to a group.
 */
export function matchesAny(patterns: readonly RegExp[]): (line: string) => boolean {
  // A union is tried only at the start of a line if all its parts are anchored there.
  const groups = Map.groupBy(patterns, ({ flags, source }) => `${flags} ${source.startsWith('^')}`);
  const unions = [...groups.values()].map(
    (group) => new RegExp(group.map(({ source }) => source.replaceAll(/\(\?<\w+>/g, '(?:')).join('|'), group[0]?.flags),
  );
  return (line) => unions.some((union) => union.test(line));
}

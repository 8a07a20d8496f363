/**
 * Applies a filter of a workflow's trigger, such as `paths` or `paths-ignore`. Returns null if the filter has so many
 * wildcards that matching could backtrack for minutes. No real filter has so many.
 *
 * @throws SyntaxError if a pattern is malformed.
 */
export function passesFilter(
  names: readonly string[],
  only?: readonly string[],
  ignored?: readonly string[],
): boolean | null {
  if ((only ?? ignored)?.some((pattern) => pattern.split(/\*+|\+/).length > 6)) return null;
  if (only !== undefined) return names.some(createMatcher(only));
  return ignored === undefined || !names.every(createMatcher(ignored));
}

/** Filters are not globs: `?` and `+` repeat the character before them, and the last pattern that matches decides. */
function createMatcher(patterns: readonly string[]): (name: string) => boolean {
  const wildcards: Record<string, string> = { '**/': '(?:.*/)?', '**': '.*', '*': '[^/]*' };
  const rules = patterns.map((pattern) => {
    const source = pattern
      .replace(/^!/, '')
      .replace(/\*\*\/|\*\*?|\\.|[.(){}|^$]/g, (token) => wildcards[token] ?? `\\${token.at(-1)}`);
    return { isNegated: pattern.startsWith('!'), regExp: new RegExp(`^${source}$`, 's') };
  });
  return (name) => rules.findLast(({ regExp }) => regExp.test(name))?.isNegated === false;
}

/** Commas (ASCII, CJK and Arabic), semicolons and newlines. */
const separators = String.raw`,;\n\uFF0C\u3001\uFF1B\u060C`;
const itemPattern = new RegExp(String.raw`(?:[^${separators}(]|\([^)]*\)?)+`, 'g');
const spaceSeparatedItemPattern = new RegExp(String.raw`(?:[^\s${separators}(]|\([^)]*\)?)+`, 'g');

/** Matches surrounding quotes, and the invisible characters that chat apps and web pages insert. */
const paddingPattern = /^["'`“”„‘’«»\u200B-\u200F\u2060]+|["'`“”„‘’«»\u200B-\u200F\u2060]+$/g;

/**
 * Parses a hand-typed list: `backend, testing`, `"bug"; "ui"`, `["a", "b"]`, or one item per line. A comma inside
 * parentheses is part of its item. If the option `spaces` is true, whitespace also separates items.
 */
export function parseList(text: string, { spaces = false }: { readonly spaces?: boolean } = {}): readonly string[] {
  // Strip enclosing brackets, unless they belong to an IPv6 address such as `[::1]:4001`.
  const inner = text.trim().replace(/^\[(?![\da-f]*:[\da-f]*:)(.*?)\]?$/is, '$1');
  const items = (inner.match(spaces ? spaceSeparatedItemPattern : itemPattern) ?? []).map((item) =>
    item.trim().replaceAll(paddingPattern, '').trim(),
  );
  return [...new Set(items.filter((item) => item !== ''))];
}

/** `fix: …`, `feat(parser)!: …`: https://www.conventionalcommits.org */
const conventional = /^(?:build|chore|ci|docs|feat|fix|perf|refactor|revert|style|test)(?:\([^()]{1,50}\))?!?: \S/;

/** The kind of change, by words in an issue's labels or at the start of its title. */
const kinds: readonly (readonly [kind: string, label: RegExp, start: RegExp])[] = [
  ['fix', /\b(?:bug|defect|regression)\b/i, /^(?:fix|correct|repair|bug)\b/i],
  ['docs', /\b(?:docs?|documentation)\b/i, /^(?:document|docs?)\b/i],
  ['test', /\btests?\b/i, /^tests?\b/i],
  ['perf', /\bperf(?:ormance)?\b/i, /^speed\b/i],
  ['refactor', /\b(?:refactor(?:ing)?|tech(?:nical)?[ -]debt)\b/i, /^(?:refactor|rename|move|clean|simplify)\b/i],
  ['feat', /\b(?:feature|enhancement)\b/i, /^(?:add|allow|support|implement|introduce|create|feature)\b/i],
];

export const isConventional = (title: string): boolean => conventional.test(title);

/** The title with the kind of change before it. `labels` are those of the issue. */
export function conventionalTitle(title: string, labels: readonly string[]): string {
  if (isConventional(title)) return title;
  // `[Bug]: The door squeaks` and `Bug: the door squeaks` name the kind themselves.
  const [prefix = '', named] = /^\s*(?:\[([a-z ]{1,20})\]:?|([a-z ]{1,20}):)\s+/i.exec(title) ?? [];
  const text = title.slice(prefix.length).trim() || title;
  const kind = kindOf(text, named === undefined ? [...labels, prefix] : [named, ...labels]);
  const change = kind === 'fix' ? text.replace(/^fix(?:e[sd])?\s+(?=\S)/i, '') : text;
  return `${kind}: ${change.replace(/^[A-Z](?=[a-z]*(?:\s|$))/, (first) => first.toLowerCase())}`;
}

function kindOf(text: string, labels: readonly string[]): string {
  const [byLabel] = kinds.find(([, label]) => labels.some((one) => label.test(one))) ?? [];
  const [byStart] = kinds.find(([, , start]) => start.test(text)) ?? [];
  return byLabel ?? byStart ?? 'fix';
}

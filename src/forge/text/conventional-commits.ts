/**
 * Matches a Conventional Commits title, such as `fix: …` or `feat(parser)!: …`. See https://www.conventionalcommits.org
 */
const conventionalPattern =
  /^(?:build|chore|ci|docs|feat|fix|perf|refactor|revert|style|test)(?:\([^()]{1,50}\))?!?: \S/;

/** Patterns that infer the commit type from an issue's labels or from the start of its title. */
const commitTypes: readonly (readonly [kind: string, label: RegExp, start: RegExp])[] = [
  ['fix', /\b(?:bug|defect|regression)\b/i, /^(?:fix|correct|repair|bug)\b/i],
  ['docs', /\b(?:docs?|documentation)\b/i, /^(?:document|docs?)\b/i],
  ['test', /\btests?\b/i, /^tests?\b/i],
  ['perf', /\bperf(?:ormance)?\b/i, /^speed\b/i],
  ['refactor', /\b(?:refactor(?:ing)?|tech(?:nical)?[ -]debt)\b/i, /^(?:refactor|rename|move|clean|simplify)\b/i],
  ['feat', /\b(?:feature|enhancement)\b/i, /^(?:add|allow|support|implement|introduce|create|feature)\b/i],
];

export const isConventional = (title: string): boolean => conventionalPattern.test(title);

/** Prefixes an issue title with a Conventional Commits type. `labels` are the labels. */
export function toConventionalTitle(title: string, labels: readonly string[]): string {
  if (isConventional(title)) return title;
  // Titles such as `[Bug]: Login fails` and `Bug: login fails` already state their type.
  const [prefix = '', statedType] = /^\s*(?:\[([a-z ]{1,20})\]:?|([a-z ]{1,20}):)\s+/i.exec(title) ?? [];
  const text = title.slice(prefix.length).trim() || title;
  const commitType = inferCommitType(text, statedType === undefined ? [...labels, prefix] : [statedType, ...labels]);
  const description = commitType === 'fix' ? text.replace(/^fix(?:e[sd])?\s+(?=\S)/i, '') : text;
  return `${commitType}: ${description.replace(/^[A-Z](?=[a-z]*(?:\s|$))/, (letter) => letter.toLowerCase())}`;
}

function inferCommitType(text: string, labels: readonly string[]): string {
  const [typeFromLabel] = commitTypes.find(([, labelPattern]) => labels.some((name) => labelPattern.test(name))) ?? [];
  const [typeFromTitle] = commitTypes.find(([, , titlePattern]) => titlePattern.test(text)) ?? [];
  return typeFromLabel ?? typeFromTitle ?? 'fix';
}

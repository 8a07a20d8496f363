import { inflectionsOf } from '../../base/text/inflections.ts';

/**
 * Matches a Conventional Commits title, such as `fix: …` or `feat(parser)!: …`. See https://www.conventionalcommits.org
 */
const conventionalPattern =
  /^(?:build|chore|ci|docs|feat|fix|perf|refactor|revert|style|test)(?:\([^()]{1,50}\))?!?: \S/;

interface CommitType {
  readonly name: string;
  /** The words of a label, or of a title's prefix such as `[Bug]`. */
  readonly label: RegExp;
  /** The verbs that a title of this type starts with. */
  readonly verbs: string;
}

const commitTypes: readonly CommitType[] = [
  {
    name: 'fix',
    label: /\b(?:bug(?: report)?|(?:bug|hot)?fix|defect|regression)\b/i,
    verbs: 'fix bug correct repair resolve prevent avoid stop handle guard ensure restore reject escape',
  },
  {
    name: 'docs',
    label: /\b(?:docs?|documentation)\b/i,
    verbs: 'document doc docs explain describe clarify mention reword',
  },
  { name: 'test', label: /\btests?\b/i, verbs: 'test cover' },
  { name: 'perf', label: /\bperf(?:ormance)?\b/i, verbs: 'speed optimize optimise accelerate' },
  {
    name: 'refactor',
    label: /\b(?:refactor(?:ing)?|tech(?:nical)?[ -]debt)\b/i,
    verbs: 'refactor rename move clean simplify extract split inline consolidate restructure reorganize rewrite unify',
  },
  {
    name: 'feat',
    label: /\b(?:feat|feature(?: request)?|enhancement)\b/i,
    verbs:
      'add allow support implement introduce create feature enable show display expose offer let provide accept extend',
  },
  { name: 'revert', label: /\brevert\b/i, verbs: 'revert' },
  {
    name: 'chore',
    label: /\b(?:chore|dependencies|maintenance)\b/i,
    verbs: 'update upgrade bump pin release remove delete drop replace use switch change improve make migrate',
  },
];

/** A title without a verb of the list may report a defect: `The door squeaks`, `Login fails on Safari`. */
const complaintPattern =
  /^the\b|n['’]t\b|\b(?:not|cannot|never|unable|is|are|fail(?:s|ed|ing|ure)|crash\w*|broken|breaks|wrong|incorrect\w*|missing|hangs|leaks?|throws|too(?= \w)|typo|\w*(?:error|exception))\b/i;

/** A word that starts no subordinate clause, unlike the second word of `Show what is new`. */
const subjectWord = String.raw`(?!(?:that|which|what|who|why|how|when|where|whether|while|if|unless|until|because|so|sure) )[\w.-]+ `;
const finiteVerb = String.raw`is|are|was|does|fails|cannot|\w+n['’]t`;
/** These are nouns too, as in `Add line breaks`, so they count only after one word or after an -ing form. */
const verbOrNoun = 'crashes|breaks|hangs|freezes|leaks|throws';
/** A statement starts with its subject, even if that looks like a verb: `Display is broken`, `Moving a file fails`. */
const statementPattern = new RegExp(
  String.raw`^(?:(?:${subjectWord}){1,3}(?:${finiteVerb})|(?:\w+ |\w+ing (?:${subjectWord})+)(?:${finiteVerb}|${verbOrNoun}))(?![\w-])`,
  'i',
);

export const isConventional = (title: string): boolean => conventionalPattern.test(title);

/** Prefixes a title with a Conventional Commits type. `labels` are the issue's labels. */
export function toConventionalTitle(title: string, labels: readonly string[]): string {
  if (isConventional(title)) return title;
  const inLowerCase = title.replace(
    /^(\w+)((?:\([^()]*\))?!?: )(.*)/,
    (_, type: string, scope: string, description: string) => type.toLowerCase() + scope + uncapitalize(description),
  );
  if (isConventional(inLowerCase)) return inLowerCase;
  // A prefix is replaced only if it says nothing but the type, as in `[Bug]: Login fails`, and unlike `Add coupons: …`.
  const [prefix = '', bracketed, plain] = /^\s*(?:\[([^\]]{1,30})\]:?|([^:]{1,30}):)\s+(?=\S)/.exec(title) ?? [];
  const statedType = commitTypes.find(({ label }) => (bracketed ?? plain)?.replace(label, '') === '');
  const rest = title.slice(prefix.length).trim();
  const text = statedType === undefined ? title.trim() : rest;
  const labelType = commitTypes.find(({ label }) => labels.some((name) => label.test(name)));
  const type =
    (statedType ?? labelType ?? typeOfVerb(text) ?? typeOfVerb(rest))?.name ??
    (complaintPattern.test(text) ? 'fix' : 'chore');
  // Without an article after it, `Fixed` may be an adjective: `Fixed header overlaps the menu`.
  const description = type === 'fix' ? text.replace(/^fix(?:es|ed(?= (?:an?|the) ))?\s+(?=\S)/i, '') : text;
  return `${type}: ${uncapitalize(description)}`;
}

/** Leaves names such as `GitHub` and `README` as they are. */
const uncapitalize = (text: string): string =>
  text.replace(/^[A-Z](?=[a-z-]*(?:[\s:]|$))/, (letter) => letter.toLowerCase());

function typeOfVerb(text: string): CommitType | undefined {
  if (statementPattern.test(text)) return commitTypes.find(({ name }) => name === 'fix');
  const [word = ''] = /^[a-z-]+/.exec(text.toLowerCase()) ?? [];
  return commitTypes.find(({ verbs }) =>
    verbs.split(' ').some((verb) => verb === word || inflectionsOf(verb).includes(word)),
  );
}

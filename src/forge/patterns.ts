import { z } from 'zod';

/** A ruleset's pattern constraint on a string, such as a branch name. */
export const patternSchema = z.object({ operator: z.string(), pattern: z.string(), negate: z.boolean().optional() });
export type RulePattern = z.infer<typeof patternSchema>;

/** The requirements that a repository's rulesets place on the commits of a pull request. */
export interface CommitRules {
  readonly messagePatterns: readonly RulePattern[];
  /** Patterns for the author and committer email addresses. Includes only rules that the token cannot bypass. */
  readonly emailPatterns: readonly RulePattern[];
  /** Human-readable descriptions of the restrictions on files. */
  readonly fileRestrictions: readonly string[];
  /** Whether commits must be signed to be pushed, or only to be merged. Null if signatures are not required. */
  readonly signatureRequirement: 'to-push' | 'to-merge' | null;
}

export const noCommitRules: CommitRules = {
  messagePatterns: [],
  emailPatterns: [],
  fileRestrictions: [],
  signatureRequirement: null,
};

const operatorVerbs: Readonly<Record<string, string>> = {
  starts_with: 'start with',
  ends_with: 'end with',
  contains: 'contain',
};

export const describePattern = ({ operator, pattern, negate }: RulePattern): string =>
  `must${negate ? ' not' : ''} ${operatorVerbs[operator] ?? 'match the regular expression'} \`${pattern}\``;

/** A pattern that the peer cannot judge forbids nothing here. GitHub still applies it to the push. */
export const satisfiesPattern = ({ operator, pattern, negate = false }: RulePattern, text: string): boolean =>
  matchesOperator(operator, pattern, text) !== negate;

function matchesOperator(operator: string, pattern: string, text: string): boolean | null {
  switch (operator) {
    case 'starts_with':
      return text.startsWith(pattern);
    case 'ends_with':
      return text.endsWith(pattern);
    case 'contains':
      return text.includes(pattern);
    case 'regex':
      return compileRe2(pattern)?.test(text) ?? null;
    default:
      return null;
  }
}

/**
 * Compiles a ruleset's regex, which is in RE2 syntax. Returns null for syntax that JavaScript lacks, such as
 * `[[:alpha:]]`. The `u` flag rejects such syntax instead of misreading it.
 */
function compileRe2(pattern: string): RegExp | null {
  const [prefix = '', flags = ''] = /^\(\?([ims]+)\)/.exec(pattern) ?? [];
  const source = pattern.slice(prefix.length).replaceAll(/\\([Az]|[^a-zA-Z\d])/gu, (_, escaped: string) => {
    if (escaped === 'A') return '(?<![^])';
    return escaped === 'z' ? '(?![^])' : `\\u{${escaped.codePointAt(0)?.toString(16)}}`;
  });
  try {
    return new RegExp(source, `${flags}u`);
  } catch {
    return null;
  }
}

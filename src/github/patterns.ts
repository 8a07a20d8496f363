import { z } from 'zod';

/** A ruleset's pattern constraint on a string, such as a branch name. */
export const patternSchema = z.object({ operator: z.string(), pattern: z.string(), negate: z.boolean().optional() });
export type RulePattern = z.infer<typeof patternSchema>;

/** The requirements that a repository's rulesets place on the commits of a pull request. */
export interface CommitRules {
  readonly messages: readonly RulePattern[];
  /** Patterns for the author and committer email addresses. Includes only rules that this login cannot bypass. */
  readonly addresses: readonly RulePattern[];
  /** Human-readable descriptions of the restrictions on files. */
  readonly files: readonly string[];
  /** The stage at which commits must be signed. Null if signatures are not required. */
  readonly signatures: 'to-push' | 'to-merge' | null;
}

export const noCommitRules: CommitRules = { messages: [], addresses: [], files: [], signatures: null };

const operatorVerbs: Readonly<Record<string, string>> = {
  starts_with: 'start with',
  ends_with: 'end with',
  contains: 'contain',
};

export const describePattern = ({ operator, pattern, negate }: RulePattern): string =>
  `must${negate ? ' not' : ''} ${operatorVerbs[operator] ?? 'match the regular expression'} \`${pattern}\``;

export const satisfiesPattern = ({ operator, pattern, negate = false }: RulePattern, name: string): boolean =>
  matchesOperator(operator, pattern, name) !== negate;

function matchesOperator(operator: string, pattern: string, name: string): boolean {
  switch (operator) {
    case 'starts_with':
      return name.startsWith(pattern);
    case 'ends_with':
      return name.endsWith(pattern);
    case 'contains':
      return name.includes(pattern);
    case 'regex':
      return tryCompileRegex(pattern)?.test(name) ?? false;
    default:
      return true;
  }
}

/** Compiles a ruleset's regex, whose syntax is close to JavaScript's. Returns null if the pattern does not compile. */
function tryCompileRegex(pattern: string): RegExp | null {
  try {
    return new RegExp(pattern);
  } catch {
    return null;
  }
}

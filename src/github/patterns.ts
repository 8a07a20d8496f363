import { z } from 'zod';

/** What a rule of a repository demands of a text, such as the name of a branch. */
export const patternSchema = z.object({ operator: z.string(), pattern: z.string(), negate: z.boolean().optional() });
export type Pattern = z.infer<typeof patternSchema>;

/** What the rulesets of a repository demand of the commits for a pull request. */
export interface CommitRules {
  readonly messages: readonly Pattern[];
  /** Of the author and committer. Only those that this login cannot bypass. */
  readonly addresses: readonly Pattern[];
  /** Limits on files, in words. */
  readonly files: readonly string[];
  /** When commits must be signed. Null: never. */
  readonly signatures: 'to-push' | 'to-merge' | null;
}

export const noCommitRules: CommitRules = { messages: [], addresses: [], files: [], signatures: null };

const verbs: Readonly<Record<string, string>> = {
  starts_with: 'start with',
  ends_with: 'end with',
  contains: 'contain',
};

export const describePattern = ({ operator, pattern, negate }: Pattern): string =>
  `must${negate ? ' not' : ''} ${verbs[operator] ?? 'match the regular expression'} \`${pattern}\``;

export const matches = ({ operator, pattern, negate = false }: Pattern, name: string): boolean =>
  fits(operator, pattern, name) !== negate;

function fits(operator: string, pattern: string, name: string): boolean {
  switch (operator) {
    case 'starts_with':
      return name.startsWith(pattern);
    case 'ends_with':
      return name.endsWith(pattern);
    case 'contains':
      return name.includes(pattern);
    case 'regex':
      return regex(pattern)?.test(name) ?? false;
    default:
      return true;
  }
}

/** GitHub's expressions are nearly those of JavaScript. Null for the others. */
function regex(pattern: string): RegExp | null {
  try {
    return new RegExp(pattern);
  } catch {
    return null;
  }
}

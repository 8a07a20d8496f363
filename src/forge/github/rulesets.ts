import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { ForgeError } from '../errors.ts';
import { type CommitRules, patternSchema, type RulePattern, satisfiesPattern } from '../patterns.ts';
import { type BranchRule, fetchBranchRules, parseRuleParameters } from './api/branch-rules.ts';
import { nullIfInaccessible, parseResponse } from './api/responses.ts';
import type { RepositoryName } from './logins/login.ts';

/** Branch name prefixes that repository rulesets commonly require. */
const commonPrefixes = ['fix/', 'feature/', 'feat/', 'bugfix/', 'chore/', 'task/', 'issue/', 'users/peer/'];

/**
 * Returns an alternative branch name for an issue if a repository rule forbids the default name. Returns null to use
 * the default name.
 *
 * @throws ForgeError if no candidate name is allowed. Failing early saves an agent from doing work that cannot be
 * pushed.
 */
export async function findAlternativeBranch(
  octokit: Octokit,
  repository: RepositoryName,
  issue: number,
): Promise<string | null> {
  const unprefixedName = `issue-${issue}`;
  const defaultName = `peer/${unprefixedName}`;
  const rules = await fetchBranchRules(octokit, repository, defaultName);
  if (canCreateBranch(rules, defaultName)) return null;
  const patterns = branchNamePatterns(rules);
  const prefixes = [
    ...patterns.map(({ operator, pattern }) => (operator === 'starts_with' ? pattern : '')),
    ...commonPrefixes,
  ];
  for (const name of prefixes.map((prefix) => `${prefix}${unprefixedName}`)) {
    if (!patterns.every((pattern) => satisfiesPattern(pattern, name))) continue;
    // Different rules may apply to the candidate name.
    if (canCreateBranch(await fetchBranchRules(octokit, repository, name), name)) return name;
  }
  // The default name may satisfy all patterns and still be forbidden by a rule against creating branches. Use the name
  // anyway in that case: the listed rules do not say whether the token can bypass them.
  if (patterns.every((pattern) => satisfiesPattern(pattern, defaultName))) return null;
  const message = `a rule of ${repository.owner}/${repository.name} forbids the branch ${defaultName}`;
  throw new ForgeError('invalid', message, 'allow branches that begin with `peer/`', null);
}

const branchNamePatterns = (rules: readonly BranchRule[]): readonly RulePattern[] =>
  parseRuleParameters(rules, 'branch_name_pattern', patternSchema);

const canCreateBranch = (rules: readonly BranchRule[], name: string): boolean =>
  rules.every(({ type }) => type !== 'creation') &&
  branchNamePatterns(rules).every((pattern) => satisfiesPattern(pattern, name));

/** Describes each type of file rule in words. Each type has exactly one parameter. */
const fileRuleDescriptions: Readonly<Record<string, (value: unknown) => string>> = {
  file_path_restriction: (paths) => `no commit may change ${JSON.stringify(paths)}`,
  file_extension_restriction: (extensions) => `no commit may add files that end in ${JSON.stringify(extensions)}`,
  max_file_size: (size) => `no file may have more than ${size} MB`,
  max_file_path_length: (length) => `no path may have more than ${length} characters`,
};

const bypassSchema = z.object({ current_user_can_bypass: z.string().optional() });

/**
 * Fetches the rules for pushing to `branch` and for merging it into `base`.
 *
 * @throws ForgeError
 */
export async function fetchCommitRules(
  octokit: Octokit,
  repository: RepositoryName,
  branch: string,
  base: string,
): Promise<CommitRules> {
  const [pushRules, mergeRules] = await Promise.all([
    fetchBranchRules(octokit, repository, branch),
    fetchBranchRules(octokit, repository, base),
  ]);
  const allRules = [...pushRules, ...mergeRules];
  // A signature or email rule can fail a task before any work starts. Apply such a rule only if GitHub confirms that
  // the token cannot bypass it.
  const enforcedRules: BranchRule[] = [];
  for (const rule of pushRules.filter(({ type }) => /^required_signatures$|_email_pattern$/.test(type))) {
    if (rule.ruleset_id === undefined) continue;
    const params = { owner: repository.owner, repo: repository.name, ruleset_id: rule.ruleset_id };
    const ruleset = await nullIfInaccessible(octokit.rest.repos.getRepoRuleset(params));
    if (parseResponse(bypassSchema, ruleset?.data ?? {}).current_user_can_bypass === 'never') enforcedRules.push(rule);
  }
  const needsSignature = ({ type }: BranchRule): boolean => type === 'required_signatures';
  const messagePatterns = parseRuleParameters(allRules, 'commit_message_pattern', patternSchema);
  return {
    messagePatterns: [...new Map(messagePatterns.map((pattern) => [JSON.stringify(pattern), pattern])).values()],
    emailPatterns: ['commit_author_email_pattern', 'committer_email_pattern'].flatMap((type) =>
      parseRuleParameters(enforcedRules, type, patternSchema),
    ),
    fileRestrictions: pushRules.flatMap(
      ({ type, parameters }) => fileRuleDescriptions[type]?.(Object.values(parameters ?? {})[0]) ?? [],
    ),
    signatureRequirement: enforcedRules.some(needsSignature)
      ? 'to-push'
      : mergeRules.some(needsSignature)
        ? 'to-merge'
        : null,
  };
}

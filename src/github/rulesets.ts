import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { parsed, unlessHidden } from './api/answers.ts';
import { type BranchRule, branchRules, parametersIn } from './api/branch-rules.ts';
import { ForgeError } from './api/errors.ts';
import type { RepositoryName } from './logins/login.ts';
import { type CommitRules, matches, type Pattern, patternSchema } from './patterns.ts';

/** What repositories usually demand of the names of branches. */
const usualPrefixes = ['fix/', 'feature/', 'feat/', 'bugfix/', 'chore/', 'task/', 'issue/', 'users/peer/'];

/**
 * The name of the branch for an issue, if a rule of the repository forbids the usual one. Null if the usual one is
 * allowed. @throws ForgeError if no name that the mesh can make is allowed, so that no agent works in vain.
 */
export async function branchFor(octokit: Octokit, repository: RepositoryName, issue: number): Promise<string | null> {
  const own = `issue-${issue}`;
  const usual = `peer/${own}`;
  const rules = await branchRules(octokit, repository, usual);
  if (allow(rules, usual)) return null;
  const patterns = patternsIn(rules);
  const prefixes = [
    ...patterns.map(({ operator, pattern }) => (operator === 'starts_with' ? pattern : '')),
    ...usualPrefixes,
  ];
  for (const name of prefixes.map((prefix) => `${prefix}${own}`)) {
    if (!patterns.every((pattern) => matches(pattern, name))) continue;
    // Other rules may apply to the other name.
    if (allow(await branchRules(octokit, repository, name), name)) return name;
  }
  // Some logins may create branches in spite of the rules, and GitHub does not say here which.
  if (patterns.every((pattern) => matches(pattern, usual))) return null;
  const what = `a rule of ${repository.owner}/${repository.name} forbids the branch ${usual}`;
  throw new ForgeError('invalid', what, 'allow branches that begin with `peer/`', null);
}

/** What the name of a branch must match. */
const patternsIn = (rules: readonly BranchRule[]): readonly Pattern[] =>
  parametersIn(rules, 'branch_name_pattern', patternSchema);

/** Whether its rules let people create this branch. */
const allow = (rules: readonly BranchRule[], name: string): boolean =>
  rules.every(({ type }) => type !== 'creation') && patternsIn(rules).every((pattern) => matches(pattern, name));

/** Each of these rules has one parameter. */
const fileLimits: Readonly<Record<string, (value: unknown) => string>> = {
  file_path_restriction: (paths) => `no commit may change ${JSON.stringify(paths)}`,
  file_extension_restriction: (endings) => `no commit may add files that end in ${JSON.stringify(endings)}`,
  max_file_size: (size) => `no file may have more than ${size} MB`,
  max_file_path_length: (length) => `no path may have more than ${length} characters`,
};

const bypassSchema = z.object({ current_user_can_bypass: z.string().optional() });

/** The rules for pushing to `branch`, and for merging that into `base`. @throws ForgeError */
export async function commitRules(
  octokit: Octokit,
  repository: RepositoryName,
  branch: string,
  base: string,
): Promise<CommitRules> {
  const [toPush, toMerge] = await Promise.all([
    branchRules(octokit, repository, branch),
    branchRules(octokit, repository, base),
  ]);
  const all = [...toPush, ...toMerge];
  // These stop the work before it starts, so they count only if GitHub says that this login cannot bypass them.
  const binding: BranchRule[] = [];
  for (const rule of toPush.filter(({ type }) => /^required_signatures$|_email_pattern$/.test(type))) {
    if (rule.ruleset_id === undefined) continue;
    const asked = { owner: repository.owner, repo: repository.name, ruleset_id: rule.ruleset_id };
    const found = await unlessHidden(octokit.rest.repos.getRepoRuleset(asked));
    if (parsed(bypassSchema, found?.data ?? {}).current_user_can_bypass === 'never') binding.push(rule);
  }
  const needsSignature = ({ type }: BranchRule): boolean => type === 'required_signatures';
  const messages = parametersIn(all, 'commit_message_pattern', patternSchema);
  return {
    messages: [...new Map(messages.map((pattern) => [JSON.stringify(pattern), pattern])).values()],
    addresses: ['commit_author_email_pattern', 'committer_email_pattern'].flatMap((type) =>
      parametersIn(binding, type, patternSchema),
    ),
    files: toPush.flatMap(({ type, parameters }) => fileLimits[type]?.(Object.values(parameters ?? {})[0]) ?? []),
    signatures: binding.some(needsSignature) ? 'to-push' : toMerge.some(needsSignature) ? 'to-merge' : null,
  };
}

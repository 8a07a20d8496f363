import { z } from 'zod';
import { ForgeError, nullIfInaccessible } from '../errors.ts';
import { slugOf } from '../names.ts';
import { type CommitRules, patternSchema, type RulePattern, satisfiesPattern } from '../patterns.ts';
import type { MergeRules } from '../reviews.ts';
import type { RepositoryClient } from './client.ts';
import { linearHistoryQuery, protectionPatternQuery, usualMergeMethodQuery } from './queries.ts';
import { type BranchRule, branchSchema, repositorySchema, ruleSchema } from './schemas.ts';

/**
 * Fetches the repository, organization and enterprise rules for a branch. The branch need not exist, and read access is
 * enough. Returns an empty list on older servers, and for private repositories whose plan has no rulesets.
 */
const fetchBranchRules = async (client: RepositoryClient, branch: string): Promise<readonly BranchRule[]> =>
  (await client.absences.readUnlessAbsent('rulesets', () =>
    client.list(ruleSchema, `/rules/branches/${encodeURIComponent(branch)}`),
  )) ?? [];

const parseRuleParameters = <T>(rules: readonly BranchRule[], type: string, schema: z.ZodType<T>): readonly T[] =>
  rules.filter((rule) => rule.type === type).flatMap(({ parameters }) => schema.safeParse(parameters).data ?? []);

const statusChecksRuleSchema = z.object({ required_status_checks: z.array(z.object({ context: z.string() })) });
const pullRuleSchema = z.object({
  required_approving_review_count: z.int().optional(),
  required_review_thread_resolution: z.boolean().optional(),
  allowed_merge_methods: z.array(z.string()).optional(),
});

async function fetchProtection(client: RepositoryClient, branch: string) {
  const request = client.get(branchSchema.pick({ protection: true }), `/branches/${encodeURIComponent(branch)}`);
  return (await nullIfInaccessible(request))?.protection;
}

/** Combines a branch's rulesets and its classic protection. */
export async function fetchMergeRules(client: RepositoryClient, branch: string): Promise<MergeRules> {
  const [rules, protection] = await Promise.all([fetchBranchRules(client, branch), fetchProtection(client, branch)]);
  const rulesetChecks = parseRuleParameters(rules, 'required_status_checks', statusChecksRuleSchema).flatMap(
    ({ required_status_checks: checks }) => checks.map(({ context }) => context),
  );
  const { enforcement_level: level, contexts = [] } = protection?.required_status_checks ?? {};
  const pullRules = parseRuleParameters(rules, 'pull_request', pullRuleSchema);
  return {
    requiredChecks: new Set([...rulesetChecks, ...(level === 'off' ? [] : contexts)]),
    requiresResolvedThreads: pullRules.some((rule) => rule.required_review_thread_resolution),
  };
}

/** A ruleset includes refs such as `refs/heads/develop`, `refs/heads/release/*` or `~ALL`. */
const includedBranchesSchema = z
  .object({
    conditions: z.object({ ref_name: z.object({ include: z.array(z.string()).optional() }).nullish() }).nullish(),
  })
  .transform(({ conditions }) => conditions?.ref_name?.include?.map((ref) => ref.replace(/^refs\/heads\//, '')) ?? []);

export async function listProtectionPatterns(
  client: RepositoryClient,
  branch: string,
): Promise<readonly (string | null)[]> {
  const [rules, protection] = await Promise.all([fetchBranchRules(client, branch), fetchProtection(client, branch)]);
  const patterns: (string | null)[] = [];
  for (const id of new Set(rules.flatMap(({ ruleset_id }) => ruleset_id ?? [])))
    patterns.push(...((await nullIfInaccessible(client.get(includedBranchesSchema, `/rulesets/${id}`))) ?? [null]));
  if (protection?.enabled)
    patterns.push(await nullIfInaccessible(client.query(protectionPatternQuery, { ref: `refs/heads/${branch}` })));
  return patterns;
}

/**
 * A merge has no option to keep its branch. Restoring the branch would not help either, because GitHub gives the pull
 * requests into it another base. @throws ForgeError
 */
export async function assertSurvivesMerge(client: RepositoryClient, branch: string): Promise<void> {
  const settings = await client.get(repositorySchema, '');
  if (!settings.delete_branch_on_merge || branch === settings.default_branch) return;
  const [rules, protection] = await Promise.all([fetchBranchRules(client, branch), fetchProtection(client, branch)]);
  if (protection?.enabled || rules.some(({ type }) => type === 'deletion')) return;
  const fix = `GitHub would delete the long-lived branch ${branch} after the merge, so protect that branch, or turn off "Automatically delete head branches"`;
  throw new ForgeError('invalid', 'the repository deletes merged branches', fix, null);
}

/** Of classic protection, only a pull request's `reviewDecision` shows this. */
export async function fetchRequiredApprovals(client: RepositoryClient, branch: string): Promise<number> {
  const rules = parseRuleParameters(await fetchBranchRules(client, branch), 'pull_request', pullRuleSchema);
  return Math.max(0, ...rules.map((rule) => rule.required_approving_review_count ?? 0));
}

/** Whether classic protection forbids merge commits. Null if the branch has such protection, and GitHub hides it. */
async function requiresLinearHistory(
  client: RepositoryClient,
  number: number,
  branch: string,
): Promise<boolean | null> {
  if (!(await fetchProtection(client, branch))?.enabled) return false;
  const { baseRef } = (await nullIfInaccessible(client.query(linearHistoryQuery, { number }))) ?? {};
  return (baseRef?.branchProtectionRule ?? baseRef?.refUpdateRule)?.requiresLinearHistory ?? null;
}

/**
 * Returns the preferred method if it is allowed, or else the first allowed one in the order in which GitHub offers them.
 * That is the account's usual method, or a merge commit for a long-lived branch. An owner's merge commit would pass a rule that forbids it, so in doubt it comes last.
 */
export async function chooseMergeMethod(
  client: RepositoryClient,
  pull: number,
  branch: string,
  isLongLived: boolean,
): Promise<string> {
  const isLinear = await requiresLinearHistory(client, pull, branch);
  const settings = await client.get(repositorySchema, '');
  const rules = await fetchBranchRules(client, branch);
  const pullRules = parseRuleParameters(rules, 'pull_request', pullRuleSchema);
  const isEnabledByMethod = {
    merge:
      settings.allow_merge_commit &&
      isLinear === false &&
      rules.every(({ type }) => type !== 'required_linear_history'),
    squash: settings.allow_squash_merge,
    rebase: settings.allow_rebase_merge,
  };
  const isAllowed = ([method, isEnabled]: [string, boolean]): boolean =>
    isEnabled && pullRules.every((rule) => rule.allowed_merge_methods?.includes(method) !== false);
  const allowed = Object.entries(isEnabledByMethod).filter(isAllowed);
  if (isLongLived && allowed.some(([name]) => name === 'merge')) return 'merge';
  const usual = allowed.length > 1 ? await nullIfInaccessible(client.query(usualMergeMethodQuery)) : null;
  const [method] = allowed.find(([name]) => name === usual) ?? allowed[0] ?? [];
  if (method !== undefined || !isLinear) return method ?? 'merge';
  const problem = `${branch} requires a linear history, and the repository allows only merge commits`;
  throw new ForgeError('invalid', problem, 'allow squash merging in the repository’s settings', null);
}

/** Branch name prefixes that repository rulesets commonly require. */
const commonPrefixes = ['fix/', 'feature/', 'feat/', 'bugfix/', 'chore/', 'task/', 'issue/', 'users/peer/'];

/** Fails if no name is allowed, which saves an agent from doing work that cannot be pushed. */
export async function findAlternativeBranch(client: RepositoryClient, issue: number): Promise<string | null> {
  const unprefixedName = `issue-${issue}`;
  const defaultName = `peer/${unprefixedName}`;
  const rules = await fetchBranchRules(client, defaultName);
  if (canCreateBranch(rules, defaultName)) return null;
  const patterns = branchNamePatterns(rules);
  const prefixes = [
    ...patterns.map(({ operator, pattern }) => (operator === 'starts_with' ? pattern : '')),
    ...commonPrefixes,
  ];
  for (const name of prefixes.map((prefix) => `${prefix}${unprefixedName}`)) {
    if (!patterns.every((pattern) => satisfiesPattern(pattern, name))) continue;
    // Different rules may apply to the candidate name.
    if (canCreateBranch(await fetchBranchRules(client, name), name)) return name;
  }
  // The default name may satisfy all patterns and still be forbidden by a rule against creating branches. Use the name
  // anyway in that case: the listed rules do not say whether the token can bypass them.
  if (patterns.every((pattern) => satisfiesPattern(pattern, defaultName))) return null;
  const message = `a ruleset of ${slugOf(client.repository)} forbids the branch ${defaultName}`;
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
  max_file_size: (size) => `no file may be larger than ${size} MB`,
  max_file_path_length: (length) => `no path may be longer than ${length} characters`,
};

const bypassSchema = z.object({ current_user_can_bypass: z.string().optional() });

export async function fetchCommitRules(client: RepositoryClient, branch: string, base: string): Promise<CommitRules> {
  const [pushRules, mergeRules] = await Promise.all([fetchBranchRules(client, branch), fetchBranchRules(client, base)]);
  const allRules = [...pushRules, ...mergeRules];
  // A signature or email rule can fail a task before any work starts. Apply such a rule only if GitHub confirms that
  // the token cannot bypass it.
  const enforcedRules: BranchRule[] = [];
  for (const rule of pushRules.filter(({ type }) => /^required_signatures$|_email_pattern$/.test(type))) {
    if (rule.ruleset_id === undefined) continue;
    const ruleset = await nullIfInaccessible(client.get(bypassSchema, `/rulesets/${rule.ruleset_id}`));
    if (ruleset?.current_user_can_bypass === 'never') enforcedRules.push(rule);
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

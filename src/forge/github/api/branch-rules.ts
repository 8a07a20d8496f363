import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../logins/login.ts';
import { nullIfInaccessible, parseResponse } from './responses.ts';

/** A rule of a GitHub ruleset. Many rules, such as `deletion`, have no parameters. */
const ruleSchema = z.object({ type: z.string(), parameters: z.unknown().optional(), ruleset_id: z.int().optional() });
export type BranchRule = z.infer<typeof ruleSchema>;

/**
 * Fetches the repository, organization and enterprise rules for a branch. The branch need not exist, and read access is
 * enough. Returns an empty list on older servers, and for private repositories whose plan has no rulesets.
 *
 * @throws ForgeError
 */
export async function fetchBranchRules(
  octokit: Octokit,
  { owner, name: repo }: RepositoryName,
  branch: string,
): Promise<readonly BranchRule[]> {
  const response = await nullIfInaccessible(octokit.rest.repos.getBranchRules({ owner, repo, branch, per_page: 100 }));
  return response === null ? [] : parseResponse(z.array(ruleSchema), response.data);
}

export const parseRuleParameters = <T extends object>(
  rules: readonly BranchRule[],
  type: string,
  schema: z.ZodType<T>,
): readonly T[] =>
  rules
    .filter((rule) => rule.type === type)
    .map(({ parameters }) => schema.safeParse(parameters).data)
    .filter((parameters) => parameters !== undefined);

const statusChecksRuleSchema = z.object({ required_status_checks: z.array(z.object({ context: z.string() })) });

/** The required checks of a branch's classic protection. Only administrators can see the other protection settings. */
const branchSchema = z.object({
  protection: z
    .object({
      required_status_checks: z.object({ enforcement_level: z.string().optional(), contexts: z.array(z.string()) }),
    })
    .optional()
    .catch(undefined),
});

const pullRequestRuleSchema = z.object({ required_review_thread_resolution: z.boolean() });

export interface MergeRules {
  /** The names of the checks that must pass. */
  readonly requiredChecks: ReadonlySet<string>;
  /**
   * Whether a ruleset requires all review threads to be resolved. Ignores classic branch protection, where only
   * administrators can read this setting.
   */
  readonly requiresResolvedThreads: boolean;
}

/**
 * Fetches a branch's merge requirements from its rulesets and its classic protection.
 *
 * @throws ForgeError
 */
export async function fetchMergeRules(
  octokit: Octokit,
  repository: RepositoryName,
  branch: string,
): Promise<MergeRules> {
  const { owner, name: repo } = repository;
  const [rules, branchResponse] = await Promise.all([
    fetchBranchRules(octokit, repository, branch),
    nullIfInaccessible(octokit.rest.repos.getBranch({ owner, repo, branch })),
  ]);
  const rulesetChecks = parseRuleParameters(rules, 'required_status_checks', statusChecksRuleSchema).flatMap(
    ({ required_status_checks: checks }) => checks.map(({ context }) => context),
  );
  const { required_status_checks: protection } =
    parseResponse(branchSchema, branchResponse?.data ?? {}).protection ?? {};
  const areClassicChecksOff = protection === undefined || protection.enforcement_level === 'off';
  const pullRequestRules = parseRuleParameters(rules, 'pull_request', pullRequestRuleSchema);
  return {
    requiredChecks: new Set([...rulesetChecks, ...(areClassicChecksOff ? [] : protection.contexts)]),
    requiresResolvedThreads: pullRequestRules.some((review) => review.required_review_thread_resolution),
  };
}

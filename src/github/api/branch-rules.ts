import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../logins/login.ts';
import { parsed, unlessHidden } from './answers.ts';

/** Many rules have no parameters, such as `deletion`. */
const ruleSchema = z.object({ type: z.string(), parameters: z.unknown().optional(), ruleset_id: z.int().optional() });
export type BranchRule = z.infer<typeof ruleSchema>;

/**
 * The rules for a branch, which need not exist: those of the repository, its organization and its enterprise. Everybody
 * who can read the repository may ask. Older servers know no rules, and GitHub refuses the question for private
 * repositories whose plan has none. @throws ForgeError
 */
export async function branchRules(
  octokit: Octokit,
  { owner, name: repo }: RepositoryName,
  branch: string,
): Promise<readonly BranchRule[]> {
  const answer = await unlessHidden(octokit.rest.repos.getBranchRules({ owner, repo, branch, per_page: 100 }));
  return answer === null ? [] : parsed(z.array(ruleSchema), answer.data);
}

/** What the rules of one type say. */
export const parametersIn = <T extends object>(
  rules: readonly BranchRule[],
  type: string,
  schema: z.ZodType<T>,
): readonly T[] =>
  rules
    .filter((rule) => rule.type === type)
    .map(({ parameters }) => schema.safeParse(parameters).data)
    .filter((found) => found !== undefined);

const checksSchema = z.object({ required_status_checks: z.array(z.object({ context: z.string() })) });

/** Only administrators see all of a branch's protection. The required checks are part of what others see. */
const branchSchema = z.object({
  protection: z
    .object({
      required_status_checks: z.object({ enforcement_level: z.string().optional(), contexts: z.array(z.string()) }),
    })
    .optional()
    .catch(undefined),
});

const reviewSchema = z.object({ required_review_thread_resolution: z.boolean() });

/** What GitHub demands of everything that is merged into a branch. */
export interface MergeRules {
  /** The names of the checks that must pass. */
  readonly checks: ReadonlySet<string>;
  /** Whether all conversations must be resolved. The older protection of branches is not known here. */
  readonly areConversationsResolved: boolean;
}

/** @throws ForgeError */
export async function mergeRules(octokit: Octokit, repository: RepositoryName, branch: string): Promise<MergeRules> {
  const { owner, name: repo } = repository;
  const [rules, found] = await Promise.all([
    branchRules(octokit, repository, branch),
    unlessHidden(octokit.rest.repos.getBranch({ owner, repo, branch })),
  ]);
  const byRules = parametersIn(rules, 'required_status_checks', checksSchema).flatMap(
    ({ required_status_checks: checks }) => checks.map(({ context }) => context),
  );
  const { required_status_checks: protection } = parsed(branchSchema, found?.data ?? {}).protection ?? {};
  const isOff = protection === undefined || protection.enforcement_level === 'off';
  const reviews = parametersIn(rules, 'pull_request', reviewSchema);
  return {
    checks: new Set([...byRules, ...(isOff ? [] : protection.contexts)]),
    areConversationsResolved: reviews.some((one) => one.required_review_thread_resolution),
  };
}

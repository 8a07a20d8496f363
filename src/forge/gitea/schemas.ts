/** Gitea's answers that more than one client reads. Forgejo's have the same fields. */
import { z } from 'zod';
import { commitIdSchema, wallMs } from '../../protocol/values/ids.ts';
import type { Account } from '../tracker.ts';

export const timeSchema = z.iso.datetime({ offset: true }).transform((text) => wallMs(Date.parse(text)));

/** Gitea writes some empty lists as null. */
export const listOf = <T>(item: z.ZodType<T>): z.ZodType<readonly T[]> =>
  z
    .array(item)
    .nullish()
    .transform((items) => items ?? []);

/** Null for a deleted account and for a workflow, which have negative ids. Gitea has no accounts for bots. */
export const accountSchema = z
  .object({ login: z.string(), id: z.int() })
  .nullish()
  .transform((user): Account | null => (user == null || user.id <= 0 ? null : { ...user, isBot: false }));

export const loginSchema = accountSchema.transform((account) => account?.login ?? 'ghost');

export const repositorySchema = z.object({ id: z.int(), name: z.string(), owner: z.object({ login: z.string() }) });

export const branchSchema = z.object({
  name: z.string(),
  commit: z.object({ id: commitIdSchema }),
  protected: z.boolean().default(false),
  /** The pattern of the rule. It is empty unless an administrator of the repository asks. */
  effective_branch_protection_name: z.string().default(''),
  required_approvals: z.int(),
  enable_status_check: z.boolean(),
  status_check_contexts: listOf(z.string()),
});

const postShape = {
  body: z.string(),
  user: accountSchema,
  /** Set in a post that was migrated from another forge. `user` has then not written it. */
  original_author: z.string().optional(),
  assets: listOf(z.object({ uuid: z.string(), name: z.string() })),
  html_url: z.string().max(1_000),
  created_at: timeSchema,
  updated_at: timeSchema,
};

export const commentSchema = z.object({ ...postShape, id: z.int().positive() });

export const issueSchema = z.object({
  ...postShape,
  number: z.int().positive(),
  title: z.string(),
  state: z.enum(['open', 'closed']),
  labels: listOf(z.object({ name: z.string() })),
  comments: z.int(),
  pull_request: z.object({ merged_at: timeSchema.nullish() }).nullish(),
  repository: z.object({ owner: z.string(), name: z.string() }),
});

export const pullSchema = z.object({
  number: z.int().positive(),
  title: z.string(),
  body: z.string(),
  html_url: z.string().max(1_000),
  user: loginSchema,
  state: z.enum(['open', 'closed']),
  draft: z.boolean(),
  labels: listOf(z.object({ name: z.string() })),
  /** False for a conflict, for a draft, and while Gitea looks for conflicts. */
  mergeable: z.boolean(),
  merged: z.boolean(),
  merged_by: accountSchema,
  merge_base: z.string(),
  requested_reviewers: listOf(z.unknown()),
  requested_reviewers_teams: listOf(z.unknown()),
  allow_maintainer_edit: z.boolean(),
  changed_files: z.int().optional(),
  additions: z.int().nonnegative().optional(),
  deletions: z.int().nonnegative().optional(),
  created_at: timeSchema,
  updated_at: timeSchema,
  closed_at: timeSchema.nullish(),
  /** `label` is the name of the branch, even of a deleted one. It is empty if the pull request has no branch (AGit). */
  head: z.object({ label: z.string(), sha: z.string(), repo: repositorySchema.nullish() }),
  base: z.object({ label: z.string(), sha: z.string(), repo_id: z.int() }),
});
export type GiteaPull = z.infer<typeof pullSchema>;

export const hasOwnBranch = ({ head, base }: GiteaPull): boolean => head.repo?.id === base.repo_id && head.label !== '';

import { z } from 'zod';
import { conversationSchema } from '../../../protocol/conversation/conversation.ts';
import { localDraftSchema } from '../../../protocol/task/draft.ts';
import { knownRepositorySchema } from '../../../protocol/task/repository-schema.ts';
import type { TaskKey } from '../../../protocol/values/ids.ts';
import { mergePreviewSchema } from '../../../view/merge-preview.ts';
import { explanationSchema } from '../../../view/reason.ts';

export const issueRequestSchema = z.strictObject({
  owner: z.string(),
  name: z.string(),
  number: z.int().positive(),
  allComments: z.boolean(),
});
export const repositoryNameSchema = z.strictObject({ owner: z.string(), name: z.string() });
export const pullNameSchema = repositoryNameSchema.extend({ number: z.int().positive() });
export const pullRequestSchema = z.union([pullNameSchema, repositoryNameSchema.extend({ branch: z.string() })]);
/** The repositories that `--with` names, for work in `repository`. */
export const othersRequestSchema = z.strictObject({
  repository: repositoryNameSchema,
  others: z.array(repositoryNameSchema).max(100),
});
export const otherRepositoriesSchema = z.array(z.object({ id: z.int(), owner: z.string(), name: z.string() }));
/** A task's target: a repository, a base branch and a subfolder. */
export const targetRequestSchema = z.strictObject({
  repository: knownRepositorySchema,
  base: z.string().nullable(),
  path: z.string().nullable(),
});

export const issueSchema = z.object({
  repository: z.object({ owner: z.string(), name: z.string() }),
  key: z.string().transform((key) => key as TaskKey),
  number: z.int(),
  title: z.string(),
  text: z.string(),
  conversation: conversationSchema.exactOptional(),
  truncated: z.boolean(),
  /** The number of omitted comments by strangers (users without write access). */
  strangers: z.int(),
  labels: z.array(z.string()),
  url: z.string(),
  author: z.string(),
  state: z.enum(['open', 'closed']),
  branch: z.string().exactOptional(),
  blockedBy: z.array(z.string()).exactOptional(),
  /** The open pull requests that will close this issue when merged. */
  solvedBy: z.array(z.string()).exactOptional(),
});
/** The result of checking a task's target: its repository, base branch and folder. */
export const targetCheckSchema = z.discriminatedUnion('type', [
  /** The target exists. */
  z.object({ type: z.literal('there'), note: z.string().exactOptional() }),
  /**
   * `hidden`: the repository was not found, but may be private. `unasked`: the check was inconclusive, for example
   * after a timeout.
   */
  z.object({ type: z.enum(['hidden', 'unasked']), reason: z.string() }),
]);
export const loginSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('none') }),
  z.object({ type: z.literal('valid'), login: z.string() }),
  /** With `isTransient`, the forge has not judged the token, for example because it is down. */
  z.object({ type: z.literal('refused'), reason: z.string(), isTransient: z.boolean().exactOptional() }),
]);
/** A GitHub permission, such as `contents: write`. `what` is the action that needs it, such as "push". */
const permissionSchema = z.object({ what: z.string(), permission: z.string() });
/**
 * The permissions that the peer's login lacks (`missing`), and those that GitHub cannot confirm (`unknown`). Null if
 * the peer has no login.
 */
export const permissionReportSchema = z
  .object({ missing: z.array(permissionSchema), unknown: z.array(permissionSchema) })
  .nullable();

export const branchPullSchema = z
  .object({
    number: z.int(),
    url: z.string(),
    branch: z.string(),
    base: z.string(),
    isOpen: z.boolean(),
    isInFork: z.boolean(),
    isIntegrationBranch: z.boolean(),
  })
  .nullable();

/** `budgetUsd` replaces what is left of the pull request's budget. */
export const waitingRequestSchema = repositoryNameSchema.extend({
  number: z.int().positive(),
  budgetUsd: z.number().nonnegative().nullable(),
});
/** The tasks that a pull request needs, most urgent first. `notes` say what no agent can fix. Null for an issue. */
export const waitingWorkSchema = z
  .object({ head: z.string(), drafts: z.array(localDraftSchema), notes: z.array(z.string()) })
  .nullable();

/** `login` is the person who would approve. The reply is null if this peer cannot read the pull request. */
export const decisionRequestSchema = pullNameSchema.extend({ login: z.string() });
export const decisionSchema = mergePreviewSchema.nullable();

/** `reference` is as a user types it. A bare number means `currentRepository`, or else the only watched repository. */
export const reasonRequestSchema = z.strictObject({ reference: z.string(), currentRepository: z.string().nullable() });
export const reasonReplySchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('explained'), explanation: explanationSchema }),
  z.object({ type: z.literal('not-watched') }),
  z.object({ type: z.literal('not-found'), repository: z.string() }),
  z.object({ type: z.literal('several'), repositories: z.array(z.string()) }),
]);

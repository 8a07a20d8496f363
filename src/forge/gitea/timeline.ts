import { z } from 'zod';
import { commitIdSchema } from '../../protocol/values/ids.ts';
import { ForgeError, nullIfNotFound } from '../errors.ts';
import { type GiteaApi, pageSize } from './api.ts';
import { accountSchema, issueSchema, listOf, timeSchema } from './schemas.ts';

const entrySchema = z.object({
  id: z.int(),
  type: z.string(),
  user: accountSchema,
  body: z.string(),
  created_at: timeSchema,
  label: z.object({ name: z.string() }).nullish(),
  old_title: z.string(),
  new_title: z.string(),
  ref_action: z.string(),
  ref_commit_sha: commitIdSchema.nullish().catch(null),
  ref_issue: issueSchema.nullish(),
});

export type Timeline = readonly z.infer<typeof entrySchema>[];

/** Gitea cannot show some entries, such as a reference from a deleted issue. */
const pageSchema = listOf(entrySchema.nullable()).transform((page) => page.filter((entry) => entry !== null));
const reviewsSchema = listOf(z.object({ comments_count: z.int() }));
const settingsSchema = z.object({ max_response_items: z.int().positive() });

/** Reads all that has happened to an issue or pull request, oldest first. */
export async function fetchTimeline(api: GiteaApi, repository: string, issue: number): Promise<Timeline> {
  const path = `${repository}/issues/${issue}/timeline`;
  // Without `page`, Gitea 1.25 ignores `limit`, and sends the whole timeline. Later versions obey it.
  const unpaged = await api.get(pageSchema, path, { limit: 1 }).catch(async (error) => {
    // For a missing issue, the timeline has the status 500. The issue itself has 404.
    if (error instanceof ForgeError && error.status === 500)
      await api.get(z.unknown(), `${repository}/issues/${issue}`);
    throw error;
  });
  if (unpaged.length > 1) return unpaged;
  // Gitea drops line comments and private references from a page after it has cut it, and counts only that page. So the
  // end is a run of empty pages that the line comments cannot fill.
  const emptyPages = 2 + (await countPagesOfLineComments(api, `${repository}/pulls/${issue}`));
  const entries = new Map<number, Timeline[number]>();
  for (let page = 1, lastUsedPage = 0; page <= lastUsedPage + emptyPages; page += 1)
    for (const entry of await api.get(pageSchema, path, { page, limit: pageSize })) {
      if (!entries.has(entry.id)) lastUsedPage = page;
      entries.set(entry.id, entry);
    }
  return [...entries.values()];
}

async function countPagesOfLineComments(api: GiteaApi, pullPath: string): Promise<number> {
  const reviews = (await nullIfNotFound(api.list(reviewsSchema, `${pullPath}/reviews`))) ?? [];
  const count = reviews.reduce((sum, one) => sum + one.comments_count, 0);
  if (count === 0) return 0;
  return Math.floor(count / Math.min(pageSize, (await api.get(settingsSchema, '/settings/api')).max_response_items));
}

import { z } from 'zod';
import { commitIdSchema } from '../../protocol/values/ids.ts';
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

/**
 * Reads all that has happened to an issue or pull request, oldest first. Gitea drops line comments and private
 * references from a page after it has cut it, and counts only that page. So only two empty pages in a row are the end.
 */
export async function fetchTimeline(api: GiteaApi, repositoryPath: string, issue: number): Promise<Timeline> {
  const entries = new Map<number, Timeline[number]>();
  const path = `${repositoryPath}/issues/${issue}/timeline`;
  for (let page = 1, lastUsedPage = 0; page <= lastUsedPage + 2; page += 1) {
    // Gitea cannot show some entries, such as a reference from a deleted issue.
    for (const entry of await api.get(listOf(entrySchema.nullable()), path, { page, limit: pageSize })) {
      if (entry === null || entries.has(entry.id)) continue;
      entries.set(entry.id, entry);
      lastUsedPage = page;
    }
  }
  return [...entries.values()];
}

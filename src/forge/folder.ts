import { z } from 'zod';
import { wallMs } from '../protocol/values/ids.ts';
import type { FolderFile } from './code-host.ts';
import { nullIfNotFound } from './errors.ts';

/** The requests for reading a folder. Every forge answers them in the same form. */
interface FolderRequests {
  getContent<T>(schema: z.ZodType<T>, path: string): Promise<T>;
  /** Lists the commits that changed the file, newest first. One is enough. */
  listCommits<T>(schema: z.ZodType<T>, path: string): Promise<T>;
  /** Lists the merged pull requests that contain the commit. */
  listPulls(commit: string, committedAt: number): Promise<z.infer<typeof mergesSchema>>;
}

const entriesSchema = z.array(z.object({ type: z.string(), name: z.string() })).catch([]);
/** A file that is too large has no content here. */
const fileSchema = z.object({ content: z.string().nullish() });
const commitsSchema = z.array(
  z.object({ sha: z.string(), commit: z.object({ committer: z.object({ date: z.string().optional() }).nullish() }) }),
);
export const mergesSchema = z.array(z.object({ number: z.int(), merged_at: z.string().nullish() }));

export async function listFolder(folder: string, requests: FolderRequests): Promise<readonly FolderFile[]> {
  const read = async (path: string) => {
    const { content } = await requests.getContent(fileSchema, path);
    const [last] = await requests.listCommits(commitsSchema, path);
    const committedAt = Date.parse(last?.commit.committer?.date ?? '') || 0;
    const pulls = last === undefined ? [] : await requests.listPulls(last.sha, committedAt);
    // A commit can be days older than the merge that brings it to the branch.
    const changedAt = wallMs(Math.max(committedAt, ...pulls.map((pull) => Date.parse(pull.merged_at ?? '') || 0)));
    return { bytes: Buffer.from(content ?? '', 'base64'), changedAt };
  };
  const entries = (await nullIfNotFound(requests.getContent(entriesSchema, folder))) ?? [];
  return entries.flatMap(({ type, name }) => (type === 'file' ? { name, read: () => read(`${folder}/${name}`) } : []));
}

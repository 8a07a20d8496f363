import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { writeFileAtomic } from '../../base/files/atomic.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { commitIdSchema, taskIdSchema } from '../../protocol/values/ids.ts';
import { type Artifacts, noArtifacts } from '../commit/staging/artifacts.ts';

const hexPattern = /^[0-9a-f]+$/;

/**
 * The content of `attempt.json`, which is written before the agent starts. After a restart, the peer uses it to recover
 * the work in the attempt's folder.
 */
const recordSchema = z.object({
  task: taskIdSchema,
  base: commitIdSchema,
  /** The last commit below the work that the remote has, if it is not the base. */
  remoteBase: commitIdSchema.optional(),
  /** The commit that the agent started from, if it is not the base. */
  start: commitIdSchema.optional(),
  /** The commit that was merged into the clone before the agent started. Null if there was none. */
  merged: commitIdSchema.nullable(),
  /**
   * The session format: the name of the format in which the agent saves its conversation. Null if the agent cannot save
   * conversations.
   */
  session: z.string().max(50).nullable(),
  /** The ids of the other repositories that the agent could read. */
  with: z.array(z.int()).optional(),
  /** The folder name of the bare mirror whose git objects the clone shares. */
  mirror: z.string().regex(hexPattern).max(64),
  /** The git tree id of the last checkpoint. Null if no work was saved. */
  saved: z.string().regex(hexPattern).max(64).nullable(),
});
export type AttemptFolderRecord = z.infer<typeof recordSchema>;

const maxRecordBytes = 16 * 1024;

export async function writeAttemptRecord(root: string, record: AttemptFolderRecord): Promise<void> {
  await writeFileAtomic(join(root, 'attempt.json'), JSON.stringify(record));
}

/** Returns null if there is no valid record, which means that no agent has worked in the folder. */
export async function readAttemptRecord(root: string): Promise<AttemptFolderRecord | null> {
  return parseJsonAs(recordSchema, (await readRegularFile(join(root, 'attempt.json'), maxRecordBytes)) ?? '');
}

/** A file's git mode and object id, such as `100644 3b18e5…`. Null if the file does not exist. */
const fileVersionSchema = z
  .string()
  .regex(/^\d+ [0-9a-f]+$/)
  .nullable();
/**
 * The content of `artifacts.json`. Artifacts are files that the setup changed, so they are not the agent's work.
 * `before` is a file's original version, and `left` is its version after the setup.
 */
const artifactsSchema = z.object({
  files: z.array(z.object({ path: z.string(), left: fileVersionSchema, before: fileVersionSchema })),
  /**
   * The name of the packfile with the original versions. Stored without a path, because the attempt's folder may be
   * renamed.
   */
  pack: z
    .string()
    .regex(/^before-[0-9a-f]+\.pack$/)
    .nullable(),
});

/** Saves the list of artifacts for a later attempt that continues from this folder. */
export async function writeArtifacts(root: string, { files, pack }: Artifacts): Promise<void> {
  const record: z.infer<typeof artifactsSchema> = { files: [...files], pack: pack && basename(pack) };
  await writeFile(join(root, 'artifacts.json'), JSON.stringify(record));
}

export async function readArtifacts(root: string): Promise<Artifacts> {
  const text = await readRegularFile(join(root, 'artifacts.json'), Infinity);
  const parsed = parseJsonAs(artifactsSchema, text ?? '');
  return parsed === null ? noArtifacts : { files: parsed.files, pack: parsed.pack && join(root, parsed.pack) };
}

import { rename, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { commitIdSchema, taskIdSchema } from '../../protocol/values/ids.ts';
import { type Artifacts, noArtifacts } from '../commit/staging/artifacts.ts';

const hexPattern = /^[0-9a-f]+$/;

/** Metadata that lets a later peer process recover an attempt's folder. Written before the agent starts. */
const recordSchema = z.object({
  task: taskIdSchema,
  base: commitIdSchema,
  /** The commit that the agent started from, if it is not the base. */
  start: commitIdSchema.optional(),
  /** The commit that was merged into the clone; null if there was none. */
  merged: commitIdSchema.nullable(),
  /** The format of the executor's session. Null if the executor has no sessions. */
  session: z.string().max(50).nullable(),
  mirror: z.string().regex(hexPattern).max(64),
  /** The tree of the last checkpoint; null if there is none. */
  saved: z.string().regex(hexPattern).max(64).nullable(),
});
export type AttemptFolderRecord = z.infer<typeof recordSchema>;

const maxRecordBytes = 16 * 1024;

export async function writeAttemptRecord(root: string, record: AttemptFolderRecord): Promise<void> {
  const path = join(root, 'attempt.json');
  await writeFile(`${path}.new`, JSON.stringify(record));
  await rename(`${path}.new`, path);
}

/** Returns null if there is no valid record, which means that no agent has worked in the folder. */
export async function readAttemptRecord(root: string): Promise<AttemptFolderRecord | null> {
  return parseJsonAs(recordSchema, (await readRegularFile(join(root, 'attempt.json'), maxRecordBytes)) ?? '');
}

const contentSchema = z
  .string()
  .regex(/^\d+ [0-9a-f]+$/)
  .nullable();
const artifactsSchema = z.object({
  files: z.array(z.object({ path: z.string(), left: contentSchema, before: contentSchema })),
  /** A file name relative to the attempt's folder, because the folder may be renamed. */
  pack: z
    .string()
    .regex(/^before-[0-9a-f]+\.pack$/)
    .nullable(),
});

/** Maximum size of `artifacts.json`. Enough for a million files. */
const maxArtifactsBytes = 256 * 1024 ** 2;

/** Saves the list of artifacts (files that are not the agent's work) for an attempt that continues from this folder. */
export async function writeArtifacts(root: string, { files, pack }: Artifacts): Promise<void> {
  const record: z.infer<typeof artifactsSchema> = { files: [...files], pack: pack && basename(pack) };
  await writeFile(join(root, 'artifacts.json'), JSON.stringify(record));
}

export async function readArtifacts(root: string): Promise<Artifacts> {
  const text = await readRegularFile(join(root, 'artifacts.json'), maxArtifactsBytes);
  const parsed = parseJsonAs(artifactsSchema, text ?? '');
  return parsed === null ? noArtifacts : { files: parsed.files, pack: parsed.pack && join(root, parsed.pack) };
}

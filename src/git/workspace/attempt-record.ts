import { rename, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { readPlainFile } from '../../base/files/plain-file.ts';
import { parseAs } from '../../base/parse-json.ts';
import { commitIdSchema, taskIdSchema } from '../../protocol/values/ids.ts';
import { type Artifacts, noArtifacts } from '../commit/staging/artifacts.ts';

const hex = /^[0-9a-f]+$/;

/** What a later process must know about an attempt's folder. It is written before the agent starts. */
const recordSchema = z.object({
  task: taskIdSchema,
  base: commitIdSchema,
  /** The commit that the agent started from, if it is not the base. */
  start: commitIdSchema.optional(),
  /** The commit that was merged into the clone; null if there was none. */
  merged: commitIdSchema.nullable(),
  /** The format of the executor's session; null if it keeps none. */
  session: z.string().max(50).nullable(),
  mirror: z.string().regex(hex).max(64),
  /** The tree of the last checkpoint; null if there is none. */
  saved: z.string().regex(hex).max(64).nullable(),
});
export type AttemptFolderRecord = z.infer<typeof recordSchema>;

const maxBytes = 16 * 1024;

export async function writeRecord(root: string, record: AttemptFolderRecord): Promise<void> {
  const path = join(root, 'attempt.json');
  await writeFile(`${path}.new`, JSON.stringify(record));
  await rename(`${path}.new`, path);
}

/** Null if there is none: no agent has worked there. */
export async function readRecord(root: string): Promise<AttemptFolderRecord | null> {
  return parseAs(recordSchema, (await readPlainFile(join(root, 'attempt.json'), maxBytes)) ?? '');
}

const contentSchema = z
  .string()
  .regex(/^\d+ [0-9a-f]+$/)
  .nullable();
const artifactsSchema = z.object({
  files: z.array(z.object({ path: z.string(), left: contentSchema, before: contentSchema })),
  /** A file in the same folder, which may be moved. */
  pack: z
    .string()
    .regex(/^before-[0-9a-f]+\.pack$/)
    .nullable(),
});

/** Enough for a million files. */
const maxArtifactsBytes = 256 * 1024 ** 2;

/** Saves the list of files that are not the agent's work, for the attempt that continues from this folder. */
export async function writeArtifacts(root: string, { files, pack }: Artifacts): Promise<void> {
  const record: z.infer<typeof artifactsSchema> = { files: [...files], pack: pack && basename(pack) };
  await writeFile(join(root, 'artifacts.json'), JSON.stringify(record));
}

export async function readArtifacts(root: string): Promise<Artifacts> {
  const text = await readPlainFile(join(root, 'artifacts.json'), maxArtifactsBytes);
  const found = parseAs(artifactsSchema, text ?? '');
  return found === null ? noArtifacts : { files: found.files, pack: found.pack && join(root, found.pack) };
}

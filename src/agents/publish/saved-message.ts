/** The agent's last message travels with its finished work, so that a later attempt publishes the same texts. */
import { join } from 'node:path';
import { z } from 'zod';
import { writeFreshFile } from '../../base/files/fresh-file.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { Job } from '../../protocol/agent.ts';

export interface SavedMessage {
  readonly summary: string | null;
  /** How often the agent has been asked for a fix. A repair on another PC counts on from here. */
  readonly fixCount: number;
}

const noMessage: SavedMessage = { summary: null, fixCount: 0 };

/** The output folder outlives the task, and an older version leaves this file as it is. So the file names its attempt. */
const fileSchema = z.object({
  task: z.string(),
  attempt: z.int(),
  summary: z.string().nullable(),
  fixCount: z.int().nonnegative(),
});
const fileIn = (outputDir: string): string => join(outputDir, '.last-message.json');
const maxFileBytes = 4 * 1024 ** 2;

/** Call it before the last checkpoint. An agent that has broken its output folder must not lose its commit. */
export async function saveMessage(outputDir: string, { task, attempt }: Job, message: SavedMessage): Promise<void> {
  const { summary, fixCount } = message;
  if (summary === null && fixCount === 0) return;
  const record = { task: task.id, attempt, summary: summary && secrets.redact(summary), fixCount };
  await writeFreshFile(fileIn(outputDir), JSON.stringify(record)).catch(() => {});
}

/** Returns the message of the attempt whose checkpoint the job continues from. */
export async function loadMessage(outputDir: string, { saved }: Job): Promise<SavedMessage> {
  const record = parseJsonAs(fileSchema, (await readRegularFile(fileIn(outputDir), maxFileBytes)) ?? '');
  if (record === null || record.task !== saved?.task || record.attempt !== saved.checkpoint.attempt) return noMessage;
  return { summary: record.summary, fixCount: record.fixCount };
}

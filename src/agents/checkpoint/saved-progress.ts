/** The form of an attempt's progress in a checkpoint: a line with a MAC, and a line of JSON without secrets. */
import { createHash, createHmac } from 'node:crypto';
import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { copiesKeyOf, type OtherRepository } from '../../git/clone/other-repositories.ts';
import type { TaskBody } from '../../protocol/record.ts';
import { isPlanning } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { type Progress, progressSchema } from '../progress/progress.ts';

const savedProgressSchema = z.object({
  progress: progressSchema,
  /** A later round is a person's retry. Another task of the same round only continues the work. */
  round: z.int(),
  /** Hashes that show whether people have written more since, or have edited the task. */
  answers: z.string(),
  request: z.string(),
  /** The commits of the other repositories that the checks could read. */
  others: z.string(),
});
export type SavedProgress = z.infer<typeof savedProgressSchema>;

const hash = (value: unknown): string => createHash('sha256').update(JSON.stringify(value)).digest('hex');

export type Circumstances = Omit<SavedProgress, 'progress'>;

export const circumstancesOf = (body: TaskBody, others: readonly OtherRepository[]): Circumstances => ({
  round: body.round,
  answers: hash((body.answers ?? []).map(({ answer }) => answer)),
  request: hash([body.title, body.prompt, isPlanning(body)]),
  others: copiesKeyOf(others),
});

/** Parsing drops the fields of earlier stages. */
export const toProgressJson = (progress: Progress, circumstances: Circumstances): string =>
  JSON.stringify({ progress: secrets.redactDeep(progressSchema.parse(progress)), ...circumstances });

/** The MAC covers the checkpoint's commit, so that a verdict cannot be attached to other files. */
const macOf = (json: string, commit: CommitId, meshSecret: string): string =>
  createHmac('sha256', meshSecret).update(`progress ${commit} ${json}`).digest('hex');

export const signProgress = (json: string, commit: CommitId, meshSecret: string): string =>
  `${macOf(json, commit, meshSecret)}\n${json}`;

/** Returns null unless a PC of this mesh has written the text for this commit, in a form that this version knows. */
export function readProgress(text: string, commit: CommitId, meshSecret: string): SavedProgress | null {
  const [mac, json = ''] = text.split('\n');
  return mac === macOf(json, commit, meshSecret) ? parseJsonAs(savedProgressSchema, json) : null;
}

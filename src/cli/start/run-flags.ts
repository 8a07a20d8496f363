/** Remembers which agent `peer run` has used for a task, so that a hint can give the whole command that continues it. */
import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { tryReadFile, writeAtomically } from '../../peer/home/files.ts';
import type { Home } from '../../peer/home/home.ts';

const maxRuns = 100;
const runsSchema = z.array(z.object({ taskIds: z.array(z.string()), args: z.array(z.string()) }));

const readRuns = async ({ runFlags }: Home) => parseJsonAs(runsSchema, (await tryReadFile(runFlags)) ?? '') ?? [];

export async function saveRunFlags(home: Home, taskIds: readonly string[], args: readonly string[]): Promise<void> {
  await writeAtomically(home.runFlags, JSON.stringify([...(await readRuns(home)), { taskIds, args }].slice(-maxRuns)));
}

export const loadRunFlags = async (home: Home, taskIds: readonly string[]): Promise<readonly string[] | undefined> =>
  (await readRuns(home)).findLast((run) => run.taskIds.some((id) => taskIds.includes(id)))?.args;

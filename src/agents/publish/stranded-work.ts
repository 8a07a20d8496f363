/** Tells people about work that the agent has left in a stash, a branch or a worktree, and that is not published. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { writeFreshFile } from '../../base/files/fresh-file.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { toCodeBlock } from '../../forge/text/code-block.ts';
import { describeStrandedWork, type StrandedPaths } from '../../git/commit/stranded-work.ts';
import { shortTaskId, type TaskId } from '../../protocol/values/ids.ts';

/** The list travels in the output folder, because another PC may publish the finished work. */
const fileIn = (outputDir: string): string => join(outputDir, '.stranded-work.json');
const listSchema = z.array(z.object({ location: z.string(), paths: z.array(z.string()) }));
const maxSavedPaths = 100;
const maxFileBytes = 4 * 1024 ** 2;

/** Call it before the last checkpoint. An agent that has broken its output folder must not lose its commit. */
export async function saveStrandedWork(outputDir: string, places: readonly StrandedPaths[]): Promise<void> {
  const list = places.map(({ location, paths }) => ({ location, paths: paths.slice(0, maxSavedPaths) }));
  const file = fileIn(outputDir);
  const saving = list.length === 0 ? rm(file, { force: true }) : writeFreshFile(file, JSON.stringify(list));
  await saving.catch(() => {});
}

export const loadStrandedWork = async (outputDir: string): Promise<readonly StrandedPaths[]> =>
  parseJsonAs(listSchema, (await readRegularFile(fileIn(outputDir), maxFileBytes)) ?? '') ?? [];

export const formatStrandedWork = (places: readonly StrandedPaths[], task: TaskId): string =>
  [
    '**Not included:** work that the agent left in a stash, a branch or a worktree.',
    toCodeBlock(places.map((place) => describeStrandedWork(place).replaceAll('`', '')).join('\n'), 2_000),
    `The change may be incomplete, so review it before you approve a merge. To see the missing changes as a patch, run \`peer logs ${shortTaskId(task)}\`.`,
  ].join('\n\n');

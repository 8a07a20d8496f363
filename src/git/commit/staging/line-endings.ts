import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { addToIndex } from '../../file-entries.ts';
import { gitBytes, gitOutput } from '../../git-queries.ts';
import type { TextChange } from '../checks/text-changes.ts';
import { importTrees, publishGitOptions } from '../import.ts';
import type { SnapshotRequest, Work } from '../work.ts';

/** Matches the text of a task that may be about line endings. For such a task, the agent's line endings are kept. */
const lineEndingTaskPattern = /\bline[ -]?(?:end|break|feed)|\bcrlf\b|\beol\b|\^M|\\r|\bcarriage\b|\bdos2unix\b/i;

/**
 * Restores the base commit's line endings in changed files. Agents often rewrite a file with their platform's line
 * endings, which would mark every line as changed. A file that has no other change was converted on purpose, and stays.
 */
export async function restoreLineEndings(request: SnapshotRequest, work: Work, changes: readonly TextChange[]) {
  const { staged } = work;
  const converted = changes.filter(
    ({ before, after }) =>
      (before?.lineEndings === 'lf' || before?.lineEndings === 'crlf') &&
      ![before.lineEndings, 'none'].includes(after.lineEndings),
  );
  if (converted.length === 0 || lineEndingTaskPattern.test(request.taskText)) return { work, restoredPaths: [] };
  const restoredFiles = [];
  for (const { path, mode, before, after } of converted) {
    const id = await convertLineEndings(after.id, before?.lineEndings === 'crlf', request);
    if (id !== before?.id) restoredFiles.push({ path, modeAndId: `${mode} ${id}` });
  }
  if (restoredFiles.length === 0) return { work, restoredPaths: [] };
  await addToIndex(restoredFiles, staged.indexOptions);
  const restoredTree = await gitOutput(['write-tree'], staged.indexOptions);
  await importTrees(request, [restoredTree], work);
  return { work: { ...work, tree: restoredTree }, restoredPaths: restoredFiles.map(({ path }) => path) };
}

/**
 * Converts a blob's line endings and returns the new blob's id. Decoding as Latin-1 preserves every byte of any
 * encoding.
 */
async function convertLineEndings(id: string, toCrlf: boolean, request: SnapshotRequest): Promise<string> {
  const options = publishGitOptions(request);
  const text = (await gitBytes(['cat-file', 'blob', id], options)).toString('latin1');
  const file = join(request.scratch, 'line-ends');
  await writeFile(file, text.replaceAll(/\r?\n/g, toCrlf ? '\r\n' : '\n'), 'latin1');
  return gitOutput(['hash-object', '-w', '--no-filters', '--', file], options);
}

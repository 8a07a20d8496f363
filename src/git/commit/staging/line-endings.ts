import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type GitOptions, git } from '../../git.ts';
import { gitOutput, splitNul } from '../../git-queries.ts';
import { importObjects, publishGitOptions } from '../import.ts';
import type { SnapshotRequest, Work } from '../work.ts';
import { addToIndex, listTreeFiles, pathsChangedFromAllParents } from './index-files.ts';

/**
 * Maximum number of changed files for which line endings are restored. A larger change is rarely handwritten, and all
 * paths must fit on one command line.
 */
const maxChangedFiles = 500;

/** Matches the text of a task that may be about line endings. For such a task, the agent's line endings are kept. */
const lineEndingTaskPattern = /\bline[ -]?(?:end|break|feed)|\bcrlf\b|\beol\b|\^M|\\r|\bcarriage\b|\bdos2unix\b/i;

/**
 * Restores the base commit's line endings in changed files. Agents often rewrite a file with their platform's line
 * endings, which would mark every line as changed.
 */
export async function restoreLineEndings(request: SnapshotRequest, work: Work): Promise<Work> {
  const { baseTree, tree, history, staged } = work;
  if (tree === baseTree || lineEndingTaskPattern.test(request.taskText)) return work;
  const options = publishGitOptions(request);
  const basePaths = new Set(staged.baseFiles.map(({ path }) => path));
  const modifiedPaths = (await pathsChangedFromAllParents(history.parents, tree, options)).filter((path) =>
    basePaths.has(path),
  );
  if (modifiedPaths.length === 0 || modifiedPaths.length > maxChangedFiles) return work;
  const endingsBefore = await readLineEndings(baseTree, modifiedPaths, request);
  const endingsAfter = await readLineEndings(tree, modifiedPaths, request);
  const hasChangedEndings = (path: string): boolean =>
    ['lf', 'crlf'].includes(endingsBefore.get(path) ?? '') &&
    ['lf', 'crlf', 'mixed'].includes(endingsAfter.get(path) ?? '') &&
    endingsBefore.get(path) !== endingsAfter.get(path);
  const filesWithChangedEndings = (await listTreeFiles(tree, options)).filter(({ path }) => hasChangedEndings(path));
  if (filesWithChangedEndings.length === 0) return work;
  const restoredFiles = [];
  for (const { path, modeAndId } of filesWithChangedEndings) {
    const [mode, id = ''] = modeAndId.split(' ');
    restoredFiles.push({
      path,
      modeAndId: `${mode} ${await convertLineEndings(id, endingsBefore.get(path) === 'crlf', request)}`,
    });
  }
  await addToIndex(restoredFiles, staged.indexOptions);
  const restoredTree = await gitOutput(['write-tree'], staged.indexOptions);
  if (restoredTree === baseTree) {
    // Line endings are the agent's only change, so the change is intentional. Keep it.
    await addToIndex(filesWithChangedEndings, staged.indexOptions);
    return work;
  }
  const excludedTrees = history.parents.map((parent) => `^${parent}^{tree}`);
  await importObjects(request, [restoredTree, ...excludedTrees], work.cloneObjectsEnv);
  const pathsDifferingOnDisk = [...staged.divergentPaths, ...filesWithChangedEndings.map(({ path }) => path)];
  return { ...work, tree: restoredTree, staged: { ...staged, divergentPaths: pathsDifferingOnDisk } };
}

/** Maps each path to its line ending style: `lf`, `crlf`, `mixed`, `none`, or `-text` for a binary file. */
async function readLineEndings(tree: string, paths: readonly string[], request: SnapshotRequest) {
  const env = { GIT_INDEX_FILE: join(request.scratch, 'line-ends-index') };
  const indexOptions: GitOptions = { ...publishGitOptions(request), env };
  await git(['read-tree', tree], indexOptions);
  const args = ['ls-files', '--eol', '-z', '--', ...paths.map((path) => `:(top,literal)${path}`)];
  const entries = splitNul((await git(args, indexOptions)).stdout);
  return new Map(entries.map((entry) => [entry.slice(entry.indexOf('\t') + 1), /^i\/(\S*)/.exec(entry)?.[1] ?? '']));
}

/**
 * Converts a blob's line endings and returns the new blob's id. Decoding as Latin-1 preserves every byte of any
 * encoding.
 */
async function convertLineEndings(id: string, toCrlf: boolean, request: SnapshotRequest): Promise<string> {
  const options = publishGitOptions(request);
  const chunks: Buffer[] = [];
  await git(['cat-file', 'blob', id], { ...options, onOutput: (bytes) => void chunks.push(bytes) });
  const text = Buffer.concat(chunks).toString('latin1');
  const file = join(request.scratch, 'line-ends');
  await writeFile(file, text.replaceAll(/\r?\n/g, toCrlf ? '\r\n' : '\n'), 'latin1');
  return gitOutput(['hash-object', '-w', '--no-filters', '--', file], options);
}

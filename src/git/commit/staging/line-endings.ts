import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type GitOptions, git } from '../../git.ts';
import { line, separated } from '../../git-answers.ts';
import { importObjects, inPublish } from '../import.ts';
import type { SnapshotRequest, Work } from '../work.ts';
import { filesInTree, ownChanges, writeFiles } from './index-files.ts';

/** More changed files are rarely written by hand, and their names must fit on a command line. */
const mostFiles = 500;

/** The task may be about just that. */
const aboutEndings = /\bline[ -]?(?:end|break|feed)|\bcrlf\b|\beol\b|\^M|\\r|\bcarriage\b|\bdos2unix\b/i;

/**
 * Agents often write a whole file with the line ends of their own system. Each line would then count as changed, so the
 * files of the base keep the line ends that they have there.
 */
export async function withOwnLineEnds(request: SnapshotRequest, work: Work): Promise<Work> {
  const { baseTree, tree, history, staged } = work;
  if (tree === baseTree || aboutEndings.test(request.about)) return work;
  const options = inPublish(request);
  const known = new Set(staged.inBase.map(({ path }) => path));
  const changed = (await ownChanges(history.parents, tree, options)).filter((path) => known.has(path));
  if (changed.length === 0 || changed.length > mostFiles) return work;
  const [before, after] = [await endsIn(baseTree, changed, request), await endsIn(tree, changed, request)];
  const isOther = (path: string): boolean =>
    ['lf', 'crlf'].includes(before.get(path) ?? '') &&
    ['lf', 'crlf', 'mixed'].includes(after.get(path) ?? '') &&
    before.get(path) !== after.get(path);
  const others = (await filesInTree(tree, options)).filter(({ path }) => isOther(path));
  if (others.length === 0) return work;
  const restored = [];
  for (const { path, content } of others) {
    const [mode, id = ''] = content.split(' ');
    restored.push({ path, content: `${mode} ${await rewritten(id, before.get(path) === 'crlf', request)}` });
  }
  await writeFiles(restored, staged.index);
  const restoredTree = await line(['write-tree'], staged.index);
  if (restoredTree === baseTree) {
    // The agent has changed nothing else, so it meant that.
    await writeFiles(others, staged.index);
    return work;
  }
  const parents = history.parents.map((parent) => `^${parent}^{tree}`);
  await importObjects(request, [restoredTree, ...parents], work.borrowed);
  const notInClone = [...staged.notInClone, ...others.map(({ path }) => path)];
  return { ...work, tree: restoredTree, staged: { ...staged, notInClone } };
}

/** How the lines of these files end: `lf`, `crlf`, `mixed`, `none`, or `-text` for a binary file. */
async function endsIn(tree: string, paths: readonly string[], request: SnapshotRequest) {
  const env = { GIT_INDEX_FILE: join(request.scratch, 'line-ends-index') };
  const index: GitOptions = { ...inPublish(request), env };
  await git(['read-tree', tree], index);
  const args = ['ls-files', '--eol', '-z', '--', ...paths.map((path) => `:(top,literal)${path}`)];
  const entries = separated((await git(args, index)).stdout);
  return new Map(entries.map((entry) => [entry.slice(entry.indexOf('\t') + 1), /^i\/(\S*)/.exec(entry)?.[1] ?? '']));
}

/** Returns the id of the same text with other line ends. Latin-1 keeps every byte, whatever the encoding is. */
async function rewritten(id: string, isWindows: boolean, request: SnapshotRequest): Promise<string> {
  const options = inPublish(request);
  const pieces: Buffer[] = [];
  await git(['cat-file', 'blob', id], { ...options, onOutput: (bytes) => void pieces.push(bytes) });
  const text = Buffer.concat(pieces).toString('latin1');
  const file = join(request.scratch, 'line-ends');
  await writeFile(file, text.replaceAll(/\r?\n/g, isWindows ? '\r\n' : '\n'), 'latin1');
  return line(['hash-object', '-w', '--no-filters', '--', file], options);
}

/** Reads what a repair has done to a change. All functions throw GitError. */
import { createTempFolder } from '../../base/files/temp-folder.ts';
import type { GitOptions, GitRemote } from '../../git/git.ts';
import { gitBytes } from '../../git/git-queries.ts';
import { listEditedSettings } from '../../git/settings-edits.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { fetchCommits } from './fetch-commits.ts';
import type { Revision } from './undone-change.ts';

export interface Hunk {
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

export interface FileDiff {
  /** Differs from `path` if the file is renamed. */
  readonly oldPath: string;
  readonly path: string;
  readonly hunks: readonly Hunk[];
  /** Set if git shows no lines, as for a binary file or a new mode. The only hunk then has the file's mode and id. */
  readonly isOpaque?: true;
}

export interface RepairDiffs {
  /** The whole pull request before the repair. */
  readonly before: readonly FileDiff[];
  readonly after: readonly FileDiff[];
  /** What the repair has merged from the base branch, in the files of `before` and `after`. */
  readonly base: readonly FileDiff[];
  /** What has changed between the two heads, in the files of `after`. Empty if `base` is. */
  readonly arrived: readonly FileDiff[];
}

export async function fetchRepairDiffs(
  remote: GitRemote,
  before: Revision,
  after: Revision,
  scratchDir: string,
): Promise<RepairDiffs> {
  await using folder = await createTempFolder('repairs-', scratchDir);
  const commits = [before, after].flatMap(({ head, mergeBase }) => [head, mergeBase]);
  return await readRepairDiffs(before, after, await fetchCommits(remote, commits, folder.path));
}

/** Lists the files in which the repair has edited the settings of a check. */
export async function fetchEditedSettings(
  remote: GitRemote,
  before: Revision,
  after: Revision,
  scratchDir: string,
): Promise<readonly string[]> {
  await using folder = await createTempFolder('repairs-', scratchDir);
  const commits = [before, after].flatMap(({ head, mergeBase }) => [head, mergeBase]);
  return await listEditedSettings(before, after, await fetchCommits(remote, commits, folder.path), folder.path);
}

export async function readRepairDiffs(before: Revision, after: Revision, options: GitOptions): Promise<RepairDiffs> {
  const change = await readDiff(before.mergeBase, before.head, options);
  const repaired = await readDiff(after.mergeBase, after.head, options);
  const base = await readDiffOfFiles(before.mergeBase, after.mergeBase, [...change, ...repaired], options);
  const arrived = base.length === 0 ? [] : await readDiffOfFiles(before.head, after.head, repaired, options);
  return { before: change, after: repaired, base, arrived };
}

/** A command line has a limited length. */
const maxFilesPerCommand = 200;

/** Reads only the files of the change, because the base branch may have reformatted everything. */
async function readDiffOfFiles(from: CommitId, to: CommitId, change: readonly FileDiff[], options: GitOptions) {
  const changedPaths = new Set(change.flatMap(({ oldPath, path }) => [oldPath, path]));
  const list = (await gitBytes([...listArgs, from, to], options)).toString();
  const shared = [...list.matchAll(entryPattern)]
    .map((entry) => entry.slice(-2).filter(Boolean))
    .filter((paths) => paths.some((path) => changedPaths.has(path)));
  const files: FileDiff[] = [];
  for (let start = 0; start < shared.length; start += maxFilesPerCommand)
    files.push(...(await readDiff(from, to, options, shared.slice(start, start + maxFilesPerCommand).flat())));
  return files;
}

const listArgs = ['-c', 'core.bigFileThreshold=1m', 'diff-tree', '-r', '-z', '--raw', '--find-renames'];

/** As in `:100644 100644 <id> <id> M`, followed by the path. A rename has the old path first. */
const entryPattern = /:(\d+) (\d+) (\w+) (\w+) (?:R\d+\0([^\0]+)|\w+)\0([^\0]+)\0/gy;

/** The list of files has exact paths, and the patch after it has the same order. A file over 1 MiB counts as binary. */
async function readDiff(
  from: CommitId,
  to: CommitId,
  options: GitOptions,
  paths: readonly string[] = [],
): Promise<readonly FileDiff[]> {
  const args = [...listArgs, '--patch', '--unified=0', '--no-ext-diff', '--no-textconv', from, to, '--', ...paths];
  const output = (await gitBytes(args, { ...options, env: { GIT_LITERAL_PATHSPECS: '1' } })).toString();
  const sections = output.slice(output.indexOf('\0\0') + 2).split(/\n(?=diff --git )/);
  // A file that becomes a link has two sections with the same heading.
  const patches = [...Map.groupBy(sections, (section) => section.split('\n', 1)[0]).values()];
  return [...output.matchAll(entryPattern)].map(([, oldMode, mode, oldId, id, oldPath, path = ''], index): FileDiff => {
    const file = { oldPath: oldPath ?? path, path, hunks: patches[index]?.flatMap(parseHunks) ?? [] };
    if (file.hunks.length > 0) return file;
    const hunk =
      mode === '000000' ? { added: [], removed: [`${oldMode} ${oldId}`] } : { added: [`${mode} ${id}`], removed: [] };
    return { ...file, hunks: [hunk], isOpaque: true };
  });
}

function parseHunks(section: string): readonly Hunk[] {
  const [, ...hunks] = section.split('\n@@');
  return hunks.map((hunk) => {
    const linesWith = (sign: string) =>
      hunk.split('\n').flatMap((line) => (line.startsWith(sign) ? line.slice(1) : []));
    return { added: linesWith('+'), removed: linesWith('-') };
  });
}

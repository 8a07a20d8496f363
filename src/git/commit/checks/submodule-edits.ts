/** Finds what an agent has changed inside submodules. A commit only points to a submodule, so those changes are lost. */
import { mkdtemp, realpath } from 'node:fs/promises';
import { extname, join, posix } from 'node:path';
import { lstatOrNull } from '../../../base/files/inspect.ts';
import { type CommitId, commitIdSchema } from '../../../protocol/values/ids.ts';
import { readHead } from '../../clone-refs.ts';
import {
  changedPaths,
  type GitFileEntry,
  isGitlink,
  listIndexFiles,
  listNewFiles,
  withWorkTree,
} from '../../file-entries.ts';
import { type GitOptions, git } from '../../git.ts';
import { gitOutput, hasCommit, joinNul } from '../../git-queries.ts';
import { initPublishRepository, type ReadWorkRequest } from '../import.ts';
import { mayBeSource } from './ignored-sources.ts';

export interface SubmoduleEdit {
  readonly submodule: string;
  /** Relative to the submodule. */
  readonly paths: readonly string[];
  /** The submodule's commit, and the tree of its files. `options` can read both. */
  readonly change: readonly [from: string, to: string];
  readonly options: GitOptions;
}

/** `files` are those of the work. The agent controls a submodule's config, so git runs in a repository of the peer. */
export async function findSubmoduleEdits(
  request: ReadWorkRequest,
  files: readonly GitFileEntry[],
): Promise<readonly SubmoduleEdit[]> {
  const { signal } = request;
  const pinned = new Map<string, CommitId>();
  const addGitlinks = (parent: string, entries: readonly GitFileEntry[]): void => {
    for (const { path, modeAndId } of entries)
      if (isGitlink(modeAndId)) pinned.set(posix.join(parent, path), commitIdSchema.parse(modeAndId.split(' ')[1]));
  };
  addGitlinks('', files);
  const edits: SubmoduleEdit[] = [];
  // A nested submodule comes after its parent.
  for (const [submodule, mirrorDir] of request.submodules) {
    const folder = join(await realpath(request.clone), submodule);
    // Through a link, the agent could make the peer read any folder of this PC.
    if (!pinned.has(submodule) || (await realpath(folder).catch(() => null)) !== folder) continue;
    const { commit: head } = await readHead(folder);
    const isOnServer = (commit: CommitId) => hasCommit(commit, { gitDir: mirrorDir, signal });
    const base = head !== null && (await isOnServer(head)) ? head : pinned.get(submodule);
    if (base === undefined || (base !== head && !(await isOnServer(base)))) continue;
    const gitDir = await mkdtemp(join(request.scratch, 'submodule-'));
    await initPublishRepository({ base, mirrorDir, publishDir: gitDir });
    const options = withWorkTree({ gitDir, signal }, folder, join(gitDir, 'index'));
    await git(['read-tree', base], options);
    const tracked = await listIndexFiles(options);
    addGitlinks(submodule, tracked);
    const touched = await listTouchedFiles(folder, tracked, request.setUpAtMs ?? 0, options);
    if (touched.length === 0) continue;
    await git(['update-index', '--add', '--remove', '--replace', '-z', '--stdin'], {
      ...options,
      input: joinNul(touched),
    });
    const tree = await gitOutput(['write-tree'], options);
    const paths = await changedPaths(base, tree, options);
    if (paths.length > 0) edits.push({ submodule, paths, change: [base, tree], options });
  }
  return edits;
}

/** A build may write into a submodule, so a new file counts only if the submodule has files of its type. */
async function listTouchedFiles(
  folder: string,
  tracked: readonly GitFileEntry[],
  sinceMs: number,
  options: GitOptions,
) {
  const trackedPaths = tracked.filter(({ modeAndId }) => !isGitlink(modeAndId)).map(({ path }) => path);
  const types = new Set(trackedPaths.map((path) => extname(path)).filter(Boolean));
  const newPaths = (await listNewFiles(options)).filter(
    (path) => !path.endsWith('/') && types.has(extname(path)) && mayBeSource(path),
  );
  return [...trackedPaths, ...newPaths].filter(
    (path) => (lstatOrNull(join(folder, path))?.ctimeMs ?? Infinity) > sinceMs,
  );
}

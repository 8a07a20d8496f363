import { mkdir } from 'node:fs/promises';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { AttemptPaths } from '../../sandbox/sandbox.ts';
import { cloneGitOptions, cloneMirror } from '../clone/clone.ts';
import { addToIndex, type GitFileEntry, listTreeFiles } from '../file-entries.ts';
import { attemptPaths } from '../folders.ts';
import { git } from '../git.ts';
import { fetchById } from '../git-queries.ts';

export interface FileReplacement {
  /** Selects the commit's files that the clone does not get. */
  readonly replaces: (file: GitFileEntry) => boolean;
  /** Files of the mirror that the clone gets instead. */
  readonly files: readonly GitFileEntry[];
}

export interface DisposableCloneRequest {
  readonly root: string;
  /** A sandbox mounts the clone at `/code/<repositoryName>`. */
  readonly repositoryName: string;
  readonly mirrorDir: string;
  /** The repository to fetch `commit` from. */
  readonly sourceGitDir: string;
  readonly commit: CommitId;
  /** Applies to the files and the index. `HEAD` is the commit as it is. */
  readonly replacement: FileReplacement;
  readonly signal: AbortSignal;
}

/** Checks out a commit for an agent that only reads the code, such as a reviewer. Returns that agent's folders. */
export async function createDisposableClone(request: DisposableCloneRequest) {
  const { root, repositoryName, mirrorDir, sourceGitDir, commit, replacement, signal } = request;
  const { clone, executorDir, sessionDir, sandboxDir } = attemptPaths(root);
  for (const dir of [executorDir, sessionDir]) await mkdir(dir);
  await cloneMirror(clone, mirrorDir, signal);
  const options = cloneGitOptions(clone, signal);
  await fetchById(sourceGitDir, commit, options);
  await git(['update-ref', '--no-deref', 'HEAD', commit], options);
  const files = await listTreeFiles(commit, options);
  await addToIndex([...files.filter((file) => !replacement.replaces(file)), ...replacement.files], options);
  await git(['checkout-index', '--all', '--index'], options);
  const sandboxPaths: AttemptPaths = {
    clone,
    repositoryName,
    writableDirs: [executorDir, sessionDir],
    readableDirs: [mirrorDir],
    stateDir: sandboxDir,
  };
  return { cwd: clone, folder: executorDir, sessionDir, attemptPaths: sandboxPaths };
}

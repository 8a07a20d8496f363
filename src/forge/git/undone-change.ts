import { createTempFolder } from '../../base/files/temp-folder.ts';
import { isManifest } from '../../git/commit/staging/manifests.ts';
import type { GitOptions, GitRemote } from '../../git/git.ts';
import { gitList, readCommitFile } from '../../git/git-queries.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { fetchCommits } from './fetch-commits.ts';

/** A head of a pull request, and the newest commit that it shares with the base branch. */
export interface Revision {
  readonly head: CommitId;
  readonly mergeBase: CommitId;
}

export interface RepairedChange {
  readonly approved: Revision;
  readonly repairs: readonly Revision[];
  readonly baseTip: CommitId;
}

/**
 * Returns a file in which a repair has undone the approved change, or null. The file is as on the base branch again, or
 * it is a manifest that has lost an approved line: the agent has chosen another version of the dependency.
 *
 * @throws GitError
 */
export async function findUndoneFile(
  remote: GitRemote,
  { approved, repairs, baseTip }: RepairedChange,
  scratchDir: string,
): Promise<string | null> {
  await using folder = await createTempFolder('repairs-', scratchDir);
  const commits = [approved, ...repairs].flatMap(({ head, mergeBase }) => [head, mergeBase]);
  const options = await fetchCommits(remote, [baseTip, ...commits], folder.path);
  const approvedFiles = new Set(await listChangedFiles(approved.mergeBase, approved.head, options));
  for (const repair of repairs) {
    const files = (await listChangedFiles(approved.head, repair.head, options)).filter((path) =>
      approvedFiles.has(path),
    );
    for (const base of new Set([approved.mergeBase, repair.mergeBase, baseTip])) {
      const differing = new Set(await listChangedFiles(base, repair.head, options));
      const reverted = files.find((path) => !differing.has(path));
      if (reverted !== undefined) return reverted;
    }
    for (const path of files.filter(isManifest)) {
      const kept = await countAddedLines(path, repair, options);
      for (const [line, count] of await countAddedLines(path, approved, options))
        if (count > 0 && (kept.get(line) ?? 0) < count) return path;
    }
  }
  return null;
}

const listChangedFiles = (from: CommitId, to: CommitId, options: GitOptions): Promise<readonly string[]> =>
  gitList(['diff-tree', '-r', '-z', '--name-only', '--no-renames', from, to], options);

/** Says for each line how many more of it the head has. A comma at its end comes and goes with the line after it. */
async function countAddedLines(path: string, { head, mergeBase }: Revision, options: GitOptions) {
  const counts = new Map<string, number>();
  const count = async (commit: CommitId, step: number): Promise<void> => {
    const lines = (await readCommitFile(commit, path, options))?.split('\n') ?? [];
    for (const line of lines.map((one) => one.trim().replace(/,$/, '')))
      if (line !== '') counts.set(line, (counts.get(line) ?? 0) + step);
  };
  await count(head, 1);
  await count(mergeBase, -1);
  return counts;
}

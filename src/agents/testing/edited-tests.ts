/** Reads from git what a change does to its checks, and commits the change without that. */
import { Tree } from '../../ecosystems/tree.ts';
import { gitOutput, readCommitFile } from '../../git/git-queries.ts';
import type { ViewTarget } from '../../git/workspace/baseline.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import { type CheckEdits, type CommitFiles, findCheckEdits, type TestEdit } from '../../project/read/test-edits.ts';

interface Change {
  readonly target: ViewTarget;
  readonly changedPaths: readonly string[];
}

export async function readCheckEdits(workspace: Workspace, change: Change, signal: AbortSignal): Promise<CheckEdits> {
  const open = ({ commit, files }: ViewTarget): CommitFiles => ({
    tree: Tree.of(workspace.clone, files),
    read: (path) => readCommitFile(commit, path, { gitDir: workspace.publishDir, signal }),
  });
  return findCheckEdits(open(await workspace.getBaseline(signal)), open(change.target), change.changedPaths);
}

export async function commitWithoutEdits(
  workspace: Workspace,
  { target, changedPaths }: Change,
  edits: readonly TestEdit[],
  signal: AbortSignal,
): Promise<ViewTarget> {
  const keptPaths = new Set(changedPaths);
  const files = new Map(target.files.map((file) => [file.path, file]));
  for (const { path, restoredText } of edits) {
    if (restoredText === undefined) {
      keptPaths.delete(path);
      continue;
    }
    const options = { gitDir: workspace.publishDir, input: restoredText, signal };
    const id = await gitOutput(['hash-object', '-w', '--no-filters', '--stdin'], options);
    files.set(path, { path, modeAndId: `100644 ${id}` });
  }
  return workspace.withOnlyPaths({ ...target, files: [...files.values()] }, [...keptPaths], signal);
}

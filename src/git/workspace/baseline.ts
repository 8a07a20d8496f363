import type { AttemptPaths } from '../../sandbox/sandbox.ts';
import { openView, type View, type ViewRequest } from '../base/view.ts';
import { listTreeFiles } from '../file-entries.ts';
import { attemptPaths } from '../folders.ts';
import { findMergeBase } from '../git-queries.ts';
import type { Mirror } from '../mirror.ts';
import { otherFoldersOf } from '../other-repositories.ts';
import type { StartPoint } from './start-point.ts';

/** The commit before the agent's change. Its test results show which failures existed already. */
export type Baseline = Pick<ViewRequest, 'commit' | 'files'>;

/** A commit that a view can be opened at. */
export type ViewTarget = Pick<ViewRequest, 'commit' | 'files' | 'source'>;

/**
 * Returns the commit at which the work left the branch that it aims at. Tests that a pull request or a person's commits
 * broke then count as new failures, which the task must fix.
 */
export async function findBaseline(
  { point, files, mirror }: Pick<Baseline, 'files'> & { readonly point: StartPoint; readonly mirror: Mirror },
  targetBranch: () => Promise<string>,
  signal: AbortSignal,
): Promise<Baseline> {
  const options = { gitDir: mirror.dir, signal };
  const findForkPoint = async () => findMergeBase(point.base, `refs/heads/${await targetBranch()}`, options);
  const commit = point.target?.commit ?? (await findForkPoint().catch(() => null)) ?? point.remoteBase;
  return { commit, files: commit === point.base ? files : await listTreeFiles(commit, options) };
}

export interface PristineCloneRequest extends Omit<ViewRequest, 'branch'> {
  /** A sandbox mounts the clone at `/code/<repositoryName>`. */
  readonly repositoryName: string;
}

export interface PristineClone {
  readonly sandboxPaths: AttemptPaths;
  readonly view: View;
}

/** Runs `action` with a view, including submodules, that no agent has touched. The caller removes `root`. */
export async function withPristineClone<T>(
  request: PristineCloneRequest,
  action: (clone: PristineClone) => Promise<T>,
): Promise<T> {
  const { root, repositoryName, mirrorDir } = request;
  const { clone, sandboxDir: stateDir } = attemptPaths(root);
  const view = await openView({ ...request, branch: 'peer/base', hasFreshSubmodules: true });
  const { mirrors } = view.submodules;
  try {
    const readableDirs = [mirrorDir, ...mirrors.map(({ dir }) => dir)];
    const others = otherFoldersOf(root, request.others ?? []);
    return await action({
      sandboxPaths: { clone, repositoryName, writableDirs: [], readableDirs, others, stateDir },
      view,
    });
  } finally {
    for (const { release } of mirrors) release();
  }
}

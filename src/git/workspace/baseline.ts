import { join } from 'node:path';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import type { Places } from '../../sandbox/sandbox.ts';
import { cloneMirror, inClone } from '../clone.ts';
import { filesInTree, type IndexFile } from '../commit/staging/index-files.ts';
import { ignoreNeverWork } from '../commit/staging/never-work.ts';
import { fillSubmodules } from '../commit/submodules.ts';
import { type GitRemote, git, redact } from '../git.ts';
import { found } from '../git-answers.ts';
import type { Mirrors } from '../mirror.ts';
import type { WorkspaceParts } from './workspace-parts.ts';

/** The commit without the change. */
export interface Baseline {
  readonly commit: CommitId;
  readonly files: readonly IndexFile[];
}

/** On a pull request's branch, the change is the whole pull request: its own failing tests are the work to do. */
export async function baselineOf(
  { task, base, files, merged, mirror }: WorkspaceParts,
  signal: AbortSignal,
): Promise<Baseline> {
  if (task.body.source.type !== 'pull') return { commit: base.commit, files };
  const options = { gitDir: mirror.dir, signal };
  const target = task.body.base === null ? 'HEAD' : `refs/heads/${task.body.base}`;
  const forked = merged ?? (await found(['merge-base', base.commit, target], options).catch(() => null));
  const commit = commitIdSchema.safeParse(forked).data ?? base.commit;
  return { commit, files: commit === base.commit ? files : await filesInTree(commit, options) };
}

export interface PlainCloneRequest extends Baseline {
  /** An empty folder. */
  readonly root: string;
  /** See `Places`. */
  readonly name: string;
  readonly mirrorDir: string;
  readonly mirrors: Mirrors;
  readonly remote: GitRemote;
  readonly signal: AbortSignal;
}

export interface PlainClone {
  readonly places: Places;
  readonly files: readonly IndexFile[];
}

/** Runs `action` with a clone in which no agent works, with its submodules. The caller removes `root`. */
export async function withPlainClone<T>(
  request: PlainCloneRequest,
  action: (clone: PlainClone) => Promise<T>,
): Promise<T> {
  const { root, name, mirrorDir, remote, commit, files, signal } = request;
  const clone = join(root, 'clone');
  await cloneMirror(clone, mirrorDir, signal);
  await git(['config', 'remote.origin.url', redact(remote.url)], inClone(clone, signal));
  await git(
    ['-c', 'checkout.workers=0', 'checkout', '--quiet', '--no-track', '-B', 'peer/base', commit],
    inClone(clone, signal),
  );
  await ignoreNeverWork(
    join(clone, '.git'),
    files.map(({ path }) => path),
  );
  const { mirrors } = await fillSubmodules({ ...request, clone, gitDir: mirrorDir });
  try {
    const readable = [mirrorDir, ...mirrors.map(({ dir }) => dir)];
    return await action({ places: { clone, name, writable: [], readable, own: join(root, 'sandbox') }, files });
  } finally {
    for (const { release } of mirrors) release();
  }
}

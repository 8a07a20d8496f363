import { mkdtemp } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { commitTree, type GitIdentity, readMessage } from '../../git/commit/commit.ts';
import { applied } from '../../git/commit/rewritten.ts';
import { removeFolder } from '../../git/folders.ts';
import { found, line } from '../../git/git-answers.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { Refusal } from '../forge/refusal.ts';

interface Parts {
  readonly workspace: Workspace;
  readonly identity: GitIdentity;
  readonly signal: AbortSignal;
}

/**
 * The work together with the newest commit of the base. A single commit moves there, and longer work gets a merge commit.
 * Null if the work has that commit already. @throws Refusal if they conflict.
 */
export async function withNewestBase(
  { workspace, identity, signal }: Parts,
  commit: CommitId,
  base: string,
): Promise<CommitId | null> {
  const { publishDir, mirror } = workspace;
  const options = { gitDir: publishDir, signal };
  await workspace.fetch(signal);
  const newest = await found(['rev-parse', '--verify', '--quiet', `refs/heads/${base}`], {
    gitDir: mirror.dir,
    signal,
  });
  const common = newest === null ? null : await found(['merge-base', commit, newest], options);
  if (newest === null || common === null || common === newest) return null;
  const scratch = await mkdtemp(join(dirname(publishDir), 'merge-'));
  const [from, to] = [commitIdSchema.parse(common), commitIdSchema.parse(newest)];
  const tree = await applied({ publishDir, scratch, signal }, commit, from, to).finally(() => removeFolder(scratch));
  if (tree === null) {
    const what = `GitHub takes the work only with the newest workflows of \`${base}\`, and it conflicts with that branch`;
    throw new Refusal(what, { by: 'agent', fix: `Run \`git merge origin/${base}\`, and resolve the conflicts.` });
  }
  const show = (format: string): Promise<string> => line(['log', '-1', `--format=${format}`, commit], options);
  const isSingle = (await show('%P')) === common;
  // The last commit of a branch says whose work it is.
  const message = isSingle
    ? await readMessage(commit, options)
    : `Merge branch '${base}'\n\n${await show('%(trailers)')}`;
  return commitTree(identity, { message, trailers: [], tree, parents: isSingle ? [to] : [commit, to] }, options);
}

import { GitError, git } from '../git.ts';
import { gitOutput } from '../git-queries.ts';
import { type ClonePrograms, inspectPrograms } from './programs.ts';

/** The clone or linked worktree that a user works in. git runs there with the user's config, but not its programs. */
export interface LocalClone extends ClonePrograms {
  readonly root: string;
  /** The git directory that all worktrees share. */
  readonly commonDir: string;
}

/** Returns the clone that contains `cwd`, or null if `cwd` is not in a work tree. */
export async function findLocalClone(cwd: string): Promise<LocalClone | null> {
  try {
    const args = ['rev-parse', '--path-format=absolute', '--show-toplevel', '--git-common-dir'];
    const [root = '', commonDir = ''] = (await gitOutput(args, { cwd, loadsUserConfig: true })).split('\n');
    return { root, commonDir, ...(await inspectPrograms(root)) };
  } catch (error) {
    if (error instanceof GitError && error.code === 'failed') return null;
    throw error;
  }
}

/** Lists the clone's remotes, with `origin` first. */
export async function listRemotes({
  options,
}: LocalClone): Promise<readonly { readonly name: string; readonly url: string }[]> {
  const { stdout } = await git(['remote', '--verbose'], options);
  const remotes = [...stdout.matchAll(/^(\S+)\t(.+) \(fetch\)/gm)].map(([, name = '', url = '']) => ({ name, url }));
  return remotes.toSorted((a, b) => Number(b.name === 'origin') - Number(a.name === 'origin'));
}

/** For a temporary index of the user's clone. A split index would write its shared part into the clone. */
export const scratchIndexSettings = [
  ['core.splitIndex', 'false'],
  ['index.sparse', 'false'],
] as const;

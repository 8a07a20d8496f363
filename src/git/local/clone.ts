import { CliError, ExitCodes } from '../../base/exit.ts';
import { GitError, type GitOptions, git } from '../git.ts';
import { found, line } from '../git-answers.ts';

/** The clone or linked worktree that a person works in. Commands run there with their configuration, but without hooks. */
export interface LocalClone {
  readonly root: string;
  /** Shared by all worktrees. */
  readonly commonDir: string;
  readonly options: GitOptions;
}

/** Null if the folder is not in a working tree. */
export async function localClone(cwd: string): Promise<LocalClone | null> {
  try {
    const args = ['rev-parse', '--path-format=absolute', '--show-toplevel', '--git-common-dir'];
    const [root = '', commonDir = ''] = (await line(args, { cwd, asPerson: true })).split('\n');
    return { root, commonDir, options: { cwd: root, asPerson: true } };
  } catch (error) {
    if (error instanceof GitError && error.code === 'failed') return null;
    throw error;
  }
}

export async function remotesOf({
  options,
}: LocalClone): Promise<readonly { readonly name: string; readonly url: string }[]> {
  const { stdout } = await git(['remote', '--verbose'], options);
  const remotes = [...stdout.matchAll(/^(\S+)\t(.+) \(fetch\)/gm)].map(([, name = '', url = '']) => ({ name, url }));
  return remotes.toSorted((a, b) => Number(b.name === 'origin') - Number(a.name === 'origin'));
}

/** Null if there is no such commit. */
export const commitOf = (name: string, options: GitOptions): Promise<string | null> =>
  found(['rev-parse', '--quiet', '--verify', `${name}^{commit}`], options);

/** The state of a clone does not allow what the person wants. The message ends with the fix. */
export const refusal = (message: string): CliError => new CliError(ExitCodes.usage, message);

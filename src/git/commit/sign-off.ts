import type { CommitId } from '../../protocol/values/ids.ts';
import { type GitOptions, git } from '../git.ts';
import { readCommitField } from '../git-queries.ts';

interface Signer {
  readonly name: string;
  readonly email: string;
}

/**
 * Returns the trailer with which a user certifies that they may contribute the change:
 * https://developercertificate.org. This is a legal statement, so it is added only if the user has enabled it.
 */
export const formatSignOff = ({ name, email }: Signer): string => `Signed-off-by: ${name} <${email}>`;

/** Removes any sign-off that an agent wrote in the user's name, also after the sanitizer has quoted it. */
export function stripSignOff(message: string, signer: Signer): string {
  const userSignOff = formatSignOff(signer).toLowerCase();
  const isUserSignOff = (line: string): boolean =>
    line
      .replaceAll(/^>|\u200B/g, '')
      .trim()
      .toLowerCase() === userSignOff;
  return message
    .split('\n')
    .filter((line) => !isUserSignOff(line))
    .join('\n')
    .trimEnd();
}

const signOffFormat = '%(trailers:key=Signed-off-by,valueonly)';

export const isSignedOff = async (commit: CommitId, options: GitOptions): Promise<boolean> =>
  (await readCommitField(commit, signOffFormat, options)) !== '';

/** The commit conventions that a branch's recent commits follow. */
export interface CommitConventions {
  /** The subject lines of the recent commits. */
  readonly recentSubjects: readonly string[];
  /** Whether most recent commits are signed off. */
  readonly usesSignOff: boolean;
}

export async function readCommitConventions(tip: CommitId, options: GitOptions): Promise<CommitConventions> {
  const { stdout } = await git(['log', '-z', '-30', '--no-merges', `--format=%s%x00${signOffFormat}`, tip], options);
  const fields = stdout.split('\0').slice(0, -1);
  const trailers = fields.filter((_, i) => i % 2 === 1);
  return {
    recentSubjects: fields.filter((subject, i) => i % 2 === 0 && subject !== ''),
    usesSignOff: trailers.filter((trailer) => trailer.trim() !== '').length * 2 > trailers.length,
  };
}

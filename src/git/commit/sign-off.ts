import type { CommitId } from '../../protocol/values/ids.ts';
import { type GitOptions, git } from '../git.ts';
import { line } from '../git-answers.ts';

interface Person {
  readonly name: string;
  readonly email: string;
}

/**
 * The trailer with which a person certifies that they may contribute the change: https://developercertificate.org. It is
 * a legal statement, so only their own setting adds it.
 */
export const signOffOf = ({ name, email }: Person): string => `Signed-off-by: ${name} <${email}>`;

/** Removes what an agent wrote in the person's name, also if `harmless` has changed it since. */
export function withoutSignOff(message: string, person: Person): string {
  const own = signOffOf(person).toLowerCase();
  const isOwn = (line: string): boolean => line.replaceAll('\u200B', '').trim().toLowerCase() === own;
  return message
    .split('\n')
    .filter((line) => !isOwn(line))
    .join('\n')
    .trimEnd();
}

const signOffs = '%(trailers:key=Signed-off-by,valueonly)';

export const isSignedOff = async (commit: CommitId, options: GitOptions): Promise<boolean> =>
  (await line(['log', '-1', `--format=${signOffs}`, commit], options)) !== '';

/** How people write the latest commits before `tip`. */
export interface Custom {
  /** The first lines of their messages. */
  readonly subjects: readonly string[];
  /** Whether most of them are signed off. */
  readonly signsOff: boolean;
}

export async function readCustom(tip: CommitId, options: GitOptions): Promise<Custom> {
  const { stdout } = await git(['log', '-z', '-30', '--no-merges', `--format=%s%x00${signOffs}`, tip], options);
  const fields = stdout.split('\0').slice(0, -1);
  const trailers = fields.filter((_, i) => i % 2 === 1);
  return {
    subjects: fields.filter((subject, i) => i % 2 === 0 && subject !== ''),
    signsOff: trailers.filter((trailer) => trailer.trim() !== '').length * 2 > trailers.length,
  };
}

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { oneLine } from '../../base/lines.ts';
import { commitTree, type GitIdentity, meshIdentity } from '../../git/commit/commit.ts';
import { GitError, git } from '../../git/git.ts';
import type { Repository } from '../../protocol/record.ts';
import { settingFor } from '../intake/repository.ts';

/**
 * The author of a published commit: the person who owns this PC, as named in their git configuration, who signs it if that says so. If the repository
 * is one of their folders, its own configuration applies too. Read it before an agent runs, and never in the agent's
 * clone.
 */
export async function identityFor(
  repository: Repository,
  signOff: Readonly<Record<string, boolean>> = {},
): Promise<GitIdentity> {
  const cwd = repository.type === 'path' ? repository.path : '/';
  const settings = await userSettings(cwd);
  const [name, email] = [settings.get('user.name') ?? '', settings.get('user.email') ?? ''];
  if (name === '' || email === '') return meshIdentity;
  const identity = { name, email, ...(settingFor(repository, signOff) === true && { signsOff: true as const }) };
  if (!/^(?:true|yes|on|1)$/i.test(settings.get('commit.gpgsign') ?? 'no')) return identity;
  const signing = [...settings].filter(([key]) => key === 'user.signingkey' || key.startsWith('gpg.'));
  const signed = { ...identity, signing: signing.flatMap(([key, value]) => ['-c', `${key}=${value}`]) };
  return (await canSign(signed)) ? signed : { ...identity, isUnsigned: true };
}

/** Signs an empty commit. A key may need a password, and nobody is there to enter it. */
async function canSign(identity: GitIdentity): Promise<boolean> {
  const gitDir = await mkdtemp(join(tmpdir(), 'signing-'));
  try {
    await git(['init', '--quiet', '--bare', gitDir], { cwd: gitDir });
    const tree = (await git(['hash-object', '-w', '-t', 'tree', '--stdin'], { gitDir, input: '' })).stdout;
    const commit = await commitTree(identity, { message: 'test', trailers: [], tree, parents: [] }, { gitDir });
    return (await git(['cat-file', 'commit', commit], { gitDir })).stdout.includes('\ngpgsig');
  } finally {
    await rm(gitDir, { recursive: true, force: true });
  }
}

/** If a key is set several times, git lists the effective value last, so that one ends up in the map. */
async function userSettings(cwd: string): Promise<ReadonlyMap<string, string>> {
  try {
    const names = '^(user\\.(name|email|signingkey)|commit\\.gpgsign|gpg\\..*)$';
    const { stdout } = await git(['config', '-z', '--show-scope', '--get-regexp', names], { cwd, asPerson: true });
    // `<scope>`, then `<key>\n<value>`, or only `<key>` if the file gives it no value, which means yes.
    const entries = [...stdout.matchAll(/(\w+)\0([^\0\n]+)(?:\n([^\0]*))?\0/g)];
    // The scope `command` has the peer's own settings.
    const own = entries.filter(([, scope]) => scope !== 'command');
    return new Map(
      own.map(([, , key = '', value = 'true']) => [key, oneLine(value, key === 'user.signingkey' ? 2_000 : 200)]),
    );
  } catch (error) {
    if (error instanceof GitError) return new Map();
    throw error;
  }
}

import { createTempFolder } from '../../base/files/temp-folder.ts';
import { oneLine } from '../../base/lines.ts';
import { commitTree, type GitIdentity, meshIdentity } from '../../git/commit/commit.ts';
import { GitError, git } from '../../git/git.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';
import { settingFor } from '../settings/lookup.ts';

/** What git's conditional settings (`includeIf`) depend on. */
export interface IdentitySource {
  /** The user's own clone, whose configuration applies too. */
  readonly clone?: string;
  /** Stand in for the remotes of a clone. */
  readonly remoteUrls?: readonly string[];
}

/**
 * Reads the commit author and the signing settings from the user's git configuration. For a local repository, the
 * repository's configuration applies too. Falls back to `meshIdentity` if the name or email is missing. Call this
 * before an agent runs, and never in the agent's clone.
 */
export async function readGitIdentity(
  names: RepositoryNames,
  signOffByRepository: Readonly<Record<string, boolean>> = {},
  { clone = names[0].type === 'path' ? names[0].path : '/', remoteUrls = [] }: IdentitySource = {},
): Promise<GitIdentity> {
  const settings = await readUserSettings(clone, remoteUrls);
  const name = settings.get('user.name') ?? '';
  const email = settings.get('user.email') ?? '';
  if (name === '' || email === '') return meshIdentity;
  const identity = {
    name,
    email,
    ...(settingFor(names, signOffByRepository) === true && { signsOff: true as const }),
  };
  if (!/^(?:true|yes|on|1)$/i.test(settings.get('commit.gpgsign') ?? 'no')) return identity;
  const signingSettings = [...settings].filter(([key]) => key === 'user.signingkey' || key.startsWith('gpg.'));
  const signingIdentity = {
    ...identity,
    signing: signingSettings.flatMap(([key, value]) => ['-c', `${key}=${value}`]),
  };
  return (await canSign(signingIdentity)) ? signingIdentity : { ...identity, isUnsigned: true };
}

/**
 * Tests whether git can sign, by making an empty commit. A key that needs a passphrase fails, because the peer runs
 * unattended.
 */
async function canSign(identity: GitIdentity): Promise<boolean> {
  await using folder = await createTempFolder('signing-');
  const gitDir = folder.path;
  await git(['init', '--quiet', '--bare', gitDir], { cwd: gitDir });
  const tree = (await git(['hash-object', '-w', '-t', 'tree', '--stdin'], { gitDir, input: '' })).stdout;
  const commit = await commitTree(identity, { message: 'test', trailers: [], tree, parents: [] }, { gitDir });
  return (await git(['cat-file', 'commit', commit], { gitDir })).stdout.includes('\ngpgsig');
}

/**
 * Reads the user's identity and signing settings from git. If a key is set several times, git lists the effective value
 * last, so the map keeps that value.
 */
async function readUserSettings(cwd: string, remoteUrls: readonly string[]): Promise<ReadonlyMap<string, string>> {
  try {
    const keyPattern = '^(user\\.(name|email|signingkey)|commit\\.gpgsign|gpg\\..*)$';
    const { stdout } = await git(['config', '-z', '--show-scope', '--get-regexp', keyPattern], {
      cwd,
      loadsUserConfig: true,
      settings: remoteUrls.map((url) => ['remote.origin.url', url]),
    });
    // Each entry is `<scope>NUL<key>LF<value>NUL`. A key without a value means true.
    const entries = [...stdout.matchAll(/(\w+)\0([^\0\n]+)(?:\n([^\0]*))?\0/g)];
    // Skip git's `command` scope: it holds the `-c` settings that this process passes to git.
    const userEntries = entries.filter(([, scope]) => scope !== 'command');
    return new Map(
      userEntries.map(([, , key = '', value = 'true']) => [
        key,
        oneLine(value, key === 'user.signingkey' ? 2_000 : 200),
      ]),
    );
  } catch (error) {
    if (error instanceof GitError) return new Map();
    throw error;
  }
}

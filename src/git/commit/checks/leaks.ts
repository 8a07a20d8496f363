import { findSecretTokens } from '../../../base/secrets/formats.ts';
import type { SecretVariant } from '../../../base/secrets/secret-matcher.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { type GitOptions, git } from '../../git.ts';
import { gitSucceeds } from '../../git-queries.ts';
import { ObjectReader } from '../object-reader.ts';

/** A secret that a commit would expose. */
export interface Leak {
  /** The secret's name, such as that of its environment variable. Never its value. */
  readonly secretName: string;
  /** Where the commit contains the secret: a file, a file name or a commit message. */
  readonly location: string;
}

/** A private file of the user, such as `.env`, that was copied ("lent") into the clone. It must never be published. */
export interface LentFile {
  readonly path: string;
  /** The file's git blob id. Null if the file is empty. */
  readonly blobId: string | null;
}

export interface FindLeaksOptions {
  readonly lentFiles?: readonly LentFile[] | undefined;
  /** Whether to also report any text that looks like a token, and not only the known secrets. */
  readonly shouldDetectTokenFormats?: boolean;
  readonly gitDir: string;
  readonly commit: CommitId;
  /** Commits that the remote repository already has. Secrets in them are not reported. */
  readonly remoteCommits: readonly CommitId[];
  readonly signal: AbortSignal;
}

/**
 * Finds this PC's known secrets in everything that a commit and its unpublished ancestors add: file contents, file
 * names and commit messages. Ignores secrets that the repository already contains, such as test fixtures, because the
 * agent did not add them.
 */
export async function findLeaks({
  gitDir,
  commit,
  remoteCommits,
  lentFiles = [],
  shouldDetectTokenFormats = false,
  signal,
}: FindLeaksOptions): Promise<readonly Leak[]> {
  if (secrets.isEmpty && lentFiles.length === 0 && !shouldDetectTokenFormats) return [];
  const options: GitOptions = { gitDir, signal };
  const { stdout } = await git(
    ['rev-list', '--objects', commit, ...remoteCommits.map((remoteCommit) => `^${remoteCommit}`)],
    options,
  );
  if (stdout === '') return [];
  // Each line is `<id> <path>`, or only `<id>` for a commit.
  const pathByObjectId = new Map([...stdout.matchAll(/^(\w+) ?(.*)$/gm)].map(([, id = '', path = '']) => [id, path]));
  const lentFileLeaks = [...pathByObjectId].flatMap(([id, path]) =>
    lentFiles.some((file) => file.blobId === id || file.path === path)
      ? [{ secretName: 'a file that was lent to it', location: describeLocation('blob', path) }]
      : [],
  );
  const matches = new Map<string, SecretVariant & Leak>();
  const reader = new ObjectReader(({ id, type }, text) => {
    const tokens = shouldDetectTokenFormats
      ? findSecretTokens(text).map((token) => ({ name: 'a token or a key', text: token }))
      : [];
    for (const variant of [...secrets.findInFileChunk(text), ...tokens]) {
      const location = describeLocation(type, pathByObjectId.get(id) ?? '');
      matches.set(`${variant.name} ${location}`, { ...variant, secretName: variant.name, location });
    }
  });
  const input = [...pathByObjectId.keys()].map((id) => `${id}\n`).join('');
  await git(['cat-file', '--batch', '--buffer'], { ...options, input, onOutput: (bytes) => reader.write(bytes) });
  const preexistenceByText = new Map<string, boolean>();
  for (const { text } of matches.values()) {
    if (!preexistenceByText.has(text)) preexistenceByText.set(text, await commitsContain(remoteCommits, text, options));
  }
  const newMatches = [...matches.values()].filter(({ text }) => preexistenceByText.get(text) !== true);
  return [...lentFileLeaks, ...newMatches.map(({ secretName, location }) => ({ secretName, location }))];
}

/** Describes a leak's location. Redacts the path, which may contain the secret. */
function describeLocation(type: string, path: string): string {
  const name = `\`${secrets.redact(path)}\``;
  if (type === 'blob') return name;
  if (type === 'tree') return path === '' ? 'the name of a file' : `the name of a file in ${name}`;
  return 'the message of a commit';
}

/**
 * Whether any of the commits contains the text. Passes the text on stdin, because other users of this PC could read a
 * command-line argument.
 */
async function commitsContain(commits: readonly CommitId[], text: string, options: GitOptions): Promise<boolean> {
  if (commits.length === 0) return false;
  const input = `${Buffer.from(text, 'latin1').toString()}\n`;
  return gitSucceeds(['grep', '--quiet', '--text', '--fixed-strings', '-f', '-', ...commits], { ...options, input });
}

export const describeLeak = ({ secretName, location }: Leak): string => `${secretName} in ${location}`;

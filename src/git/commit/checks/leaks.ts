import { findTokens } from '../../../base/secrets/formats.ts';
import type { SecretVariant } from '../../../base/secrets/secret-matcher.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { type GitOptions, git } from '../../git.ts';
import { gitSucceeds } from '../../git-queries.ts';
import { ObjectReader } from '../object-reader.ts';

/** A secret that a commit would expose. */
export interface Leak {
  /** The secret's origin, such as the name of a variable. Never its value. */
  readonly secret: string;
  /** The secret's location in the commit. */
  readonly place: string;
}

/** A user's file that was copied into the clone. It is never published, whatever it contains. */
export interface LentFile {
  readonly path: string;
  /** The file's git blob id. Null if the file is empty. */
  readonly blob: string | null;
}

export interface LeakSearch {
  readonly lent?: readonly LentFile[] | undefined;
  /** Also detects unregistered tokens by their format. */
  readonly byFormat?: boolean;
  readonly gitDir: string;
  readonly commit: CommitId;
  /** Commits that the remote repository already has. Secrets in them are not reported. */
  readonly remoteCommits: readonly CommitId[];
  readonly signal: AbortSignal;
}

/**
 * Finds registered secrets in everything that a commit and its unpublished ancestors add: file contents, file names and
 * commit messages. Ignores secrets that the repository already contains, such as test fixtures, because the agent did
 * not add them.
 */
export async function findLeaks({
  gitDir,
  commit,
  remoteCommits,
  lent = [],
  byFormat = false,
  signal,
}: LeakSearch): Promise<readonly Leak[]> {
  if (secrets.isEmpty && lent.length === 0 && !byFormat) return [];
  const options: GitOptions = { gitDir, signal };
  const { stdout } = await git(
    ['rev-list', '--objects', commit, ...remoteCommits.map((remoteCommit) => `^${remoteCommit}`)],
    options,
  );
  if (stdout === '') return [];
  // Each line is `<id> <path>`, or only `<id>` for a commit.
  const paths = new Map([...stdout.matchAll(/^(\w+) ?(.*)$/gm)].map(([, id = '', path = '']) => [id, path]));
  const lentFileLeaks = [...paths].flatMap(([id, path]) =>
    lent.some((file) => file.blob === id || file.path === path)
      ? [{ secret: 'a file that was lent to it', place: describeLocation('blob', path) }]
      : [],
  );
  const matches = new Map<string, SecretVariant & Leak>();
  const reader = new ObjectReader(({ id, type }, text) => {
    const tokens = byFormat ? findTokens(text).map((token) => ({ name: 'a token or a key', text: token })) : [];
    for (const form of [...secrets.findIn(text), ...tokens]) {
      const place = describeLocation(type, paths.get(id) ?? '');
      matches.set(`${form.name} ${place}`, { ...form, secret: form.name, place });
    }
  });
  const input = [...paths.keys()].map((id) => `${id}\n`).join('');
  await git(['cat-file', '--batch', '--buffer'], { ...options, input, onOutput: (bytes) => reader.write(bytes) });
  const isPreexisting = new Map<string, boolean>();
  for (const { text } of matches.values()) {
    if (!isPreexisting.has(text)) isPreexisting.set(text, await commitsContain(remoteCommits, text, options));
  }
  const newMatches = [...matches.values()].filter(({ text }) => isPreexisting.get(text) !== true);
  return [...lentFileLeaks, ...newMatches.map(({ secret, place }) => ({ secret, place }))];
}

/** Describes a leak's location. Redacts the path, which may contain the secret. */
function describeLocation(type: string, path: string): string {
  const name = `\`${secrets.redact(path)}\``;
  if (type === 'blob') return name;
  if (type === 'tree') return path === '' ? 'the name of a file' : `the name of a file in ${name}`;
  return 'the message of a commit';
}

/**
 * Whether any of the commits contains the text. Passes the text on stdin, because every user of this PC can read
 * command lines.
 */
async function commitsContain(commits: readonly CommitId[], text: string, options: GitOptions): Promise<boolean> {
  if (commits.length === 0) return false;
  const input = `${Buffer.from(text, 'latin1').toString()}\n`;
  return gitSucceeds(['grep', '--quiet', '--text', '--fixed-strings', '-f', '-', ...commits], { ...options, input });
}

export const describeLeak = ({ secret, place }: Leak): string => `${secret} in ${place}`;

import { awaitAll } from '../../../base/await-all.ts';
import { findSecretTokens } from '../../../base/secrets/formats.ts';
import { isTokenLike, readAsUtf16 } from '../../../base/secrets/private-text.ts';
import { SecretMatcher } from '../../../base/secrets/secret-matcher.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import { minSecretLength, toUtf16Bytes } from '../../../base/secrets/values.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { GitError, type GitOptions, git } from '../../git.ts';
import { gitBytes } from '../../git-queries.ts';
import { ObjectReader } from './object-reader.ts';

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
  /** A function, so that the content is never stored or logged with this record. */
  readonly readContent: () => Buffer;
}

interface FindLeaksOptions {
  readonly lentFiles?: readonly LentFile[] | undefined;
  /**
   * Set for the user's own work. Well-known token formats are then reported too, but not the placeholders in files such
   * as `.env.example`.
   */
  readonly isUsersWork?: boolean;
  readonly gitDir: string;
  /** Commits that the remote repository already has. Secrets in them are not reported. */
  readonly remoteCommits: readonly CommitId[];
  readonly signal: AbortSignal;
}

/** Returns the first leak of each commit. Leaks are rare, so one search of all commits usually answers. */
export async function findFirstLeaks(
  commits: readonly (CommitId | null)[],
  options: FindLeaksOptions,
): Promise<readonly (Leak | undefined)[]> {
  const existing = commits.filter((commit) => commit !== null);
  // One search sees each content under only one of its paths, and a lent file is also recognized by its path.
  const canSearchAtOnce = existing.length > 1 && !options.lentFiles?.length;
  if (canSearchAtOnce && (await findLeaks(existing, options)).length === 0) return [];
  return awaitAll(
    commits.map(async (commit) => (commit === null ? undefined : (await findLeaks([commit], options))[0])),
  );
}

/**
 * Finds this PC's known secrets in everything that commits and their unpublished ancestors add: file contents, file
 * names and commit messages. Ignores secrets that the repository already contains, such as test fixtures, because the
 * agent did not add them.
 */
export async function findLeaks(
  commits: readonly CommitId[],
  { gitDir, remoteCommits, lentFiles = [], isUsersWork = false, signal }: FindLeaksOptions,
): Promise<readonly Leak[]> {
  if (secrets.isEmpty && lentFiles.length === 0 && !isUsersWork) return [];
  const options: GitOptions = { gitDir, signal };
  const { stdout } = await git(
    ['rev-list', '--objects', ...commits, ...remoteCommits.map((remoteCommit) => `^${remoteCommit}`)],
    options,
  );
  if (stdout === '') return [];
  // Each line is `<id> <path>`, or only `<id>` for a commit.
  const pathByObjectId = new Map([...stdout.matchAll(/^(\w+) ?(.*)$/gm)].map(([, id = '', path = '']) => [id, path]));
  const lentLines = lentFiles.map(splitLines);
  const lineMatcher = new SecretMatcher(lentLines.flat().flatMap(({ variants }) => variants));
  const lentLinesById = new Map<string, Set<string>>();
  const matches = new Map<string, Leak & { readonly text: string }>();
  const placeholders = new Set<string>();
  const reader = new ObjectReader(({ id, type }, chunk) => {
    const path = pathByObjectId.get(id) ?? '';
    const tokens = isUsersWork ? findSecretTokens(chunk).map((text) => ({ name: 'a token or a key', text })) : [];
    for (const { name, text: found } of [...secrets.findInFileChunk(chunk), ...tokens]) {
      // `git grep` refuses the NUL characters of UTF-16.
      const text = found.replaceAll('\0', '');
      matches.set(`${id} ${text}`, { text, secretName: name, location: describeLocation(type, path) });
      if (isUsersWork && isExampleFile(path) && !isTokenLike(text)) placeholders.add(text);
    }
    for (const { name } of lentFiles.length === 0 ? [] : lineMatcher.findAll(chunk, Number.POSITIVE_INFINITY))
      lentLinesById.set(id, (lentLinesById.get(id) ?? new Set()).add(name));
  });
  const input = [...pathByObjectId.keys()].map((id) => `${id}\n`).join('');
  await git(['cat-file', '--batch', '--buffer'], { ...options, input, onOutput: (bytes) => reader.write(bytes) });
  const candidates = [...matches.values(), ...(lentLinesById.size === 0 ? [] : lentLines.flat())];
  const publicText = await grepCommits(remoteCommits, [...new Set(candidates.map(({ text }) => text))], options);
  const isNew = (text: string): boolean => !publicText.includes(text);
  const copies = lentFiles.flatMap((file, index) => {
    const lines = (lentLines[index] ?? []).map(({ text }) => text);
    const privateLines = lines.filter(isNew);
    const isCopy = ([id, path]: readonly [string, string]): boolean => {
      const found = lentLinesById.get(id);
      if (file.blobId === id || file.path === path) return true;
      if (found === undefined || !hasMostOf(privateLines, found)) return false;
      // A `.env.example` is meant to repeat all but the private lines of a `.env`.
      return !(/\.env\b/.test(file.path) && isExampleFile(path)) || lines.every((line) => found.has(line));
    };
    return [...pathByObjectId].filter(isCopy).map(([, path]) => ({
      secretName: `most or all of the lent \`${file.path}\``,
      location: describeLocation(path === '' ? 'commit' : 'blob', path),
    }));
  });
  const copiedSecrets = [...matches.values()]
    .filter(({ text }) => isNew(text) && !placeholders.has(text))
    .map(({ secretName, location }) => ({ secretName, location }));
  return [...new Map([...copies, ...copiedSecrets].map((leak) => [describeLeak(leak), leak])).values()];
}

export const isExampleFile = (path: string): boolean => /(?:example|sample|template)[^/]*$/.test(path);

/** Returns the lines of a file as Latin-1, like `ObjectReader`. A session holds them as JSON strings. */
function splitLines({ readContent }: LentFile) {
  const bytes = readContent();
  const wideText = readAsUtf16(bytes);
  const lines = findLines(wideText === null ? bytes : Buffer.from(wideText));
  return [...new Set(lines)].map((line) => ({
    text: line,
    variants: [line, JSON.stringify(line).slice(1, -1), toUtf16Bytes(line)].map((text) => ({ name: line, text })),
  }));
}

const findLines = (bytes: Buffer): readonly string[] =>
  (bytes.toString('latin1').match(/[!-\xff](?:[^\r\n\0]*[!-\xff])?/g) ?? []).filter(
    (line) => line.length >= minSecretLength,
  );

/** Less text than this, such as `NODE_ENV=development`, is also written without having been copied. */
const minCopiedLength = 24;

function hasMostOf(lines: readonly string[], foundLines: ReadonlySet<string>): boolean {
  const copiedLength = lines.filter((line) => foundLines.has(line)).join('').length;
  return copiedLength >= minCopiedLength && copiedLength > lines.join('').length / 2;
}

/** Describes a leak's location. Redacts the path, which may contain the secret. */
function describeLocation(type: string, path: string): string {
  const name = `\`${secrets.redact(path)}\``;
  if (type === 'blob') return name;
  if (type === 'tree') return path === '' ? 'the name of a file' : `the name of a file in ${name}`;
  return 'the message of a commit';
}

/**
 * Returns those of the texts that the commits contain, one a line. Passes them on stdin, because other users of this PC
 * could read a command-line argument.
 */
async function grepCommits(commits: readonly CommitId[], texts: readonly string[], options: GitOptions) {
  if (commits.length === 0 || texts.length === 0) return '';
  const input = texts.map((text) => `${Buffer.from(text, 'latin1').toString()}\n`).join('');
  const args = ['grep', '-h', '--only-matching', '--text', '--fixed-strings', '-f', '-', ...commits];
  const output = await gitBytes(args, { ...options, input }).catch((error: unknown) => {
    if (error instanceof GitError && error.exitCode === 1) return Buffer.alloc(0);
    throw error;
  });
  return [...new Set(output.toString('latin1').split('\n'))].join('\n');
}

export const describeLeak = ({ secretName, location }: Leak): string => `${secretName} in ${location}`;

import { tokensIn } from '../../../base/secrets/formats.ts';
import type { Form } from '../../../base/secrets/search.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { type GitOptions, git } from '../../git.ts';
import { holds } from '../../git-answers.ts';
import { ObjectReader } from '../object-reader.ts';

/** A secret that would leave this PC with a commit. */
export interface Leak {
  /** Where the secret is from, such as the name of a variable. */
  readonly secret: string;
  /** Where it is in the commit. */
  readonly place: string;
}

/** A person's file that was copied into the clone. It is never published, whatever it contains. */
export interface LentFile {
  readonly path: string;
  /** Its id in git; null if it is empty. */
  readonly blob: string | null;
}

export interface LeakSearch {
  readonly lent?: readonly LentFile[] | undefined;
  /** Also reports tokens that this process does not know, by their format. */
  readonly byFormat?: boolean;
  readonly gitDir: string;
  readonly commit: CommitId;
  /** Commits of the remote repository. What they contain is not news. */
  readonly known: readonly CommitId[];
  readonly signal: AbortSignal;
}

/**
 * The known secrets in everything that a commit adds: the contents and names of files, and messages, also those of the
 * commits before it. A secret that the repository contains already is not the agent's fault. Tests use such values.
 */
export async function findLeaks({
  gitDir,
  commit,
  known,
  lent = [],
  byFormat = false,
  signal,
}: LeakSearch): Promise<readonly Leak[]> {
  if (secrets.isEmpty && lent.length === 0 && !byFormat) return [];
  const options: GitOptions = { gitDir, signal };
  const { stdout } = await git(['rev-list', '--objects', commit, ...known.map((one) => `^${one}`)], options);
  if (stdout === '') return [];
  // `<id> <path>`, or only `<id>` for a commit.
  const paths = new Map([...stdout.matchAll(/^(\w+) ?(.*)$/gm)].map(([, id = '', path = '']) => [id, path]));
  const given = [...paths].flatMap(([id, path]) =>
    lent.some((file) => file.blob === id || file.path === path)
      ? [{ secret: 'a file that was lent to it', place: placeOf('blob', path) }]
      : [],
  );
  const found = new Map<string, Form & Leak>();
  const reader = new ObjectReader(({ id, type }, text) => {
    const tokens = byFormat ? tokensIn(text).map((token) => ({ name: 'a token or a key', text: token })) : [];
    for (const form of [...secrets.in(text), ...tokens]) {
      const place = placeOf(type, paths.get(id) ?? '');
      found.set(`${form.name} ${place}`, { ...form, secret: form.name, place });
    }
  });
  const input = [...paths.keys()].map((id) => `${id}\n`).join('');
  await git(['cat-file', '--batch', '--buffer'], { ...options, input, onOutput: (bytes) => reader.write(bytes) });
  const isOld = new Map<string, boolean>();
  for (const { text } of found.values()) {
    if (!isOld.has(text)) isOld.set(text, await isIn(known, text, options));
  }
  const news = [...found.values()].filter(({ text }) => isOld.get(text) !== true);
  return [...given, ...news.map(({ secret, place }) => ({ secret, place }))];
}

/** Names the place without the secret, which may be in the path. */
function placeOf(type: string, path: string): string {
  const name = `\`${secrets.hide(path)}\``;
  if (type === 'blob') return name;
  if (type === 'tree') return path === '' ? 'the name of a file' : `the name of a file in ${name}`;
  return 'the message of a commit';
}

/** The text goes to git on standard input, because all users of this PC can read command lines. */
async function isIn(commits: readonly CommitId[], text: string, options: GitOptions): Promise<boolean> {
  if (commits.length === 0) return false;
  const input = `${Buffer.from(text, 'latin1').toString()}\n`;
  return holds(['grep', '--quiet', '--text', '--fixed-strings', '-f', '-', ...commits], { ...options, input });
}

export const describeLeak = ({ secret, place }: Leak): string => `${secret} in ${place}`;

import { lstat, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { readPlainFile } from '../../base/files/plain-file.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';

/** A clone's `.git`, read as files: git never runs in a clone that an agent could write. */

export interface Head {
  /** Null if HEAD is detached. */
  readonly branch: string | null;
  /** Null if HEAD names no commit. */
  readonly commit: CommitId | null;
}

export interface Tip {
  /** As a person says it: "the branch `fix`". */
  readonly name: string;
  readonly commit: CommitId;
  readonly isStash: boolean;
}

const noHead: Head = { branch: null, commit: null };

/** Whether there is a repository at all, and not a link or a file in its place. */
export async function hasRepository(clone: string): Promise<boolean> {
  return (await lstat(join(clone, '.git')).catch(() => null))?.isDirectory() ?? false;
}

export async function readHead(clone: string): Promise<Head> {
  if (!(await hasRepository(clone))) return noHead;
  const gitDir = join(clone, '.git');
  return resolved(await read(join(gitDir, 'HEAD')), gitDir);
}

async function resolved(text: string, gitDir: string): Promise<Head> {
  const head = text.trim();
  const branch = /^ref: refs\/heads\/([^\0-\x20~^:?*[\\\x7f]+)$/.exec(head)?.[1];
  if (branch === undefined) return { branch: null, commit: commitOrNull(head) };
  if (branch.split('/').includes('..')) return noHead;
  const loose = commitOrNull((await read(join(gitDir, 'refs', 'heads', branch))).trim());
  return { branch, commit: loose ?? (await packedRefs(gitDir)).get(`refs/heads/${branch}`) ?? null };
}

/**
 * Places where the agent may have left work that is not in its files: branches, tags, the latest stash, and commits
 * that a detached HEAD has left behind.
 */
export async function readTips(clone: string): Promise<readonly Tip[]> {
  if (!(await hasRepository(clone))) return [];
  const gitDir = join(clone, '.git');
  const refs = new Map(await packedRefs(gitDir));
  for (const name of await readdir(join(gitDir, 'refs'), { recursive: true }).catch(() => [])) {
    const commit = commitOrNull((await read(join(gitDir, 'refs', name))).trim());
    if (commit !== null) refs.set(`refs/${name}`, commit);
  }
  const tips = [...refs].flatMap(([ref, commit]) => {
    const [, kind, name] = /^refs\/(heads|tags|stash)\/?(.*)$/s.exec(ref) ?? [];
    return kind === undefined ? [] : [{ name: nameOf(kind, name ?? ''), commit, isStash: kind === 'stash' }];
  });
  return [...tips, ...(await leftBehind(gitDir))];
}

const nameOf = (kind: string, name: string): string =>
  kind === 'stash' ? 'the stash' : `the ${kind === 'heads' ? 'branch' : 'tag'} \`${name}\``;

/**
 * Reads the log of HEAD, whose lines are `<from> <to> <who> <when>\tcheckout: moving from X to Y`. X is a commit's id
 * if HEAD was detached.
 */
async function leftBehind(gitDir: string): Promise<readonly Tip[]> {
  const log = await read(join(gitDir, 'logs', 'HEAD'));
  const left = [...log.matchAll(/\tcheckout: moving from ([0-9a-f]{40,64}) to /g)].slice(-maxLeftBehind);
  return left.flatMap(([, id = '']) => {
    const commit = commitOrNull(id);
    return commit === null ? [] : [{ name: `the commit ${id.slice(0, 10)}`, commit, isStash: false }];
  });
}

const maxLeftBehind = 20;

/**
 * Whether HEAD moved from one commit to the other only by `git commit`, perhaps with `--amend`. The index is then still
 * based on the first one.
 */
export async function hasOnlyCommitted(clone: string, from: CommitId, to: CommitId): Promise<boolean> {
  const log = await read(join(clone, '.git', 'logs', 'HEAD'));
  let at: string = to;
  for (const [, before, after, action] of [...log.matchAll(/^(\w+) (\w+) .*\t(\w+)/gm)].reverse()) {
    if (at === from) return true;
    if (before === after) continue;
    if (after !== at || before === undefined || action !== 'commit') return false;
    at = before;
  }
  return at === from;
}

export interface Worktree {
  readonly folder: string;
  /** Null if it cannot be read. */
  readonly commit: CommitId | null;
}

/** The folders of `git worktree add` that are still there. */
export async function readWorktrees(clone: string): Promise<readonly Worktree[]> {
  if (!(await hasRepository(clone))) return [];
  const gitDir = join(clone, '.git');
  const names = await readdir(join(gitDir, 'worktrees')).catch(() => []);
  const found = await Promise.all(
    names.map(async (name) => {
      const link = (await read(join(gitDir, 'worktrees', name, 'gitdir'))).trim();
      if (link === '' || !(await isThere(link))) return [];
      const { commit } = await resolved(await read(join(gitDir, 'worktrees', name, 'HEAD')), gitDir);
      return [{ folder: dirname(link), commit }];
    }),
  );
  return found.flat();
}

/** Whether a repository is as it was cloned from somewhere: its last commit is one that a remote has. */
export async function isDownload(folder: string): Promise<boolean> {
  const { commit } = await readHead(folder);
  if (commit === null) return false;
  const gitDir = join(folder, '.git');
  const packed = [...(await packedRefs(gitDir))].flatMap(([ref, id]) => (ref.startsWith('refs/remotes/') ? [id] : []));
  if (packed.includes(commit)) return true;
  const remotes = join(gitDir, 'refs', 'remotes');
  const names = await readdir(remotes, { recursive: true }).catch(() => []);
  return (await Promise.all(names.map((name) => read(join(remotes, name))))).some((text) => text.trim() === commit);
}

const isThere = async (path: string): Promise<boolean> => (await lstat(path).catch(() => null)) !== null;

/** Whether the agent has run `git fetch` or `git pull`. The peer's own fetches do not leave this file. */
export const hasFetched = (clone: string): Promise<boolean> => isThere(join(clone, '.git', 'FETCH_HEAD'));

/** Operations that the agent may not have finished, each with the path in `.git` that shows it. */
const operations = [
  ['rebase', 'rebase-merge'],
  ['am', 'rebase-apply/applying'],
  ['rebase', 'rebase-apply'],
  ['cherry-pick', 'sequencer'],
  ['bisect', 'BISECT_LOG'],
] as const;
export type GitOperation = (typeof operations)[number][0];

export async function readOperation(clone: string): Promise<GitOperation | null> {
  if (!(await hasRepository(clone))) return null;
  for (const [operation, path] of operations) {
    if (await isThere(join(clone, '.git', path))) return operation;
  }
  return null;
}

async function packedRefs(gitDir: string): Promise<ReadonlyMap<string, CommitId>> {
  const lines = (await read(join(gitDir, 'packed-refs'))).split('\n');
  return new Map(
    lines.flatMap((line) => {
      const space = line.indexOf(' ');
      const commit = commitOrNull(line.slice(0, space));
      return commit === null ? [] : [[line.slice(space + 1), commit]];
    }),
  );
}

/** Far more than any HEAD or list of refs that matters. */
const maxRefBytes = 4 * 1024 * 1024;

const read = async (path: string): Promise<string> => (await readPlainFile(path, maxRefBytes)) ?? '';

const commitOrNull = (text: string): CommitId | null => commitIdSchema.safeParse(text).data ?? null;

import { lstat, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';

/**
 * A clone's HEAD. This module reads `.git` as plain files, because git must never run in a clone that an agent could
 * write to.
 */

export interface Head {
  /** Null if HEAD is detached. */
  readonly branch: string | null;
  /** Null if HEAD names no commit. */
  readonly commit: CommitId | null;
}

export interface Tip {
  /** A description for users, such as "the branch `fix`". */
  readonly name: string;
  readonly commit: CommitId;
  readonly isStash: boolean;
}

const noHead: Head = { branch: null, commit: null };

/** Whether `.git` is a real directory, and not a symlink, a file or missing. */
export async function hasRepository(clone: string): Promise<boolean> {
  return (await lstat(join(clone, '.git')).catch(() => null))?.isDirectory() ?? false;
}

export async function readHead(clone: string): Promise<Head> {
  if (!(await hasRepository(clone))) return noHead;
  const gitDir = join(clone, '.git');
  return resolveHead(await readOrEmpty(join(gitDir, 'HEAD')), gitDir);
}

async function resolveHead(text: string, gitDir: string): Promise<Head> {
  const head = text.trim();
  const branch = /^ref: refs\/heads\/([^\0-\x20~^:?*[\\\x7f]+)$/.exec(head)?.[1];
  if (branch === undefined) return { branch: null, commit: commitOrNull(head) };
  if (branch.split('/').includes('..')) return noHead;
  const loose = commitOrNull((await readOrEmpty(join(gitDir, 'refs', 'heads', branch))).trim());
  return { branch, commit: loose ?? (await readPackedRefs(gitDir)).get(`refs/heads/${branch}`) ?? null };
}

/**
 * Lists the places where the agent may have left work outside its working tree: branches, tags, the latest stash, and
 * commits abandoned on a detached HEAD.
 */
export async function readTips(clone: string): Promise<readonly Tip[]> {
  if (!(await hasRepository(clone))) return [];
  const gitDir = join(clone, '.git');
  const refs = new Map(await readPackedRefs(gitDir));
  for (const name of await readdir(join(gitDir, 'refs'), { recursive: true }).catch(() => [])) {
    const commit = commitOrNull((await readOrEmpty(join(gitDir, 'refs', name))).trim());
    if (commit !== null) refs.set(`refs/${name}`, commit);
  }
  const tips = [...refs].flatMap(([ref, commit]) => {
    const [, kind, name] = /^refs\/(heads|tags|stash)\/?(.*)$/s.exec(ref) ?? [];
    return kind === undefined ? [] : [{ name: describeRef(kind, name ?? ''), commit, isStash: kind === 'stash' }];
  });
  return [...tips, ...(await readAbandonedCommits(gitDir))];
}

const describeRef = (kind: string, name: string): string =>
  kind === 'stash' ? 'the stash' : `the ${kind === 'heads' ? 'branch' : 'tag'} \`${name}\``;

/**
 * Finds commits abandoned on a detached HEAD. Parses the reflog, whose lines are `<from> <to> <who> <when>\tcheckout:
 * moving from X to Y`. X is a commit id if HEAD was detached.
 */
async function readAbandonedCommits(gitDir: string): Promise<readonly Tip[]> {
  const reflog = await readOrEmpty(join(gitDir, 'logs', 'HEAD'));
  const checkouts = [...reflog.matchAll(/\tcheckout: moving from ([0-9a-f]{40,64}) to /g)].slice(-maxAbandonedCommits);
  return checkouts.flatMap(([, id = '']) => {
    const commit = commitOrNull(id);
    return commit === null ? [] : [{ name: `the commit ${id.slice(0, 10)}`, commit, isStash: false }];
  });
}

const maxAbandonedCommits = 20;

/**
 * Whether HEAD moved from `from` to `to` only through `git commit`, with or without `--amend`. If so, the index is
 * still based on `from`.
 */
export async function hasOnlyCommitted(clone: string, from: CommitId, to: CommitId): Promise<boolean> {
  const reflog = await readOrEmpty(join(clone, '.git', 'logs', 'HEAD'));
  let current: string = to;
  for (const [, before, after, action] of [...reflog.matchAll(/^(\w+) (\w+) .*\t(\w+)/gm)].reverse()) {
    if (current === from) return true;
    if (before === after) continue;
    if (after !== current || before === undefined || action !== 'commit') return false;
    current = before;
  }
  return current === from;
}

export interface Worktree {
  readonly folder: string;
  /** Null if the worktree's HEAD cannot be read. */
  readonly commit: CommitId | null;
}

/** Lists the worktrees from `git worktree add` that still exist. */
export async function readWorktrees(clone: string): Promise<readonly Worktree[]> {
  if (!(await hasRepository(clone))) return [];
  const gitDir = join(clone, '.git');
  const names = await readdir(join(gitDir, 'worktrees')).catch(() => []);
  const worktrees = await Promise.all(
    names.map(async (name) => {
      const link = (await readOrEmpty(join(gitDir, 'worktrees', name, 'gitdir'))).trim();
      if (link === '' || !(await exists(link))) return [];
      const { commit } = await resolveHead(await readOrEmpty(join(gitDir, 'worktrees', name, 'HEAD')), gitDir);
      return [{ folder: dirname(link), commit }];
    }),
  );
  return worktrees.flat();
}

/** Whether a repository is a clone without local commits: its HEAD equals a remote-tracking ref. */
export async function isPristineClone(folder: string): Promise<boolean> {
  const { commit } = await readHead(folder);
  if (commit === null) return false;
  const gitDir = join(folder, '.git');
  const packed = [...(await readPackedRefs(gitDir))].flatMap(([ref, id]) =>
    ref.startsWith('refs/remotes/') ? [id] : [],
  );
  if (packed.includes(commit)) return true;
  const remotes = join(gitDir, 'refs', 'remotes');
  const names = await readdir(remotes, { recursive: true }).catch(() => []);
  return (await Promise.all(names.map((name) => readOrEmpty(join(remotes, name))))).some(
    (text) => text.trim() === commit,
  );
}

const exists = async (path: string): Promise<boolean> => (await lstat(path).catch(() => null)) !== null;

/** Whether the agent has run `git fetch` or `git pull`. The peer's own fetches do not write FETCH_HEAD. */
export const hasFetched = (clone: string): Promise<boolean> => exists(join(clone, '.git', 'FETCH_HEAD'));

/** Operations that the agent may have left unfinished, each with the path in `.git` that indicates it. */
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
    if (await exists(join(clone, '.git', path))) return operation;
  }
  return null;
}

async function readPackedRefs(gitDir: string): Promise<ReadonlyMap<string, CommitId>> {
  const lines = (await readOrEmpty(join(gitDir, 'packed-refs'))).split('\n');
  return new Map(
    lines.flatMap((line) => {
      const space = line.indexOf(' ');
      const commit = commitOrNull(line.slice(0, space));
      return commit === null ? [] : [[line.slice(space + 1), commit]];
    }),
  );
}

/** Far larger than any legitimate HEAD or list of refs. */
const maxRefBytes = 4 * 1024 * 1024;

const readOrEmpty = async (path: string): Promise<string> => (await readRegularFile(path, maxRefBytes)) ?? '';

const commitOrNull = (text: string): CommitId | null => commitIdSchema.safeParse(text).data ?? null;

import { dirname, join } from 'node:path';
import { globInside } from '../base/files/glob.ts';
import { listFilesInside } from '../base/files/inside.ts';
import { exists, lstatOrNull, realpathOrNull } from '../base/files/inspect.ts';
import { readWholeFile } from '../base/files/regular-file.ts';
import type { CommitId } from '../protocol/values/ids.ts';
import { commitOrNull } from '../protocol/values/short-ids.ts';

/**
 * A clone's HEAD. This module reads `.git` as plain files instead of running git, because an agent could have added
 * hooks or config that run code.
 */

export interface Head {
  /** Null if HEAD is detached. */
  readonly branch: string | null;
  /** Null if HEAD names no commit. */
  readonly commit: CommitId | null;
}

/** A commit at the end of a line of work: a branch, a tag, a stash or an abandoned detached HEAD. */
export interface CommitTip {
  /** A description for users, such as "the branch `fix`". */
  readonly description: string;
  readonly commit: CommitId;
  readonly isStash: boolean;
}

const noHead: Head = { branch: null, commit: null };

/** Whether `.git` is a real directory, and not a symlink, a file or missing. */
export async function hasGitFolder(clone: string): Promise<boolean> {
  return lstatOrNull(join(clone, '.git'))?.isDirectory() ?? false;
}

export async function readHead(clone: string): Promise<Head> {
  if (!(await hasGitFolder(clone))) return noHead;
  const gitDir = join(clone, '.git');
  return resolveHead(await readOrEmpty(gitDir, 'HEAD'), gitDir);
}

/** Like `readHead`, but for a repository of the user's, which may also be bare or behind a link. */
export async function readRepositoryHead(path: string): Promise<Head> {
  const folder = realpathOrNull(path) ?? path;
  if (await exists(join(folder, '.git'))) return readHead(folder);
  return resolveHead(await readOrEmpty(folder, 'HEAD'), folder);
}

async function resolveHead(text: string, gitDir: string): Promise<Head> {
  const head = text.trim();
  const branch = /^ref: refs\/heads\/([^\0-\x20~^:?*[\\\x7f]+)$/.exec(head)?.[1];
  if (branch === undefined) return { branch: null, commit: commitOrNull(head) };
  if (branch.split('/').includes('..')) return noHead;
  const looseRefCommit = commitOrNull((await readOrEmpty(gitDir, 'refs', 'heads', branch)).trim());
  return { branch, commit: looseRefCommit ?? (await readPackedRefs(gitDir)).get(`refs/heads/${branch}`) ?? null };
}

/**
 * Lists the places where the agent may have left work outside its working tree: branches, tags, stashes, and
 * commits abandoned on a detached HEAD.
 */
export async function readTips(clone: string): Promise<readonly CommitTip[]> {
  if (!(await hasGitFolder(clone))) return [];
  const gitDir = join(clone, '.git');
  const refs = await readRefs(gitDir);
  const tips = [...refs].flatMap(([ref, commit]) => {
    const [, kind, name] = /^refs\/(heads|tags)\/(.*)$/s.exec(ref) ?? [];
    const description = `the ${kind === 'heads' ? 'branch' : 'tag'} \`${name}\``;
    return kind === undefined ? [] : [{ description, commit, isStash: false }];
  });
  return [...tips, ...(await readStashes(gitDir, refs.get('refs/stash'))), ...(await readAbandonedCommits(gitDir))];
}

/** Only the latest stash has a ref. The earlier ones are entries of its reflog. */
async function readStashes(gitDir: string, latest: CommitId | undefined): Promise<readonly CommitTip[]> {
  if (latest === undefined) return [];
  const reflog = await readOrEmpty(gitDir, 'logs', 'refs', 'stash');
  const logged = [...reflog.matchAll(/^\w+ (\w+) /gm)].flatMap(([, id = '']) => commitOrNull(id) ?? []).reverse();
  const commits = [latest, ...logged.slice(1)];
  return commits.map((commit, index) => ({
    description: commits.length === 1 ? 'the stash' : `the stash \`stash@{${index}}\``,
    commit,
    isStash: true,
  }));
}

/**
 * Finds commits abandoned on a detached HEAD, by parsing the reflog. In a `checkout: moving from X to Y` entry, X is a
 * commit id if HEAD was detached.
 */
async function readAbandonedCommits(gitDir: string): Promise<readonly CommitTip[]> {
  const reflog = await readOrEmpty(gitDir, 'logs', 'HEAD');
  const checkouts = [...reflog.matchAll(/\tcheckout: moving from ([0-9a-f]{40,64}) to /g)];
  return checkouts.flatMap(([, id = '']) => {
    const commit = commitOrNull(id);
    return commit === null ? [] : [{ description: `the commit ${id.slice(0, 10)}`, commit, isStash: false }];
  });
}

/**
 * Whether HEAD moved from the commit `from` to the commit `to` only through `git commit`, with or without `--amend`. If
 * so, no checkout or reset has replaced the index in between.
 */
export async function hasMovedOnlyByCommits(clone: string, from: CommitId, to: CommitId): Promise<boolean> {
  const reflog = await readOrEmpty(clone, '.git', 'logs', 'HEAD');
  let current: string = to;
  for (const [, before, after, action] of [...reflog.matchAll(/^(\w+) (\w+) .*\t(\w+)/gm)].reverse()) {
    if (current === from) return true;
    if (before === after) continue;
    if (after !== current || before === undefined || action !== 'commit') return false;
    current = before;
  }
  return current === from;
}

/** `commit` is null if the worktree's HEAD cannot be read. */
export interface Worktree extends Head {
  readonly folder: string;
  /** False if the folder is gone, as after it was made in a sandbox's private `/tmp`. Its commits are still there. */
  readonly exists: boolean;
}

/** Lists the worktrees from `git worktree add`. */
export async function readWorktrees(clone: string): Promise<readonly Worktree[]> {
  if (!(await hasGitFolder(clone))) return [];
  const gitDir = join(clone, '.git');
  const names = globInside(gitDir, 'worktrees', ['*']);
  const worktrees = await Promise.all(
    names.map(async (name) => {
      const gitFilePath = (await readOrEmpty(gitDir, 'worktrees', name, 'gitdir')).trim();
      if (gitFilePath === '') return [];
      const head = await resolveHead(await readOrEmpty(gitDir, 'worktrees', name, 'HEAD'), gitDir);
      const folder = (await findInClone(clone, dirname(gitFilePath), name)) ?? dirname(gitFilePath);
      return [{ ...head, folder, exists: await exists(join(folder, '.git')) }];
    }),
  );
  return worktrees.flat();
}

/**
 * git records the path that the agent saw. In a sandbox that is `/code/app/.worktrees/old`, so each ending of the path is
 * tried in the clone.
 */
async function findInClone(clone: string, recordedFolder: string, name: string): Promise<string | null> {
  const segments = recordedFolder.split('/').filter((segment) => segment !== '' && segment !== '..');
  for (const start of segments.keys()) {
    const folder = join(clone, ...segments.slice(start));
    if ((await readWorktreeName(folder)) === name) return folder;
  }
  return null;
}

/** Returns null unless the folder has the `.git` file of a worktree. The path in that file need not exist. */
export const readWorktreeName = async (folder: string): Promise<string | null> =>
  /^gitdir: .*\/worktrees\/([^/\n]+)\n?$/.exec(await readOrEmpty(folder, '.git'))?.[1] ?? null;

/** Whether a repository is a clone without local commits: its HEAD equals a remote-tracking ref. */
export async function isPristineClone(folder: string): Promise<boolean> {
  const { commit } = await readHead(folder);
  if (commit === null) return false;
  return [...(await readRefs(join(folder, '.git')))].some(
    ([ref, id]) => ref.startsWith('refs/remotes/') && id === commit,
  );
}

/**
 * Whether the agent has run `git fetch` or `git pull`. Only those write FETCH_HEAD, because the peer fetches with
 * `--no-write-fetch-head`.
 */
export const hasFetched = (clone: string): Promise<boolean> => exists(join(clone, '.git', 'FETCH_HEAD'));

/** Operations that the agent may have left unfinished, each with the path in `.git` that indicates it. */
const operationMarkers = [
  ['rebase', 'rebase-merge'],
  ['am', 'rebase-apply/applying'],
  ['rebase', 'rebase-apply'],
  ['cherry-pick', 'sequencer'],
  ['bisect', 'BISECT_LOG'],
] as const;
export type GitOperation = (typeof operationMarkers)[number][0];

export const readUnfinishedOperation = async (clone: string): Promise<GitOperation | null> =>
  (await hasGitFolder(clone)) ? findOperation(join(clone, '.git'), operationMarkers) : null;

/** Also finds an operation that only waits for `git commit`. An agent's work gets that commit anyway. */
export const readPausedOperation = (gitDir: string) =>
  findOperation(gitDir, [
    ...operationMarkers,
    ['merge', 'MERGE_HEAD'],
    ['cherry-pick', 'CHERRY_PICK_HEAD'],
    ['revert', 'REVERT_HEAD'],
  ]);

async function findOperation<Name>(
  gitDir: string,
  markers: readonly (readonly [Name, string])[],
): Promise<Name | null> {
  for (const [operation, path] of markers) if (await exists(join(gitDir, path))) return operation;
  return null;
}

async function readRefs(gitDir: string): Promise<ReadonlyMap<string, CommitId>> {
  const refs = new Map(await readPackedRefs(gitDir));
  for (const name of listFilesInside(gitDir, join(gitDir, 'refs'))) {
    const commit = commitOrNull((await readOrEmpty(gitDir, 'refs', name)).trim());
    if (commit !== null) refs.set(`refs/${name}`, commit);
  }
  return refs;
}

async function readPackedRefs(gitDir: string): Promise<ReadonlyMap<string, CommitId>> {
  const lines = (await readOrEmpty(gitDir, 'packed-refs')).split('\n');
  return new Map(
    lines.flatMap((line) => {
      const space = line.indexOf(' ');
      const commit = commitOrNull(line.slice(0, space));
      return commit === null ? [] : [[line.slice(space + 1), commit]];
    }),
  );
}

const readOrEmpty = async (root: string, ...names: readonly string[]): Promise<string> =>
  (await readWholeFile(root, join(...names))) ?? '';

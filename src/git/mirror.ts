import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm, stat, utimes } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { type CommitId, commitIdSchema } from '../protocol/values/ids.ts';
import { WorkspaceError } from './errors.ts';
import { GitError, type GitRemote, git, quietFetch } from './git.ts';
import { hasCommit, holds } from './git-answers.ts';
import { checkDisk, checkSpace, type FreeBytes, freeBytesOf, historyBytes } from './space.ts';

/** Where the work starts. */
export interface Base {
  readonly branch: string;
  readonly commit: CommitId;
}

/** A bare repository with the remote's branches and tags. Until `release` it is neither removed nor replaced. */
export interface Borrowed {
  readonly dir: string;
  readonly release: () => void;
}

export interface Mirror extends Borrowed {
  readonly base: Base;
  /** Each branch with its last commit. */
  readonly branches: ReadonlyMap<string, CommitId>;
}

/** The next task in the repository would only have to fetch it again. */
const keptForMs = 90 * 24 * 3_600_000;

/**
 * A bare copy of every repository that agents have worked on: `mirrors/<hash of its URL>`. Only fetches write to it,
 * one at a time. Clones use the mirror's objects, so these are packed from time to time, but never removed.
 */
export class Mirrors {
  readonly #folder: string;
  readonly #freeBytes: FreeBytes;
  readonly #queues = new Map<string, Promise<unknown>>();
  /** How many borrowers each mirror has. */
  readonly #lent = new Map<string, number>();
  /** Mirrors that are free of files left by killed git processes. */
  readonly #tidied = new Set<string>();

  constructor(home: string, freeBytes = freeBytesOf) {
    this.#folder = join(home, 'mirrors');
    this.#freeBytes = freeBytes;
  }

  /** The path of the mirror with that folder name. */
  named(name: string): string {
    return join(this.#folder, name);
  }

  has(url: string): boolean {
    return existsSync(this.#dir(url));
  }

  /** Fetches, and lends the mirror. `base` null means the default branch. @throws GitError and WorkspaceError. */
  refresh(remote: GitRemote, base: string | null, signal: AbortSignal): Promise<Mirror> {
    const dir = this.#dir(remote.url);
    return this.#inTurn(dir, async () => {
      signal.throwIfAborted();
      const known = base ?? remote.defaultBranch ?? null;
      const usual = known === null ? await defaultBase(remote, signal) : null;
      await this.#bringUpToDate(dir, remote, usual, signal);
      if (base !== null && isPullHead.test(base)) await fetchPull(dir, remote, base, signal);
      const branches = await branchesIn(dir);
      const branch = known ?? usual?.branch ?? '';
      const commit = branches.get(branch);
      if (commit === undefined) throw base === null && branches.size > 0 ? noDefault() : noBranch(branch, branches);
      return { dir, base: { branch, commit }, branches, release: this.#lend(dir) };
    });
  }

  /** Fetches, and lends the mirror to a caller that knows its commit. @throws GitError and WorkspaceError. */
  borrow(remote: GitRemote, signal: AbortSignal): Promise<Borrowed> {
    const dir = this.#dir(remote.url);
    return this.#inTurn(dir, async () => {
      signal.throwIfAborted();
      await this.#bringUpToDate(dir, remote, null, signal);
      return { dir, release: this.#lend(dir) };
    });
  }

  /** Removes a mirror that cannot be cloned, unless it is in use. */
  discard(url: string): Promise<void> {
    const dir = this.#dir(url);
    return this.#inTurn(dir, async () => {
      if (!this.#isLent(dir)) await rm(dir, { recursive: true, force: true });
    });
  }

  /** Removes the mirrors that have not been used for months. No kept folder is that old. */
  async prune(): Promise<void> {
    for (const name of await readdir(this.#folder).catch(() => [])) {
      const dir = join(this.#folder, name);
      await this.#inTurn(dir, async () => {
        const isOld = Date.now() - (await stat(dir)).mtimeMs > keptForMs;
        if (isOld && !this.#isLent(dir)) await rm(dir, { recursive: true, force: true });
      });
    }
  }

  /** Finds out whether git failed because of the disk: see `checkDisk`. */
  checkDisk(): Promise<void> {
    return checkDisk(this.#folder, this.#freeBytes);
  }

  #lend(dir: string): () => void {
    const change = (by: number): void => void this.#lent.set(dir, (this.#lent.get(dir) ?? 0) + by);
    change(1);
    let isBack = false;
    return () => {
      if (!isBack) change(-1);
      isBack = true;
    };
  }

  #isLent(dir: string): boolean {
    return (this.#lent.get(dir) ?? 0) > 0;
  }

  #inTurn<T>(dir: string, action: () => Promise<T>): Promise<T> {
    const result = (this.#queues.get(dir) ?? Promise.resolve()).then(action);
    this.#queues.set(
      dir,
      result.catch(() => {}),
    );
    return result;
  }

  /** `known` is any commit of the remote, if the caller already knows one. Its id shows which hash function to use. */
  async #bringUpToDate(dir: string, remote: GitRemote, known: Base | null, signal: AbortSignal): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    await checkSpace(this.#folder, 0, this.#freeBytes);
    try {
      if (!existsSync(dir) || !(await this.#update(dir, remote, signal)))
        await this.#create(dir, remote, known, signal);
    } catch (error) {
      await this.checkDisk();
      throw error;
    }
    await checkSpace(this.#folder, await historyBytes(dir), this.#freeBytes);
  }

  /**
   * Fetches into an existing mirror. Returns false if the mirror seems to be damaged, for example by a power cut. The
   * caller then creates a new one, which costs only a fetch.
   */
  async #update(dir: string, remote: GitRemote, signal: AbortSignal): Promise<boolean> {
    await utimes(dir, new Date(), new Date());
    await this.#tidy(dir);
    if (!this.#isLent(dir)) await packIfNeeded(dir, signal);
    const fetched = async (): Promise<boolean> => {
      try {
        await fetchAll(dir, remote, signal);
        return true;
      } catch (error) {
        this.#tidied.delete(dir);
        if (error instanceof GitError && error.code === 'failed') return false;
        throw error;
      }
    };
    // If the connection broke for a moment, only the second fetch can tell. It costs less than all of the history.
    return (await fetched()) || fetched();
  }

  /** The mirror gets its name only once it is complete, so an interrupted fetch leaves none. */
  async #create(dir: string, remote: GitRemote, known: Base | null, signal: AbortSignal): Promise<void> {
    if (this.#isLent(dir)) {
      throw new WorkspaceError(
        'mirror-in-use',
        'the copy of the repository on this PC is damaged, and another attempt still uses it: try later',
      );
    }
    const unfinished = `${dir}.new`;
    const fill = async (like: CommitId | null): Promise<void> => {
      await rm(unfinished, { recursive: true, force: true });
      await initBare(unfinished, like);
      await fetchAll(unfinished, remote, signal);
    };
    const isFailure = (error: unknown): error is GitError => error instanceof GitError && error.code === 'failed';
    // A forge that names the default branch probably uses SHA-1. So one question less is needed.
    const isGuess = known === null && remote.defaultBranch !== undefined;
    await fill(isGuess ? null : (known?.commit ?? (await anyCommit(remote, signal))))
      .catch(async (error: unknown) => {
        if (!isGuess || !isFailure(error)) throw error;
        await fill(await anyCommit(remote, signal));
      })
      .catch((error: unknown) => {
        throw isFailure(error) ? fromOutside(error, remote) : error;
      });
    await rm(dir, { recursive: true, force: true });
    await rename(unfinished, dir);
    this.#tidied.add(dir);
  }

  /**
   * Removes the locks and temporary files of killed git processes. No other process uses this home, so all of them are
   * stale.
   */
  async #tidy(dir: string): Promise<void> {
    if (this.#tidied.has(dir)) return;
    for (const path of await readdir(dir, { recursive: true })) {
      if (/\.lock$|(^|\/)tmp_(pack|idx|obj|rev)_[^/]*$/.test(path)) await rm(join(dir, path), { force: true });
    }
    this.#tidied.add(dir);
  }

  #dir(url: string): string {
    return join(this.#folder, createHash('sha256').update(url).digest('hex').slice(0, 24));
  }
}

/** The branch that the remote's HEAD names, and its last commit. @throws WorkspaceError if there is none. */
export async function defaultBase(remote: GitRemote, signal: AbortSignal): Promise<Base> {
  const { stdout } = await git(['ls-remote', '--symref', '--', remote.url, 'HEAD', 'refs/heads/*'], { remote, signal });
  const branch = /^ref: refs\/heads\/(.+)\tHEAD$/m.exec(stdout)?.[1];
  const line = stdout.split('\n').find((one) => one.endsWith(`\trefs/heads/${branch}`));
  if (branch !== undefined && line !== undefined) return { branch, commit: commitIn(line) };
  if (!stdout.includes('\trefs/heads/')) throw emptyRepository();
  throw noDefault();
}

const noDefault = (): WorkspaceError =>
  new WorkspaceError('no-default-branch', 'the repository has no default branch: name one with --base');

/**
 * Explains why a fetch into a new mirror failed. The new mirror cannot be damaged, so the connection broke, or the
 * fetched folder is damaged.
 */
function fromOutside({ message, stderr, exitCode }: GitError, { url }: GitRemote): Error {
  if (!isAbsolute(url)) return new GitError('network', message, stderr, exitCode);
  return new WorkspaceError(
    'damaged-repository',
    `the repository in ${url} cannot be read (${message}): run \`git fsck\` there`,
  );
}

/** GitHub shows the branch of every pull request under this name, also if it is in a fork. */
const isPullHead = /^pull\/\d+\/head$/;

/** The next fetch of all branches removes it again. */
async function fetchPull(dir: string, remote: GitRemote, name: string, signal: AbortSignal): Promise<void> {
  const args = [...quietFetch, '--', remote.url, `+refs/${name}:refs/heads/${name}`];
  await git(args, { gitDir: dir, remote, signal });
}

/**
 * Fetches a commit that the mirror may lack because it was removed from its branch. Most servers still have it for a
 * while, and saved work can only be unpacked on top of its base.
 */
export async function fetchCommit(dir: string, remote: GitRemote, commit: CommitId, signal: AbortSignal) {
  if (await hasCommit(commit, { gitDir: dir, signal })) return;
  await git([...quietFetch, '--', remote.url, commit], { gitDir: dir, remote, signal }).catch(() => {});
}

const AllRefs = ['+refs/heads/*:refs/heads/*', '+refs/tags/*:refs/tags/*'];

/** As `git gc --auto`: about 6,700 files with one object each, counted in one of the 256 folders, or 50 packs. */
const mostLoosePerFolder = 27;
const mostPacks = 50;

/**
 * Every fetch adds files. After thousands of them, git would be slow, and the disk could run out of inodes. Keeps all
 * objects, because kept folders may use some that no branch has any more. No other process may read the repository.
 */
async function packIfNeeded(gitDir: string, signal: AbortSignal): Promise<void> {
  const objects = join(gitDir, 'objects');
  const [loose, packs] = [await namesIn(join(objects, '17')), await namesIn(join(objects, 'pack'))];
  const isFine =
    loose.length <= mostLoosePerFolder && packs.filter((name) => name.endsWith('.pack')).length <= mostPacks;
  if (isFine) return;
  // Without a pack, the second command would leave out the objects that no branch has any more.
  await git(['repack', '-d', '--quiet'], { gitDir, signal });
  await git(['repack', '-a', '-d', '-k', '--quiet'], { gitDir, signal });
  await git(['pack-refs', '--all'], { gitDir, signal });
}

const namesIn = (folder: string): Promise<readonly string[]> => readdir(folder).catch(() => []);

/** Creates a bare repository with the hash function of this commit's id, SHA-1 or SHA-256. Null means SHA-1. */
export async function initBare(dir: string, like: CommitId | null): Promise<void> {
  const format = like?.length === 64 ? 'sha256' : 'sha1';
  await git(['init', '--quiet', '--bare', '--template=', `--object-format=${format}`, '--', dir]);
}

async function anyCommit(remote: GitRemote, signal: AbortSignal): Promise<CommitId> {
  const { stdout } = await git(['ls-remote', '--heads', '--', remote.url], { remote, signal });
  const first = commitIdSchema.safeParse(stdout.split('\t')[0]);
  if (!first.success) throw emptyRepository();
  return first.data;
}

const emptyRepository = (): WorkspaceError =>
  new WorkspaceError('empty-repository', 'the repository is empty: push a first commit to it');

/** @throws GitError, with the code `failed` only if the remote answers other requests. */
async function fetchAll(dir: string, remote: GitRemote, signal: AbortSignal): Promise<void> {
  // If the remote is shallow, the mirror becomes shallow too.
  const args = [...quietFetch, '--prune', '--update-shallow', '--', remote.url, ...AllRefs];
  try {
    await git(args, { gitDir: dir, remote, signal, timeoutMs: 60 * 60_000 });
  } catch (error) {
    if (!(error instanceof GitError) || ['aborted', 'timeout', 'no-git'].includes(error.code)) throw error;
    await git(['ls-remote', '--', remote.url, 'HEAD'], { remote, signal });
    throw new GitError('failed', error.message, error.stderr, error.exitCode);
  }
}

async function branchesIn(dir: string): Promise<ReadonlyMap<string, CommitId>> {
  const format = '--format=%(objectname) %(refname:lstrip=2)';
  const { stdout } = await git(['for-each-ref', format, 'refs/heads/'], { gitDir: dir });
  const lines = stdout.split('\n').filter((line) => line !== '');
  return new Map(lines.map((line) => [line.slice(line.indexOf(' ') + 1), commitIn(line)]));
}

export const hasBranch = ({ dir: gitDir }: Borrowed, branch: string, signal: AbortSignal): Promise<boolean> =>
  holds(['show-ref', '--verify', '--quiet', `refs/heads/${branch}`], { gitDir, signal });

const commitIn = (line: string): CommitId => commitIdSchema.parse(line.split(/\s/, 1)[0]);

const noBranch = (branch: string, { size }: ReadonlyMap<string, CommitId>): WorkspaceError =>
  size === 0 ? emptyRepository() : new WorkspaceError('no-such-branch', `the repository has no branch \`${branch}\``);

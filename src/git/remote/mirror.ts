import { hash } from 'node:crypto';
import { existsSync, mkdirSync, utimesSync } from 'node:fs';
import { readdir, rename, rm, stat } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import PQueue from 'p-queue';
import { listEntries, readFileOrEmpty } from '../../base/files/inspect.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import {
  type FreeSpaceReader,
  freeBytesOf,
  readPackfileBytes,
  requireFreeSpace,
  requireWritableDisk,
} from '../disk-space.ts';
import { WorkspaceError } from '../errors.ts';
import { removeFolderAtOnce } from '../folders.ts';
import { GitError, type GitRemote, git, quietFetchArgs } from '../git.ts';
import { hasCommit, isAncestor, resolveCommit } from '../git-queries.ts';
import { type Base, emptyRepositoryError, noDefaultBranchError, readDefaultBase } from './branches.ts';
import { excludeCaseTwins, ignoresCase } from './case-twins.ts';
import { changeMirrorRefs, listMirrorRefs } from './mirror-refs.ts';

/**
 * A reference to a mirror: a bare repository with the remote's branches and tags. The mirror is not removed or replaced
 * until `release` is called.
 */
export interface MirrorHandle {
  readonly dir: string;
  readonly release: () => void;
}

export interface Mirror extends MirrorHandle {
  readonly base: Base;
  /** Maps each branch name to its tip. */
  readonly branches: ReadonlyMap<string, CommitId>;
}

/** What a fetch must bring, and what is known about the remote. */
interface FetchGoal {
  /** The length of its commit id tells whether the remote uses SHA-1 or SHA-256. */
  readonly knownBase: Base | null;
  readonly neededBranches: readonly string[];
}

interface FetchRequest {
  readonly remote: GitRemote;
  isAnswered: boolean;
}

/** How long an unused mirror is kept. The period is long because recreating a mirror requires a full fetch. */
const unusedMirrorTtlMs = 90 * 24 * 3_600_000;

/**
 * Manages a bare mirror of every repository that agents have worked on, in `mirrors/<hash of the URL>`. Only fetches
 * write to a mirror, one at a time. Clones share the mirror's objects, so objects are repacked occasionally but never
 * pruned.
 */
export class Mirrors {
  readonly #folder: string;
  readonly #readFreeBytes: FreeSpaceReader;
  /** The operations on each mirror that has any. */
  readonly #queues = new Map<string, PQueue>();
  /** Number of active references to each mirror. */
  readonly #refCounts = new Map<string, number>();
  /** The mirrors whose stale lock and temporary files have already been removed. */
  readonly #cleanedDirs = new Set<string>();
  /** The requests that wait for each mirror's next fetch. */
  readonly #waiting = new Map<string, Set<FetchRequest>>();

  constructor(stateDir: string, readFreeBytes = freeBytesOf) {
    this.#folder = join(stateDir, 'mirrors');
    this.#readFreeBytes = readFreeBytes;
  }

  /** Returns the path of the mirror with this folder name. */
  pathOf(name: string): string {
    return join(this.#folder, name);
  }

  has(url: string): boolean {
    return existsSync(this.dirOf(url));
  }

  /**
   * Fetches the remote and returns a handle to its mirror, with the tip of `baseBranch`. A null `baseBranch` means the
   * default branch.
   *
   * @throws GitError and WorkspaceError.
   */
  refresh(remote: GitRemote, baseBranch: string | null, signal: AbortSignal): Promise<Mirror> {
    const dir = this.dirOf(remote.url);
    return this.#withFetch(dir, remote, async (fetch) => {
      signal.throwIfAborted();
      const branchName = baseBranch ?? remote.defaultBranch ?? null;
      const remoteDefault = branchName === null ? await readDefaultBase(remote, signal) : null;
      const branch = branchName ?? remoteDefault?.branch ?? '';
      await fetch({ knownBase: remoteDefault, neededBranches: [branch] }, signal);
      if (baseBranch !== null && pullHeadPattern.test(baseBranch))
        await changeMirrorRefs(dir, () => fetchPullRequestHead(dir, remote, baseBranch, signal));
      const branches = await listBranches(dir);
      const commit = branches.get(branch);
      if (commit === undefined)
        throw baseBranch === null && branches.size > 0 ? noDefaultBranchError() : missingBranchError(branch, branches);
      return { dir, base: { branch, commit }, branches, release: this.#incrementRefCount(dir) };
    });
  }

  /**
   * Fetches the remote and returns a handle to its mirror. Unlike `refresh`, this method needs no base branch.
   *
   * @throws GitError and WorkspaceError.
   */
  acquire(remote: GitRemote, signal: AbortSignal): Promise<MirrorHandle> {
    const dir = this.dirOf(remote.url);
    return this.#withFetch(dir, remote, async (fetch) => {
      signal.throwIfAborted();
      await fetch({ knownBase: null, neededBranches: [] }, signal);
      return { dir, release: this.#incrementRefCount(dir) };
    });
  }

  /** Removes the mirror of `url` as damaged, unless it is in use. */
  discard(url: string): Promise<void> {
    const dir = this.dirOf(url);
    return this.#runExclusive(dir, async () => {
      if (!this.#isInUse(dir)) await cleanUp(dir);
    });
  }

  /**
   * Removes mirrors that have been unused for 90 days. No clone needs their objects by then, because clones are deleted
   * much earlier.
   */
  async prune(): Promise<void> {
    for (const name of await readdir(this.#folder).catch(() => [])) {
      const dir = join(this.#folder, name);
      await this.#runExclusive(dir, async () => {
        const isExpired = Date.now() - (await stat(dir)).mtimeMs > unusedMirrorTtlMs;
        if (isExpired && !this.#isInUse(dir)) await cleanUp(dir);
      });
    }
  }

  /** Removes the mirror in this folder, unless it is in use or being fetched. A fetch that lacks space may call this. */
  async evict(name: string): Promise<void> {
    const dir = this.pathOf(name);
    if (this.#isInUse(dir) || this.#queues.has(dir.replace(/\.new$/, ''))) return;
    await this.#runExclusive(dir, () => removeFolderAtOnce(dir, join(this.#folder, '..', 'tmp')));
  }

  /** Throws if the disk is full or not writable, which explains a failure of git. */
  requireWritableDisk(): Promise<void> {
    return requireWritableDisk(this.#folder, this.#readFreeBytes);
  }

  #incrementRefCount(dir: string): () => void {
    const adjustRefCount = (delta: number): void =>
      void this.#refCounts.set(dir, (this.#refCounts.get(dir) ?? 0) + delta);
    adjustRefCount(1);
    let isReleased = false;
    return () => {
      if (!isReleased) adjustRefCount(-1);
      isReleased = true;
    };
  }

  #isInUse(dir: string): boolean {
    return (this.#refCounts.get(dir) ?? 0) > 0;
  }

  #runExclusive<T>(dir: string, action: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(dir) ?? new PQueue({ concurrency: 1 });
    if (!this.#queues.has(dir)) queue.addEventListener('idle', () => this.#queues.delete(dir));
    this.#queues.set(dir, queue);
    return queue.add(action);
  }

  /**
   * Runs `action` in its turn, with a function that brings the mirror up to date. A fetch answers all requests that were
   * made before it began, so 20 tasks that start together need two fetches. One token never answers for another.
   */
  #withFetch<T>(
    dir: string,
    remote: GitRemote,
    action: (fetch: (goal: FetchGoal, signal: AbortSignal) => Promise<void>) => Promise<T>,
  ): Promise<T> {
    const request: FetchRequest = { remote, isAnswered: false };
    const waiting = this.#waiting.get(dir) ?? new Set();
    this.#waiting.set(dir, waiting.add(request));
    const fetch = async (goal: FetchGoal, signal: AbortSignal): Promise<void> => {
      if (request.isAnswered && existsSync(dir) && !(await mayLackTwin(dir, goal))) return;
      const answered = [...waiting].filter((other) => other.remote.authorization === remote.authorization);
      await changeMirrorRefs(dir, () => this.#updateOrCreate(dir, remote, goal, signal));
      for (const other of answered) other.isAnswered = true;
    };
    return this.#runExclusive(dir, () => action(fetch)).finally(() => {
      waiting.delete(request);
      if (waiting.size === 0) this.#waiting.delete(dir);
    });
  }

  async #updateOrCreate(dir: string, remote: GitRemote, goal: FetchGoal, signal: AbortSignal): Promise<void> {
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    await requireFreeSpace(this.#folder, 0, this.#readFreeBytes);
    try {
      if (!existsSync(dir) || !(await this.#tryUpdate(dir, remote, goal, signal)))
        await this.#create(dir, remote, goal, signal);
    } catch (error) {
      await this.requireWritableDisk();
      throw error;
    }
    await requireFreeSpace(this.#folder, await readPackfileBytes(dir), this.#readFreeBytes);
  }

  /**
   * Fetches into an existing mirror. Returns false if the mirror seems corrupt, for example after a power failure. The
   * caller then recreates the mirror.
   */
  async #tryUpdate(dir: string, remote: GitRemote, goal: FetchGoal, signal: AbortSignal): Promise<boolean> {
    utimesSync(dir, new Date(), new Date());
    await this.#removeStaleFiles(dir);
    if (!this.#isInUse(dir)) await repackIfNeeded(dir, signal);
    const tryFetch = async (): Promise<boolean> => {
      try {
        await fetchAll(dir, remote, goal.neededBranches, signal);
        return true;
      } catch (error) {
        this.#cleanedDirs.delete(dir);
        if (error instanceof GitError && error.code === 'failed') return false;
        throw error;
      }
    };
    // Retry once: the failure may be a dropped connection, and a retry is cheaper than fetching the whole history.
    return (await tryFetch()) || tryFetch();
  }

  /** Fetches into a temporary folder and then renames it, so that an interrupted fetch leaves no partial mirror. */
  async #create(dir: string, remote: GitRemote, goal: FetchGoal, signal: AbortSignal): Promise<void> {
    const { knownBase, neededBranches } = goal;
    if (this.#isInUse(dir)) {
      throw new WorkspaceError(
        'mirror-in-use',
        'the copy of the repository on this PC is damaged, and another attempt still uses it: try later',
      );
    }
    const tempDir = `${dir}.new`;
    const initAndFetch = async (sampleCommit: CommitId | null): Promise<void> => {
      await rm(tempDir, { recursive: true, force: true });
      await initBare(tempDir, sampleCommit);
      await fetchAll(tempDir, remote, neededBranches, signal);
    };
    const isGenericGitFailure = (error: unknown): error is GitError =>
      error instanceof GitError && error.code === 'failed';
    // `defaultBranch` is set only for a remote on GitHub, which most likely uses SHA-1. Trying SHA-1 first avoids a
    // `git ls-remote` call.
    const assumesSha1 = knownBase === null && remote.defaultBranch !== undefined;
    await initAndFetch(assumesSha1 ? null : (knownBase?.commit ?? (await findAnyRemoteCommit(remote, signal))))
      .catch(async (error: unknown) => {
        if (!assumesSha1 || !isGenericGitFailure(error)) throw error;
        await initAndFetch(await findAnyRemoteCommit(remote, signal));
      })
      .catch((error: unknown) => {
        throw isGenericGitFailure(error) ? toInitialFetchError(error, remote) : error;
      });
    await rm(dir, { recursive: true, force: true });
    await rename(tempDir, dir);
    this.#cleanedDirs.add(dir);
  }

  /**
   * Removes the lock and temporary files that killed git processes left in the mirror. None of them can be in use,
   * because only this process writes to the mirror.
   */
  async #removeStaleFiles(dir: string): Promise<void> {
    if (this.#cleanedDirs.has(dir)) return;
    for (const { parentPath, name } of await readdir(dir, { recursive: true, withFileTypes: true })) {
      if (/\.lock$|^tmp_(pack|idx|obj|rev)_/.test(name)) await rm(join(parentPath, name), { force: true });
    }
    this.#cleanedDirs.add(dir);
  }

  dirOf(url: string): string {
    return join(this.#folder, hash('sha256', url).slice(0, 24));
  }
}

/**
 * Converts a failed first fetch into a specific error. A new mirror cannot be corrupt, so the cause is the connection
 * or, if the remote is a local folder, a corrupt remote.
 */
function toInitialFetchError({ message, stderr, exitCode }: GitError, { url }: GitRemote): Error {
  if (!isAbsolute(url)) return new GitError('network', message, stderr, exitCode);
  return new WorkspaceError(
    'damaged-repository',
    `the repository in ${url} cannot be read (${message}): run \`git fsck\` there`,
  );
}

/** Matches the ref under which GitHub exposes a pull request's head, even if the branch is in a fork. */
const pullHeadPattern = /^pull\/\d+\/head$/;

/** Fetches a pull request's head as a local branch. The next full fetch prunes that branch. */
async function fetchPullRequestHead(dir: string, remote: GitRemote, name: string, signal: AbortSignal): Promise<void> {
  const args = [...quietFetchArgs, '--', remote.url, `+refs/${name}:refs/heads/${name}`];
  await git(args, { gitDir: dir, remote, signal });
}

/**
 * Tries to fetch a commit that is no longer on any branch, as after a force-push. Most servers keep such commits for a
 * while. Saved work that is based on the commit cannot be unpacked without it.
 */
export async function fetchCommit(dir: string, remote: GitRemote, commit: CommitId, signal: AbortSignal) {
  if (await hasCommit(commit, { gitDir: dir, signal })) return;
  await git([...quietFetchArgs, '--', remote.url, commit], { gitDir: dir, remote, signal }).catch(() => {});
}

const allRefspecs = ['+refs/heads/*:refs/heads/*', '+refs/tags/*:refs/tags/*'];

/** The thresholds of `git gc --auto`: about 6,700 loose objects (sampled in one of the 256 folders), or 50 packs. */
const maxLoosePerFolder = 27;
const maxPacks = 50;

/**
 * Repacks the mirror if it has too many files, which slow git down and can exhaust inodes. Keeps unreachable objects,
 * because older clones may still need them. No other process may read the mirror during the repack.
 */
async function repackIfNeeded(gitDir: string, signal: AbortSignal): Promise<void> {
  const objectsDir = join(gitDir, 'objects');
  const looseObjectSample = listEntries(join(objectsDir, '17'));
  const packs = listEntries(join(objectsDir, 'pack'));
  const isWithinLimits =
    looseObjectSample.length <= maxLoosePerFolder &&
    packs.filter(({ name }) => name.endsWith('.pack')).length <= maxPacks;
  if (isWithinLimits) return;
  // Make sure that a pack exists first. Otherwise the second command would skip unreachable objects.
  await git(['repack', '-d', '--quiet'], { gitDir, signal });
  await git(['repack', '-a', '-d', '-k', '--quiet'], { gitDir, signal });
  await git(['pack-refs', '--all'], { gitDir, signal });
}

/** Creates a bare repository with the same hash algorithm as `sampleCommit`: SHA-1 or SHA-256. Null means SHA-1. */
export async function initBare(dir: string, sampleCommit: CommitId | null): Promise<void> {
  const format = sampleCommit?.length === 64 ? 'sha256' : 'sha1';
  await git(['init', '--quiet', '--bare', '--template=', `--object-format=${format}`, '--', dir]);
}

async function findAnyRemoteCommit(remote: GitRemote, signal: AbortSignal): Promise<CommitId> {
  const { stdout } = await git(['ls-remote', '--heads', '--', remote.url], { remote, signal });
  const parsed = commitIdSchema.safeParse(stdout.split('\t')[0]);
  if (!parsed.success) throw emptyRepositoryError();
  return parsed.data;
}

/**
 * Fetches all branches and tags that the disk can tell apart.
 *
 * @throws GitError. The code `failed` implies that the remote is reachable: it answered `git ls-remote` after the
 * failed fetch.
 */
async function fetchAll(
  dir: string,
  remote: GitRemote,
  neededBranches: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  try {
    const exclusions = ignoresCase(dir) ? await excludeCaseTwins(dir, remote, neededBranches, signal) : [];
    // If the remote is shallow, the mirror becomes shallow too.
    const args = [...quietFetchArgs, '--prune', '--update-shallow', '--', remote.url, ...allRefspecs, ...exclusions];
    await git(args, { gitDir: dir, remote, signal, timeoutMs: 60 * 60_000 });
  } catch (error) {
    if (!(error instanceof GitError) || ['aborted', 'timeout', 'no-git'].includes(error.code)) throw error;
    await git(['ls-remote', '--', remote.url, 'HEAD'], { remote, signal });
    throw new GitError('failed', error.message, error.stderr, error.exitCode);
  }
}

/** A fetch for another branch may have left out a needed branch as its twin. */
async function mayLackTwin(dir: string, { neededBranches }: FetchGoal): Promise<boolean> {
  if (!ignoresCase(dir)) return false;
  const branches = await listBranches(dir);
  return neededBranches.some((name) => !branches.has(name));
}

async function listBranches(dir: string): Promise<ReadonlyMap<string, CommitId>> {
  const lines = (await listMirrorRefs(dir)).split('\n').map((line) => /^.(\w+) refs\/heads\/(.+)$/s.exec(line));
  return new Map(lines.filter((match) => match !== null).map(([, id, name = '']) => [name, commitIdSchema.parse(id)]));
}

/** Returns the branch's tip at the last fetch, or null if the branch was missing. */
export async function readBranchTip({ dir: gitDir }: MirrorHandle, branch: string, signal: AbortSignal) {
  // Until git packs the refs, each is a file with the id. A task asks three times.
  const loose = commitIdSchema.safeParse(readFileOrEmpty(join(gitDir, 'refs', 'heads', branch)).trim()).data;
  if (loose !== undefined && !branch.includes('..')) return loose;
  if (!['packed-refs', 'reftable'].some((name) => existsSync(join(gitDir, name)))) return null;
  // `for-each-ref` would match prefixes, so `release` would also find `release/1`.
  return resolveCommit(`refs/heads/${branch}`, { gitDir, signal });
}

/**
 * Returns the branch's new tip if a force push has removed `commit` from its history. Returns null if the branch still
 * contains the commit, or was deleted.
 */
export async function findForcePushedTip(commit: CommitId, branch: string, mirror: MirrorHandle, signal: AbortSignal) {
  const options = { gitDir: mirror.dir, signal };
  const tip = await readBranchTip(mirror, branch, signal);
  if (tip === null || tip === commit) return null;
  return (await hasCommit(commit, options)) && (await isAncestor(commit, tip, options)) ? null : tip;
}

const missingBranchError = (branch: string, { size }: ReadonlyMap<string, CommitId>): WorkspaceError =>
  size === 0
    ? emptyRepositoryError()
    : new WorkspaceError('no-such-branch', `the repository has no branch \`${branch}\``);

import { hash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { mkdir, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { deflateSync } from 'node:zlib';
import { awaitAll } from '../../base/await-all.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { WorkspaceError } from '../errors.ts';
import { type GitFileEntry, listTreeFiles, withWorkTree } from '../file-entries.ts';
import { GitError, type GitOptions, git } from '../git.ts';
import { gitOutput } from '../git-queries.ts';
import { initBare } from '../remote/mirror.ts';
import type { FolderRequest } from './commit-folder.ts';

/**
 * The ref of the work commit in a checkpoint. A checkpoint is a git bundle with up to five refs: the agent's work,
 * its session files (the saved conversation), its output for reviewers, the attempt's progress, and the last checked
 * commit. A version ignores the refs that it does not know, and leaves them out of its own checkpoints.
 */
export const workRef = 'refs/mesh/work';
export const sessionRef = 'refs/mesh/session';
export const outputRef = 'refs/mesh/output';
const progressRef = 'refs/mesh/progress';
const earlierWorkRef = 'refs/mesh/earlier-work';

/** A checkpoint that an earlier attempt saved. */
export interface SavedCheckpoint {
  readonly file: string;
  readonly base: CommitId;
  readonly commit: CommitId;
  /** Whether the checkpoint contains a session that the executor can resume. */
  readonly hasSession: boolean;
}

export interface PackRequest {
  /** The peer's private bare repository, which contains `commit`. */
  readonly gitDir: string;
  readonly base: CommitId;
  /** Other commits that the remote repository has, so the bundle can omit them. */
  readonly remoteCommits?: readonly CommitId[];
  /** The work commit. Equal to `base` if no file has changed yet. */
  readonly commit: CommitId;
  /** The commit from `commitFolder`, or null if there is no session. */
  readonly sessionCommit: CommitId | null;
  readonly outputCommit?: CommitId | null;
  readonly progress?: string | undefined;
  /** `env` lets git read the commit's objects. */
  readonly earlierWork?: { readonly commit: CommitId; readonly env: Record<string, string> } | undefined;
  /** The path of the bundle to write. */
  readonly file: string;
  readonly maxBytes: number;
  readonly signal: AbortSignal;
}

export interface PackedCheckpoint {
  readonly hasOutput: boolean;
  readonly hasSession: boolean;
  /**
   * If the size limit forced the session to be omitted, the size that the bundle would have had with it. Otherwise
   * null.
   */
  readonly sizeWithSessionBytes: number | null;
  /** A fingerprint of the checkpoint's content. Changes whenever the work's files, its commits or the session change. */
  readonly content: string;
  /** The work's tree id. */
  readonly tree: string;
}

/**
 * Writes the checkpoint bundle and describes its content. Returns null if there is nothing to save.
 * @throws WorkspaceError `too-large`.
 */
export async function packCheckpoint(request: PackRequest): Promise<PackedCheckpoint | null> {
  const { gitDir, base, commit, sessionCommit, outputCommit = null, progress, earlierWork, maxBytes } = request;
  const idByRef = {
    [workRef]: commit === base ? null : commit,
    [progressRef]: progress === undefined ? null : writeBlob(request, progress),
    [outputRef]: outputCommit,
    [earlierWorkRef]: earlierWork?.commit ?? null,
    [sessionRef]: sessionCommit,
  };
  const refs = Object.entries(idByRef).flatMap(([ref, id]) => (id === null ? [] : [{ ref, id }]));
  if (refs.every(({ ref }) => ref === progressRef)) return null;
  // The peer's repositories keep their refs as files, and no git process is running in this one.
  mkdirSync(join(gitDir, dirname(workRef)), { recursive: true });
  for (const { ref, id } of refs) writeFileSync(join(gitDir, ref), `${id}\n`);
  const refNames = refs.map(({ ref }) => ref);
  const [fullBytes, fingerprints] = await awaitAll([
    writeBundle(request, refNames),
    readFingerprints(request, [sessionCommit, outputCommit]),
  ]);
  // A bundle that is too large loses its refs, from the last one on. The next agent still gets the files.
  let bytes = fullBytes;
  while (bytes > maxBytes && refNames.length > 1) {
    refNames.pop();
    bytes = await writeBundle(request, refNames);
  }
  // Without `env`, that ref is broken.
  await rm(join(gitDir, earlierWorkRef), { force: true });
  if (bytes > maxBytes) {
    const [actualMiB, maxMiB] = [bytes, maxBytes].map((count) => Math.ceil(count / 1024 ** 2));
    throw new WorkspaceError('too-large', `the work has ${actualMiB} MiB, and at most ${maxMiB} MiB can be saved`);
  }
  const hasSession = refNames.includes(sessionRef);
  return {
    hasSession,
    hasOutput: refNames.includes(outputRef),
    sizeWithSessionBytes: hasSession || sessionCommit === null ? null : fullBytes,
    ...fingerprints,
  };
}

/** Writes a loose object as `git hash-object -w` would, which saves a process in every checkpoint. */
function writeBlob({ gitDir, base }: PackRequest, text: string): string {
  const object = `blob ${Buffer.byteLength(text)}\0${text}`;
  const id = hash(base.length === 40 ? 'sha1' : 'sha256', object);
  const folder = join(gitDir, 'objects', id.slice(0, 2));
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, id.slice(2)), deflateSync(object));
  return id;
}

/** Returns the progress in an unpacked checkpoint, or null if it has none. */
export async function readSavedProgress(options: GitOptions & { readonly gitDir: string }): Promise<string | null> {
  const id = await resolveRef(options.gitDir, progressRef);
  return id && gitOutput(['cat-file', '-p', id], options);
}

async function writeBundle(
  { gitDir, base, remoteCommits = [], earlierWork, file, signal }: PackRequest,
  refs: readonly string[],
): Promise<number> {
  await git(['bundle', 'create', '--quiet', file, ...refs, ...[base, ...remoteCommits].map((id) => `^${id}`)], {
    gitDir,
    env: earlierWork?.env ?? {},
    signal,
  });
  return (await stat(file)).size;
}

/** Every checkpoint writes the agent's commits anew, so the fingerprint leaves out their ids. */
async function readFingerprints(
  { gitDir, base, commit, signal }: Pick<PackRequest, 'gitDir' | 'base' | 'commit' | 'signal'>,
  folderCommits: readonly (string | null)[],
) {
  const format = '--format=%T %s %(trailers:key=Mesh-Unfinished,separator=)';
  const { stdout } = await git(['log', '--first-parent', format, commit, '--not', `${base}^@`], { gitDir, signal });
  const [tree = ''] = stdout.split(' ', 1);
  return {
    tree,
    content: hash('sha256', `${stdout} ${folderCommits.join(' ')}`),
  };
}

const isRegularFile = ({ modeAndId }: GitFileEntry): boolean => /^100(644|755) /.test(modeAndId);

/**
 * Runs `action` with git's content conversion disabled, so files are stored and checked out byte for byte regardless of
 * the repository's attributes.
 */
export async function withoutContentConversion<T>(gitDir: string, action: () => Promise<T>): Promise<T> {
  const attributes = join(gitDir, 'info', 'attributes');
  await mkdir(join(gitDir, 'info'), { recursive: true });
  await writeFile(attributes, '* -text -eol -ident -filter -working-tree-encoding\n');
  try {
    return await action();
  } finally {
    await rm(attributes, { force: true });
  }
}

export interface UnpackRequest {
  readonly file: string;
  /** The bare repository to create for the work. */
  readonly gitDir: string;
  readonly mirrorDir: string;
  readonly base: CommitId;
  readonly commit: CommitId;
  /** The folder to restore the session into. Null if this executor cannot use the session. */
  readonly sessionDir: string | null;
  readonly outputDir?: string;
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/**
 * Creates a bare repository with the work, and restores the session's files. git verifies every object that it unpacks.
 * Returns the same fingerprints as `packCheckpoint`.
 * @throws GitError, or WorkspaceError `bad-checkpoint`.
 */
export async function unpackCheckpoint(request: UnpackRequest): Promise<Pick<PackedCheckpoint, 'content' | 'tree'>> {
  const { gitDir, base, commit, sessionDir, outputDir = null } = request;
  await initBare(gitDir, base);
  await fetchBundle(request);
  const workCommit = commit === base ? base : await resolveRef(gitDir, workRef);
  if (workCommit !== commit)
    throw new WorkspaceError('bad-checkpoint', 'the checkpoint does not contain the commit that it names');
  const restore = async (ref: string, folder: string | null) => {
    const id = folder && (await resolveRef(gitDir, ref));
    if (id !== null && folder !== null) await restoreFolder(id, { ...request, folder });
    return id;
  };
  return readFingerprints(request, [await restore(sessionRef, sessionDir), await restore(outputRef, outputDir)]);
}

/**
 * Fetches the bundle into the repository. Converts a git failure to a `bad-checkpoint` error, because a GitError would
 * make the caller discard the repository's mirror.
 */
async function fetchBundle({ file, gitDir, mirrorDir, base, signal }: UnpackRequest): Promise<void> {
  await writeFile(join(gitDir, 'objects', 'info', 'alternates'), `${join(mirrorDir, 'objects')}\n`);
  const verifyingFetch = ['-c', 'transfer.fsckObjects=true', 'fetch', '--quiet', '--no-tags', '--no-write-fetch-head'];
  try {
    await git(['cat-file', '-e', `${base}^{commit}`], { gitDir, signal });
    await git([...verifyingFetch, '--', file, '+refs/mesh/*:refs/mesh/*'], { gitDir, signal });
  } catch (error) {
    if (!(error instanceof GitError && error.code === 'failed')) throw error;
    throw new WorkspaceError('bad-checkpoint', `the checkpoint cannot be unpacked: ${error.message}`);
  }
}

export async function restoreFolder(commit: string, request: Omit<FolderRequest, 'base'>): Promise<void> {
  const { gitDir, folder, scratch, signal } = request;
  const options = withWorkTree({ gitDir, signal }, folder, join(scratch, 'folder-index'));
  await mkdir(folder, { recursive: true });
  if (!(await listTreeFiles(commit, options)).every(isRegularFile))
    throw new WorkspaceError('bad-checkpoint', 'the checkpoint contains something other than plain files');
  await git(['read-tree', commit], options);
  await withoutContentConversion(gitDir, () => git(['checkout-index', '--all', '--force'], options));
}

async function resolveRef(gitDir: string, ref: string): Promise<string | null> {
  const { stdout } = await git(['for-each-ref', '--format=%(objectname)', ref], { gitDir });
  return stdout === '' ? null : stdout;
}

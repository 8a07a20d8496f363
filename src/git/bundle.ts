import { existsSync } from 'node:fs';
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { allEnded } from '../base/all-ended.ts';
import { type CommitId, commitIdSchema } from '../protocol/values/ids.ts';
import { WorkspaceError } from './errors.ts';
import { GitError, type GitOptions, git } from './git.ts';
import { joined, separated } from './git-answers.ts';
import { initBare } from './mirror.ts';

/**
 * A checkpoint is a git bundle with up to two commits: one with the work, and one with the executor's session files.
 */
export const workRef = 'refs/mesh/work';
export const sessionRef = 'refs/mesh/session';

/** What an earlier attempt has saved. */
export interface Saved {
  readonly file: string;
  readonly base: CommitId;
  readonly commit: CommitId;
  /** Whether it contains a session that the executor can continue. */
  readonly withSession: boolean;
}

export interface PackRequest {
  /** The peer's own bare repository with `commit`. */
  readonly gitDir: string;
  readonly base: CommitId;
  /** Other commits that are in the remote repository, so the bundle need not contain them. */
  readonly known?: readonly CommitId[];
  /** The work; equal to `base` if no file has changed yet. */
  readonly commit: CommitId;
  /** From `commitSession`, called before `commit` was made; null if there is no session. */
  readonly session: CommitId | null;
  /** The file to write. */
  readonly file: string;
  readonly maxBytes: number;
  readonly signal: AbortSignal;
}

export interface Packed {
  readonly hasSession: boolean;
  /** If the session was left out because the bundle would have been too large: the size that it would have had. */
  readonly leftOutBytes: number | null;
  /** Changes whenever the work's files or the session change. */
  readonly content: string;
  /** Changes whenever the work's files change. */
  readonly tree: string;
}

/**
 * Writes the bundle and describes its content. Null if there is nothing to save. @throws WorkspaceError `too-large`.
 */
export async function packCheckpoint(request: PackRequest): Promise<Packed | null> {
  const { gitDir, base, commit, session, maxBytes, signal } = request;
  const ids = { [workRef]: commit === base ? null : commit, [sessionRef]: session };
  const refs = Object.entries(ids).flatMap(([ref, id]) => (id === null ? [] : [{ ref, id }]));
  if (refs.length === 0) return null;
  const input = refs.map(({ ref, id }) => `update ${ref} ${id}\n`).join('');
  await git(['update-ref', '--stdin'], { gitDir, signal, input });
  const names = refs.map(({ ref }) => ref);
  const [wholeBytes, contents] = await allEnded([bundle(request, names), contentsOf(gitDir, commit, session, signal)]);
  const isWhole = wholeBytes <= maxBytes || session === null || commit === base;
  // If it is too large, leave out the session. The next agent then still has the work, but must read it again.
  const bytes = isWhole ? wholeBytes : await bundle(request, [workRef]);
  if (bytes > maxBytes) {
    const [has, most] = [bytes, maxBytes].map((count) => Math.ceil(count / 1024 ** 2));
    throw new WorkspaceError('too-large', `the work has ${has} MiB, and at most ${most} MiB can be saved`);
  }
  return { hasSession: isWhole && session !== null, leftOutBytes: isWhole ? null : wholeBytes, ...contents };
}

async function bundle(
  { gitDir, base, known = [], file, signal }: PackRequest,
  refs: readonly string[],
): Promise<number> {
  await git(['bundle', 'create', '--quiet', file, ...refs, ...[base, ...known].map((one) => `^${one}`)], {
    gitDir,
    signal,
  });
  return (await stat(file)).size;
}

async function contentsOf(gitDir: string, commit: CommitId, session: string | null, signal: AbortSignal) {
  const { stdout: tree } = await git(['rev-parse', `${commit}^{tree}`], { gitDir, signal });
  return { tree, content: `${tree} ${session}` };
}

export interface SessionRequest {
  /** The peer's own bare repository. It is created if it does not exist. */
  readonly gitDir: string;
  readonly base: CommitId;
  /** The executor's own files. */
  readonly sessionDir: string;
  /** The peer's own folder, for an index. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/**
 * Commits the session's files. The same files always give the same commit. Null if there are no files. Links and
 * repositories are left out, because a program could later write through them to a place outside the folder.
 *
 * Call it before committing the work, so that the saved session is never newer than the saved work. An agent that
 * remembers too little only repeats a step. One that remembers too much relies on work that does not exist.
 */
export async function commitSession(request: SessionRequest): Promise<CommitId | null> {
  const names = await readdir(request.sessionDir).catch(() => []);
  if (names.length === 0) return null;
  if (!existsSync(request.gitDir)) await initBare(request.gitDir, request.base);
  return withoutConversion(request.gitDir, () => commitFiles(request));
}

async function commitFiles({ gitDir, sessionDir, scratch, signal }: SessionRequest): Promise<CommitId | null> {
  const options: GitOptions = {
    gitDir,
    cwd: sessionDir,
    signal,
    env: { GIT_WORK_TREE: sessionDir, GIT_INDEX_FILE: join(scratch, 'session-index'), ...sessionAuthor },
  };
  await rm(join(scratch, 'session-index'), { force: true });
  await git(['add', '--all', '--force', '--', '.'], options);
  const { stdout } = await git(['ls-files', '--stage', '-z'], options);
  const entries = separated(stdout);
  const others = entries.filter((entry) => !plainFile.test(entry));
  if (others.length === entries.length) return null;
  const input = joined(others.map((entry) => entry.slice(entry.indexOf('\t') + 1)));
  if (input !== '') await git(['update-index', '--force-remove', '-z', '--stdin'], { ...options, input });
  const tree = (await git(['write-tree'], options)).stdout;
  return commitIdSchema.parse((await git(['commit-tree', tree], { ...options, input: 'session\n' })).stdout);
}

const plainFile = /^100(644|755) /;

/** While `action` runs, git stores and checks out files byte by byte, whatever the repository's attributes say. */
export async function withoutConversion<T>(gitDir: string, action: () => Promise<T>): Promise<T> {
  const attributes = join(gitDir, 'info', 'attributes');
  await mkdir(join(gitDir, 'info'), { recursive: true });
  await writeFile(attributes, '* -text -eol -ident -filter -working-tree-encoding\n');
  try {
    return await action();
  } finally {
    await rm(attributes, { force: true });
  }
}

/** Always the same name and date, so that the same files give the same commit. */
const sessionAuthor = {
  GIT_AUTHOR_NAME: 'session',
  GIT_AUTHOR_EMAIL: 'session@localhost',
  GIT_AUTHOR_DATE: '@0 +0000',
  GIT_COMMITTER_NAME: 'session',
  GIT_COMMITTER_EMAIL: 'session@localhost',
  GIT_COMMITTER_DATE: '@0 +0000',
};

export interface UnpackRequest {
  readonly file: string;
  /** The bare repository to create, with the work in it. */
  readonly gitDir: string;
  readonly mirrorDir: string;
  readonly base: CommitId;
  readonly commit: CommitId;
  /** Where the session's files go; null if this executor cannot use them. */
  readonly sessionDir: string | null;
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/**
 * Creates a bare repository with the work, and restores the session's files. git checks every object that it unpacks.
 * Resolves with the same description as `packCheckpoint`. @throws GitError, WorkspaceError `bad-checkpoint`.
 */
export async function unpackCheckpoint(request: UnpackRequest): Promise<Pick<Packed, 'content' | 'tree'>> {
  const { gitDir, base, commit, sessionDir, signal } = request;
  await initBare(gitDir, base);
  await fetchBundle(request);
  const work = commit === base ? base : await refIn(gitDir, workRef);
  if (work !== commit)
    throw new WorkspaceError('bad-checkpoint', 'the checkpoint does not contain the commit that it names');
  const session = sessionDir === null ? null : await refIn(gitDir, sessionRef);
  if (session !== null && sessionDir !== null) await restoreSession(request, sessionDir);
  return contentsOf(gitDir, commit, session, signal);
}

/**
 * Reports every failure of git as a damaged checkpoint. With a GitError, the caller would discard the mirror instead.
 */
async function fetchBundle({ file, gitDir, mirrorDir, base, signal }: UnpackRequest): Promise<void> {
  await writeFile(join(gitDir, 'objects', 'info', 'alternates'), `${join(mirrorDir, 'objects')}\n`);
  const checked = ['-c', 'transfer.fsckObjects=true', 'fetch', '--quiet', '--no-tags', '--no-write-fetch-head'];
  try {
    await git(['cat-file', '-e', `${base}^{commit}`], { gitDir, signal });
    await git([...checked, '--', file, '+refs/mesh/*:refs/mesh/*'], { gitDir, signal });
  } catch (error) {
    if (!(error instanceof GitError && error.code === 'failed')) throw error;
    throw new WorkspaceError('bad-checkpoint', `the checkpoint cannot be unpacked: ${error.message}`);
  }
}

async function restoreSession({ gitDir, scratch, signal }: UnpackRequest, sessionDir: string): Promise<void> {
  const options: GitOptions = {
    gitDir,
    cwd: sessionDir,
    signal,
    env: { GIT_WORK_TREE: sessionDir, GIT_INDEX_FILE: join(scratch, 'session-index') },
  };
  await mkdir(sessionDir, { recursive: true });
  const { stdout } = await git(['ls-tree', '-r', '-z', sessionRef], options);
  const isPlain = separated(stdout).every((entry) => plainFile.test(entry));
  if (!isPlain)
    throw new WorkspaceError('bad-checkpoint', 'the checkpoint’s session contains something other than plain files');
  await git(['read-tree', sessionRef], options);
  await withoutConversion(gitDir, () => git(['checkout-index', '--all', '--force'], options));
}

async function refIn(gitDir: string, ref: string): Promise<string | null> {
  const { stdout } = await git(['for-each-ref', '--format=%(objectname)', ref], { gitDir });
  return stdout === '' ? null : stdout;
}

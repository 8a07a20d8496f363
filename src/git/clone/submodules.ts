import { mkdir, realpath } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { removeFolder } from '../../base/files/remove.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { readHead } from '../clone-refs.ts';
import { WorkspaceError } from '../errors.ts';
import { type GitFileEntry, isGitlink, listTreeFiles } from '../file-entries.ts';
import { GitError, type GitOptions, type GitRemote, git, redactUrlCredentials } from '../git.ts';
import type { MirrorHandle, Mirrors } from '../remote/mirror.ts';
import { cloneGitOptions } from './clone.ts';

/** A repository inside another one, at a fixed commit. */
export interface Submodule {
  readonly path: string;
  /** The URL in `.gitmodules`. Null if that file does not list the submodule. */
  readonly url: string | null;
  readonly commit: CommitId;
}

/** The result of cloning a repository's submodules. */
export interface ClonedSubmodules {
  /** Maps each cloned submodule's path to its mirror folder. */
  readonly mirrorDirsByPath: ReadonlyMap<string, string>;
  /** The submodules that could not be cloned. */
  readonly missing: readonly { readonly path: string; readonly reason: string }[];
  /** The mirrors (local bare copies) that the cloned submodules use. The caller must release them. */
  readonly mirrors: readonly MirrorHandle[];
}

/** Maximum nesting depth. Submodules can be nested, and a repository can even contain itself. */
const maxDepth = 3;
/** Maximum number of submodules to clone. Each one costs a fetch. */
const maxSubmodules = 50;

export interface CloneSubmodulesRequest {
  /** Path of the clone that receives the submodules. */
  readonly clone: string;
  /** Path of a bare repository that contains `commit`. */
  readonly gitDir: string;
  readonly commit: CommitId;
  /** The entries of the commit's tree. */
  readonly files: readonly GitFileEntry[];
  readonly remote: GitRemote;
  readonly mirrors: Mirrors;
  /** Whether to replace a submodule that the clone has already. */
  readonly hasFreshSubmodules?: boolean;
  readonly signal: AbortSignal;
}

/**
 * Clones the submodules into a new clone before the agent starts. A submodule that cannot be fetched is listed as
 * missing.
 *
 * Each submodule is cloned from a local mirror, so no hooks or settings come with it.
 *
 * Only submodules on the repository's own server are fetched. The fetch uses the peer's credentials, and a repository
 * must not make this PC contact other hosts.
 *
 * @throws GitError only if the network failed or `signal` aborted, and WorkspaceError only if the disk is full.
 */
export async function cloneSubmodules(request: CloneSubmodulesRequest): Promise<ClonedSubmodules> {
  const results = new SubmoduleResults();
  try {
    await cloneRecursively(request, '', maxDepth, results);
    return results;
  } catch (error) {
    for (const { release } of results.mirrors) release();
    throw error;
  }
}

class SubmoduleResults implements ClonedSubmodules {
  readonly mirrorDirsByPath = new Map<string, string>();
  readonly missing: { path: string; reason: string }[] = [];
  readonly mirrors: MirrorHandle[] = [];
}

async function cloneRecursively(
  request: CloneSubmodulesRequest,
  parentPath: string,
  remainingDepth: number,
  results: SubmoduleResults,
): Promise<void> {
  for (const submodule of await listSubmodules(request)) {
    const path = posix.join(parentPath, submodule.path);
    const reason = await cloneSubmodule(request, submodule, path, remainingDepth, results).catch(toSkipReasonOrThrow);
    if (reason !== null) results.missing.push({ path, reason });
  }
}

const localRepositorySkipReason = 'the repository is a folder of this PC, whose submodules are not fetched';

/** Clones one submodule. Returns null on success, or the reason why it was skipped. */
async function cloneSubmodule(
  request: CloneSubmodulesRequest,
  submodule: Submodule,
  path: string,
  remainingDepth: number,
  results: SubmoduleResults,
) {
  const { clone, mirrors, signal } = request;
  if (remainingDepth === 0 || results.mirrorDirsByPath.size >= maxSubmodules) return 'there are too many';
  if (submodule.url === null) return '`.gitmodules` does not say where it is';
  const remote = resolveSubmoduleRemote(submodule.url, request.remote);
  if (remote === null)
    return parseServerUrl(request.remote.url) === null ? localRepositorySkipReason : 'it is on another server';
  const folder = join(clone, submodule.path);
  if ((await realpath(folder)) !== join(await realpath(clone), submodule.path)) return 'a link is in its place';
  const problem = (await request.remote.findSubmoduleProblem?.(remote.url)) ?? null;
  if (problem !== null) {
    // The warm checkout may have it from a time when it was allowed.
    await removeFolder(folder);
    await mkdir(folder);
    return problem;
  }
  const mirror = await mirrors.acquire(remote, signal);
  try {
    if (request.hasFreshSubmodules) await removeFolder(folder);
    await cloneInto(folder, mirror.dir, submodule.commit, remote, signal);
  } catch (error) {
    mirror.release();
    throw error;
  }
  // The sandbox shows these mirrors. A repository that lacks the pinned commit is not the one that the submodule means.
  results.mirrors.push(mirror);
  results.mirrorDirsByPath.set(path, mirror.dir);
  const files = await listTreeFiles(submodule.commit, { gitDir: mirror.dir, signal });
  const nestedRequest = { ...request, clone: folder, gitDir: mirror.dir, commit: submodule.commit, files, remote };
  await cloneRecursively(nestedRequest, path, remainingDepth - 1, results);
  return null;
}

function toSkipReasonOrThrow(error: unknown): string {
  // Skip a submodule only on a permanent error. Rethrow network and full-disk errors: a retry or another PC may
  // succeed.
  if (error instanceof GitError && !['network', 'timeout', 'aborted'].includes(error.code)) return error.message;
  if (error instanceof WorkspaceError && error.code !== 'no-space') return error.message;
  throw error;
}

async function cloneInto(folder: string, mirrorDir: string, commit: CommitId, remote: GitRemote, signal: AbortSignal) {
  await git(['cat-file', '-e', `${commit}^{commit}`], { gitDir: mirrorDir, signal });
  // A working copy has the base's submodules. git must not run in those, because the setup could have changed their
  // config.
  if ((await readHead(folder)).commit === commit) return;
  await removeFolder(folder);
  await mkdir(folder);
  await git(['clone', '--quiet', '--shared', '--no-checkout', '--template=', '--', mirrorDir, folder], { signal });
  const options = cloneGitOptions(folder, signal);
  await git(['config', 'remote.origin.url', redactUrlCredentials(remote.url)], options);
  await git(['checkout', '--quiet', '--detach', commit], options);
}

/** Returns all submodules of the commit, sorted by path, including those that `.gitmodules` does not list. */
async function listSubmodules({
  gitDir,
  commit,
  files,
  signal,
}: CloneSubmodulesRequest): Promise<readonly Submodule[]> {
  const gitlinks = files.filter(({ modeAndId }) => isGitlink(modeAndId));
  if (gitlinks.length === 0) return [];
  const urls = await readSubmoduleUrls(commit, { gitDir, signal });
  return gitlinks.map(({ path, modeAndId }) => ({
    path,
    url: urls.get(path) ?? null,
    commit: commitIdSchema.parse(modeAndId.split(' ')[1]),
  }));
}

/** Maps each submodule path in `.gitmodules` to its URL. */
async function readSubmoduleUrls(commit: CommitId, options: GitOptions): Promise<ReadonlyMap<string, string>> {
  const args = ['config', '-z', '--blob', `${commit}:.gitmodules`, '--get-regexp', '^submodule\\..*\\.(path|url)$'];
  const { stdout } = await git(args, options).catch(() => ({ stdout: '' }));
  const entriesByName = new Map<string, { path?: string; url?: string }>();
  for (const entry of stdout.split('\0')) {
    const [, name, key, value] = /^submodule\.(.*)\.(path|url)\n(.*)$/s.exec(entry) ?? [];
    if (name !== undefined && key !== undefined) entriesByName.set(name, { ...entriesByName.get(name), [key]: value });
  }
  return new Map([...entriesByName.values()].flatMap(({ path, url }) => (path && url ? [[path, url]] : [])));
}

/**
 * Returns the submodule's URL and credentials, or null if the submodule is not on its parent's server. Always returns
 * null if the parent is a local folder, because a relative URL could point to any of the user's folders.
 */
export function resolveSubmoduleRemote(url: string, parent: GitRemote): GitRemote | null {
  const resolved = /^\.\.?\//.test(url) ? resolveRelativeUrl(parent.url, url) : url;
  const parentServer = parseServerUrl(parent.url);
  const submoduleServer = parseServerUrl(resolved);
  if (parentServer === null || submoduleServer === null || parentServer.host !== submoduleServer.host) return null;
  // Rewrite to HTTPS: a peer that fetches the parent over HTTPS has a token, but may have no SSH key.
  if (parentServer.httpOrigin !== null && submoduleServer.httpOrigin === null)
    return { ...parent, url: `${parentServer.httpOrigin}/${submoduleServer.path}` };
  return parentServer.httpOrigin === null || parentServer.httpOrigin === submoduleServer.httpOrigin
    ? { ...parent, url: resolved }
    : null;
}

interface ServerUrl {
  readonly host: string;
  readonly path: string;
  /** The origin (`https://host:port`) of an HTTP(S) URL. Null for other protocols. */
  readonly httpOrigin: string | null;
}

/** Parses a git URL, including the scp syntax. Returns null if the URL has no server. */
function parseServerUrl(url: string): ServerUrl | null {
  const scp = /^(?:[\w.-]+@)?(\w[\w.-]*):(?!\/\/|:)\/?(.+)$/.exec(url);
  if (scp?.[1] !== undefined && scp[2] !== undefined)
    return { host: scp[1].toLowerCase(), path: scp[2], httpOrigin: null };
  if (!URL.canParse(url)) return null;
  const { protocol, hostname, pathname, origin } = new URL(url);
  if (!['https:', 'http:', 'ssh:', 'git:'].includes(protocol)) return null;
  const path = pathname.replace(/^\/+/, '');
  return { host: hostname, path, httpOrigin: protocol.startsWith('http') ? origin : null };
}

/** Resolves a relative submodule URL against the parent's URL, as git does. */
function resolveRelativeUrl(parent: string, url: string): string {
  const [, prefix = '', path = ''] = /^([a-z+]+:\/\/[^/]+\/|(?:[^/]+@)?[^/:]+:)?(.*?)\/*$/i.exec(parent) ?? [];
  return prefix + posix.normalize(posix.join(path, url)).replace(/^(\.\.\/)+/, '');
}

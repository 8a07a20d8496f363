import { realpath } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { cloneGitOptions } from '../clone.ts';
import { WorkspaceError } from '../errors.ts';
import { GitError, type GitOptions, type GitRemote, git, redact } from '../git.ts';
import type { MirrorHandle, Mirrors } from '../mirror.ts';
import { type IndexFile, isGitlink, listTreeFiles } from './staging/index-files.ts';

/** A repository inside another one, at a fixed commit. */
export interface Submodule {
  readonly path: string;
  /** From `.gitmodules`; null if it is not listed there. */
  readonly url: string | null;
  readonly commit: CommitId;
}

/** The submodules of a clone, and the mirrors to release later. */
export interface Submodules {
  /** Maps each cloned submodule's path to its mirror folder. */
  readonly present: ReadonlyMap<string, string>;
  readonly missing: readonly { readonly path: string; readonly reason: string }[];
  readonly mirrors: readonly MirrorHandle[];
}

/** Maximum nesting depth. Submodules can be nested, and a repository can even contain itself. */
const maxDepth = 3;
/** Maximum number of submodules to clone. Each one costs a fetch. */
const maxSubmodules = 50;

export interface CloneSubmodulesRequest {
  readonly clone: string;
  /** A bare repository that has the commit. */
  readonly gitDir: string;
  readonly commit: CommitId;
  readonly files: readonly IndexFile[];
  readonly remote: GitRemote;
  readonly mirrors: Mirrors;
  readonly signal: AbortSignal;
}

/**
 * Clones the submodules into a new clone before the agent starts. Each submodule comes from a mirror, so none of its
 * hooks or settings apply. Only submodules on the repository's own server are fetched: the fetch uses the peer's
 * credentials, and a repository must not make this PC contact other hosts.
 *
 * A submodule that cannot be fetched is listed as missing.
 *
 * @throws GitError only if the network failed or `signal` aborted, and WorkspaceError only if the disk is full.
 */
export async function cloneSubmodules(request: CloneSubmodulesRequest): Promise<Submodules> {
  const results = new SubmoduleResults();
  try {
    await cloneRecursively(request, '', maxDepth, results);
    return results;
  } catch (error) {
    for (const { release } of results.mirrors) release();
    throw error;
  }
}

class SubmoduleResults implements Submodules {
  readonly present = new Map<string, string>();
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
    const reason = await cloneSubmodule(request, submodule, path, remainingDepth, results).catch(
      permanentReasonOrThrow,
    );
    if (reason !== null) results.missing.push({ path, reason });
  }
}

const localParentReason = 'the repository is a folder of this PC, whose submodules are not fetched';

/** Clones one submodule. Returns null on success, or the reason why it was skipped. */
async function cloneSubmodule(
  request: CloneSubmodulesRequest,
  submodule: Submodule,
  path: string,
  remainingDepth: number,
  results: SubmoduleResults,
) {
  const { clone, mirrors, signal } = request;
  if (remainingDepth === 0 || results.present.size >= maxSubmodules) return 'there are too many';
  if (submodule.url === null) return '`.gitmodules` does not say where it is';
  const remote = resolveSubmoduleRemote(submodule.url, request.remote);
  if (remote === null)
    return parseServerUrl(request.remote.url) === null ? localParentReason : 'it is on another server';
  const folder = join(clone, submodule.path);
  if ((await realpath(folder)) !== join(await realpath(clone), submodule.path)) return 'a link is in its place';
  const mirror = await mirrors.acquire(remote, signal);
  results.mirrors.push(mirror);
  await cloneInto(folder, mirror.dir, submodule.commit, remote, signal);
  results.present.set(path, mirror.dir);
  const files = await listTreeFiles(submodule.commit, { gitDir: mirror.dir, signal });
  const nestedRequest = { ...request, clone: folder, gitDir: mirror.dir, commit: submodule.commit, files, remote };
  await cloneRecursively(nestedRequest, path, remainingDepth - 1, results);
  return null;
}

function permanentReasonOrThrow(error: unknown): string {
  // Rethrow errors that a retry (network) or another PC (full disk) can fix. All other errors are permanent.
  if (error instanceof GitError && !['network', 'timeout', 'aborted'].includes(error.code)) return error.message;
  if (error instanceof WorkspaceError && error.code !== 'no-space') return error.message;
  throw error;
}

async function cloneInto(folder: string, mirrorDir: string, commit: CommitId, remote: GitRemote, signal: AbortSignal) {
  await git(['cat-file', '-e', `${commit}^{commit}`], { gitDir: mirrorDir, signal });
  await git(['clone', '--quiet', '--shared', '--no-checkout', '--template=', '--', mirrorDir, folder], { signal });
  const options = cloneGitOptions(folder, signal);
  await git(['config', 'remote.origin.url', redact(remote.url)], options);
  await git(['checkout', '--quiet', '--detach', commit], options);
}

/** Returns all submodules of the commit, sorted by path, including those that `.gitmodules` does not list. */
async function listSubmodules({
  gitDir,
  commit,
  files,
  signal,
}: CloneSubmodulesRequest): Promise<readonly Submodule[]> {
  const gitlinks = files.filter(({ content }) => isGitlink(content));
  if (gitlinks.length === 0) return [];
  const urls = await readSubmoduleUrls(commit, { gitDir, signal });
  return gitlinks.map(({ path, content }) => ({
    path,
    url: urls.get(path) ?? null,
    commit: commitIdSchema.parse(content.split(' ')[1]),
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
  if (parentServer.http !== null && submoduleServer.http === null)
    return { ...parent, url: `${parentServer.http}/${submoduleServer.path}` };
  return parentServer.http === null || parentServer.http === submoduleServer.http ? { ...parent, url: resolved } : null;
}

interface ServerUrl {
  readonly host: string;
  readonly path: string;
  /** The origin (`https://host:port`) of an HTTP(S) URL. Null for other protocols. */
  readonly http: string | null;
}

/** Parses a git URL, including the scp syntax. Returns null if the URL has no server. */
function parseServerUrl(url: string): ServerUrl | null {
  const scp = /^(?:[\w.-]+@)?(\w[\w.-]*):(?!\/\/|:)\/?(.+)$/.exec(url);
  if (scp?.[1] !== undefined && scp[2] !== undefined) return { host: scp[1].toLowerCase(), path: scp[2], http: null };
  if (!URL.canParse(url)) return null;
  const { protocol, hostname, pathname, origin } = new URL(url);
  if (!['https:', 'http:', 'ssh:', 'git:'].includes(protocol)) return null;
  const path = pathname.replace(/^\/+/, '');
  return { host: hostname, path, http: protocol.startsWith('http') ? origin : null };
}

/** Resolves a relative submodule URL against the parent's URL, as git does. */
function resolveRelativeUrl(parent: string, url: string): string {
  const [, prefix = '', path = ''] = /^([a-z+]+:\/\/[^/]+\/|(?:[^/]+@)?[^/:]+:)?(.*?)\/*$/i.exec(parent) ?? [];
  return prefix + posix.normalize(posix.join(path, url)).replace(/^(\.\.\/)+/, '');
}

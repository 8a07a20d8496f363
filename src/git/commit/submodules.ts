import { realpath } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { inClone } from '../clone.ts';
import { WorkspaceError } from '../errors.ts';
import { GitError, type GitOptions, type GitRemote, git, redact } from '../git.ts';
import type { Borrowed, Mirrors } from '../mirror.ts';
import { filesInTree, type IndexFile, isGitlink } from './staging/index-files.ts';

/** A repository inside another one, at a fixed commit. */
export interface Submodule {
  readonly path: string;
  /** From `.gitmodules`; null if it is not listed there. */
  readonly url: string | null;
  readonly commit: CommitId;
}

/** Which submodules a clone has, and the mirrors to release later. */
export interface Submodules {
  /** Path → the mirror of its repository. */
  readonly present: ReadonlyMap<string, string>;
  readonly missing: readonly { readonly path: string; readonly reason: string }[];
  readonly mirrors: readonly Borrowed[];
}

/** Submodules can have submodules, and a repository can even contain itself. */
const maxDepth = 3;
/** Far more than any repository has. Each costs a fetch. */
const maxSubmodules = 50;

export interface FillRequest {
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
 * Clones the submodules into a new clone, before an agent starts in it. Like the clone itself, each comes from a
 * mirror, so none of their hooks and settings apply. Only submodules on the repository's own server are fetched. This
 * uses the peer's login, and a repository must not decide what this PC fetches from elsewhere.
 *
 * A submodule that cannot be fetched is listed as missing. @throws GitError only if the network failed or `signal`
 * aborted, and WorkspaceError only if the disk is full.
 */
export async function fillSubmodules(request: FillRequest): Promise<Submodules> {
  const filled = new Filled();
  try {
    await fill(request, '', maxDepth, filled);
    return filled;
  } catch (error) {
    for (const { release } of filled.mirrors) release();
    throw error;
  }
}

class Filled implements Submodules {
  readonly present = new Map<string, string>();
  readonly missing: { path: string; reason: string }[] = [];
  readonly mirrors: Borrowed[] = [];
}

async function fill(request: FillRequest, below: string, depth: number, filled: Filled): Promise<void> {
  for (const submodule of await submodulesOf(request)) {
    const path = posix.join(below, submodule.path);
    const reason = await fillOne(request, submodule, path, depth, filled).catch(reasonOf);
    if (reason !== null) filled.missing.push({ path, reason });
  }
}

const onNoServer = 'the repository is a folder of this PC, whose submodules are not fetched';

/** Clones one submodule. Returns the reason if that is not possible, else null. */
async function fillOne(request: FillRequest, submodule: Submodule, path: string, depth: number, filled: Filled) {
  const { clone, mirrors, signal } = request;
  if (depth === 0 || filled.present.size >= maxSubmodules) return 'there are too many';
  if (submodule.url === null) return '`.gitmodules` does not say where it is';
  const remote = remoteOf(submodule.url, request.remote);
  if (remote === null) return serverPathOf(request.remote.url) === null ? onNoServer : 'it is on another server';
  const folder = join(clone, submodule.path);
  if ((await realpath(folder)) !== join(await realpath(clone), submodule.path)) return 'a link is in its place';
  const mirror = await mirrors.borrow(remote, signal);
  filled.mirrors.push(mirror);
  await cloneInto(folder, mirror.dir, submodule.commit, remote, signal);
  filled.present.set(path, mirror.dir);
  const files = await filesInTree(submodule.commit, { gitDir: mirror.dir, signal });
  const own = { ...request, clone: folder, gitDir: mirror.dir, commit: submodule.commit, files, remote };
  await fill(own, path, depth - 1, filled);
  return null;
}

function reasonOf(error: unknown): string {
  // A retry can help if the network failed, and another PC if the disk is full. Other reasons are permanent.
  if (error instanceof GitError && !['network', 'timeout', 'aborted'].includes(error.code)) return error.message;
  if (error instanceof WorkspaceError && error.code !== 'no-space') return error.message;
  throw error;
}

async function cloneInto(folder: string, mirrorDir: string, commit: CommitId, remote: GitRemote, signal: AbortSignal) {
  await git(['cat-file', '-e', `${commit}^{commit}`], { gitDir: mirrorDir, signal });
  await git(['clone', '--quiet', '--shared', '--no-checkout', '--template=', '--', mirrorDir, folder], { signal });
  const own = inClone(folder, signal);
  await git(['config', 'remote.origin.url', redact(remote.url)], own);
  await git(['checkout', '--quiet', '--detach', commit], own);
}

/** All submodules of the commit, sorted by path, even those that `.gitmodules` does not list. */
async function submodulesOf({ gitDir, commit, files, signal }: FillRequest): Promise<readonly Submodule[]> {
  const links = files.filter(({ content }) => isGitlink(content));
  if (links.length === 0) return [];
  const urls = await urlsIn(commit, { gitDir, signal });
  return links.map(({ path, content }) => ({
    path,
    url: urls.get(path) ?? null,
    commit: commitIdSchema.parse(content.split(' ')[1]),
  }));
}

/** Path → URL, from `.gitmodules`. */
async function urlsIn(commit: CommitId, options: GitOptions): Promise<ReadonlyMap<string, string>> {
  const args = ['config', '-z', '--blob', `${commit}:.gitmodules`, '--get-regexp', '^submodule\\..*\\.(path|url)$'];
  const { stdout } = await git(args, options).catch(() => ({ stdout: '' }));
  const named = new Map<string, { path?: string; url?: string }>();
  for (const entry of stdout.split('\0')) {
    const [, name, key, value] = /^submodule\.(.*)\.(path|url)\n(.*)$/s.exec(entry) ?? [];
    if (name !== undefined && key !== undefined) named.set(name, { ...named.get(name), [key]: value });
  }
  return new Map([...named.values()].flatMap(({ path, url }) => (path && url ? [[path, url]] : [])));
}

/**
 * The submodule's address and login; null if it is not on its parent's server. If the parent is a folder of this PC,
 * this is always null, because a relative URL could name any folder of the person.
 */
export function remoteOf(url: string, parent: GitRemote): GitRemote | null {
  const resolved = /^\.\.?\//.test(url) ? relativeTo(parent.url, url) : url;
  const [from, to] = [serverPathOf(parent.url), serverPathOf(resolved)];
  if (from === null || to === null || from.host !== to.host) return null;
  // A peer that reaches the parent by https has a token, but perhaps no ssh key.
  if (from.http !== null && to.http === null) return { ...parent, url: `${from.http}/${to.path}` };
  return from.http === null || from.http === to.http ? { ...parent, url: resolved } : null;
}

interface ServerPath {
  readonly host: string;
  readonly path: string;
  /** `https://host:port`; null for another protocol. */
  readonly http: string | null;
}

/** Null if the URL names no server. */
function serverPathOf(url: string): ServerPath | null {
  const scp = /^(?:[\w.-]+@)?(\w[\w.-]*):(?!\/\/|:)\/?(.+)$/.exec(url);
  if (scp?.[1] !== undefined && scp[2] !== undefined) return { host: scp[1].toLowerCase(), path: scp[2], http: null };
  if (!URL.canParse(url)) return null;
  const { protocol, hostname, pathname, origin } = new URL(url);
  if (!['https:', 'http:', 'ssh:', 'git:'].includes(protocol)) return null;
  const path = pathname.replace(/^\/+/, '');
  return { host: hostname, path, http: protocol.startsWith('http') ? origin : null };
}

/** Resolves it as git does: relative to the parent's own URL. */
function relativeTo(parent: string, url: string): string {
  const [, start = '', path = ''] = /^([a-z+]+:\/\/[^/]+\/|(?:[^/]+@)?[^/:]+:)?(.*?)\/*$/i.exec(parent) ?? [];
  return start + posix.normalize(posix.join(path, url)).replace(/^(\.\.\/)+/, '');
}

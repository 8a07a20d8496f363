import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { readFileOrEmpty } from '../../base/files/inspect.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { lfsDisabledConfig } from '../commit/checks/filters.ts';
import type { GitIdentity } from '../commit/commit.ts';
import { WorkspaceError } from '../errors.ts';
import { type GitOptions, type GitRemote, git, redactUrlCredentials } from '../git.ts';
import { listMirrorRefs } from '../remote/mirror-refs.ts';

/**
 * Returns the options for running git in a clone. Never use them once an agent has touched the clone: the agent could
 * have added hooks or config that run code.
 */
export const cloneGitOptions = (clone: string, signal: AbortSignal) => ({
  cwd: clone,
  gitDir: join(clone, '.git'),
  signal,
});

/** Returns the folder name that `git clone` would use, without characters that some tools treat specially. */
export const cloneFolderName = (repository: Repository): string =>
  basename(formatRepository(repository).replace(/\/?\.git\/?$/, ''))
    .replaceAll(/[^\w.-]+/g, '-')
    .replace(/^[.-]+/, '')
    .slice(0, 100) || 'repository';

/**
 * Clones a mirror without checking out files. The result equals that of `git clone --shared --no-checkout`, which takes
 * three processes and rewrites its config for each setting. The clone reads the mirror's objects in place. With hard
 * links, an agent that overwrote an object would corrupt every later clone.
 */
export async function cloneMirror(
  clone: string,
  mirrorDir: string,
  signal: AbortSignal,
  identity: GitIdentity | null = null,
): Promise<void> {
  const stdout = await listMirrorRefs(mirrorDir);
  signal.throwIfAborted();
  const [, tip, branch] = /^\*(\w+) refs\/heads\/(.+)$/m.exec(stdout) ?? [];
  const refs = stdout.replaceAll(/^.(\w+) /gm, '$1 ').replaceAll(' refs/heads/', ' refs/remotes/origin/');
  const settings = {
    'core.logAllRefUpdates': 'true',
    'remote.origin.url': mirrorDir,
    'remote.origin.fetch': '+refs/heads/*:refs/remotes/origin/*',
    // An invalid push URL stops the agent from pushing. Only the peer pushes, with the leader's permission.
    'remote.origin.pushurl': 'pushing-is-done-by-the-peer',
    ...(branch && { [`branch.${branch}.remote`]: 'origin', [`branch.${branch}.merge`]: `refs/heads/${branch}` }),
    ...lfsDisabledConfig,
    ...(identity && { 'user.name': identity.name, 'user.email': identity.email, 'commit.gpgSign': 'false' }),
  };
  // The mirror's config has the hash algorithm, and what `git init` has detected about the file system.
  const mirrorConfig = readFileSync(join(mirrorDir, 'config'), 'utf8');
  const shallow = readFileOrEmpty(join(mirrorDir, 'shallow'));
  const files = {
    HEAD: `ref: refs/heads/${branch ?? 'master'}\n`,
    config:
      mirrorConfig.replace('bare = true', 'bare = false').replace(/^\s*refstorage\b.*\n/im, '') +
      formatConfig(settings),
    'objects/info/alternates': `${resolve(mirrorDir, 'objects')}\n`,
    ...(refs && { 'packed-refs': `${refs}\n` }),
    ...(shallow && { shallow }),
    ...(branch && {
      [`refs/heads/${branch}`]: `${tip}\n`,
      'refs/remotes/origin/HEAD': `ref: refs/remotes/origin/${branch}\n`,
    }),
  };
  // git's template would have made `hooks`, and install scripts copy hooks into it.
  const folders = ['hooks', 'objects/pack', 'refs/heads', 'refs/tags', ...Object.keys(files).map(dirname)];
  for (const folder of new Set(folders)) mkdirSync(join(clone, '.git', folder), { recursive: true });
  for (const [path, text] of Object.entries(files)) writeFileSync(join(clone, '.git', path), text, { flag: 'wx' });
}

/** Formats settings such as `remote.origin.url` in the syntax of git's config files. */
function formatConfig(settings: Readonly<Record<string, string>>): string {
  const headerOf = (key: string): string => {
    const [section, ...subsection] = key.split('.').slice(0, -1);
    return subsection.length === 0 ? `[${section}]` : `[${section} ${quote(subsection.join('.'))}]`;
  };
  const sections = Map.groupBy(Object.entries(settings), ([key]) => headerOf(key));
  const toLine = ([key, value]: [string, string]): string => `\t${key.split('.').at(-1)} = ${formatValue(value)}\n`;
  return [...sections].map(([header, entries]) => `${header}\n${entries.map(toLine).join('')}`).join('');
}

const quote = (text: string): string => `"${text.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
/** Some tools read the URL without git, and expect no quotes. */
const formatValue = (value: string): string => (/^[\w@:/.~+*-]*$/.test(value) ? value : quote(value));

/** Checks out a commit on a new branch. */
export async function checkOutBranch(
  branch: string,
  commit: CommitId,
  remote: GitRemote,
  gitOptions: ReturnType<typeof cloneGitOptions> & GitOptions,
) {
  setOriginUrl(gitOptions.gitDir, redactUrlCredentials(remote.url));
  // `checkout.workers=0` checks out in parallel on all cores, if there are more than 100 files.
  await git(['-c', 'checkout.workers=0', 'checkout', '--quiet', '--no-track', '-B', branch, commit], gitOptions);
}

/** Replaces the mirror's path, which is the only `url` in the config that `cloneMirror` has written. */
function setOriginUrl(gitDir: string, url: string): void {
  const path = join(gitDir, 'config');
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace(/^\turl = [^\n]*/m, () => `\turl = ${formatValue(url)}`),
  );
}

/**
 * Returns the absolute path of the subfolder `path` in which the task runs, or the clone's root if `path` is null.
 * @throws WorkspaceError if the folder does not exist, or is a symlink that leads out of the clone.
 */
export async function resolveTaskFolder(clone: string, path: string | null): Promise<string> {
  if (path === null) return clone;
  const root = await realpath(clone);
  const folder = await realpath(join(root, path)).catch(() => null);
  const isInside = folder !== null && (folder === root || folder.startsWith(root + sep));
  if (folder === null || !isInside || !(await stat(folder)).isDirectory()) {
    throw new WorkspaceError('no-such-folder', `the repository has no folder \`${path}\``);
  }
  return join(clone, relative(root, folder));
}

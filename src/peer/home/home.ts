import { access, constants, lstat, mkdir, readdir, readlink, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { syncToDisk } from '../../base/files/atomic.ts';
import type { Environment } from '../../base/process-context.ts';
import { codeOf } from '../../base/retry.ts';
import { normalizeHomePath } from '../../base/user-input/variables.ts';
import { HomeError } from './errors.ts';
import { permissionAdvice } from './files.ts';

export interface Home {
  readonly folder: string;
  readonly identity: string;
  /** The mesh's name and key. */
  readonly mesh: string;
  /** Holds the peer name last given with `--name`. Precedence: config.json, then this file, then the hostname. */
  readonly name: string;
  /** The user's defaults for `peer start`. The file is optional. */
  readonly config: string;
  /** The settings that each PC of the mesh has shared. */
  readonly sharedSettings: string;
  /** The options of the last `peer start`, reused at the next start unless config.json overrides them. */
  readonly lastOptions: string;
  /** The agent flags of `peer run` for its unfinished tasks. They are only shown in hints. */
  readonly runFlags: string;
  /** Marker file that exists while the user has paused this PC. */
  readonly pauseMarker: string;
  /**
   * Marker file that is created when the peer starts with a sandbox, and removed when the user turns the sandbox off.
   */
  readonly sandboxMarker: string;
  /** The sandbox makes this certificate for npm's registry, and makes it again if it is missing. */
  readonly registryCertificate: string;
  /** The log of a peer that runs in the background. */
  readonly log: string;
  readonly apiToken: string;
  readonly signInSalt: string;
  readonly sentNotifications: string;
  /** The folder with the texts that the user has typed in `peer inbox` or `peer merge`, and has not sent. */
  readonly unsentTexts: string;
  /** A cache of the pull requests' statuses. */
  readonly knownPulls: string;
  /** The cost history of agents, kept for a year. */
  readonly costs: string;
  /** Written only by older releases: the pull requests that users have merged, closed, deleted or dismissed. */
  readonly legacyPulls: string;
  /** The LevelDB folder. Only one process can lock it at a time. */
  readonly store: string;
  /** Holds the path of the user's own clone of each repository. */
  readonly clones: string;
  /** Local mirrors of git repositories. */
  readonly mirrors: string;
  /** The download cache of package managers. */
  readonly downloads: string;
  /** The tools and servers that the peer has installed. */
  readonly tools: string;
  /** What the peer has learned about the checks of each repository. */
  readonly checks: string;
  /** The clones in which agents work. */
  readonly workspaces: string;
  /** The output of agents. */
  readonly agentLogs: string;
  /** Files written by `peer service install`. Some contain keys. */
  readonly service: string;
  /** The folder with the issue-mesh releases that `peer update` has installed. Also records which release runs. */
  readonly programs: string;
  /** Temporary files. Any file found in this folder at startup was left by a killed peer. */
  readonly scratch: string;
  /** What the peer could not delete, such as files of root. Exists only while there is something. */
  readonly undeletable: string;
  /** The names of the watched repositories. This copy survives a loss of the store. */
  readonly watchedNames: string;
  /** Exists from a loss of the store until the lost data is back. */
  readonly storeLoss: string;
  /** Holds the time at which this PC first ran 0.7.0 or later. */
  readonly updateTime: string;
}

/**
 * Normalizes `HOME` and `PEER_HOME` for this process:
 * - Unsets an empty `HOME`, which would resolve to the current folder.
 * - Makes `PEER_HOME` absolute, because the peer changes its working directory.
 * - Sets `HOME` to `PEER_HOME` if the user has no home folder, as with some system users.
 */
export function normalizeHomeEnv(env: NodeJS.ProcessEnv): void {
  if (env.HOME === '') delete env.HOME;
  if (env.PEER_HOME) env.PEER_HOME = resolve(normalizeHomePath(env.PEER_HOME));
  if (findUserHome() === null && env.PEER_HOME) env.HOME = env.PEER_HOME;
}

function findUserHome(): string | null {
  try {
    return homedir();
  } catch {
    return null;
  }
}

/**
 * Returns the paths under `PEER_HOME`, or under `~/.issue-mesh` by default. Does not touch the disk.
 * @throws HomeError `no-home`.
 */
export function locateHome(env: Environment): Home {
  const userHome = findUserHome();
  const path = env.PEER_HOME || (userHome === null ? null : join(userHome, '.issue-mesh'));
  if (path === null) {
    const message = 'your user has no home folder: set PEER_HOME to a folder for the state of this PC';
    throw new HomeError('no-home', 'PEER_HOME', message);
  }
  const folder = resolve(path);
  return {
    folder,
    identity: join(folder, 'identity.key'),
    mesh: join(folder, 'mesh.json'),
    name: join(folder, 'name'),
    config: join(folder, 'config.json'),
    sharedSettings: join(folder, 'shared-settings'),
    runFlags: join(folder, 'run-flags.json'),
    lastOptions: join(folder, 'last-options.json'),
    pauseMarker: join(folder, 'paused'),
    sandboxMarker: join(folder, 'had-sandbox'),
    registryCertificate: join(folder, 'registry-certificate.json'),
    log: join(folder, 'peer.log'),
    apiToken: join(folder, 'api-token'),
    signInSalt: join(folder, 'sign-in-salt'),
    sentNotifications: join(folder, 'notifications.json'),
    unsentTexts: join(folder, 'unsent'),
    costs: join(folder, 'costs'),
    knownPulls: join(folder, 'pull-statuses.json'),
    legacyPulls: join(folder, 'pulls.json'),
    store: join(folder, 'store'),
    clones: join(folder, 'clones'),
    mirrors: join(folder, 'mirrors'),
    downloads: join(folder, 'downloads'),
    tools: join(folder, 'tools'),
    checks: join(folder, 'checks'),
    workspaces: join(folder, 'work'),
    agentLogs: join(folder, 'logs'),
    service: join(folder, 'service'),
    programs: join(folder, 'programs'),
    scratch: join(folder, 'tmp'),
    undeletable: join(folder, 'undeletable'),
    watchedNames: join(folder, 'watched.json'),
    storeLoss: join(folder, 'store-loss.json'),
    updateTime: join(folder, 'updated-at'),
  };
}

/**
 * Creates any missing state folders with mode 0700 and checks that they are writable. An existing folder keeps its
 * mode, because other users may need access. Secret files are protected by their own mode, 0600.
 * @throws HomeError `not-a-folder`, `not-writable`.
 */
export async function openHome(env: Environment): Promise<Home> {
  const home = locateHome(env);
  await rejectDanglingSymlink(home.folder);
  await ensureFolder(home.folder);
  await checkPermissions(home);
  for (const folder of [home.store, home.mirrors, home.workspaces, home.agentLogs]) await ensureFolder(folder);
  await syncToDisk(home.folder);
  return home;
}

/**
 * A dry run of `openHome`. Also reports whether the state folder already exists.
 * @throws HomeError `not-a-folder`, `not-writable`.
 */
export async function inspectHome(home: Home): Promise<{ readonly exists: boolean }> {
  await rejectDanglingSymlink(home.folder);
  for (const folder of [home.folder, home.store, home.mirrors, home.workspaces, home.agentLogs]) {
    const existingFolder = await findExistingAncestor(folder);
    // A missing folder only needs a parent in which it can be created.
    const requiredMode =
      existingFolder === folder ? constants.R_OK | constants.W_OK | constants.X_OK : constants.W_OK | constants.X_OK;
    await withFolderErrors(existingFolder, async () => {
      if (!(await stat(existingFolder)).isDirectory()) throw Object.assign(new Error('no folder'), { code: 'ENOTDIR' });
      await access(existingFolder, requiredMode);
    });
  }
  const exists = (await findExistingAncestor(home.folder)) === home.folder;
  if (exists) await checkPermissions(home);
  return { exists };
}

/** Throws if the state folder is a dangling symlink, for example to a disconnected disk. */
async function rejectDanglingSymlink(folder: string): Promise<void> {
  const target = await readlink(folder).catch(() => null);
  if (target === null || (await findExistingAncestor(folder)) === folder) return;
  const message = `${folder} is a link to ${target}, which does not exist: connect its disk, or remove the link`;
  throw new HomeError('not-a-folder', folder, message);
}

/**
 * Checks the permissions of all files directly in the state folder and in the store folder. Without this early check,
 * the user would fix one file, only for the next start to fail on another.
 */
async function checkPermissions({ folder, store }: Home): Promise<void> {
  const { R_OK, W_OK, X_OK } = constants;
  for (const parent of [folder, store]) {
    for (const entry of await readdir(parent, { withFileTypes: true }).catch(() => [])) {
      const path = join(parent, entry.name);
      // Skip dotfiles and `lost+found`. The OS creates them at the root of a disk, and the peer never uses such names.
      if (/^\.|^lost\+found$/.test(entry.name)) continue;
      // Only store files are modified in place. Other files are replaced, so they need not be writable.
      const requiredMode = entry.isDirectory() ? R_OK | W_OK | X_OK : parent === store ? R_OK | W_OK : R_OK;
      const isDenied = await access(path, requiredMode).then(
        () => false,
        (error) => codeOf(error) === 'EACCES',
      );
      if (!isDenied || entry.isSocket()) continue;
      const advice = permissionAdvice(await lstat(path), folder);
      throw new HomeError('not-writable', path, `your user may not open ${path}: ${advice}`);
    }
  }
}

/** Returns the folder if it exists, otherwise its nearest existing ancestor. */
export async function findExistingAncestor(folder: string): Promise<string> {
  const exists = await stat(folder).then(
    () => true,
    (error) => codeOf(error) !== 'ENOENT' && codeOf(error) !== 'ENOTDIR',
  );
  return exists || dirname(folder) === folder ? folder : findExistingAncestor(dirname(folder));
}

const ensureFolder = (folder: string): Promise<void> =>
  withFolderErrors(folder, async () => {
    await makeFolder(folder);
    await access(folder, constants.R_OK | constants.W_OK | constants.X_OK);
  });

/** Runs a file system action on a folder, and converts its errors to `HomeError`. */
async function withFolderErrors(folder: string, action: () => Promise<void>): Promise<void> {
  try {
    await action();
  } catch (cause) {
    const code = codeOf(cause);
    if (code === 'EEXIST' || code === 'ENOTDIR') throw notAFolderError(folder, cause);
    const message = `${folder} is not a folder you can write to (${messageOf(cause)}): ${folderAdvice}`;
    throw new HomeError('not-writable', folder, message, { cause });
  }
}

const folderAdvice = 'fix that, or set PEER_HOME to another folder';

export const notAFolderError = (folder: string, cause: unknown): HomeError =>
  new HomeError('not-a-folder', folder, `${folder} is not a folder: ${folderAdvice}`, { cause });

/**
 * Creates a folder and its missing parents. Avoids the `recursive` option: Node then loops forever if creating a parent
 * fails with ENOENT (as under /proc).
 */
async function makeFolder(folder: string): Promise<void> {
  const create = (): Promise<void> => mkdir(folder, { mode: 0o700 });
  try {
    await create().catch(async (error: unknown) => {
      if (codeOf(error) !== 'ENOENT') throw error;
      await makeFolder(dirname(folder));
      await create();
    });
  } catch (error) {
    if (codeOf(error) !== 'EEXIST' || !(await stat(folder)).isDirectory()) throw error;
  }
}

import { access, constants, lstat, mkdir, readdir, readlink, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { meantHome } from '../../base/typed/variables.ts';
import { HomeError } from './errors.ts';
import { accessFix, codeOf, syncFolder } from './files.ts';

/** The folders and files of one peer. */
export interface Home {
  readonly folder: string;
  /** The peer's private key. */
  readonly identity: string;
  /** The mesh's name and key. */
  readonly mesh: string;
  /** The name last given with `--name`. config.json wins over it, and it wins over the PC's name. */
  readonly name: string;
  /** A person's defaults for `peer start`; may be absent. */
  readonly config: string;
  /** The options of the last `peer start`. config.json wins over them. */
  readonly lastOptions: string;
  /** Exists while a person wants no new tasks on this PC. */
  readonly paused: string;
  /** Exists once a peer has started with a sandbox, until a person switches it off. */
  readonly hadSandbox: string;
  /** The log of a peer in the background. */
  readonly log: string;
  readonly apiToken: string;
  /** Which notifications people have already received. */
  readonly told: string;
  /** What agents have cost, for a year. */
  readonly costs: string;
  /** What people have merged, closed, deleted or dismissed. */
  readonly pulls: string;
  /** A cache of the open pull requests that need nothing. */
  readonly restingPulls: string;
  /** Locked by one process at a time. */
  readonly store: string;
  readonly mirrors: string;
  /** What package managers have downloaded. */
  readonly downloads: string;
  readonly work: string;
  readonly logs: string;
  /** Files written by `peer service install`. Some contain keys. */
  readonly service: string;
  /** Other versions of this program, and which one runs. */
  readonly programs: string;
  /** Temporary files. Anything found here at the start was left by a killed peer. */
  readonly scratch: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Lets `homedir()` find the person's folder in this process. If `HOME` is empty, it would return the current folder. Some
 * users of a system have none: then the state folder takes its place. Also makes its path absolute, because a peer
 * leaves the folder of its start.
 */
export function settlePersonHome(env: NodeJS.ProcessEnv): void {
  if (env.HOME === '') delete env.HOME;
  if (env.PEER_HOME) env.PEER_HOME = resolve(meantHome(env.PEER_HOME));
  if (personHome() === null && env.PEER_HOME) env.HOME = env.PEER_HOME;
}

function personHome(): string | null {
  try {
    return homedir();
  } catch {
    return null;
  }
}

/**
 * The home in `PEER_HOME`, or `~/.issue-mesh`. Only returns paths, without touching the disk.
 * @throws HomeError `no-home`.
 */
export function locateHome(env: Environment): Home {
  const person = personHome();
  const chosen = env.PEER_HOME || (person === null ? null : join(person, '.issue-mesh'));
  if (chosen === null) {
    const message = 'your user has no home folder: set PEER_HOME to a folder for the state of this PC';
    throw new HomeError('no-home', 'PEER_HOME', message);
  }
  const folder = resolve(chosen);
  return {
    folder,
    identity: join(folder, 'identity.key'),
    mesh: join(folder, 'mesh.json'),
    name: join(folder, 'name'),
    config: join(folder, 'config.json'),
    lastOptions: join(folder, 'last-options.json'),
    paused: join(folder, 'paused'),
    hadSandbox: join(folder, 'had-sandbox'),
    log: join(folder, 'peer.log'),
    apiToken: join(folder, 'api-token'),
    told: join(folder, 'notifications.json'),
    costs: join(folder, 'costs'),
    pulls: join(folder, 'pulls.json'),
    restingPulls: join(folder, 'resting-pulls.json'),
    store: join(folder, 'store'),
    mirrors: join(folder, 'mirrors'),
    downloads: join(folder, 'downloads'),
    work: join(folder, 'work'),
    logs: join(folder, 'logs'),
    service: join(folder, 'service'),
    programs: join(folder, 'programs'),
    scratch: join(folder, 'tmp'),
  };
}

/**
 * Creates the missing folders of the home, for this user only (0700), and checks that they are writable. An existing
 * folder keeps its mode, because other users may need it. Every secret in it has mode 0600.
 * @throws HomeError `not-a-folder`, `not-writable`.
 */
export async function openHome(env: Environment): Promise<Home> {
  const home = locateHome(env);
  await checkLink(home.folder);
  await ensureFolder(home.folder);
  await checkOwner(home);
  for (const folder of [home.store, home.mirrors, home.work, home.logs]) await ensureFolder(folder);
  await syncFolder(home.folder);
  return home;
}

/**
 * Checks whether `openHome` would succeed, without changing anything, and whether the home already exists.
 * @throws HomeError `not-a-folder`, `not-writable`.
 */
export async function inspectHome(home: Home): Promise<{ readonly isThere: boolean }> {
  await checkLink(home.folder);
  for (const folder of [home.folder, home.store, home.mirrors, home.work, home.logs]) {
    const found = await nearestThere(folder);
    // For a folder that does not exist yet, it is enough that it can be created.
    const needed =
      found === folder ? constants.R_OK | constants.W_OK | constants.X_OK : constants.W_OK | constants.X_OK;
    await checked(found, async () => {
      if (!(await stat(found)).isDirectory()) throw Object.assign(new Error('no folder'), { code: 'ENOTDIR' });
      await access(found, needed);
    });
  }
  const isThere = (await nearestThere(home.folder)) === home.folder;
  if (isThere) await checkOwner(home);
  return { isThere };
}

/** The state folder may be on a disk that is not connected. */
async function checkLink(folder: string): Promise<void> {
  const target = await readlink(folder).catch(() => null);
  if (target === null || (await nearestThere(folder)) === folder) return;
  const message = `${folder} is a link to ${target}, which does not exist: connect its disk, or remove the link`;
  throw new HomeError('not-a-folder', folder, message);
}

/** Without this check, each start would fail at another file that this user may not open. */
async function checkOwner({ folder, store }: Home): Promise<void> {
  const { R_OK, W_OK, X_OK } = constants;
  for (const place of [folder, store]) {
    for (const entry of await readdir(place, { withFileTypes: true }).catch(() => [])) {
      const path = join(place, entry.name);
      // The top folder of a disk has such folders of the system. None of the peer's own files is called so.
      if (/^\.|^lost\+found$/.test(entry.name)) continue;
      // The peer replaces its files, except for those of the store.
      const needed = entry.isDirectory() ? R_OK | W_OK | X_OK : place === store ? R_OK | W_OK : R_OK;
      const isRefused = await access(path, needed).then(
        () => false,
        (error) => codeOf(error) === 'EACCES',
      );
      if (!isRefused || entry.isSocket()) continue;
      const fix = accessFix(await lstat(path), folder);
      throw new HomeError('not-writable', path, `your user may not open ${path}: ${fix}`);
    }
  }
}

/** The folder itself, or its nearest parent that exists. */
export async function nearestThere(folder: string): Promise<string> {
  const isThere = await stat(folder).then(
    () => true,
    (error) => codeOf(error) !== 'ENOENT' && codeOf(error) !== 'ENOTDIR',
  );
  return isThere || dirname(folder) === folder ? folder : nearestThere(dirname(folder));
}

const ensureFolder = (folder: string): Promise<void> =>
  checked(folder, async () => {
    await makeFolder(folder);
    await access(folder, constants.R_OK | constants.W_OK | constants.X_OK);
  });

async function checked(folder: string, check: () => Promise<void>): Promise<void> {
  try {
    await check();
  } catch (cause) {
    const code = codeOf(cause);
    if (code === 'EEXIST' || code === 'ENOTDIR') throw notAFolder(folder, cause);
    const message = `${folder} is not a folder you can write to (${messageOf(cause)}): ${fix}`;
    throw new HomeError('not-writable', folder, message, { cause });
  }
}

const fix = 'fix that, or set PEER_HOME to another folder';

export const notAFolder = (folder: string, cause: unknown): HomeError =>
  new HomeError('not-a-folder', folder, `${folder} is not a folder: ${fix}`, { cause });

/**
 * Also creates missing parents. Does not use `recursive`: if a parent refuses with ENOENT (below /proc), Node tries
 * forever.
 */
async function makeFolder(folder: string): Promise<void> {
  const make = (): Promise<void> => mkdir(folder, { mode: 0o700 });
  try {
    await make().catch(async (error: unknown) => {
      if (codeOf(error) !== 'ENOENT') throw error;
      await makeFolder(dirname(folder));
      await make();
    });
  } catch (error) {
    if (codeOf(error) !== 'EEXIST' || !(await stat(folder)).isDirectory()) throw error;
  }
}

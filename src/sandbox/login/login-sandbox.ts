/**
 * An agent CLI with a subscription's login runs in a sandbox of its own, the login's sandbox. Only that one has the
 * credentials, and the password for the vendor's hosts. Every program that the CLI starts runs in the agent's sandbox
 * beside it, through the relay. Both share the attempt's network.
 */
import { mkdirSync, realpathSync } from 'node:fs';
import { delimiter, isAbsolute, join, relative } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { listEntries, readFileHead, realpathOrNull } from '../../base/files/inspect.ts';
import { removeFolder } from '../../base/files/remove.ts';
import type { Mount } from '../files/mount.ts';
import { isWithin } from '../files/visible-files.ts';
import { certificateVariables } from '../processes/environment.ts';
import { announceStart, type SupervisedCommand } from '../processes/supervised.ts';
import { type AttemptPaths, type LoginNeeds, type OwnSandboxNeeds, SandboxError } from '../sandbox.ts';
import { loginHome, relayBin, toRelayed, wrapperVariable } from './layout.ts';
import { mountLoginFolder } from './login-folder.ts';
import { writeRelay } from './relay/relay.ts';

type Variables = Readonly<Record<string, string>>;

/** What runs in one sandbox, and what it sees. */
export interface SandboxContents {
  readonly mounts: readonly Mount[];
  readonly commandLine: readonly string[];
}

interface LoginSandboxOptions {
  /** Has the environment that it would get in the agent's sandbox. */
  readonly command: SupervisedCommand;
  readonly login: LoginNeeds & OwnSandboxNeeds;
  /** The mounts of the agent's sandbox. */
  readonly mounts: readonly Mount[];
  readonly paths: AttemptPaths;
  readonly userHome: string;
  /** The proxy variables that also reach the vendor. */
  readonly vendorProxyEnv: Variables;
}

/**
 * The variables that every CLI obeys beside its login. Others may name a file that the agent can write, as `LD_PRELOAD`
 * and `NODE_OPTIONS` do, or an address that would get the login.
 */
const basicNames = ['USER', 'LOGNAME', 'TERM', 'TZ', 'LANG', 'TMPDIR', ...certificateVariables];

/** Says that the login's sandbox gets these mounts too. It gets no other file or device of the agent's sandbox. */
export const shareWithLogin = (mounts: readonly Mount[]): readonly Mount[] =>
  mounts.map((mount) => ('source' in mount ? { ...mount, isSharedWithLogin: true } : mount));

/** Divides a command between the two sandboxes. `env` is that of the login's sandbox. */
export async function planLoginSandbox(
  options: LoginSandboxOptions,
): Promise<{ readonly agent: SandboxContents; readonly login: SandboxContents; readonly env: Variables }> {
  const { command, login, mounts, paths, vendorProxyEnv } = options;
  const folder = join(paths.stateDir, 'relay');
  await removeFolder(folder);
  mkdirSync(folder, { mode: 0o700 });
  const { PATH = '' } = command.env;
  const isScript = (await readFileHead(command.file)).startsWith('#!');
  const cliFolders = isScript ? PATH.split(delimiter).filter(isAbsolute) : [];
  const privateEnv = {
    ...login.privateEnv,
    ...vendorProxyEnv,
    HOME: loginHome,
    PATH: [relayBin, ...cliFolders.map((path) => toLoginHome(path, options.userHome))].join(delimiter),
    SHELL: `${relayBin}/bash`,
    [wrapperVariable]: isScript ? '1' : '',
  };
  const shared = Object.entries(command.env).filter(([name]) => name !== login.token?.variable);
  const obeyed = shared.filter(([name]) => basicNames.includes(name) || login.obeysVariable(name));
  const relay = await writeRelay({
    folder,
    searchPath: PATH,
    withheldNames: [...Object.keys(privateEnv), login.token?.variable ?? []].flat(),
    skippedCommands: login.skippedCommands,
    scripts: login.scripts,
  });
  // A command that runs in the agent's sandbox shows that both sandboxes have their mounts.
  const announcement =
    command.onMounted === undefined ? '' : `${relayBin}/sh -c ${shellQuote(announceStart(command))}\n`;
  return {
    agent: {
      mounts: [...mounts, ...login.agentMounts, ...relay.serverMounts, ...pinFolders(login, paths)],
      commandLine: relay.serverCommand,
    },
    login: {
      mounts: withEditableEtc([...listMountsOfCli(options, isScript), ...relay.clientMounts]),
      commandLine: [relay.realShell, '-c', `${announcement}exec "$@"`, 'sh', command.file, ...command.args],
    },
    env: {
      ...Object.fromEntries(obeyed),
      ...toRelayed(Object.fromEntries(shared)),
      ...privateEnv,
    },
  };
}

/** The agent can replace folders of its own home, but not their copies in the CLI's. */
const toLoginHome = (path: string, userHome: string): string =>
  isWithin(path, userHome) ? join(loginHome, relative(userHome, path)) : path;

/** The mounts that bring no file of this PC into a sandbox. */
const selfContainedTypes: readonly Mount['type'][] = ['link', 'empty', 'masked', 'proc', 'dev'];

function listMountsOfCli(options: LoginSandboxOptions, isScript: boolean): readonly Mount[] {
  const { login, userHome } = options;
  const mounts = options.mounts.filter(
    (mount) => 'isSharedWithLogin' in mount || selfContainedTypes.includes(mount.type),
  );
  const loginMounts = mountLoginFolder(login, mounts);
  // In a shared home, the agent could move the target of linked credentials to a path that no rule denies.
  const hasLoginInHome = loginMounts.some(({ type, path }) => type === 'read-only' && isWithin(path, userHome));
  const isShared = (path: string): boolean => login.hasFileTools && !(hasLoginInHome && path === userHome);
  // A wrapper script may look for the CLI below `$HOME`.
  const programsInHome = mounts.filter(
    (mount) => isScript && mount.type !== 'writable' && !('isLinked' in mount) && isWithin(mount.path, userHome),
  );
  return [
    ...mounts.map(
      (mount): Mount =>
        mount.type !== 'writable' || isShared(mount.path) ? mount : { type: 'empty', path: mount.path },
    ),
    { type: 'empty', path: loginHome },
    ...loginMounts,
    ...programsInHome.map((mount) => ({ ...mount, path: toLoginHome(mount.path, userHome) })),
    ...login.cliMounts,
  ];
}

/**
 * A folder cannot be renamed or removed while it is a mount point, even if only in another view of the clone. In the
 * clone itself it stays a plain folder, so that `git mv` into it works.
 */
function pinFolders({ pinnedFolders }: OwnSandboxNeeds, { clone }: AttemptPaths): readonly Mount[] {
  return pinnedFolders.flatMap((folder, index): readonly Mount[] => {
    const [view, path] = [`/run/issue-mesh/pins/${index}`, relative(clone, folder)];
    // Bubblewrap would follow a link that a server of the setup has just put there.
    if (realpathOrNull(folder) !== join(realpathSync(clone), path))
      throw new SandboxError(`${path} was replaced while the agent's sandbox started`);
    return [
      { type: 'read-only', path: view, source: clone },
      { type: 'empty', path: join(view, path) },
    ];
  });
}

/**
 * A read-only /etc cannot get new mount points. So if the CLI needs one, the real folder moves aside, and links lead to
 * its entries. It stays at the same depth, because of links such as `../usr/lib/os-release`.
 */
function withEditableEtc(mounts: readonly Mount[]): readonly Mount[] {
  const added = mounts.filter((mount) => 'isAdded' in mount);
  if (added.length === 0) return mounts;
  const moved = (path: string): string => path.replace(/^\/etc(?=\/|$)/, '/.etc');
  const linkEntries = (folder: string): readonly Mount[] =>
    listEntries(folder).flatMap(({ name }): readonly Mount[] => {
      const path = join(folder, name);
      if (!added.some((mount) => isWithin(mount.path, path))) return [{ type: 'link', path, target: moved(path) }];
      return linkEntries(path);
    });
  return [
    ...mounts.map((mount) => ('isAdded' in mount ? mount : { ...mount, path: moved(mount.path) })),
    ...linkEntries('/etc'),
  ];
}

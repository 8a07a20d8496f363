import { mkdir, readFile, realpath, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../base/exit.ts';
import { findNodeExecutable } from '../base/node-executable.ts';
import { run } from '../base/run.ts';
import { createDnsMounts } from './files/dns-mounts.ts';
import { nodeMounts } from './files/node-mounts.ts';
import { populateHome } from './files/private-home.ts';
import { readRegistrySettings } from './files/registry-settings.ts';
import { systemMounts } from './files/system-files.ts';
import { findPathTools, findToolchains } from './files/tools.ts';
import {
  bindMounts,
  isWithin,
  type Mount,
  mountArgs,
  mountSources,
  tryRealpath,
  visibleFileMounts,
} from './files/visible-files.ts';
import {
  buildInnerShellScript,
  buildPasswdFile,
  innerShellPath,
  innerUserShellPath,
  loginMounts,
  nestedSandboxFlags,
} from './inner-shell.ts';
import { AllowList } from './network/allow-list.ts';
import { Denials } from './network/denials.ts';
import { formatTarget, type Lookup } from './network/dial.ts';
import { Gateway, type GatewayOptions } from './network/gateway.ts';
import { NetworkNamespace } from './network/namespace.ts';
import { buildToolVariables, proxyVariableNames, proxyVariables } from './network/proxy-variables.ts';
import { defaultRegistryHosts } from './network/registries.ts';
import { assertExecutableExists, type SupervisedCommand } from './processes/supervised.ts';
import {
  type AttemptPaths,
  type LoginNeeds,
  type OnDenied,
  type Sandbox,
  type SandboxNeeds,
  sandboxHomeOf,
} from './sandbox.ts';

/** Dependencies shared by all attempts of a peer. */
export interface BubblewrapDeps {
  /** Path of the bubblewrap executable. */
  readonly program: string;
  readonly nsenter: string;
  /** The user's home folder. Agents see a private folder in its place. */
  readonly userHome: string;
  /** The peer's state folder, which is always hidden from agents. */
  readonly peerHome: string;
  readonly allowHosts: readonly string[];
  readonly lookup: Lookup;
}

type EnvVariables = Readonly<Record<string, string>>;

/** Setup shared by all commands of an attempt. */
interface AttemptSetup {
  readonly mounts: readonly Mount[];
  readonly readable: readonly string[];
  readonly variables: EnvVariables;
  readonly createAllowList: GatewayOptions['createAllowList'];
}

/**
 * Each command gets its own namespaces, except for the network. The command keeps its uid and gid and has no
 * capabilities.
 */
const isolationFlags = [
  ...['--unshare-user', '--unshare-pid', '--unshare-ipc', '--unshare-uts', '--unshare-cgroup-try'],
  ...['--uid', String(process.getuid?.()), '--gid', String(process.getgid?.())],
  ...['--cap-drop', 'ALL', '--new-session'],
];

/** Root needs this capability to create a nested sandbox. */
const nestingFlags = process.getuid?.() === 0 ? ['--cap-add', 'CAP_SETFCAP'] : [];

/** Launch through a shell, so that a missing executable gives the usual exit code 127 instead of bubblewrap's 1. */
const shellLauncher = ['/bin/sh', '-c', 'exec "$@"', 'sh'];

/**
 * The bubblewrap sandbox of one attempt. Its commands share a home, /tmp and a network whose only exit is the
 * `Gateway`.
 */
export class Bubblewrap implements Sandbox {
  readonly name = 'bubblewrap';
  readonly #deps: BubblewrapDeps;
  readonly #onDenied: OnDenied;
  readonly #denials: Denials;
  /** Started eagerly, because finding the mounts takes about 100 ms. */
  readonly #commonMounts = nextTurn().then(findCommonMounts);
  /** Keyed by the sandbox's state folder. */
  readonly #prepared = new Map<string, Promise<AttemptSetup>>();
  #gateway: Promise<Gateway> | null = null;

  constructor(deps: BubblewrapDeps, onDenied: OnDenied) {
    this.#deps = deps;
    this.#onDenied = onDenied;
    this.#denials = new Denials(onDenied);
    // Avoid an unhandled rejection. The first command reports the error.
    this.#commonMounts.catch(() => {});
  }

  async confine(command: SupervisedCommand, needs: SandboxNeeds, places: AttemptPaths): Promise<SupervisedCommand> {
    const { program, nsenter, userHome, peerHome } = this.#deps;
    assertExecutableExists(basename(program), program);
    this.#denials.startCommand();
    const prepared = await this.#prepare(places);
    const gateway = await this.#openGateway(prepared.createAllowList);
    const { own: commandProxyEnv, shared: childProxyEnv } = await configureProxies(needs, gateway);
    const tools = await findPathTools(command.env.PATH ?? '', await tryRealpath(userHome));
    // Skip paths inside the agent's writable folders: they are already mounted, and the agent may have replaced them
    // with symlinks.
    const isOutside = (path: string): boolean =>
      ![places.clone, ...places.writable].some((folder) => isWithin(path, folder));
    const mounts: readonly Mount[] = [
      ...prepared.mounts,
      ...(await visibleFileMounts({
        userHome,
        sandboxHome: sandboxHomeOf(places),
        peerHome,
        readable: [...prepared.readable, ...tools.roots, ...places.readable, ...needs.readable.filter(isOutside)],
        writable: [...places.writable, ...needs.writable.filter(isOutside)],
      })),
      ...(needs.login === undefined ? [] : await this.#loginMounts(needs.login, places.stateDir, childProxyEnv)),
    ];
    const options = [
      ...isolationFlags,
      ...(needs.login === undefined ? [] : nestingFlags),
      // Servers may outlive the command. The supervisor kills them later.
      ...(command.mayLeaveServers === true ? [] : ['--die-with-parent']),
      ...mountArgs(mounts),
      ...['--chdir', this.toSandboxPath(command.cwd, places)],
    ];
    // Drop the user's proxy variables: that proxy is unreachable from the sandbox. The peer uses it for outgoing
    // connections.
    const inherited = Object.entries(command.env).filter(([name]) => !proxyVariableNames.includes(name));
    return {
      ...command,
      visible: mountSources(mounts),
      file: nsenter,
      args: [
        ...gateway.namespace.nsenterArgs,
        program,
        ...options,
        '--',
        ...shellLauncher,
        command.file,
        ...command.args,
      ],
      env: {
        HOME: userHome,
        ...prepared.variables,
        ...Object.fromEntries(inherited),
        ...commandProxyEnv,
        PATH: tools.path,
        TMPDIR: '/tmp',
      },
    };
  }

  toSandboxPath(path: string, { clone, name }: AttemptPaths): string {
    return isWithin(path, clone) ? join('/code', name, relative(clone, path)) : path;
  }

  blockedHosts(): readonly string[] {
    return this.#denials.blockedHosts();
  }

  async close(): Promise<void> {
    const pendingGateway = this.#gateway;
    this.#gateway = null;
    await (await pendingGateway?.catch(() => null))?.close();
  }

  #prepare(places: AttemptPaths): Promise<AttemptSetup> {
    const prepared = this.#prepared.get(places.stateDir) ?? this.#createFolders(places);
    this.#prepared.set(places.stateDir, prepared);
    return prepared;
  }

  async #createFolders(places: AttemptPaths): Promise<AttemptSetup> {
    const { userHome } = this.#deps;
    const tmp = join(places.stateDir, 'tmp');
    await mkdir(tmp, { recursive: true, mode: 0o700 });
    const [settings, toolchains] = await Promise.all([
      readRegistrySettings(userHome, process.env),
      findToolchains(await tryRealpath(userHome), process.env),
    ]);
    await populateHome(sandboxHomeOf(places), userHome, settings);
    const createAllowList = (hosts: readonly string[]) =>
      new AllowList([...defaultRegistryHosts, ...this.#deps.allowHosts, ...hosts], settings.hosts);
    const clone = this.toSandboxPath(places.clone, places);
    const mounts: readonly Mount[] = [
      ...(await this.#commonMounts),
      ...(await createDnsMounts(places.stateDir, createAllowList([]))),
      { type: 'writable', path: '/tmp', source: tmp },
      { type: 'writable', path: clone, source: places.clone },
      // Symlink the clone's host path, which the peer uses to name files. Creating a symlink twice fails, so put it on
      // a tmpfs.
      { type: 'empty', path: dirname(places.clone) },
      { type: 'link', path: places.clone, target: clone },
    ];
    const variables = { ...settings.variables, ...toolchains.variables };
    return { mounts, readable: toolchains.roots, variables, createAllowList };
  }

  /** Returns the gateway. Opens a new gateway if the previous one was killed, for example by the OOM killer. */
  async #openGateway(createAllowList: AttemptSetup['createAllowList']): Promise<Gateway> {
    const previous = await this.#gateway?.catch(() => null);
    if (previous?.namespace.isOpen === true) return previous;
    await previous?.close();
    const { program: bubblewrap, lookup } = this.#deps;
    this.#gateway = Gateway.open({
      bubblewrap,
      createAllowList,
      lookup,
      onDenied: (target, error) => this.#denials.report(target, error),
    });
    return this.#gateway;
  }

  /**
   * Returns the mounts for the command's credentials, and for the inner shell that hides them from its child processes.
   */
  async #loginMounts(login: LoginNeeds, stateDir: string, proxyEnv: EnvVariables): Promise<readonly Mount[]> {
    const { program } = this.#deps;
    const canNest = await this.#canNest();
    if (!canNest)
      this.#onDenied(
        `the agent can read the login of ${login.names.program}, because this system allows no sandbox inside another one: to prevent this, set ${login.names.key}`,
      );
    const source = join(stateDir, 'shell');
    await writeFile(source, buildInnerShellScript({ ...login, program: canNest ? program : null, proxy: proxyEnv }), {
      mode: 0o755,
    });
    return [
      ...(login.folder === null ? [] : await bindMounts('writable', login.folder)),
      ...(await loginMounts(login)),
      ...(login.usesUserShell === true
        ? await userShellMounts(source, stateDir)
        : [{ type: 'read-only', path: innerShellPath, source } as const]),
    ];
  }

  /** Whether this system allows nested sandboxes. */
  async #canNest(): Promise<boolean> {
    const { program } = this.#deps;
    const innerCommand = [program, ...nestedSandboxFlags, '--', 'sh', '-c', ':'];
    const args = [...isolationFlags, ...nestingFlags, ...mountArgs(await this.#commonMounts), '--', ...innerCommand];
    return !(await run(program, args)).failed;
  }
}

/**
 * Allows the command's hosts in the gateway. Returns the proxy variables for the command and for its child processes;
 * usually both are empty. A CLI with a login reaches its vendor through a proxy whose password its shell does not get.
 */
async function configureProxies({ hosts, login }: SandboxNeeds, gateway: Gateway) {
  const directTargets = new AllowList(hosts).literalTargets().map(formatTarget);
  const fallbackProxyUrl = await gateway.allow(login === undefined ? hosts : directTargets);
  const childProxyEnv =
    fallbackProxyUrl === null ? {} : { ...proxyVariables(fallbackProxyUrl), ...buildToolVariables(fallbackProxyUrl) };
  const commandProxyEnv =
    login === undefined
      ? childProxyEnv
      : { ...childProxyEnv, ...proxyVariables(await gateway.allowWithPassword(hosts)) };
  return { own: commandProxyEnv, shared: childProxyEnv };
}

const passwdFile = '/etc/passwd';

async function userShellMounts(shell: string, stateDir: string): Promise<readonly Mount[]> {
  const sandboxPasswd = join(stateDir, 'passwd');
  await writeFile(sandboxPasswd, buildPasswdFile(userInfo(), await readFile(passwdFile, 'utf8')));
  return [
    { type: 'read-only', path: innerUserShellPath, source: shell },
    { type: 'read-only', path: passwdFile, source: sandboxPasswd },
  ];
}

const findCommonMounts = async (): Promise<readonly Mount[]> => [...(await systemMounts()), ...(await nodeMounts())];

/** Tests whether bubblewrap works on this PC. Returns the error output, or null on success. */
export async function probeBubblewrap({
  program,
  nsenter,
}: Pick<BubblewrapDeps, 'program' | 'nsenter'>): Promise<string | null> {
  const [mounts, namespace] = await Promise.all([findCommonMounts(), NetworkNamespace.open(program).catch(messageOf)]);
  if (typeof namespace === 'string') return namespace;
  const command = [
    program,
    ...isolationFlags,
    ...mountArgs(mounts),
    '--',
    await realpath(findNodeExecutable()),
    '--version',
  ];
  const { failed, stderr } = await run(nsenter, [...namespace.nsenterArgs, ...command]);
  await namespace.close();
  return failed ? stderr : null;
}

import { mkdirSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { awaitAll } from '../base/await-all.ts';
import { messageOf } from '../base/exit.ts';
import { run } from '../base/processes/run.ts';
import type { BubblewrapAbilities } from './bubblewrap-failure.ts';
import { findNestedBubblewrap, type NestedBubblewrap } from './files/bubblewrap-mounts.ts';
import { createDnsMounts } from './files/dns-mounts.ts';
import { createLoginMounts } from './files/login-mounts.ts';
import { nodeMounts } from './files/node-mounts.ts';
import { populateHome } from './files/private-home.ts';
import { readRegistrySettings } from './files/registry-settings.ts';
import { systemMounts } from './files/system-files.ts';
import { findTools } from './files/tools.ts';
import {
  clearMountPoints,
  isWithin,
  type Mount,
  mountArgs,
  mountSources,
  visibleFileMounts,
} from './files/visible-files.ts';
import {
  buildInnerShellScript,
  buildPasswdFile,
  innerShellPath,
  innerUserShellPath,
  nestedSandboxFlags,
} from './inner-shell.ts';
import { AllowList, anyPublicHost, isLoopback } from './network/allow-list.ts';
import { DenialTracker } from './network/denial-tracker.ts';
import { formatTarget, type Lookup } from './network/dial.ts';
import { Gateway, type GatewayOptions, resolverAddress } from './network/gateway.ts';
import { NetworkNamespace } from './network/namespace.ts';
import { proxyVariableNames, proxyVariables, proxyVariablesForBuildTools } from './network/proxy-variables.ts';
import { PublicAccess } from './network/public-access.ts';
import { defaultRegistryHosts } from './network/registries.ts';
import { resolveNodePath } from './processes/node-path.ts';
import { announceStart, assertExecutableExists, type SupervisedCommand } from './processes/supervised.ts';
import {
  type AttemptPaths,
  type LoginNeeds,
  type OnDenied,
  type Sandbox,
  type SandboxNeeds,
  sandboxHomeOf,
} from './sandbox.ts';
import { keyringFilter } from './seccomp.ts';

/** Dependencies shared by all attempts of a peer. */
export interface BubblewrapDeps {
  readonly bwrapPath: string;
  readonly nsenter: string;
  /** The user's home folder. Agents see a private folder in its place. */
  readonly userHome: string;
  /** The peer's state folder, which is always hidden from agents. */
  readonly peerHome: string;
  readonly allowHosts: readonly string[];
  /** Resolves host names. */
  readonly lookup: Lookup;
}

type EnvVariables = Readonly<Record<string, string>>;

interface AttemptSetup {
  readonly mounts: readonly Mount[];
  readonly variables: EnvVariables;
  readonly createAllowList: GatewayOptions['createAllowList'];
}

/**
 * Gives each command its own namespaces, except for the network namespace. The command keeps its uid and gid and has no
 * capabilities.
 */
const isolationFlags = [
  ...['--unshare-user', '--unshare-pid', '--unshare-ipc', '--unshare-uts', '--unshare-cgroup-try'],
  ...['--uid', String(process.getuid?.()), '--gid', String(process.getgid?.())],
  ...['--cap-drop', 'ALL', '--new-session'],
];

/** If the peer runs as root, creating a nested sandbox requires this capability. */
const nestingFlags = process.getuid?.() === 0 ? ['--cap-add', 'CAP_SETFCAP'] : [];

/**
 * An attempt's writable folders are also mounted here. A conversation names their files, and a resumed agent finds them
 * without a change of its old messages, which would lose the prompt cache.
 */
const fixedRoot = '/run/issue-mesh';

/** Launch through a shell, so that a missing executable gives the usual exit code 127 instead of bubblewrap's 1. */
const throughShell = (command: SupervisedCommand): readonly string[] => [
  ...['/bin/sh', '-c', `${announceStart(command)}exec "$@"`, 'sh'],
  ...[command.file, ...command.args],
];

const seccompFileOf = ({ stateDir }: AttemptPaths): string => join(stateDir, 'seccomp');

/**
 * The bubblewrap sandbox of one attempt. All commands of the attempt share a home folder, /tmp and a network namespace.
 * They can reach other hosts only through the `Gateway`, which enforces an allow-list.
 */
export class Bubblewrap implements Sandbox {
  readonly name = 'bubblewrap';
  readonly publicAccess = new PublicAccess();
  readonly #deps: BubblewrapDeps;
  readonly #onDenied: OnDenied;
  readonly #denials: DenialTracker;
  /** The system and Node mounts. The search starts eagerly, because it takes about 100 ms. */
  readonly #commonMounts = findRecentCommonMounts();
  /** The setup of each attempt, keyed by its `stateDir`. */
  readonly #setupsByStateDir = new Map<string, Promise<AttemptSetup>>();
  #gateway: Promise<Gateway> | null = null;

  constructor(deps: BubblewrapDeps, onDenied: OnDenied) {
    this.#deps = deps;
    this.#onDenied = onDenied;
    this.#denials = new DenialTracker(onDenied);
    // Avoid an unhandled rejection. The first command reports the error.
    this.#commonMounts.catch(() => {});
  }

  async confine(command: SupervisedCommand, needs: SandboxNeeds, paths: AttemptPaths): Promise<SupervisedCommand> {
    const { bwrapPath, nsenter, userHome, peerHome, allowHosts } = this.#deps;
    assertExecutableExists(basename(bwrapPath), bwrapPath);
    this.#denials.clearBlockedHosts();
    const [setup, tools] = await awaitAll([
      this.#getOrCreateSetup(paths, needs),
      findTools({ ...process.env, PATH: command.env.PATH }, userHome),
    ]);
    const gateway = await this.#openGateway(setup.createAllowList);
    const isOpenToPublic = needs.isAgent === true && allowHosts.includes(anyPublicHost);
    const { commandProxyEnv, childProxyEnv } = await configureProxies(needs, isOpenToPublic, gateway);
    // Skip paths inside the agent's writable folders: they are already mounted, and the agent may have replaced them
    // with symlinks.
    const isOutsideWritableFolders = (path: string): boolean =>
      ![paths.clone, ...paths.writableDirs].some((folder) => isWithin(path, folder));
    const fileMounts: readonly Mount[] = [
      ...setup.mounts,
      ...paths.writableDirs.map(
        (dir): Mount => ({ type: 'writable', path: this.toSandboxPath(dir, paths), source: dir }),
      ),
      ...(await visibleFileMounts({
        userHome,
        sandboxHome: sandboxHomeOf(paths),
        peerHome,
        tools,
        readablePaths: [...paths.readableDirs, ...needs.readablePaths.filter(isOutsideWritableFolders)],
        writablePaths: [...paths.writableDirs, ...needs.writablePaths.filter(isOutsideWritableFolders)],
      })),
    ];
    const mounts = [
      ...fileMounts,
      ...(needs.login === undefined
        ? []
        : await this.#createCredentialMounts(needs.login, fileMounts, paths.stateDir, childProxyEnv)),
    ];
    clearMountPoints(mounts, paths.stateDir);
    const bwrapArgs = [
      ...isolationFlags,
      ...['--seccomp', '3'],
      ...(needs.isNobody === true ? ['--uid', '65534', '--gid', '65534'] : []),
      ...(needs.login === undefined ? [] : nestingFlags),
      // Omit `--die-with-parent` if the command may start background servers. The process supervisor kills those
      // servers later.
      ...(command.mayLeaveServers === true ? [] : ['--die-with-parent']),
      ...mountArgs(mounts),
      ...['--chdir', this.toSandboxPath(command.cwd, paths)],
    ];
    // Drop the user's proxy variables, because the sandbox cannot reach the user's proxy. The peer uses that proxy on
    // the sandbox's behalf.
    const inheritedEnvEntries = Object.entries(command.env).filter(([name]) => !proxyVariableNames.includes(name));
    return {
      ...command,
      visiblePaths: mountSources(mounts),
      file: nsenter,
      args: [...gateway.nsenterArgs, bwrapPath, ...bwrapArgs, '--', ...throughShell(command)],
      thirdFile: seccompFileOf(paths),
      env: {
        HOME: userHome,
        ...setup.variables,
        ...tools.variables,
        ...Object.fromEntries(inheritedEnvEntries),
        ...commandProxyEnv,
        PATH: tools.variables.PATH,
        TMPDIR: '/tmp',
      },
    };
  }

  toSandboxPath(path: string, { clone, repositoryName, writableDirs, others = [] }: AttemptPaths): string {
    const other = others.find(({ dir }) => isWithin(path, dir));
    if (other !== undefined) return join('/code', relative(dirname(other.dir), path));
    if (isWithin(path, clone)) return join('/code', repositoryName, relative(clone, path));
    const folder = writableDirs.find((dir) => isWithin(path, dir));
    return folder === undefined ? path : join(fixedRoot, relative(dirname(folder), path));
  }

  blockedHosts(): readonly string[] {
    return this.#denials.blockedHosts();
  }

  async countUnroutableDials(): Promise<number> {
    return (await this.#gateway?.catch(() => null))?.namespace.countUnroutableDials() ?? 0;
  }

  async close(): Promise<void> {
    const pendingGateway = this.#gateway;
    this.#gateway = null;
    await (await pendingGateway?.catch(() => null))?.close();
  }

  #getOrCreateSetup(paths: AttemptPaths, needs: SandboxNeeds): Promise<AttemptSetup> {
    const setup = this.#setupsByStateDir.get(paths.stateDir) ?? this.#createSetup(paths, needs);
    this.#setupsByStateDir.set(paths.stateDir, setup);
    return setup;
  }

  async #createSetup(paths: AttemptPaths, { services = [], sharedHosts = [] }: SandboxNeeds): Promise<AttemptSetup> {
    const { userHome } = this.#deps;
    const [tmp, aboveClone] = [join(paths.stateDir, 'tmp'), join(paths.stateDir, 'code')];
    for (const folder of [tmp, aboveClone]) mkdirSync(folder, { recursive: true, mode: 0o700 });
    await writeFile(seccompFileOf(paths), keyringFilter);
    const settings = await readRegistrySettings(userHome, process.env);
    await populateHome(sandboxHomeOf(paths), userHome, settings);
    const isService = (entry: string): boolean =>
      new AllowList([entry])
        .literalTargets()
        .some(({ host, port }) => isLoopback(host) && services.some((one) => one.port === port));
    const allowHosts = this.#deps.allowHosts.filter((entry) => entry !== anyPublicHost && !isService(entry));
    const createAllowList = (hosts: readonly string[]) =>
      new AllowList([...defaultRegistryHosts, ...sharedHosts, ...allowHosts, ...hosts], settings.hosts);
    const sandboxClonePath = this.toSandboxPath(paths.clone, paths);
    const mounts: readonly Mount[] = [
      ...(await this.#commonMounts),
      ...(await createDnsMounts(
        paths.stateDir,
        createAllowList([]),
        services.map(({ host }) => host),
      )),
      { type: 'writable', path: '/tmp', source: tmp },
      // As in CI, what one command writes beside the clone is there for the next.
      { type: 'writable', path: dirname(sandboxClonePath), source: aboveClone },
      { type: 'writable', path: sandboxClonePath, source: paths.clone },
      ...(paths.others ?? []).map(
        ({ dir }): Mount => ({ type: 'writable', path: this.toSandboxPath(dir, paths), source: dir }),
      ),
      // The peer refers to files by the clone's host path, so make that path a symlink to the clone's sandbox path. Put
      // the symlink on a tmpfs, because bubblewrap fails if an earlier command has left the symlink behind.
      { type: 'empty', path: dirname(paths.clone) },
      { type: 'link', path: paths.clone, target: sandboxClonePath },
    ];
    return { mounts, variables: settings.variables, createAllowList };
  }

  /**
   * Returns the open gateway, or opens one. Replaces a gateway whose process was killed, for example by the OOM killer.
   */
  async #openGateway(createAllowList: AttemptSetup['createAllowList']): Promise<Gateway> {
    const previousGateway = await this.#gateway?.catch(() => null);
    if (previousGateway?.namespace.isOpen === true) return previousGateway;
    await previousGateway?.close();
    const { bwrapPath: bubblewrap, lookup } = this.#deps;
    this.#gateway = Gateway.open({
      bubblewrapPath: bubblewrap,
      createAllowList,
      publicAccess: this.publicAccess,
      lookup,
      onDenied: (target, error) => this.#denials.report(target, error),
    });
    return this.#gateway;
  }

  /**
   * Returns the mounts for an agent CLI's credentials, and for a wrapper shell that hides the credentials from the
   * commands that the agent runs.
   */
  async #createCredentialMounts(
    login: LoginNeeds,
    fileMounts: readonly Mount[],
    stateDir: string,
    proxyEnv: EnvVariables,
  ): Promise<readonly Mount[]> {
    const { bwrapPath } = this.#deps;
    const nested = await probeNesting(bwrapPath, await this.#commonMounts);
    if (nested === null)
      this.#onDenied(
        `the agent can read the credentials of ${login.names.program}, because this system allows no sandbox inside another one: to prevent this, set ${login.names.key}`,
      );
    const { mounts, shellMounts } = await createLoginMounts(login, fileMounts);
    const shellScriptPath = join(stateDir, 'shell');
    await writeFile(
      shellScriptPath,
      buildInnerShellScript({ ...login, mounts: shellMounts, bubblewrapPath: nested?.path ?? null, proxyEnv }),
      {
        mode: 0o755,
      },
    );
    return [
      ...mounts,
      ...(nested?.mounts ?? []),
      ...(login.usesUserShell === true
        ? await createUserShellMounts(shellScriptPath, stateDir)
        : [{ type: 'read-only', path: innerShellPath, source: shellScriptPath } as const]),
    ];
  }
}

/** By bubblewrap's files, which an update may move. A failed probe is repeated, because the user may have fixed its cause. */
const successfulProbes = new Set<string>();

/** Returns null if this system allows no sandbox inside another one. */
async function probeNesting(bwrapPath: string, commonMounts: readonly Mount[]): Promise<NestedBubblewrap | null> {
  const nested = await findNestedBubblewrap(bwrapPath);
  if (successfulProbes.has(JSON.stringify(nested))) return nested;
  const innerCommand = [nested.path, ...nestedSandboxFlags, '--', 'sh', '-c', ':'];
  const mounts = mountArgs([...commonMounts, ...nested.mounts]);
  const { failed } = await run(bwrapPath, [...isolationFlags, ...nestingFlags, ...mounts, '--', ...innerCommand]);
  if (failed) return null;
  successfulProbes.add(JSON.stringify(nested));
  return nested;
}

/**
 * Allows the command's hosts in the gateway. Returns the proxy variables for the command and for its child processes.
 * Usually no variables are needed, because the gateway is transparent. An agent CLI with credentials reaches its
 * vendor's API through a password-protected proxy. The CLI's child processes do not get the password.
 */
async function configureProxies({ login, ...needs }: SandboxNeeds, isOpenToPublic: boolean, gateway: Gateway) {
  const publicHosts = isOpenToPublic ? [anyPublicHost] : [];
  const hosts = [...needs.hosts, ...publicHosts];
  const targetsWithoutDns = new AllowList(hosts).literalTargets().map(formatTarget);
  const fallbackProxyUrl = await gateway.allow(login === undefined ? hosts : [...targetsWithoutDns, ...publicHosts]);
  const childProxyEnv =
    fallbackProxyUrl === null
      ? {}
      : { ...proxyVariables(fallbackProxyUrl), ...proxyVariablesForBuildTools(fallbackProxyUrl) };
  const commandProxyEnv =
    login === undefined
      ? childProxyEnv
      : { ...childProxyEnv, ...proxyVariables(await gateway.allowWithPassword(hosts)) };
  return { commandProxyEnv, childProxyEnv };
}

const passwdFile = '/etc/passwd';

async function createUserShellMounts(shell: string, stateDir: string): Promise<readonly Mount[]> {
  const sandboxPasswd = join(stateDir, 'passwd');
  await writeFile(sandboxPasswd, buildPasswdFile(userInfo(), await readFile(passwdFile, 'utf8')));
  return [
    { type: 'read-only', path: innerUserShellPath, source: shell },
    { type: 'read-only', path: passwdFile, source: sandboxPasswd },
  ];
}

/**
 * Sandboxes that open within this time share one scan of the system. An attempt's first command comes about as long after
 * its own scan.
 */
const sharedScanMs = 1_000;
let recentScan: Promise<readonly Mount[]> | null = null;

function findRecentCommonMounts(): Promise<readonly Mount[]> {
  if (recentScan !== null) return recentScan;
  recentScan = nextTurn().then(findCommonMounts);
  setTimeout(() => {
    recentScan = null;
  }, sharedScanMs).unref();
  return recentScan;
}

const findCommonMounts = async (): Promise<readonly Mount[]> => [...(await systemMounts()), ...(await nodeMounts())];

/** Tests whether bubblewrap works on this PC. Returns the error output, or else what the sandbox can do here. */
export async function probeBubblewrap({
  bwrapPath,
  nsenter,
}: Pick<BubblewrapDeps, 'bwrapPath' | 'nsenter'>): Promise<string | BubblewrapAbilities> {
  const [mounts, namespace] = await Promise.all([
    findCommonMounts(),
    NetworkNamespace.open(bwrapPath).catch(messageOf),
  ]);
  if (typeof namespace === 'string') return namespace;
  const command = [bwrapPath, ...isolationFlags, ...mountArgs(mounts), '--', resolveNodePath(), '--version'];
  const [{ failed, stderr }, nested, dnsSocket] = await Promise.all([
    run(nsenter, [...namespace.nsenterArgs, ...command]),
    probeNesting(bwrapPath, mounts),
    namespace.listenUdp(resolverAddress, 53).catch(() => null),
  ]);
  await dnsSocket?.[Symbol.asyncDispose]();
  namespace.release();
  return failed ? stderr : { canNest: nested !== null, hasDns: dnsSocket !== null };
}

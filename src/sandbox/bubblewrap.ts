import { mkdirSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { awaitAll } from '../base/await-all.ts';
import { shellQuote } from '../base/console-text.ts';
import { messageOf } from '../base/exit.ts';
import { run } from '../base/processes/run.ts';
import type { DeviceName } from '../base/systems/devices.ts';
import { openDevices } from './files/device-mounts.ts';
import { createDnsMounts } from './files/dns-mounts.ts';
import type { Mount } from './files/mount.ts';
import { nodeMounts } from './files/node-mounts.ts';
import { populateHome } from './files/private-home.ts';
import { readRegistrySettings } from './files/registry-settings.ts';
import { systemMounts } from './files/system-files.ts';
import { findTools } from './files/tools.ts';
import { clearMountPoints, isWithin, mountArgs, mountSources, visibleFileMounts } from './files/visible-files.ts';
import { loginHome } from './login/layout.ts';
import { planLoginSandbox, type SandboxContents, shareWithLogin } from './login/login-sandbox.ts';
import { AllowList, anyPublicHost, isLoopback } from './network/allow-list.ts';
import { DenialTracker } from './network/denial-tracker.ts';
import { formatTarget, type Lookup } from './network/dial.ts';
import { Gateway, type GatewayOptions, resolverAddress } from './network/gateway.ts';
import { NetworkNamespace } from './network/namespace.ts';
import { proxyVariableNames, proxyVariables, proxyVariablesForBuildTools } from './network/proxy-variables.ts';
import { PublicAccess } from './network/public-access.ts';
import { defaultRegistryHosts } from './network/registries.ts';
import { resolveNodePath } from './processes/node-path.ts';
import { ProcessTagVariable } from './processes/processes.ts';
import { announceStart, assertExecutableExists, type SupervisedCommand } from './processes/supervised.ts';
import {
  type AttemptPaths,
  type OnDenied,
  type Sandbox,
  SandboxError,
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
  readonly allowDevices?: readonly DeviceName[] | undefined;
  /** The folder that holds the PC's `dev` and `sys`. */
  readonly deviceRoot?: string | undefined;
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
  readonly #denials: DenialTracker;
  /** The system and Node mounts. The search starts eagerly, because it takes about 100 ms. */
  readonly #commonMounts = findRecentCommonMounts();
  /** The setup of each attempt, keyed by its `stateDir`. */
  readonly #setupsByStateDir = new Map<string, Promise<AttemptSetup>>();
  #gateway: Promise<Gateway> | null = null;

  constructor(deps: BubblewrapDeps, onDenied: OnDenied) {
    this.#deps = deps;
    this.#denials = new DenialTracker(onDenied);
    // Avoid an unhandled rejection. The first command reports the error.
    this.#commonMounts.catch(() => {});
  }

  async confine(command: SupervisedCommand, needs: SandboxNeeds, paths: AttemptPaths): Promise<SupervisedCommand> {
    const { bwrapPath, nsenter, userHome, peerHome, allowHosts, allowDevices = [], deviceRoot } = this.#deps;
    assertExecutableExists(basename(bwrapPath), bwrapPath);
    this.#denials.clearBlockedHosts();
    // A driver is a way into the kernel, which code from any public host must not get.
    const deviceKinds = this.publicAccess.isOpen ? [] : allowDevices;
    const [setup, tools, devices] = await awaitAll([
      this.#getOrCreateSetup(paths, needs),
      findTools({ ...process.env, PATH: command.env.PATH }, userHome),
      openDevices(deviceKinds, process.env, deviceRoot),
    ]);
    const gateway = await this.#openGateway(setup.createAllowList);
    const isOpenToPublic = needs.isAgent === true && allowHosts.includes(anyPublicHost);
    const { proxyEnv, vendorProxyEnv } = await configureProxies(needs, isOpenToPublic, gateway);
    // Skip paths inside the agent's writable folders: they are already mounted, and the agent may have replaced them
    // with symlinks.
    const isOutsideWritableFolders = (path: string): boolean =>
      ![paths.clone, ...paths.writableDirs].some((folder) => isWithin(path, folder));
    const mounts: readonly Mount[] = [
      ...setup.mounts,
      ...devices.mounts,
      ...shareWithLogin(
        paths.writableDirs.map(
          (dir): Mount => ({ type: 'writable', path: this.toSandboxPath(dir, paths), source: dir }),
        ),
      ),
      ...shareWithLogin(
        await visibleFileMounts({
          userHome,
          sandboxHome: sandboxHomeOf(paths),
          peerHome,
          tools,
          readablePaths: [...paths.readableDirs, ...needs.readablePaths.filter(isOutsideWritableFolders)],
          writablePaths: [...paths.writableDirs, ...needs.writablePaths.filter(isOutsideWritableFolders)],
        }),
      ),
    ];
    // Drop the user's proxy variables, because the sandbox cannot reach the user's proxy. The peer uses that proxy on
    // the sandbox's behalf.
    const inheritedEnvEntries = Object.entries(command.env).filter(([name]) => !proxyVariableNames.includes(name));
    const env = {
      HOME: userHome,
      ...setup.variables,
      ...tools.variables,
      ...devices.variables,
      ...Object.fromEntries(inheritedEnvEntries),
      ...proxyEnv,
      PATH: tools.variables.PATH,
      TMPDIR: '/tmp',
    };
    const toCommandLine = (contents: SandboxContents, ...lastFlags: readonly string[]): readonly string[] => {
      clearMountPoints(contents.mounts, paths.stateDir);
      return [
        ...[bwrapPath, ...isolationFlags, '--seccomp', '3'],
        ...(needs.isNobody === true ? ['--uid', '65534', '--gid', '65534'] : []),
        // Omit `--die-with-parent` if the command may start background servers. The process supervisor kills those
        // servers later.
        ...(command.mayLeaveServers === true ? [] : ['--die-with-parent']),
        ...mountArgs(contents.mounts),
        ...['--chdir', this.toSandboxPath(command.cwd, paths), ...lastFlags, '--', ...contents.commandLine],
      ];
    };
    const confined = { ...command, visiblePaths: mountSources(mounts), file: nsenter, thirdFile: seccompFileOf(paths) };
    if (needs.login === undefined) {
      const args = [...gateway.nsenterArgs, ...toCommandLine({ mounts, commandLine: throughShell(command) })];
      return { ...confined, args, env };
    }
    const { ownSandbox, names } = needs.login;
    if (ownSandbox === undefined) throw new SandboxError(`${names.program} has no sandbox for its login`);
    const login = { ...needs.login, ...ownSandbox };
    const plan = await planLoginSandbox({
      command: { ...command, env },
      login,
      mounts,
      paths,
      userHome,
      vendorProxyEnv,
    });
    const starter = await writeStarter(toCommandLine(plan.agent), paths);
    const readOnly = ['/', ...(login.hasFileTools ? [loginHome] : [])].flatMap((path) => ['--remount-ro', path]);
    const args = [...gateway.nsenterArgs, '/bin/sh', starter, ...toCommandLine(plan.login, ...readOnly)];
    return { ...confined, args, env: plan.env };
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
    return this.#setupsByStateDir.getOrInsertComputed(paths.stateDir, () => this.#createSetup(paths, needs));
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
    const mounts = shareWithLogin([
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
    ]);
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
}

/**
 * Writes a script that starts the agent's sandbox, and then its arguments: the login's sandbox. If either ends, so does the
 * other. The agent's sandbox gets neither the CLI's environment, nor its input and output.
 */
async function writeStarter(agentCommandLine: readonly string[], paths: AttemptPaths): Promise<string> {
  const file = join(paths.stateDir, 'start.sh');
  const agent = `/usr/bin/env -i ${ProcessTagVariable}="$${ProcessTagVariable}" ${agentCommandLine.map(shellQuote).join(' ')}`;
  await writeFile(file, `{ ${agent} 3<${shellQuote(seccompFileOf(paths))}; kill $$; } </dev/null >&2 &\nexec "$@"\n`);
  return file;
}

/**
 * Allows the command's hosts in the gateway. Commands usually need no proxy variables, because the gateway is
 * transparent. An agent CLI with a login reaches its vendor through a proxy whose password only that CLI gets.
 */
async function configureProxies({ login, ...needs }: SandboxNeeds, isOpenToPublic: boolean, gateway: Gateway) {
  const publicHosts = isOpenToPublic ? [anyPublicHost] : [];
  const hosts = [...needs.hosts, ...publicHosts];
  const targetsWithoutDns = new AllowList(hosts).literalTargets().map(formatTarget);
  const fallbackProxyUrl = await gateway.allow(login === undefined ? hosts : [...targetsWithoutDns, ...publicHosts]);
  const proxyEnv: EnvVariables =
    fallbackProxyUrl === null
      ? {}
      : { ...proxyVariables(fallbackProxyUrl), ...proxyVariablesForBuildTools(fallbackProxyUrl) };
  const vendorProxyEnv = login === undefined ? {} : proxyVariables(await gateway.allowWithPassword(hosts));
  return { proxyEnv, vendorProxyEnv };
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
}: Pick<BubblewrapDeps, 'bwrapPath' | 'nsenter'>): Promise<string | { readonly hasDns: boolean }> {
  const [mounts, namespace] = await Promise.all([
    findCommonMounts(),
    NetworkNamespace.open(bwrapPath).catch(messageOf),
  ]);
  if (typeof namespace === 'string') return namespace;
  const command = [bwrapPath, ...isolationFlags, ...mountArgs(mounts), '--', resolveNodePath(), '--version'];
  const [{ failed, stderr }, dnsSocket] = await Promise.all([
    run(nsenter, [...namespace.nsenterArgs, ...command]),
    namespace.listenUdp(resolverAddress, 53).catch(() => null),
  ]);
  await dnsSocket?.[Symbol.asyncDispose]();
  namespace.release();
  return failed ? stderr : { hasDns: dnsSocket !== null };
}

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, realpath, symlink, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { delimiter, dirname, isAbsolute, join, relative } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { clearWayInside } from '../../base/files/inside.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { findNodeExecutable } from '../../base/processes/node-executable.ts';
import { nodeMounts } from '../files/node-mounts.ts';
import { populateHome } from '../files/private-home.ts';
import { readRegistrySettings } from '../files/registry-settings.ts';
import { findTools } from '../files/tools.ts';
import { exceptWithin, isWithin, mountSources } from '../files/visible-files.ts';
import { HostFaultError } from '../host-fault-error.ts';
import { toRelayed } from '../login/layout.ts';
import { AllowList, anyPublicHost, isLoopback } from '../network/allow-list.ts';
import { DenialTracker } from '../network/denial-tracker.ts';
import { formatTarget, type Lookup } from '../network/dial.ts';
import { ForwardProxy } from '../network/proxy.ts';
import { proxyVariableNames } from '../network/proxy-variables.ts';
import { PublicAccess } from '../network/public-access.ts';
import { defaultRegistryHosts } from '../network/registries.ts';
import { announceStart, assertExecutableExists, type SupervisedCommand } from '../processes/supervised.ts';
import {
  type AttemptPaths,
  explainRefusedLogin,
  type LoginNeeds,
  type OnDenied,
  type Sandbox,
  type SandboxNeeds,
  sandboxHomeOf,
} from '../sandbox.ts';
import { createLauncher } from './launcher.ts';
import { type MacosAdditions, prepareMacos, toPipCertificatesLine } from './macos.ts';
import { existingRealPaths, findHiddenPaths, toRuntimeSettings } from './policy.ts';

/** Dependencies shared by all attempts of a peer. */
export interface RuntimeSandboxDeps {
  /** The real path of the sandbox-runtime CLI (`srt`), which is `dist/cli.js` in its package. */
  readonly runtimePath: string;
  readonly userHome: string;
  readonly peerHome: string;
  readonly allowHosts: readonly string[];
  readonly lookup: Lookup;
  /** Whether commands may listen on local ports. */
  readonly allowsServers: boolean;
  readonly isMac: boolean;
}

interface AttemptSetup {
  readonly hiddenPaths: readonly string[];
  readonly readablePaths: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  readonly userRegistryHosts: readonly string[];
}

interface RuntimeResources {
  /**
   * Temporary folder that contains `controlDir` and `tmpDir`. The path must be short, because socket paths are limited
   * to 103 bytes.
   */
  readonly rootDir: string;
  /** Holds the runtime's settings and launcher scripts. Commands can only read it. */
  readonly controlDir: string;
  readonly tmpDir: string;
  readonly proxyPort: number;
  readonly macos: MacosAdditions | null;
}

const maxConnections = 256;

/**
 * The sandbox of one attempt on systems without bubblewrap. It is built on Anthropic's sandbox-runtime (Seatbelt on
 * macOS). The runtime holds one configuration per process, so each command gets its own runtime process.
 */
export class RuntimeSandbox implements Sandbox {
  readonly name = 'sandbox-runtime';
  readonly isInPlace = true;
  readonly publicAccess = new PublicAccess();
  readonly #deps: RuntimeSandboxDeps;
  readonly #denials: DenialTracker;
  readonly #server = createServer({ allowHalfOpen: true, noDelay: true });
  readonly #connections = new Set<Socket>();
  /** Keyed by the sandbox's state folder. */
  readonly #setups = new Map<string, Promise<AttemptSetup>>();
  #resources: Promise<RuntimeResources> | null = null;
  #allowList = new AllowList([]);

  constructor(deps: RuntimeSandboxDeps, onDenied: OnDenied) {
    this.#deps = deps;
    this.#denials = new DenialTracker(onDenied);
    const proxy = new ForwardProxy({
      selectDialer: () => this.publicAccess.createDialer(this.#allowList, deps.lookup),
      onDenied: (target, error) => this.#denials.report(formatTarget(target), error),
    });
    this.#server.maxConnections = maxConnections;
    this.#server.on('connection', (client) => {
      this.#connections.add(client);
      client.on('error', () => client.destroy()).once('close', () => this.#connections.delete(client));
      proxy.serve(client);
    });
  }

  async confine(
    command: SupervisedCommand,
    needs: SandboxNeeds,
    attemptPaths: AttemptPaths,
  ): Promise<SupervisedCommand> {
    const { runtimePath, userHome, allowHosts, allowsServers, isMac } = this.#deps;
    assertExecutableExists(this.name, runtimePath);
    if (needs.login !== undefined) this.#rejectStoredLogin(needs.login);
    this.#denials.clearBlockedHosts();
    this.#resources ??= this.#openResources();
    const { controlDir, tmpDir, proxyPort, macos } = await this.#resources;
    const setup = await this.#getOrCreateSetup(attemptPaths);
    const userHosts = allowHosts.filter((entry) => entry !== anyPublicHost || needs.isAgent === true);
    const hosts = [...defaultRegistryHosts, ...userHosts, ...needs.hosts, ...(needs.sharedHosts ?? [])];
    this.#allowList = new AllowList(hosts, setup.userRegistryHosts);
    const tools = await findTools({ ...process.env, PATH: command.env.PATH }, userHome);
    // Skip paths inside the agent's writable folders: the agent may have replaced them with symlinks.
    const copies = (attemptPaths.others ?? []).map(({ dir }) => dir);
    const agentFolders = [attemptPaths.clone, ...copies, ...attemptPaths.writableDirs];
    const isOutsideAgentFolders = (path: string): boolean => !agentFolders.some((folder) => isWithin(path, folder));
    const readOnlyHostPaths = [
      ...setup.readablePaths,
      ...(macos?.readablePaths ?? []),
      ...tools.roots,
      ...attemptPaths.readableDirs,
      ...needs.readablePaths.filter(isOutsideAgentFolders),
    ];
    const readablePaths = await existingRealPaths([controlDir, ...readOnlyHostPaths]);
    const writablePaths = await existingRealPaths([
      ...agentFolders,
      sandboxHomeOf(attemptPaths),
      tmpDir,
      ...needs.writablePaths.filter(isOutsideAgentFolders),
    ]);
    // Drop the user's proxy variables: the user's proxy is unreachable from the sandbox. The peer relays traffic to
    // that proxy instead.
    const token = needs.login?.token;
    const envEntries = Object.entries(command.env).filter(
      ([name]) => !proxyVariableNames.includes(name) && name !== token?.variable,
    );
    // The CLI's programs would inherit a variable. The launcher deletes this file before the CLI starts.
    const tokenFile = token === undefined ? null : join(tmpDir, randomUUID());
    if (token && tokenFile) await writeFile(tokenFile, command.env[token.variable] ?? '', { mode: 0o600, flag: 'wx' });
    const env = {
      HOME: userHome,
      ...setup.variables,
      ...tools.variables,
      ...Object.fromEntries(envEntries),
      PATH: macos?.addWrappers(tools.variables.PATH) ?? tools.variables.PATH,
      ...(token && { [token.fdVariable]: '3' }),
      TMPDIR: tmpDir,
      // zsh writes its here-documents here. The default is in /tmp, which the sandbox hides.
      TMPPREFIX: join(tmpDir, 'zsh'),
    };
    if (env.HOME === userHome) env.HOME = sandboxHomeOf(attemptPaths);
    // No forwarding is needed on macOS, where commands share the host's loopback interface.
    const forwardedTargets = isMac ? [] : this.#allowList.literalTargets().filter(({ host }) => isLoopback(host));
    const launcher = createLauncher(
      // As beside a login's own sandbox, the settings of its MCP servers and hooks refer to variables by these names.
      { ...command, env: { ...env, ...(token && toRelayed(env)) } },
      forwardedTargets,
      [announceStart(command), ...(isMac ? [toPipCertificatesLine(needs.isAgent === true)] : [])],
      tokenFile,
    );
    const basePath = join(controlDir, randomUUID());
    const settings = toRuntimeSettings({
      hiddenPaths: [...setup.hiddenPaths, ...(await exceptWithin(tools, needs.readablePaths)).hiddenPaths],
      readablePaths,
      writablePaths,
      proxyPort,
      allowsServers,
    });
    await Promise.all([
      writeFile(`${basePath}.json`, JSON.stringify(settings)),
      writeFile(`${basePath}.sh`, launcher.script),
    ]);
    const searchPath = (process.env.PATH ?? '').split(delimiter).filter(isAbsolute).join(delimiter);
    return {
      ...command,
      visiblePaths: [...readablePaths, ...writablePaths],
      file: findNodeExecutable(),
      args: [runtimePath, '--settings', `${basePath}.json`, '-c', `exec /bin/sh ${shellQuote(`${basePath}.sh`)}`],
      // Do not start the runtime in the clone. The runtime write-protects files such as `.gitmodules` in its working
      // directory, and on Linux it creates empty files to do so.
      cwd: controlDir,
      env: { ...launcher.env, PATH: searchPath, HOME: controlDir, TMPDIR: controlDir },
    };
  }

  toSandboxPath(path: string): string {
    return path;
  }

  blockedHosts(): readonly string[] {
    return this.#denials.blockedHosts();
  }

  async close(): Promise<void> {
    const resources = await this.#resources?.catch(() => null);
    this.#resources = null;
    this.#server.close();
    for (const socket of this.#connections) socket.destroy();
    // Ignore errors: a command may have left read-only folders. The system cleans /tmp eventually.
    if (resources) await cleanUp(resources.rootDir);
  }

  /**
   * Throws if the agent CLI's login is stored in a folder. The CLI needs write access to that folder to refresh its
   * token. An agent could use that access to plant hooks that run as the user.
   */
  #rejectStoredLogin({ folder, names }: LoginNeeds): void {
    if (folder === null) return;
    const { fixes, message } = explainRefusedLogin(this.name, names);
    throw new HostFaultError({ code: 'no-executor', fixes }, message);
  }

  async #openResources(): Promise<RuntimeResources> {
    const rootDir = await realpath(await mkdtemp('/tmp/peer-'));
    const controlDir = join(rootDir, 'srt');
    const tmpDir = join(rootDir, 'tmp');
    await Promise.all([mkdir(controlDir), mkdir(tmpDir), once(this.#server.listen(0, '127.0.0.1'), 'listening')]);
    const macos = this.#deps.isMac ? await prepareMacos(controlDir) : null;
    return { rootDir, controlDir, tmpDir, macos, proxyPort: (this.#server.address() as AddressInfo).port };
  }

  #getOrCreateSetup(attemptPaths: AttemptPaths): Promise<AttemptSetup> {
    return this.#setups.getOrInsertComputed(attemptPaths.stateDir, () =>
      this.#createSetup(sandboxHomeOf(attemptPaths)),
    );
  }

  async #createSetup(sandboxHome: string): Promise<AttemptSetup> {
    const { runtimePath, userHome, peerHome, isMac } = this.#deps;
    const [registrySettings, tools, hiddenPaths, mountsForNode] = await Promise.all([
      readRegistrySettings(userHome, process.env),
      findTools(process.env, userHome),
      findHiddenPaths([userHome, peerHome]),
      nodeMounts(),
    ]);
    await populateHome(sandboxHome, sandboxHome, registrySettings, isMac);
    await linkTools(tools.roots, userHome, sandboxHome);
    return {
      hiddenPaths,
      // The runtime's own package must be readable, because the runtime starts helpers from it inside the sandbox.
      readablePaths: [dirname(dirname(runtimePath)), ...mountSources(mountsForNode)],
      variables: registrySettings.variables,
      userRegistryHosts: registrySettings.hosts,
    };
  }
}

/**
 * Symlinks tool folders into the sandbox home, because version managers look for them in `HOME`. Links only the
 * outermost folders. Creating a nested link would follow the outer link and write to the user's real home.
 */
async function linkTools(roots: readonly string[], home: string, sandboxHome: string): Promise<void> {
  const outermostRoots = roots.filter(
    (root) => isWithin(root, home) && !roots.some((folder) => root.startsWith(`${folder}/`)),
  );
  for (const root of new Set(outermostRoots)) {
    const link = clearWayInside(sandboxHome, relative(home, root));
    // Ignore errors: the sandbox home may already have config files at this path.
    await symlink(root, link).catch(() => {});
  }
}

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { delimiter, dirname, isAbsolute, join, relative } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { findNodeExecutable } from '../../base/node-executable.ts';
import { isLinux } from '../../base/systems/linux.ts';
import { nodeMounts } from '../files/node-mounts.ts';
import { populateHome } from '../files/private-home.ts';
import { readRegistrySettings } from '../files/registry-settings.ts';
import { findPathTools, findToolchains } from '../files/tools.ts';
import { isWithin, mountSources, tryRealpath } from '../files/visible-files.ts';
import { HostFaultError } from '../host-fault-error.ts';
import { AllowList, isLoopback } from '../network/allow-list.ts';
import { Denials } from '../network/denials.ts';
import { createDialer, formatTarget, type Lookup } from '../network/dial.ts';
import { ForwardProxy } from '../network/proxy.ts';
import { proxyVariableNames } from '../network/proxy-variables.ts';
import { defaultRegistryHosts } from '../network/registries.ts';
import { assertExecutableExists, type SupervisedCommand } from '../processes/supervised.ts';
import {
  type AttemptPaths,
  type LoginNeeds,
  type OnDenied,
  type Sandbox,
  type SandboxNeeds,
  sandboxHomeOf,
} from '../sandbox.ts';
import { createLauncher } from './launcher.ts';
import { existingRealPaths, findHiddenPaths, toRuntimeSettings } from './policy.ts';

/** Dependencies shared by all attempts of a peer. */
export interface RuntimeSandboxDeps {
  /** The real path of `srt`, which is `dist/cli.js` in its package. */
  readonly program: string;
  readonly userHome: string;
  readonly peerHome: string;
  readonly allowHosts: readonly string[];
  readonly lookup: Lookup;
  /** See `RuntimePolicy`. */
  readonly allowsServers: boolean;
}

/** Setup shared by all commands of an attempt. */
interface AttemptSetup {
  readonly hidden: readonly string[];
  readonly readable: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  readonly userRegistries: readonly string[];
}

interface RuntimeResources {
  /** Must be a short path, because it holds sockets, whose paths are limited to 103 bytes. */
  readonly folder: string;
  /** Subfolders of `folder`. Commands can read `control` and write to `tmp`. */
  readonly control: string;
  readonly tmp: string;
  readonly proxyPort: number;
}

const maxConnections = 256;

/**
 * The sandbox of one attempt on systems without bubblewrap. Uses Anthropic's sandbox-runtime, which uses Seatbelt on
 * macOS. The runtime holds one configuration per process, so each command gets its own runtime process.
 */
export class RuntimeSandbox implements Sandbox {
  readonly name = 'sandbox-runtime';
  readonly isInPlace = true;
  readonly #deps: RuntimeSandboxDeps;
  readonly #onDenied: OnDenied;
  readonly #denials: Denials;
  readonly #server = createServer({ allowHalfOpen: true, noDelay: true });
  readonly #connections = new Set<Socket>();
  /** Keyed by the sandbox's state folder. */
  readonly #prepared = new Map<string, Promise<AttemptSetup>>();
  #resources: Promise<RuntimeResources> | null = null;
  #allowList = new AllowList([]);

  constructor(deps: RuntimeSandboxDeps, onDenied: OnDenied) {
    this.#deps = deps;
    this.#onDenied = onDenied;
    this.#denials = new Denials(onDenied);
    const proxy = new ForwardProxy({
      dialFor: () => createDialer(this.#allowList, deps.lookup),
      onDenied: (target, error) => this.#denials.report(formatTarget(target), error),
    });
    this.#server.maxConnections = maxConnections;
    this.#server.on('connection', (client) => {
      this.#connections.add(client);
      client.on('error', () => client.destroy()).once('close', () => this.#connections.delete(client));
      proxy.serve(client);
    });
  }

  async confine(command: SupervisedCommand, needs: SandboxNeeds, places: AttemptPaths): Promise<SupervisedCommand> {
    const { program, userHome, allowHosts, allowsServers } = this.#deps;
    assertExecutableExists(this.name, program);
    if (needs.login !== undefined) this.#checkLogin(needs.login);
    this.#denials.startCommand();
    this.#resources ??= this.#open();
    const { control, tmp, proxyPort } = await this.#resources;
    const prepared = await this.#prepare(places);
    this.#allowList = new AllowList([...defaultRegistryHosts, ...allowHosts, ...needs.hosts], prepared.userRegistries);
    const tools = await findPathTools(command.env.PATH ?? '', await tryRealpath(userHome));
    // Skip paths inside the agent's writable folders: the agent may have replaced them with symlinks.
    const agentFolders = [places.clone, ...places.writable];
    const isOutside = (path: string): boolean => !agentFolders.some((folder) => isWithin(path, folder));
    const sharedPaths = [...prepared.readable, ...tools.roots, ...places.readable, ...needs.readable.filter(isOutside)];
    const readable = await existingRealPaths([control, ...sharedPaths]);
    const writable = await existingRealPaths([
      ...agentFolders,
      sandboxHomeOf(places),
      tmp,
      ...needs.writable.filter(isOutside),
    ]);
    // Drop the user's proxy variables: that proxy is unreachable from the sandbox. The peer uses it for outgoing
    // connections.
    const inherited = Object.entries(command.env).filter(([basePath]) => !proxyVariableNames.includes(basePath));
    const env = {
      HOME: userHome,
      ...prepared.variables,
      ...Object.fromEntries(inherited),
      PATH: tools.path,
      TMPDIR: tmp,
    };
    if (env.HOME === userHome) env.HOME = sandboxHomeOf(places);
    // No forwarding is needed on macOS, where commands share the host's loopback interface.
    const forwarded = isLinux ? this.#allowList.literalTargets().filter(({ host }) => isLoopback(host)) : [];
    const launcher = createLauncher({ ...command, env }, forwarded);
    const basePath = join(control, randomUUID());
    const settings = toRuntimeSettings({ hidden: prepared.hidden, readable, writable, proxyPort, allowsServers });
    await Promise.all([
      writeFile(`${basePath}.json`, JSON.stringify(settings)),
      writeFile(`${basePath}.sh`, launcher.script),
    ]);
    const path = (process.env.PATH ?? '').split(delimiter).filter(isAbsolute).join(delimiter);
    return {
      ...command,
      visible: [...readable, ...writable],
      file: findNodeExecutable(),
      args: [program, '--settings', `${basePath}.json`, '-c', `exec /bin/sh ${shellQuote(`${basePath}.sh`)}`],
      // Do not start in the clone: the runtime protects files such as `.gitmodules` in its working directory, on Linux
      // by creating empty ones.
      cwd: control,
      env: { ...launcher.env, PATH: path, HOME: control, TMPDIR: control },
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
    if (resources) await rm(resources.folder, { recursive: true, force: true }).catch(() => {});
  }

  /**
   * Rejects a login that is stored in a folder. The CLI needs write access there to refresh it, and an agent with that
   * access could plant hooks that run as the user.
   */
  #checkLogin({ folder, names }: LoginNeeds): void {
    if (folder === null) {
      this.#onDenied(
        `the agent can read the login of ${names.program} in ${this.name}: to prevent this, set ${names.key}`,
      );
      return;
    }
    const fixes = [`set ${names.key}`, 'start its peer with `--sandbox off`'];
    const message = `${this.name} cannot lend the login of ${names.program}: ${fixes.join(', or ')}`;
    throw new HostFaultError({ code: 'no-executor', fixes }, message);
  }

  async #open(): Promise<RuntimeResources> {
    const folder = await realpath(await mkdtemp('/tmp/peer-'));
    const control = join(folder, 'srt');
    const tmp = join(folder, 'tmp');
    await Promise.all([mkdir(control), mkdir(tmp), once(this.#server.listen(0, '127.0.0.1'), 'listening')]);
    return { folder, control, tmp, proxyPort: (this.#server.address() as AddressInfo).port };
  }

  #prepare(places: AttemptPaths): Promise<AttemptSetup> {
    const prepared = this.#prepared.get(places.stateDir) ?? this.#createHome(sandboxHomeOf(places));
    this.#prepared.set(places.stateDir, prepared);
    return prepared;
  }

  async #createHome(sandboxHome: string): Promise<AttemptSetup> {
    const { program, userHome, peerHome } = this.#deps;
    const home = await tryRealpath(userHome);
    const [settings, toolchains, tools, hidden, node] = await Promise.all([
      readRegistrySettings(userHome, process.env),
      findToolchains(home, process.env),
      findPathTools(process.env.PATH ?? '', home),
      findHiddenPaths([userHome, peerHome]),
      nodeMounts(),
    ]);
    await populateHome(sandboxHome, sandboxHome, settings);
    await linkTools([...tools.roots, ...toolchains.roots], home, sandboxHome);
    return {
      hidden,
      // The runtime starts helpers from its package inside the sandbox.
      readable: [dirname(dirname(program)), ...mountSources(node), ...toolchains.roots],
      variables: { ...settings.variables, ...toolchains.variables },
      userRegistries: settings.hosts,
    };
  }
}

/**
 * Symlinks tool folders into the sandbox home, because version managers look for them in `HOME`. Links only the
 * outermost folders: a nested link would be created in the user's real home.
 */
async function linkTools(roots: readonly string[], home: string, sandboxHome: string): Promise<void> {
  const outermost = roots.filter(
    (root) => isWithin(root, home) && !roots.some((folder) => root.startsWith(`${folder}/`)),
  );
  for (const root of new Set(outermost)) {
    const link = join(sandboxHome, relative(home, root));
    await mkdir(dirname(link), { recursive: true });
    // Ignore errors: the sandbox home may already have config files at this path.
    await symlink(root, link).catch(() => {});
  }
}

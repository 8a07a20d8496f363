import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { delimiter, dirname, isAbsolute, join, relative } from 'node:path';
import { quoted } from '../../base/console-text.ts';
import { nodeProgram } from '../../base/node-program.ts';
import { isLinux } from '../../base/systems/linux.ts';
import { nodeMounts } from '../files/own-node.ts';
import { fillHome } from '../files/private-home.ts';
import { readRegistrySettings } from '../files/registry-settings.ts';
import { toolchainsIn, toolsOn } from '../files/tools.ts';
import { isIn, realOf, sourcesOf } from '../files/visible-files.ts';
import { AllowList, isLoopback } from '../network/allow-list.ts';
import { Denials } from '../network/denials.ts';
import { dialer, type Lookup, textOf } from '../network/dial.ts';
import { ForwardProxy } from '../network/proxy.ts';
import { proxyVariableNames } from '../network/proxy-variables.ts';
import { registries } from '../network/registries.ts';
import { PcTrouble } from '../pc-trouble.ts';
import { checkProgram, type SupervisedCommand } from '../processes/supervised.ts';
import { homeIn, type LoginNeeds, type Needs, type OnDenied, type Places, type Sandbox } from '../sandbox.ts';
import { launcherFor } from './launcher.ts';
import { hiddenPaths, realPaths, settingsFor } from './policy.ts';

/** What all attempts of a peer share. */
export interface RuntimeParts {
  /** The real path of `srt`, which is `dist/cli.js` in its package. */
  readonly program: string;
  readonly personHome: string;
  readonly peerHome: string;
  readonly allowHosts: readonly string[];
  readonly lookup: Lookup;
  /** See `Policy`. */
  readonly allowsServers: boolean;
}

/** What is the same for all commands of an attempt. */
interface Prepared {
  readonly hidden: readonly string[];
  readonly readable: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  readonly ownRegistries: readonly string[];
}

interface Opened {
  /** Short, because it holds sockets, whose paths end at 103 bytes. */
  readonly folder: string;
  /** In `folder`. Commands can read the first, and write the second. */
  readonly control: string;
  readonly tmp: string;
  readonly proxyPort: number;
}

const mostConnections = 256;

/**
 * The sandbox of one attempt where there is no bubblewrap: Anthropic's sandbox-runtime, which uses Seatbelt on macOS. It
 * holds one configuration per process, so each command gets a process of it.
 */
export class Runtime implements Sandbox {
  readonly name = 'sandbox-runtime';
  readonly isInPlace = true;
  readonly #parts: RuntimeParts;
  readonly #onDenied: OnDenied;
  readonly #denials: Denials;
  readonly #server = createServer({ allowHalfOpen: true, noDelay: true });
  readonly #connections = new Set<Socket>();
  /** Keyed by the sandbox's own folder. */
  readonly #prepared = new Map<string, Promise<Prepared>>();
  #opened: Promise<Opened> | null = null;
  #allowed = new AllowList([]);

  constructor(parts: RuntimeParts, onDenied: OnDenied) {
    this.#parts = parts;
    this.#onDenied = onDenied;
    this.#denials = new Denials(onDenied);
    const proxy = new ForwardProxy({
      dialFor: () => dialer(this.#allowed, parts.lookup),
      onDenied: (target, denied) => this.#denials.report(textOf(target), denied),
    });
    this.#server.maxConnections = mostConnections;
    this.#server.on('connection', (client) => {
      this.#connections.add(client);
      client.on('error', () => client.destroy()).once('close', () => this.#connections.delete(client));
      proxy.serve(client);
    });
  }

  async confine(command: SupervisedCommand, needs: Needs, places: Places): Promise<SupervisedCommand> {
    const { program, personHome, allowHosts, allowsServers } = this.#parts;
    checkProgram(this.name, program);
    if (needs.login !== undefined) this.#checkLogin(needs.login);
    this.#denials.startCommand();
    this.#opened ??= this.#open();
    const { control, tmp, proxyPort } = await this.#opened;
    const prepared = await this.#prepare(places);
    this.#allowed = new AllowList([...registries, ...allowHosts, ...needs.hosts], prepared.ownRegistries);
    const tools = await toolsOn(command.env.PATH ?? '', await realOf(personHome));
    // The agent may have replaced a path inside its own folders with a link.
    const own = [places.clone, ...places.writable];
    const isOutside = (path: string): boolean => !own.some((one) => isIn(path, one));
    const shared = [...prepared.readable, ...tools.roots, ...places.readable, ...needs.readable.filter(isOutside)];
    const readable = await realPaths([control, ...shared]);
    const writable = await realPaths([...own, homeIn(places), tmp, ...needs.writable.filter(isOutside)]);
    // The person's own proxy is out of reach. The peer uses it when it dials.
    const inherited = Object.entries(command.env).filter(([name]) => !proxyVariableNames.includes(name));
    const env = {
      HOME: personHome,
      ...prepared.variables,
      ...Object.fromEntries(inherited),
      PATH: tools.path,
      TMPDIR: tmp,
    };
    if (env.HOME === personHome) env.HOME = homeIn(places);
    // On macOS, commands share the loopback of this PC.
    const forwarded = isLinux ? this.#allowed.withoutLookup().filter(({ host }) => isLoopback(host)) : [];
    const launcher = launcherFor({ ...command, env }, forwarded);
    const name = join(control, randomUUID());
    const settings = settingsFor({ hidden: prepared.hidden, readable, writable, proxyPort, allowsServers });
    await Promise.all([writeFile(`${name}.json`, JSON.stringify(settings)), writeFile(`${name}.sh`, launcher.script)]);
    const path = (process.env.PATH ?? '').split(delimiter).filter(isAbsolute).join(delimiter);
    return {
      ...command,
      visible: [...readable, ...writable],
      file: nodeProgram(),
      args: [program, '--settings', `${name}.json`, '-c', `exec /bin/sh ${quoted(`${name}.sh`)}`],
      // The runtime protects files such as `.gitmodules` in its working folder, on Linux by creating empty ones.
      cwd: control,
      env: { ...launcher.env, PATH: path, HOME: control, TMPDIR: control },
    };
  }

  pathOf(path: string): string {
    return path;
  }

  blockedHosts(): readonly string[] {
    return this.#denials.blockedHosts();
  }

  async close(): Promise<void> {
    const opened = await this.#opened?.catch(() => null);
    this.#opened = null;
    this.#server.close();
    for (const socket of this.#connections) socket.destroy();
    // A command may have left read-only folders. The system clears /tmp in the end.
    if (opened) await rm(opened.folder, { recursive: true, force: true }).catch(() => {});
  }

  /** A program renews its login in its folder. An agent that could write there could also add hooks for the person. */
  #checkLogin({ folder, names }: LoginNeeds): void {
    if (folder === null) {
      this.#onDenied(
        `the agent can read the login of ${names.program} in ${this.name}: to prevent this, set ${names.key}`,
      );
      return;
    }
    const fixes = [`set ${names.key}`, 'start its peer with `--sandbox off`'];
    const message = `${this.name} cannot lend the login of ${names.program}: ${fixes.join(', or ')}`;
    throw new PcTrouble({ code: 'no-executor', fixes }, message);
  }

  async #open(): Promise<Opened> {
    const folder = await realpath(await mkdtemp('/tmp/peer-'));
    const [control, tmp] = [join(folder, 'srt'), join(folder, 'tmp')];
    await Promise.all([mkdir(control), mkdir(tmp), once(this.#server.listen(0, '127.0.0.1'), 'listening')]);
    return { folder, control, tmp, proxyPort: (this.#server.address() as AddressInfo).port };
  }

  #prepare(places: Places): Promise<Prepared> {
    const prepared = this.#prepared.get(places.own) ?? this.#createHome(homeIn(places));
    this.#prepared.set(places.own, prepared);
    return prepared;
  }

  async #createHome(ownHome: string): Promise<Prepared> {
    const { program, personHome, peerHome } = this.#parts;
    const home = await realOf(personHome);
    const [settings, toolchains, tools, hidden, node] = await Promise.all([
      readRegistrySettings(personHome, process.env),
      toolchainsIn(home, process.env),
      toolsOn(process.env.PATH ?? '', home),
      hiddenPaths([personHome, peerHome]),
      nodeMounts(),
    ]);
    await fillHome(ownHome, ownHome, settings);
    await linkTools([...tools.roots, ...toolchains.roots], home, ownHome);
    return {
      hidden,
      // The runtime starts helpers from its package inside the sandbox.
      readable: [dirname(dirname(program)), ...sourcesOf(node), ...toolchains.roots],
      variables: { ...settings.variables, ...toolchains.variables },
      ownRegistries: settings.hosts,
    };
  }
}

/** Version managers look for their files in `HOME`. No link is made below another, which would be in the person's home. */
async function linkTools(roots: readonly string[], home: string, ownHome: string): Promise<void> {
  const outermost = roots.filter((root) => isIn(root, home) && !roots.some((one) => root.startsWith(`${one}/`)));
  for (const root of new Set(outermost)) {
    const link = join(ownHome, relative(home, root));
    await mkdir(dirname(link), { recursive: true });
    // The home may have settings at this path.
    await symlink(root, link).catch(() => {});
  }
}

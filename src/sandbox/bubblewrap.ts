import { mkdir, readFile, realpath, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../base/exit.ts';
import { nodeProgram } from '../base/node-program.ts';
import { run } from '../base/run.ts';
import { nameMounts } from './files/name-files.ts';
import { nodeMounts } from './files/own-node.ts';
import { fillHome } from './files/private-home.ts';
import { readRegistrySettings } from './files/registry-settings.ts';
import { systemMounts } from './files/system-files.ts';
import { toolchainsIn, toolsOn } from './files/tools.ts';
import { bound, isIn, type Mount, mountArgs, realOf, sourcesOf, visibleFiles } from './files/visible-files.ts';
import { innerFlags, innerShell, innerShellText, innerUserShell, loginMounts, usersText } from './inner-shell.ts';
import { AllowList } from './network/allow-list.ts';
import { Denials } from './network/denials.ts';
import { type Lookup, textOf } from './network/dial.ts';
import { Gateway, type GatewayOptions } from './network/gateway.ts';
import { NetworkNamespace } from './network/namespace.ts';
import { buildToolVariables, proxyVariableNames, proxyVariables } from './network/proxy-variables.ts';
import { registries } from './network/registries.ts';
import { checkProgram, type SupervisedCommand } from './processes/supervised.ts';
import { homeIn, type LoginNeeds, type Needs, type OnDenied, type Places, type Sandbox } from './sandbox.ts';

/** What all attempts of a peer share. */
export interface BubblewrapParts {
  /** The path of bubblewrap. */
  readonly program: string;
  readonly nsenter: string;
  /** The person's home. Agents see a private folder in its place. */
  readonly personHome: string;
  /** The peer's state folder. It is hidden from agents, wherever it is. */
  readonly peerHome: string;
  readonly allowHosts: readonly string[];
  readonly lookup: Lookup;
}

type Variables = Readonly<Record<string, string>>;

/** What is the same for all commands of an attempt. */
interface Prepared {
  readonly mounts: readonly Mount[];
  readonly readable: readonly string[];
  readonly variables: Variables;
  readonly allowing: GatewayOptions['allowing'];
}

/** Each command has its own namespaces, except for the network. It keeps its user's ids, and has no capabilities. */
const flags = [
  ...['--unshare-user', '--unshare-pid', '--unshare-ipc', '--unshare-uts', '--unshare-cgroup-try'],
  ...['--uid', String(process.getuid?.()), '--gid', String(process.getgid?.())],
  ...['--cap-drop', 'ALL', '--new-session'],
];

/** Root needs this capability to open a sandbox inside this one. */
const nestingFlags = process.getuid?.() === 0 ? ['--cap-add', 'CAP_SETFCAP'] : [];

/** For a missing program, a shell ends with the usual code 127, and bubblewrap with 1. */
const launcher = ['/bin/sh', '-c', 'exec "$@"', 'sh'];

/** The sandbox of one attempt. Its commands share a home, /tmp and a network, whose only way out is the `Gateway`. */
export class Bubblewrap implements Sandbox {
  readonly name = 'bubblewrap';
  readonly #parts: BubblewrapParts;
  readonly #onDenied: OnDenied;
  readonly #denials: Denials;
  /** Finding the mounts takes a tenth of a second, so it begins at once. */
  readonly #commonMounts = nextTurn().then(commonMounts);
  /** Keyed by the sandbox's own folder. */
  readonly #prepared = new Map<string, Promise<Prepared>>();
  #gateway: Promise<Gateway> | null = null;

  constructor(parts: BubblewrapParts, onDenied: OnDenied) {
    this.#parts = parts;
    this.#onDenied = onDenied;
    this.#denials = new Denials(onDenied);
    // The first command reports the error.
    this.#commonMounts.catch(() => {});
  }

  async confine(command: SupervisedCommand, needs: Needs, places: Places): Promise<SupervisedCommand> {
    const { program, nsenter, personHome, peerHome } = this.#parts;
    checkProgram(basename(program), program);
    this.#denials.startCommand();
    const prepared = await this.#prepare(places);
    const gateway = await this.#openGateway(prepared.allowing);
    const { own, shared } = await proxiesFor(needs, gateway);
    const tools = await toolsOn(command.env.PATH ?? '', await realOf(personHome));
    // Skip paths inside the agent's own folders: they are already mounted, and the agent may have replaced them with
    // links.
    const isOutside = (path: string): boolean => ![places.clone, ...places.writable].some((one) => isIn(path, one));
    const mounts: readonly Mount[] = [
      ...prepared.mounts,
      ...(await visibleFiles({
        personHome,
        ownHome: homeIn(places),
        peerHome,
        readable: [...prepared.readable, ...tools.roots, ...places.readable, ...needs.readable.filter(isOutside)],
        writable: [...places.writable, ...needs.writable.filter(isOutside)],
      })),
      ...(needs.login === undefined ? [] : await this.#loginMounts(needs.login, places.own, shared)),
    ];
    const options = [
      ...flags,
      ...(needs.login === undefined ? [] : nestingFlags),
      // The supervisor ends what outlives the command.
      ...(command.mayLeaveServers === true ? [] : ['--die-with-parent']),
      ...mountArgs(mounts),
      ...['--chdir', this.pathOf(command.cwd, places)],
    ];
    // The person's own proxy is out of reach. The peer uses it when it dials.
    const inherited = Object.entries(command.env).filter(([name]) => !proxyVariableNames.includes(name));
    return {
      ...command,
      visible: sourcesOf(mounts),
      file: nsenter,
      args: [...gateway.namespace.entry, program, ...options, '--', ...launcher, command.file, ...command.args],
      env: {
        HOME: personHome,
        ...prepared.variables,
        ...Object.fromEntries(inherited),
        ...own,
        PATH: tools.path,
        TMPDIR: '/tmp',
      },
    };
  }

  pathOf(path: string, { clone, name }: Places): string {
    return isIn(path, clone) ? join('/code', name, relative(clone, path)) : path;
  }

  blockedHosts(): readonly string[] {
    return this.#denials.blockedHosts();
  }

  async close(): Promise<void> {
    const opening = this.#gateway;
    this.#gateway = null;
    await (await opening?.catch(() => null))?.close();
  }

  #prepare(places: Places): Promise<Prepared> {
    const prepared = this.#prepared.get(places.own) ?? this.#createFolders(places);
    this.#prepared.set(places.own, prepared);
    return prepared;
  }

  async #createFolders(places: Places): Promise<Prepared> {
    const { personHome } = this.#parts;
    const tmp = join(places.own, 'tmp');
    await mkdir(tmp, { recursive: true, mode: 0o700 });
    const [settings, toolchains] = await Promise.all([
      readRegistrySettings(personHome, process.env),
      toolchainsIn(await realOf(personHome), process.env),
    ]);
    await fillHome(homeIn(places), personHome, settings);
    const allowing = (hosts: readonly string[]) =>
      new AllowList([...registries, ...this.#parts.allowHosts, ...hosts], settings.hosts);
    const clone = this.pathOf(places.clone, places);
    const mounts: readonly Mount[] = [
      ...(await this.#commonMounts),
      ...(await nameMounts(places.own, allowing([]))),
      { type: 'writable', path: '/tmp', source: tmp },
      { type: 'writable', path: clone, source: places.clone },
      // The peer names files by their paths on this PC. A link cannot be made twice, so it lies in an empty folder.
      { type: 'empty', path: dirname(places.clone) },
      { type: 'link', path: places.clone, target: clone },
    ];
    const variables = { ...settings.variables, ...toolchains.variables };
    return { mounts, readable: toolchains.roots, variables, allowing };
  }

  /** Opens a new one if the system has killed the last, for example for lack of memory. */
  async #openGateway(allowing: Prepared['allowing']): Promise<Gateway> {
    const last = await this.#gateway?.catch(() => null);
    if (last?.namespace.isOpen === true) return last;
    await last?.close();
    const { program: bubblewrap, lookup } = this.#parts;
    this.#gateway = Gateway.open({
      bubblewrap,
      allowing,
      lookup,
      onDenied: (what, denied) => this.#denials.report(what, denied),
    });
    return this.#gateway;
  }

  /** What a command sees of its login, and the shell that hides it from all that the command starts. */
  async #loginMounts(login: LoginNeeds, own: string, proxy: Variables): Promise<readonly Mount[]> {
    const { program } = this.#parts;
    const isNesting = await this.#nests();
    if (!isNesting)
      this.#onDenied(
        `the agent can read the login of ${login.names.program}, because this system allows no sandbox inside another one: to prevent this, set ${login.names.key}`,
      );
    const source = join(own, 'shell');
    await writeFile(source, innerShellText({ ...login, program: isNesting ? program : null, proxy }), { mode: 0o755 });
    return [
      ...(login.folder === null ? [] : await bound('writable', login.folder)),
      ...(await loginMounts(login)),
      ...(login.usesUserShell === true
        ? await userShellMounts(source, own)
        : [{ type: 'read-only', path: innerShell, source } as const]),
    ];
  }

  /** Whether this system allows a sandbox inside another one. */
  async #nests(): Promise<boolean> {
    const { program } = this.#parts;
    const inner = [program, ...innerFlags, '--', 'sh', '-c', ':'];
    const args = [...flags, ...nestingFlags, ...mountArgs(await this.#commonMounts), '--', ...inner];
    return !(await run(program, args)).failed;
  }
}

/**
 * Opens the network for a command. Returns its `own` proxy variables, and the `shared` ones of what it starts. Usually
 * there are none. A program with a login reaches its makers through a proxy whose password its shell does not get.
 */
async function proxiesFor({ hosts, login }: Needs, gateway: Gateway) {
  const local = new AllowList(hosts).withoutLookup().map(textOf);
  const fallback = await gateway.allow(login === undefined ? hosts : local);
  const shared = fallback === null ? {} : { ...proxyVariables(fallback), ...buildToolVariables(fallback) };
  const own = login === undefined ? shared : { ...shared, ...proxyVariables(await gateway.allowWithPassword(hosts)) };
  return { own, shared };
}

const usersFile = '/etc/passwd';

async function userShellMounts(shell: string, own: string): Promise<readonly Mount[]> {
  const users = join(own, 'passwd');
  await writeFile(users, usersText(userInfo(), await readFile(usersFile, 'utf8')));
  return [
    { type: 'read-only', path: innerUserShell, source: shell },
    { type: 'read-only', path: usersFile, source: users },
  ];
}

const commonMounts = async (): Promise<readonly Mount[]> => [...(await systemMounts()), ...(await nodeMounts())];

/** A trial run with everything that can fail on a PC. Returns the error output, or null if it works. */
export async function probe({
  program,
  nsenter,
}: Pick<BubblewrapParts, 'program' | 'nsenter'>): Promise<string | null> {
  const [mounts, namespace] = await Promise.all([commonMounts(), NetworkNamespace.open(program).catch(messageOf)]);
  if (typeof namespace === 'string') return namespace;
  const command = [program, ...flags, ...mountArgs(mounts), '--', await realpath(nodeProgram()), '--version'];
  const { failed, stderr } = await run(nsenter, [...namespace.entry, ...command]);
  await namespace.close();
  return failed ? stderr : null;
}

import { mkdir, readFile, realpath, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { nodeProgram } from '../base/node-program.ts';
import { run } from '../base/run.ts';
import { nodeMounts } from './files/own-node.ts';
import { systemMounts } from './files/system-files.ts';
import { toolsOn } from './files/tools.ts';
import { bound, type Mount, mountArgs, realOf, visibleFiles } from './files/visible-files.ts';
import { innerFlags, innerShell, innerShellText, innerUserShell, loginMounts, usersText } from './inner-shell.ts';
import { AllowList } from './network/allow-list.ts';
import { type DeniedError, dialer, type Lookup, textOf } from './network/dial.ts';
import { ForwardProxy } from './network/proxy.ts';
import { registries } from './network/registries.ts';
import { ownFile } from './processes/own-files.ts';
import type { SupervisedCommand } from './processes/supervised.ts';
import { homeIn, type LoginNeeds, type Needs, type OnDenied, type Places, type Sandbox } from './sandbox.ts';

/** What all attempts of a peer share. */
export interface BubblewrapParts {
  /** The path of bubblewrap. */
  readonly program: string;
  /** The person's home. Agents see an empty, private folder in its place. */
  readonly personHome: string;
  /** The peer's state folder. It is hidden from agents, wherever it is. */
  readonly peerHome: string;
  readonly allowHosts: readonly string[];
  readonly lookup: Lookup;
}

/** The file is mounted without its package.json, so its extension must mark it as an ES module. */
const [forwardFile, forwardName] = import.meta.url.endsWith('.ts')
  ? (['./network/forward.ts', 'forward.mts'] as const)
  : (['./forward.js', 'forward.mjs'] as const);
const forwardPath = fileURLToPath(new URL(forwardFile, import.meta.url));

/** The peer's own files in the sandbox. */
const inside = {
  forward: `/run/issue-mesh/${forwardName}`,
  socket: '/run/issue-mesh/proxy.sock',
  /** The proxy for what a command with a login starts. */
  innerSocket: '/run/issue-mesh/inner-proxy.sock',
} as const;

/** All namespaces, no capabilities, no terminal. Everything in the sandbox ends with the process that started it. */
const flags = [
  ...['--unshare-user', '--unshare-pid', '--unshare-ipc', '--unshare-uts', '--unshare-net', '--unshare-cgroup-try'],
  ...['--cap-drop', 'ALL', '--new-session', '--die-with-parent'],
];

/** Root needs this capability to open a sandbox inside this one. */
const nestingFlags = process.getuid?.() === 0 ? ['--cap-add', 'CAP_SETFCAP'] : [];

const mostDenials = 50;

/** The sandbox of one attempt. It uses bubblewrap, and a proxy of the peer is the only way to the network. */
export class Bubblewrap implements Sandbox {
  readonly name = 'bubblewrap';
  readonly #parts: BubblewrapParts;
  readonly #onDenied: OnDenied;
  /** Keyed by the hosts that a command needs. */
  readonly #proxies = new Map<string, Promise<ForwardProxy>>();
  readonly #denied = new Set<string>();
  /**
   * Finding the mounts takes a tenth of a second, and an agent may run hundreds of commands. So this begins at once, and
   * is kept.
   */
  readonly #commonMounts = nextTurn().then(commonMounts);

  constructor(parts: BubblewrapParts, onDenied: OnDenied) {
    this.#parts = parts;
    this.#onDenied = onDenied;
    // The first command reports the error.
    this.#commonMounts.catch(() => {});
  }

  async confine(command: SupervisedCommand, needs: Needs, places: Places): Promise<SupervisedCommand> {
    const { program, personHome, peerHome, allowHosts } = this.#parts;
    const allowed = new AllowList([...registries, ...allowHosts, ...needs.hosts]);
    const ownHome = homeIn(places);
    await mkdir(ownHome, { recursive: true, mode: 0o700 });
    const proxy = await this.#proxyFor(needs.hosts, allowed, places.own);
    const login = needs.login === undefined ? null : await this.#login(needs.login, places.own);
    const tools = await toolsOn(command.env.PATH ?? '', await realOf(personHome));
    // Skip paths inside the agent's own folders: they are already mounted, and the agent may have replaced them with
    // links.
    const isOutside = (path: string): boolean => !places.writable.some((own) => path.startsWith(`${own}/`));
    const mounts: readonly Mount[] = [
      ...(await this.#commonMounts),
      ...(await visibleFiles({
        ...{ personHome, ownHome, peerHome },
        readable: [...tools.roots, ...places.readable, ...needs.readable.filter(isOutside)],
        writable: [...places.writable, ...needs.writable.filter(isOutside)],
      })),
      { type: 'read-only', path: inside.forward, source: ownFile(forwardPath) },
      { type: 'writable', path: inside.socket, source: proxy.path },
      ...(login?.mounts ?? []),
    ];
    const line = [...(await forwardTo(allowed)), command.file, ...command.args];
    return {
      ...command,
      file: program,
      args: [...flags, ...(login?.flags ?? []), ...mountArgs(mounts), '--chdir', command.cwd, '--', ...line],
      env: { HOME: personHome, ...command.env, PATH: tools.path },
    };
  }

  async close(): Promise<void> {
    const proxies = await Promise.allSettled(this.#proxies.values());
    this.#proxies.clear();
    await Promise.all(proxies.map((proxy) => (proxy.status === 'fulfilled' ? proxy.value.close() : null)));
  }

  /** What a command sees of its login, and the shell that hides it from all that the command starts. */
  async #login(
    login: LoginNeeds,
    own: string,
  ): Promise<{ readonly mounts: readonly Mount[]; readonly flags: readonly string[] }> {
    const { program, allowHosts } = this.#parts;
    const allowed = new AllowList([...registries, ...allowHosts]);
    const proxy = await this.#proxyFor([], allowed, own);
    const isNesting = await nests(program);
    if (!isNesting)
      this.#onDenied(
        `the agent can read the login of ${login.names.program}, because this system allows no sandbox inside another one: to prevent this, set ${login.names.key}`,
      );
    const source = join(own, 'shell');
    const parts = {
      program: isNesting ? program : null,
      proxy: [inside.innerSocket, inside.socket],
      forward: await forwardTo(allowed),
    } as const;
    await writeFile(source, innerShellText({ ...login, ...parts }), { mode: 0o755 });
    return {
      flags: nestingFlags,
      mounts: [
        ...(login.folder === null ? [] : await bound('writable', login.folder)),
        ...(await loginMounts(login)),
        { type: 'writable', path: inside.innerSocket, source: proxy.path },
        ...(login.usesUserShell === true
          ? await userShellMounts(source, own)
          : [{ type: 'read-only', path: innerShell, source } as const]),
      ],
    };
  }

  #proxyFor(hosts: readonly string[], allowed: AllowList, own: string): Promise<ForwardProxy> {
    const key = hosts.toSorted().join(' ');
    const known = this.#proxies.get(key);
    if (known !== undefined) return known;
    const proxy = ForwardProxy.listen({
      folder: own,
      name: `proxy-${this.#proxies.size}`,
      dial: dialer(allowed, this.#parts.lookup),
      onDenied: (target, denied) => this.#tell(textOf(target), denied),
    });
    this.#proxies.set(key, proxy);
    return proxy;
  }

  /** Reports each target once, because agents try again and again. */
  #tell(what: string, { message, entry }: DeniedError): void {
    if (this.#denied.has(what) || this.#denied.size >= mostDenials) return;
    this.#denied.add(what);
    this.#onDenied(`${what}: ${message}; to allow it, add "${entry}" to allowHosts in config.json`);
  }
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

/** The beginning of a command line that connects the rest of it to the proxy. */
const forwardTo = async (allowed: AllowList): Promise<readonly string[]> => [
  ...[await realpath(nodeProgram()), inside.forward, inside.socket],
  ...allowed.loopback().map(textOf),
  '--',
];

/** Whether this system allows a sandbox inside another one. */
async function nests(program: string): Promise<boolean> {
  const inner = [program, ...innerFlags, '--', 'sh', '-c', ':'];
  const args = [...flags, ...nestingFlags, ...mountArgs(await commonMounts()), '--', ...inner];
  return !(await run(program, args)).failed;
}

/** Arguments for a trial run. It does everything that can fail on a PC, needs no network and has no other effect. */
export const probeArgs = async (): Promise<readonly string[]> => {
  const node = await realpath(nodeProgram());
  return [...flags, ...mountArgs(await commonMounts()), '--', node, '--version'];
};

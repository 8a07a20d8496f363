import { type ChildProcess, spawn } from 'node:child_process';
import { Socket as UdpSocket } from 'node:dgram';
import { readdirSync, readlinkSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { Server, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import PQueue from 'p-queue';
import { type Spare, Spares } from '../../base/processes/spares.ts';
import { resolveInstalledFile } from '../processes/install-snapshot.ts';
import { resolveNodePath } from '../processes/node-path.ts';
import { readOrNull } from '../processes/processes.ts';
import { SandboxError } from '../sandbox.ts';
import type { BinderMessage, BindRequest } from './binder.ts';

const binderPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? './binder.ts' : './binder.js', import.meta.url),
);

/**
 * Bubblewrap flags that create the namespace. The uid must be 0: otherwise bubblewrap nests two user namespaces, and
 * the inner one has no privileges over the network. The capabilities apply only within the new namespaces.
 */
const namespaceFlags = [
  ...['--unshare-user', '--unshare-net', '--uid', '0', '--gid', '0', '--dev-bind', '/', '/', '--chdir', '/'],
  ...['--cap-drop', 'ALL', '--cap-add', 'CAP_NET_BIND_SERVICE', '--cap-add', 'CAP_NET_ADMIN'],
];

/** Each check of a task has a sandbox of its own, and starting Node for each would cost more than a small check. */
const spares = new Spares<NetworkNamespace>();
let preparing: Promise<void> | null = null;

/**
 * Whether the binder's namespace has no other process, and no socket, not even one that is closing. A command cannot
 * change anything else in it. Nor can it hide: the first process of its sandbox lasts as long as any other.
 */
function isEmpty(binderPid: number): boolean {
  const namespaceOf = (pid: number | string): string | null => {
    try {
      return readlinkSync(`/proc/${pid}/ns/net`);
    } catch {
      // It has ended, or is another user's.
      return null;
    }
  };
  // Without IPv6, the second table is missing.
  const [ipv4, ipv6] = ['sockstat', 'sockstat6'].map((table) => readOrNull(`/proc/${binderPid}/net/${table}`));
  const hasSockets = ipv4 === null || /\b(?:inuse|tw) [1-9]/.test(`${ipv4} ${ipv6}`);
  const namespace = namespaceOf(binderPid);
  const isInside = (pid: string): boolean =>
    /^\d+$/.test(pid) && Number(pid) !== binderPid && namespaceOf(pid) === namespace;
  return namespace !== null && !hasSockets && !readdirSync('/proc').some(isInside);
}

/**
 * A network namespace with only a loopback interface, shared by all commands of an attempt. A helper process, the
 * binder, opens listening sockets in the namespace and passes them to the peer.
 */
export class NetworkNamespace implements Spare {
  readonly #binder: ChildProcess;
  readonly #pid: number;
  readonly #bubblewrapPath: string;
  #hasAddedAddress = false;
  /** Serializes requests, because the binder handles one at a time. */
  readonly #queue = new PQueue({ concurrency: 1 });

  private constructor(binder: ChildProcess, pid: number, bubblewrapPath: string) {
    this.#bubblewrapPath = bubblewrapPath;
    this.#binder = binder;
    this.#pid = pid;
  }

  /** Creates a namespace for a command that will follow soon. If that fails, `open` tries again and reports it. */
  static prepare(bubblewrapPath: string): void {
    if (preparing !== null || spares.has(bubblewrapPath)) return;
    preparing = NetworkNamespace.#create(bubblewrapPath)
      .then((namespace) => spares.put(namespace, bubblewrapPath))
      .catch(() => {})
      .finally(() => {
        preparing = null;
      });
  }

  /**
   * Returns a namespace that is empty again, or creates one and starts its binder.
   * @throws SandboxError with bubblewrap's stderr if the binder does not start.
   */
  static async open(bubblewrapPath: string): Promise<NetworkNamespace> {
    await preparing;
    return spares.take(bubblewrapPath) ?? NetworkNamespace.#create(bubblewrapPath);
  }

  static async #create(bubblewrapPath: string): Promise<NetworkNamespace> {
    const binder = spawn(
      bubblewrapPath,
      [...namespaceFlags, '--', resolveNodePath(), resolveInstalledFile(binderPath)],
      {
        stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
        env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin:/run/current-system/sw/bin' },
        // Ctrl-C in the peer's terminal must reach only the peer.
        detached: true,
      },
    );
    const stderr = binder.stderr === null ? '' : text(binder.stderr).catch(() => '');
    const firstMessage = await new Promise<BinderMessage | null>((resolve) => {
      binder.once('message', (message: BinderMessage) => resolve(message));
      binder.on('error', () => resolve(null)).once('exit', () => resolve(null));
    });
    if (firstMessage?.type === 'ready') return new NetworkNamespace(binder, firstMessage.pid, bubblewrapPath);
    throw new SandboxError((await stderr).trim() || `${bubblewrapPath} does not start`);
  }

  get isOpen(): boolean {
    return this.#binder.connected;
  }

  /** Arguments for `nsenter` that run the rest of a command line in this namespace. */
  get nsenterArgs(): readonly string[] {
    return ['--target', String(this.#pid), '--user', '--net', '--preserve-credentials', '--'];
  }

  /** Reads the kernel's counter `OutNoRoutes` (RFC 1213). The file's first two lines have the names and the values. */
  async countUnroutableDials(): Promise<number> {
    const table = await readFile(`/proc/${this.#pid}/net/snmp`, 'latin1').catch(() => '');
    const [names = [], values = []] = table.split('\n', 2).map((line) => line.split(' '));
    return Number(values[names.indexOf('OutNoRoutes')] ?? 0);
  }

  async listen(address: string, port: number): Promise<Server> {
    const server = await this.#request({ type: 'tcp', address, port });
    if (!(server instanceof Server)) throw new SandboxError(`no socket for ${address}:${port}`);
    // A client may half-close the connection and still wait for the response.
    return Object.assign(server, { allowHalfOpen: true });
  }

  async listenUdp(address: string, port: number): Promise<UdpSocket> {
    const socket = await this.#request({ type: 'udp', address, port });
    if (!(socket instanceof UdpSocket)) throw new SandboxError(`no socket for ${address}:${port}`);
    return socket;
  }

  async addAddress(address: string): Promise<void> {
    this.#hasAddedAddress = true;
    await this.#request({ type: 'address', address, port: 0 });
  }

  /** Call this after closing its sockets. Another sandbox may get it, but only if nothing of this one is left in it. */
  release(): void {
    if (this.isOpen && !this.#hasAddedAddress && isEmpty(this.#pid)) spares.put(this, this.#bubblewrapPath);
    else this.end();
  }

  setIdle(isIdle: boolean): void {
    const binder = this.#binder;
    for (const handle of [binder, binder.channel, binder.stderr as Socket | null])
      isIdle ? handle?.unref() : handle?.ref();
  }

  end(): void {
    if (this.#binder.connected) this.#binder.disconnect();
  }

  #request(request: BindRequest): Promise<unknown> {
    return this.#queue.add(() => this.#exchange(request));
  }

  async #exchange(request: BindRequest): Promise<unknown> {
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    let socket: unknown;
    const onMessage = (message: BinderMessage, handle: unknown): void => {
      if (message.type !== 'done') socket = handle;
      else if (message.error === null) resolve(socket);
      else reject(new SandboxError(message.error));
    };
    const onDisconnect = (): void => reject(new SandboxError("the sandbox's network has ended"));
    this.#binder.on('message', onMessage).once('disconnect', onDisconnect);
    this.#binder.send(request, (error) => error !== null && onDisconnect());
    try {
      return await promise;
    } finally {
      this.#binder.off('message', onMessage).off('disconnect', onDisconnect);
    }
  }
}

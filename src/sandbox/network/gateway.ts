import { randomBytes } from 'node:crypto';
import type { Server, Socket } from 'node:net';
import { SandboxError } from '../sandbox.ts';
import { type AllowList, defaultPorts, isLoopback, type NetworkTarget } from './allow-list.ts';
import { DeniedError, type Dial, formatTarget, type Lookup } from './dial.ts';
import { peekRequestedHost } from './name-check.ts';
import { NetworkNamespace } from './namespace.ts';
import { ForwardProxy, pipeSockets } from './proxy.ts';
import type { PublicAccess } from './public-access.ts';
import { serveDns } from './resolver.ts';

export interface GatewayOptions {
  readonly bubblewrapPath: string;
  /** Creates an allow-list of the default hosts plus the given hosts. */
  readonly createAllowList: (hosts: readonly string[]) => AllowList;
  readonly publicAccess: PublicAccess;
  readonly lookup: Lookup;
  readonly onDenied: (target: string, error: DeniedError) => void;
}

/** Address of the DNS server in the sandbox. DNS clients also default to this address if there is no resolv.conf. */
export const resolverAddress = '127.0.0.1';

/**
 * Limits that protect the peer from running out of file descriptors. Every host name and connection uses descriptors,
 * and a wildcard in the allow-list matches any number of names.
 */
const maxHostNames = 100;
const maxConnections = 256;

/** With `*` in the allow-list, all further names have this address, and each connection must say which one it means. */
const sharedAddress = '127.77.1.1';

/**
 * The gateway also listens on the SSH port, so that it can report a blocked git-over-SSH connection and say how to
 * allow it.
 */
const sshPort = 22;

/**
 * A transparent proxy that is the only way out of a sandbox's network. Each allowed host name resolves to a separate
 * loopback address. The peer accepts connections there and dials the real host, so processes need no proxy settings.
 */
export class Gateway {
  readonly namespace: NetworkNamespace;
  readonly #options: GatewayOptions;
  readonly #closeCallbacks: (() => void)[] = [];
  readonly #connections = new Set<Socket>();
  readonly #addressByHost = new Map<string, string>();
  /** Keyed by address and port. Resolves to false if the port could not be opened. */
  readonly #listeners = new Map<string, Promise<boolean>>();
  #allowList: AllowList;
  #proxyAuth: { readonly authorization: string; readonly allowed: AllowList } | null = null;
  #proxyPort: Promise<number> | null = null;
  /** False if some allowed host is reachable only through the explicit HTTP proxy. */
  #isTransparent = true;
  /** The namespace may belong to another sandbox by then. */
  #isClosed = false;

  private constructor(namespace: NetworkNamespace, options: GatewayOptions) {
    this.namespace = namespace;
    this.#options = options;
    this.#allowList = options.createAllowList([]);
  }

  /** @throws SandboxError */
  static async open(options: GatewayOptions): Promise<Gateway> {
    const gateway = new Gateway(await NetworkNamespace.open(options.bubblewrapPath), options);
    await gateway.#serveDns();
    return gateway;
  }

  /**
   * Allows these extra hosts for the next command, replacing those of the previous command. Returns a proxy URL if
   * processes need an explicit proxy on this system, otherwise null.
   */
  async allow(hosts: readonly string[]): Promise<string | null> {
    this.#allowList = this.#options.createAllowList(hosts);
    this.#proxyAuth = null;
    await Promise.all(this.#allowList.literalTargets().map((target) => this.#exposeLiteralTarget(target)));
    return this.#isTransparent ? null : `http://127.0.0.1:${await this.#serveProxy()}`;
  }

  /** Returns the URL of a password-protected proxy that also allows these hosts. */
  async allowWithPassword(hosts: readonly string[]): Promise<string> {
    const credentials = `agent:${randomBytes(16).toString('hex')}`;
    const authorization = `Basic ${Buffer.from(credentials).toString('base64')}`;
    this.#proxyAuth = { authorization, allowed: this.#options.createAllowList(hosts) };
    return `http://${credentials}@127.0.0.1:${await this.#serveProxy()}`;
  }

  /** @throws SandboxError after `close`. */
  get nsenterArgs(): readonly string[] {
    this.#assertOpen();
    return this.namespace.nsenterArgs;
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new SandboxError("the sandbox's network has ended");
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await Promise.allSettled([...this.#listeners.values(), this.#proxyPort]);
    for (const close of this.#closeCallbacks.splice(0)) close();
    for (const socket of this.#connections) socket.destroy();
    this.namespace.release();
  }

  async #serveDns(): Promise<void> {
    // Listening may fail: AppArmor can deny bubblewrap's children the capability to bind port 53.
    const socket = await this.namespace.listenUdp(resolverAddress, 53).catch(() => null);
    this.#isTransparent = socket !== null;
    if (socket === null) return;
    this.#closeCallbacks.push(() => socket.close());
    serveDns(socket, (name) => this.#resolve(name));
  }

  async #resolve(host: string): Promise<string | null> {
    // Some resolvers skip the hosts file (RFC 6761, 6.3).
    if (host === 'localhost') return '127.0.0.1';
    const ports = this.#allowList.portsOf(host);
    const { isOpenToPublic } = this.#allowList;
    if (ports.length === 0 && !isOpenToPublic && !this.#options.publicAccess.covers(host)) {
      this.#options.onDenied(host, this.#options.publicAccess.deny(host));
      return null;
    }
    // A setup leaves half of the names to the agent.
    const maxNames = ports.length === 0 ? maxHostNames / 2 : maxHostNames;
    if (!this.#addressByHost.has(host) && this.#addressByHost.size >= maxNames)
      return isOpenToPublic ? this.#serveSharedAddress() : null;
    const address = this.#addressByHost.getOrInsertComputed(host, () => `127.77.0.${this.#addressByHost.size + 1}`);
    await Promise.all([...ports, ...defaultPorts, sshPort].map((port) => this.#exposeTarget(address, { host, port })));
    return address;
  }

  async #serveSharedAddress(): Promise<string> {
    const serve = (port: number) => (client: Socket) =>
      peekRequestedHost(client, port, (host) =>
        host === null ? client.destroy() : this.#relay(client, { host, port }),
      );
    await Promise.all(defaultPorts.map((port) => this.#ensureListener(sharedAddress, port, serve(port))));
    return sharedAddress;
  }

  /** Processes do no DNS lookup for an IP address or `localhost`, so listen on that exact address. */
  async #exposeLiteralTarget(target: NetworkTarget): Promise<void> {
    const addresses = target.host === 'localhost' ? ['127.0.0.1', '::1'] : [target.host];
    const listenResults = await Promise.all(addresses.map((address) => this.#exposeTarget(address, target)));
    if (!listenResults.includes(true) && !isLoopback(target.host)) this.#isTransparent = false;
  }

  #exposeTarget(address: string, target: NetworkTarget): Promise<boolean> {
    return this.#ensureListener(address, target.port, (client) => this.#relay(client, target));
  }

  #ensureListener(address: string, port: number, serve: (client: Socket) => void): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false);
    const key = `${address} ${port}`;
    return this.#listeners.getOrInsertComputed(key, () => this.#listen(address, port, serve));
  }

  async #listen(address: string, port: number, serve: (client: Socket) => void): Promise<boolean> {
    // Ignore errors: the namespace may already have this address. If the address is still missing, `listen` fails
    // below.
    if (!isLoopback(address)) await this.namespace.addAddress(address).catch(() => {});
    const server = await this.namespace.listen(address, port).catch(() => null);
    if (server !== null) this.#serveConnections(server, serve);
    return server !== null;
  }

  #relay(client: Socket, target: NetworkTarget): void {
    const dial = this.#createDialer(this.#allowList);
    const onDenied = (error: DeniedError): void => this.#options.onDenied(formatTarget(target), error);
    dial(target).then(
      (server) => pipeSockets(client, server, target, onDenied),
      (error: unknown) => {
        if (error instanceof DeniedError) onDenied(error);
        client.destroy();
      },
    );
  }

  #serveProxy(): Promise<number> {
    this.#assertOpen();
    this.#proxyPort ??= this.namespace.listen('127.0.0.1', 0).then((server) => {
      const proxy = new ForwardProxy({
        selectDialer: (authorization) =>
          this.#createDialer(
            this.#proxyAuth !== null && authorization === this.#proxyAuth.authorization
              ? this.#proxyAuth.allowed
              : this.#allowList,
          ),
        onDenied: (target, error) => this.#options.onDenied(formatTarget(target), error),
      });
      this.#serveConnections(server, (client) => proxy.serve(client));
      const address = server.address();
      return typeof address === 'object' && address !== null ? address.port : 0;
    });
    return this.#proxyPort;
  }

  #createDialer(allowList: AllowList): Dial {
    return this.#options.publicAccess.createDialer(allowList, this.#options.lookup);
  }

  #serveConnections(server: Server, serve: (client: Socket) => void): void {
    this.#closeCallbacks.push(() => server.close());
    server.on('error', () => {});
    server.on('connection', (client) => {
      client.on('error', () => client.destroy());
      if (this.#connections.size >= maxConnections) {
        client.destroy();
        return;
      }
      this.#connections.add(client);
      client.once('close', () => this.#connections.delete(client));
      serve(client.setNoDelay());
    });
  }
}

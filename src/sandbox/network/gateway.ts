import { randomBytes } from 'node:crypto';
import { isIP, type Server, type Socket } from 'node:net';
import { type AllowList, isLoopback, type Target, usualPorts } from './allow-list.ts';
import { DeniedError, type Dial, dialer, type Lookup, textOf } from './dial.ts';
import { NetworkNamespace } from './namespace.ts';
import { ForwardProxy, join } from './proxy.ts';
import { serveDns } from './resolver.ts';

export interface GatewayOptions {
  readonly bubblewrap: string;
  /** What every command may reach, and these hosts. */
  readonly allowing: (hosts: readonly string[]) => AllowList;
  readonly lookup: Lookup;
  readonly onDenied: (what: string, denied: DeniedError) => void;
}

/** Programs ask here also if there is no resolv.conf. */
export const resolverAddress = '127.0.0.1';

/** Each name and each connection takes descriptors of the peer, and a wildcard allows any number of names. */
const mostNames = 100;
const mostConnections = 256;

/** Also listened on, so that git over ssh gets a denial with its fix. */
const sshPort = 22;

/**
 * The only way out of an attempt's network. An allowed name resolves to a loopback address of its own, where the peer
 * accepts connections and dials the real host. So programs need no proxy settings.
 */
export class Gateway {
  readonly namespace: NetworkNamespace;
  readonly #options: GatewayOptions;
  readonly #closers: (() => void)[] = [];
  readonly #connections = new Set<Socket>();
  readonly #addresses = new Map<string, string>();
  /** Keyed by address and port. False if the port could not be opened. */
  readonly #listeners = new Map<string, Promise<boolean>>();
  #allowed: AllowList;
  #login: { readonly authorization: string; readonly allowed: AllowList } | null = null;
  #proxyPort: Promise<number> | null = null;
  /** False if some allowed host can only be reached through the proxy. */
  #isTransparent = true;

  private constructor(namespace: NetworkNamespace, options: GatewayOptions) {
    this.namespace = namespace;
    this.#options = options;
    this.#allowed = options.allowing([]);
  }

  /** @throws SandboxError */
  static async open(options: GatewayOptions): Promise<Gateway> {
    const gateway = new Gateway(await NetworkNamespace.open(options.bubblewrap), options);
    await gateway.#serveDns();
    return gateway;
  }

  /**
   * Lets the next command also reach these hosts, in place of those of the command before. Returns the URL of a proxy if
   * programs need one on this system.
   */
  async allow(hosts: readonly string[]): Promise<string | null> {
    this.#allowed = this.#options.allowing(hosts);
    this.#login = null;
    await Promise.all(this.#allowed.withoutLookup().map((target) => this.#offer(target)));
    return this.#isTransparent ? null : `http://127.0.0.1:${await this.#serveProxy()}`;
  }

  /** Returns the URL of a proxy that also reaches these hosts. Only programs that know its password can use it. */
  async allowWithPassword(hosts: readonly string[]): Promise<string> {
    const user = `agent:${randomBytes(16).toString('hex')}`;
    const authorization = `Basic ${Buffer.from(user).toString('base64')}`;
    this.#login = { authorization, allowed: this.#options.allowing(hosts) };
    return `http://${user}@127.0.0.1:${await this.#serveProxy()}`;
  }

  async close(): Promise<void> {
    await this.namespace.close();
    await Promise.allSettled([...this.#listeners.values(), this.#proxyPort]);
    for (const close of this.#closers.splice(0)) close();
    for (const socket of this.#connections) socket.destroy();
  }

  async #serveDns(): Promise<void> {
    // AppArmor may deny bubblewrap's children the capability for port 53.
    const socket = await this.namespace.listenUdp(resolverAddress, 53).catch(() => null);
    this.#isTransparent = socket !== null;
    if (socket === null) return;
    this.#closers.push(() => socket.close());
    serveDns(socket, (name) => this.#resolve(name));
  }

  async #resolve(host: string): Promise<string | null> {
    const ports = this.#allowed.portsOf(host);
    if (ports.length === 0) {
      this.#options.onDenied(host, new DeniedError('it is not on the allow-list', host));
      return null;
    }
    if (!this.#addresses.has(host) && this.#addresses.size >= mostNames) return null;
    const address = this.#addresses.get(host) ?? `127.77.0.${this.#addresses.size + 1}`;
    this.#addresses.set(host, address);
    await Promise.all([...ports, ...usualPorts, sshPort].map((port) => this.#forward(address, { host, port })));
    return address;
  }

  /** Programs ask no resolver for an address or for `localhost`, so these are offered where programs expect them. */
  async #offer(target: Target): Promise<void> {
    const addresses = target.host === 'localhost' ? ['127.0.0.1', '::1'] : [target.host];
    const areOpen = await Promise.all(addresses.map((address) => this.#forward(address, target)));
    if (!areOpen.includes(true) && !isLoopback(target.host)) this.#isTransparent = false;
  }

  #forward(address: string, target: Target): Promise<boolean> {
    const key = `${address} ${target.port}`;
    const listener = this.#listeners.get(key) ?? this.#listen(address, target);
    this.#listeners.set(key, listener);
    return listener;
  }

  async #listen(address: string, target: Target): Promise<boolean> {
    // Adding an address fails if it is there already. If it is missing, listening fails too.
    if (isIP(target.host) !== 0 && !isLoopback(address)) await this.namespace.addAddress(address).catch(() => {});
    const server = await this.namespace.listen(address, target.port).catch(() => null);
    if (server !== null) this.#accept(server, (client) => this.#relay(client, target));
    return server !== null;
  }

  #relay(client: Socket, target: Target): void {
    const dial = this.#dialer(this.#allowed);
    dial(target).then(
      (server) => join(client, server),
      (error: unknown) => {
        if (error instanceof DeniedError) this.#options.onDenied(textOf(target), error);
        client.destroy();
      },
    );
  }

  #serveProxy(): Promise<number> {
    this.#proxyPort ??= this.namespace.listen('127.0.0.1', 0).then((server) => {
      const proxy = new ForwardProxy({
        dialFor: (authorization) =>
          this.#dialer(
            this.#login !== null && authorization === this.#login.authorization ? this.#login.allowed : this.#allowed,
          ),
        onDenied: (target, denied) => this.#options.onDenied(textOf(target), denied),
      });
      this.#accept(server, (client) => proxy.serve(client));
      const address = server.address();
      return typeof address === 'object' && address !== null ? address.port : 0;
    });
    return this.#proxyPort;
  }

  #dialer(allowed: AllowList): Dial {
    return dialer(allowed, this.#options.lookup);
  }

  #accept(server: Server, serve: (client: Socket) => void): void {
    this.#closers.push(() => server.close());
    server.on('error', () => {});
    server.on('connection', (client) => {
      client.on('error', () => client.destroy());
      if (this.#connections.size >= mostConnections) {
        client.destroy();
        return;
      }
      this.#connections.add(client);
      client.once('close', () => this.#connections.delete(client));
      serve(client.setNoDelay());
    });
  }
}

import { createSocket, type RemoteInfo } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import multicastDns, { type MulticastDNS, type QueryPacket, type ResponsePacket } from 'multicast-dns';

type Answers = Parameters<MulticastDNS['respond']>[0];
type Listener = (packet: unknown) => void;

/** The return type of `os.networkInterfaces()`. */
export type NetworkInterfaces = NodeJS.Dict<readonly NetworkInterfaceInfo[]>;

/**
 * Error codes that mean the OS blocks multicast. macOS reports EHOSTUNREACH when the Local Network permission is
 * missing.
 */
const blockedErrorCodes: readonly string[] = ['EHOSTUNREACH', 'EPERM', 'EACCES'];

const ipv6MdnsGroup = 'ff02::fb';

/**
 * Returns the source addresses for sending: one IPv4 address per external interface, or `::%eth0` for an IPv6-only
 * interface. Falls back to loopback if there is no external interface.
 */
export function lanSourceAddresses(interfaces: NetworkInterfaces = networkInterfaces()): readonly string[] {
  const allInterfaces = Object.entries(interfaces).map(([name, entries = []]) => {
    const ipv4 = entries.find(({ family }) => family === 'IPv4');
    const hasRoutableIpv6 = entries.some(({ family, address }) => family === 'IPv6' && !isLinkLocal(address));
    return {
      source: ipv4?.address ?? `::%${name}`,
      isInternal: entries.some(({ internal }) => internal),
      hasRoutableIpv6,
    };
  });
  const externalInterfaces = allInterfaces.filter(({ isInternal }) => !isInternal);
  // Skip interfaces with only a link-local address, such as a container's virtual interface. They lead to no other
  // machine.
  const routableInterfaces = externalInterfaces.filter(
    ({ source, hasRoutableIpv6 }) => !isIPv6(source) || hasRoutableIpv6,
  );
  const selectedInterfaces =
    [routableInterfaces, externalInterfaces, allInterfaces].find((candidates) => candidates.length > 0) ?? [];
  return selectedInterfaces.map(({ source }) => source).sort();
}

const isLinkLocal = (address: string): boolean => /^fe[89ab]/i.test(address);

/**
 * An mDNS socket that spans several interfaces. Each interface has its own sending socket, because a single socket
 * would send only via the default route, which may not even exist. One socket receives on all IPv4 interfaces.
 *
 * The sockets are reopened when the interfaces change, for example when a laptop moves to another network.
 */
export class LanSocket {
  private readonly fixedSourceAddresses: readonly string[] | null;
  private readonly onProblem: (reason: string) => void;
  private readonly reportedProblems = new Set<string>();
  private readonly listeners: { readonly event: 'query' | 'response'; readonly listener: Listener }[] = [];
  /** Maps each sending socket to its error code, if the OS blocked its last query. */
  private readonly sendErrors = new Map<MulticastDNS, string>();
  private hasBindFailed = false;
  private changeListener: () => void = () => {};
  private sourceAddresses: readonly string[];
  private sockets: Sockets;

  /**
   * `sourceAddresses` has the format that `lanSourceAddresses` returns. Pass null to follow this PC's current
   * interfaces. `onProblem` is called once per problem, such as an interface without multicast or a port that cannot be
   * shared.
   */
  constructor(sourceAddresses: readonly string[] | null, onProblem: (reason: string) => void) {
    this.fixedSourceAddresses = sourceAddresses;
    this.onProblem = onProblem;
    this.sourceAddresses = sourceAddresses ?? lanSourceAddresses();
    this.sockets = this.openSockets();
  }

  on(event: 'query', listener: (packet: QueryPacket) => void): this;
  on(event: 'response', listener: (packet: ResponsePacket, from: RemoteInfo) => void): this;
  on(event: 'query' | 'response', listener: (packet: never, from: RemoteInfo) => void): this {
    this.listeners.push({ event, listener: listener as Listener });
    for (const receiver of this.sockets.receivers) receiver.on(event as string, listener as Listener);
    return this;
  }

  /** Sets the listener that is called after the interfaces have changed. */
  onChange(listener: () => void): void {
    this.changeListener = listener;
  }

  query(serviceName: string, type: 'PTR' | 'TXT'): void {
    for (const sender of this.sockets.senders)
      sender.query([{ name: serviceName, type }], (error) => this.recordSendResult(sender, error));
  }

  /** Returns the error code if the OS blocks multicast, otherwise null. */
  sendErrorCode(): string | null {
    return this.sendErrors.values().next().value ?? null;
  }

  /** Whether another program holds the mDNS port, and does not share it. */
  isPortTaken(): boolean {
    return this.hasBindFailed;
  }

  private recordSendResult(sender: MulticastDNS, error: NodeJS.ErrnoException | null): void {
    const code = error?.code ?? '';
    if (blockedErrorCodes.includes(code) && this.sockets.senders.includes(sender)) this.sendErrors.set(sender, code);
    else this.sendErrors.delete(sender);
  }

  respond(answers: Answers): void {
    for (const sender of this.sockets.senders) sender.respond(answers);
  }

  /** Reopens the sockets if this PC's interfaces have changed, or if the port may be free by now. */
  updateInterfaces(interfaces: NetworkInterfaces): void {
    const current = this.fixedSourceAddresses ?? lanSourceAddresses(interfaces);
    if (current.join() === this.sourceAddresses.join() && !this.hasBindFailed) return;
    this.sourceAddresses = current;
    this.destroy();
    this.sendErrors.clear();
    this.sockets = this.openSockets();
    this.changeListener();
  }

  destroy(): void {
    for (const socket of [...this.sockets.receivers, ...this.sockets.senders]) socket.destroy();
  }

  private openSockets(): Sockets {
    if (this.sourceAddresses.length === 0) this.reportOnce('this PC has no IP address');
    const receivers = [
      this.withErrorReporting(multicastDns(), ''),
      ...this.sourceAddresses
        .filter(isIPv6)
        .map((sourceAddress) => this.withErrorReporting(createIpv6Receiver(sourceAddress), `${sourceAddress}: `)),
    ];
    let unboundCount = receivers.length;
    for (const receiver of receivers)
      receiver.on('ready', () => {
        unboundCount -= 1;
        if (unboundCount === 0) this.hasBindFailed = false;
      });
    for (const { event, listener } of this.listeners)
      for (const receiver of receivers) receiver.on(event as string, listener);
    // With `bind: false`, each sender gets its own port and does not receive a copy of every incoming packet.
    const senders = this.sourceAddresses.map((sourceAddress) => {
      const group = isIPv6(sourceAddress) ? ({ type: 'udp6', ip: ipv6MdnsGroup } as const) : {};
      return this.withErrorReporting(
        multicastDns({ ...group, interface: sourceAddress, bind: false }),
        `${sourceAddress}: `,
      );
    });
    return { receivers, senders };
  }

  /** Reports a socket's OS errors. Ignores malformed packets from the network. */
  private withErrorReporting(socket: MulticastDNS, prefix: string): MulticastDNS {
    const onError = (error: NodeJS.ErrnoException): void => {
      this.hasBindFailed ||= error.syscall === 'bind' && error.code === 'EADDRINUSE';
      // Ignore EADDRINUSE on joining the multicast group: an interface that only changed its address has joined
      // already.
      const isAlreadyJoined = error.syscall === 'addMembership' && error.code === 'EADDRINUSE';
      if (error.syscall !== undefined && !isAlreadyJoined) this.reportOnce(prefix + error.message);
    };
    return socket.on('error', onError).on('warning', onError);
  }

  private reportOnce(reason: string): void {
    if (this.reportedProblems.has(reason)) return;
    this.reportedProblems.add(reason);
    this.onProblem(reason);
  }
}

/**
 * Creates an IPv6 receiver for one interface. Over IPv6, `multicast-dns` does not join the multicast group by itself.
 */
const createIpv6Receiver = (sourceAddress: string): MulticastDNS =>
  multicastDns({
    type: 'udp6',
    ip: ipv6MdnsGroup,
    interface: sourceAddress,
    bind: '::',
    // Without `ipv6Only`, this socket would receive all IPv4 packets a second time.
    socket: createSocket({ type: 'udp6', reuseAddr: true, ipv6Only: true }),
  });

interface Sockets {
  readonly receivers: readonly MulticastDNS[];
  readonly senders: readonly MulticastDNS[];
}

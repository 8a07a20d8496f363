import { createSocket, type RemoteInfo } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import multicastDns, { type MulticastDNS, type QueryPacket, type ResponsePacket } from 'multicast-dns';

type Answers = Parameters<MulticastDNS['respond']>[0];
type Listener = (packet: unknown) => void;

/** What `networkInterfaces` returns. */
export type Interfaces = NodeJS.Dict<readonly NetworkInterfaceInfo[]>;

/** A multicast has no host that could be unreachable: macOS answers so without the Local Network permission. */
const refusalCodes: readonly string[] = ['EHOSTUNREACH', 'EPERM', 'EACCES'];

/** The group of mDNS over IPv6. */
const group6 = 'ff02::fb';

/**
 * Where to send from: one IPv4 address for each interface that leads to other machines, or `::%eth0` if the interface
 * has only IPv6. The loopback address if there is no such interface.
 */
export function lanInterfaces(interfaces: Interfaces = networkInterfaces()): readonly string[] {
  const all = Object.entries(interfaces).map(([name, entries = []]) => {
    const first = entries.find(({ family }) => family === 'IPv4');
    const isRouted = entries.some(({ family, address }) => family === 'IPv6' && !isLinkLocal(address));
    return { source: first?.address ?? `::%${name}`, isInternal: entries.some(({ internal }) => internal), isRouted };
  });
  const external = all.filter(({ isInternal }) => !isInternal);
  // The virtual interface of a container has a link-local address too, but leads to no other machine.
  const useful = external.filter(({ source, isRouted }) => !isIPv6(source) || isRouted);
  const chosen = [useful, external, all].find((some) => some.length > 0) ?? [];
  return chosen.map(({ source }) => source).sort();
}

const isLinkLocal = (address: string): boolean => /^fe[89ab]/i.test(address);

/**
 * mDNS on several interfaces. One socket receives on all interfaces with IPv4, and each interface has its own socket
 * for sending. A single socket would send only on the interface of the default route or, without a default route,
 * silently nowhere. If the interfaces change, for example because a laptop is on another network, the sockets are
 * opened again.
 */
export class LanSocket {
  private readonly fixed: readonly string[] | null;
  private readonly onProblem: (reason: string) => void;
  private readonly reported = new Set<string>();
  private readonly listeners: { readonly event: 'query' | 'response'; readonly listener: Listener }[] = [];
  /** The error code of each sender whose last query the system has refused. */
  private readonly refusals = new Map<MulticastDNS, string>();
  private changed: () => void = () => {};
  private interfaces: readonly string[];
  private sockets: Sockets;

  /**
   * `interfaces` has the form that `lanInterfaces` returns. Null follows the interfaces of this PC. `onProblem` is
   * called once for each problem, such as an interface without multicast or a port that cannot be shared.
   */
  constructor(interfaces: readonly string[] | null, onProblem: (reason: string) => void) {
    this.fixed = interfaces;
    this.onProblem = onProblem;
    this.interfaces = interfaces ?? lanInterfaces();
    this.sockets = this.open();
  }

  on(event: 'query', listener: (packet: QueryPacket) => void): this;
  on(event: 'response', listener: (packet: ResponsePacket, from: RemoteInfo) => void): this;
  on(event: 'query' | 'response', listener: (packet: never, from: RemoteInfo) => void): this {
    this.listeners.push({ event, listener: listener as Listener });
    for (const receiver of this.sockets.receivers) receiver.on(event as string, listener as Listener);
    return this;
  }

  /** Called after the interfaces have changed: a cable is plugged in again, or the PC is on another network. */
  onChange(listener: () => void): void {
    this.changed = listener;
  }

  query(serviceName: string, type: 'PTR' | 'TXT'): void {
    for (const sender of this.sockets.senders)
      sender.query([{ name: serviceName, type }], (error) => this.noteSent(sender, error));
  }

  /** The error code with which this PC refuses to send to the local network; null if it sends. */
  refusal(): string | null {
    return this.refusals.values().next().value ?? null;
  }

  private noteSent(sender: MulticastDNS, error: NodeJS.ErrnoException | null): void {
    const code = error?.code ?? '';
    if (refusalCodes.includes(code) && this.sockets.senders.includes(sender)) this.refusals.set(sender, code);
    else this.refusals.delete(sender);
  }

  respond(answers: Answers): void {
    for (const sender of this.sockets.senders) sender.respond(answers);
  }

  /** Opens the sockets again if the interfaces of this PC have changed. */
  follow(interfaces: Interfaces): void {
    const current = this.fixed ?? lanInterfaces(interfaces);
    if (current.join() === this.interfaces.join()) return;
    this.interfaces = current;
    this.destroy();
    this.refusals.clear();
    this.sockets = this.open();
    this.changed();
  }

  destroy(): void {
    for (const socket of [...this.sockets.receivers, ...this.sockets.senders]) socket.destroy();
  }

  private open(): Sockets {
    if (this.interfaces.length === 0) this.report('this PC has no IP address');
    const receivers = [
      this.reporting(multicastDns(), ''),
      ...this.interfaces.filter(isIPv6).map((name) => this.reporting(receiver6(name), `${name}: `)),
    ];
    for (const { event, listener } of this.listeners)
      for (const receiver of receivers) receiver.on(event as string, listener);
    // With `bind: false`, each sender has a port of its own, so it does not get a copy of every packet that arrives.
    const senders = this.interfaces.map((name) => {
      const group = isIPv6(name) ? ({ type: 'udp6', ip: group6 } as const) : {};
      return this.reporting(multicastDns({ ...group, interface: name, bind: false }), `${name}: `);
    });
    return { receivers, senders };
  }

  /** Reports only errors of the operating system, not malformed packets from the network. */
  private reporting(socket: MulticastDNS, prefix: string): MulticastDNS {
    const report = (error: NodeJS.ErrnoException): void => {
      // An interface with a new address is in the group already.
      const isMember = error.syscall === 'addMembership' && error.code === 'EADDRINUSE';
      if (error.syscall !== undefined && !isMember) this.report(prefix + error.message);
    };
    return socket.on('error', report).on('warning', report);
  }

  private report(reason: string): void {
    if (this.reported.has(reason)) return;
    this.reported.add(reason);
    this.onProblem(reason);
  }
}

/** Receives on one interface. Over IPv6, the library does not join the multicast group by itself. */
const receiver6 = (name: string): MulticastDNS =>
  multicastDns({
    type: 'udp6',
    ip: group6,
    interface: name,
    bind: '::',
    // Otherwise it would receive all IPv4 packets a second time.
    socket: createSocket({ type: 'udp6', reuseAddr: true, ipv6Only: true }),
  });

interface Sockets {
  readonly receivers: readonly MulticastDNS[];
  readonly senders: readonly MulticastDNS[];
}

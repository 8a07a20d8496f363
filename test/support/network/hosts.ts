import { type ChildProcessByStdio, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';

import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { cliPath, type Env } from '../cli.ts';
import { Mesh, PeerProcess, type PeerStart } from '../mesh.ts';

type Helper = ChildProcessByStdio<Writable, Readable, null>;

const isRoot = process.getuid?.() === 0;
/** Everything runs in separate namespaces, which disappear with their processes, however the test ends. */
const unshareArgs = [...(isRoot ? [] : ['--user', '--map-root-user']), '--net', '--mount'];
const enterArgs = [...(isRoot ? [] : ['--user', '--preserve-credentials']), '--net', '--mount'];

const forwarder = fileURLToPath(new URL('./hosts-forward.ts', import.meta.url));
/** The address of the switch itself, at which hosts reach the servers of this process. */
const serverAddress = '10.77.0.254';
/** The same for every switch, so that a host that is moved to another one reaches the servers at once. */
const switchMac = '02:00:00:00:00:fe';

/** Why this machine cannot simulate several hosts, or null if it can. */
export function whyNoHosts(): string | null {
  if (process.platform !== 'linux') return 'network namespaces need Linux';
  const script = [
    'mount -t tmpfs tmpfs /run',
    'ip netns add probe',
    'ip link add br0 type bridge',
    'ip link add port0 type veth peer name eth0 netns probe',
    'ip link set port0 master br0',
    'ip link set port0 type bridge_slave isolated on',
  ].join(' && ');
  try {
    execFileSync('unshare', [...unshareArgs, 'sh', '-c', script], { stdio: ['ignore', 'ignore', 'pipe'] });
    return null;
  } catch (error) {
    return `this machine does not allow network namespaces: ${String((error as Error).message).trim()}`;
  }
}

export interface HostOptions {
  readonly before?: readonly string[];
  /** With its prefix length, such as 20.30.40.1/24. */
  readonly address?: string;
}

/**
 * PCs on one switch: network namespaces connected by a bridge, each with one peer. The peers get no addresses of each
 * other. All share this machine's disk.
 */
export class Hosts implements AsyncDisposable {
  readonly mesh: Mesh;
  readonly #keeper: Helper;
  readonly #closing: (() => Promise<unknown>)[] = [];
  /** Outside the mesh's folder, which tests check for files left behind by peers. */
  readonly #folder = mkdtempSync(join(tmpdir(), 'hosts-'));
  readonly #ports = new Map<string, string>();
  readonly #key = Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString('hex');

  private constructor(keeper: Helper) {
    this.#keeper = keeper;
    this.mesh = Mesh.empty();
  }

  static async create(): Promise<Hosts> {
    // The keeper ends when its pipe closes, at the latest with this process. The namespaces that it holds end with it.
    const script = 'mount -t tmpfs tmpfs /run && echo ready && exec cat';
    const keeper = spawn('unshare', [...unshareArgs, 'sh', '-c', script], { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(keeper.stdout, 'data');
    const hosts = new Hosts(keeper);
    hosts.#ip('link set lo up');
    hosts.#ip(`link add br0 address ${switchMac} type bridge`);
    hosts.#ip(`addr add ${serverAddress}/24 dev br0`);
    hosts.#ip('link set br0 up');
    return hosts;
  }

  /** Adds a PC with a peer that is not started. `before` are `ip` commands that run there before it is connected. */
  add(start: PeerStart, env: Env = {}, { before = [], address }: HostOptions = {}): PeerProcess {
    const number = this.#ports.size + 1;
    const [host, port] = [`host${number}`, `port${number}`];
    this.#ip(`netns add ${host}`);
    for (const command of before) this.#ip(`-n ${host} ${command}`);
    this.#ip(`link add ${port} type veth peer name eth0 netns ${host}`);
    this.#ip(`link set ${port} master br0 up`);
    this.#ip(`-n ${host} link set lo up`);
    this.#ip(`-n ${host} addr add ${address ?? `10.77.0.${number}/24`} dev eth0`);
    this.#ip(`-n ${host} link set eth0 up`);
    this.#ports.set(start.name, port);
    const there = { ...start, program: this.#program(host) };
    const peer = new PeerProcess(there, join(this.mesh.folder, start.name), { PEER_MESH_KEY: this.#key, ...env });
    this.mesh.peers.push(peer);
    return peer;
  }

  /** Runs `ip` commands on a host. */
  ip(name: string, ...commands: readonly string[]): void {
    for (const command of commands) this.#ip(`-n ${this.#port(name).replace('port', 'host')} ${command}`);
  }

  /** Makes the host refuse new connections on this TCP port. It can still make connections itself. */
  closePort(name: string, port: number): void {
    const rule = `iif eth0 ipproto tcp dport ${port} blackhole`;
    this.ip(name, 'rule add pref 2 lookup local', 'rule del pref 0', `rule add pref 1 ${rule}`);
  }

  openPort(name: string): void {
    this.ip(name, 'rule del pref 1');
  }

  /** Drops packets from the host that are larger than this many bytes. */
  loseLargePackets(name: string, bytes: number): void {
    const host = this.#port(name).replace('port', 'host');
    const limit = `rate 100mbit burst ${bytes} latency 50ms`;
    this.#run('ip', `netns exec ${host} tc qdisc replace dev eth0 root tbf ${limit}`);
  }

  /** Makes a server of this process reachable from every connected host, and returns its address there. */
  async serve(origin: string): Promise<string> {
    const { port, hostname } = new URL(origin);
    const path = join(this.#folder, `server-${port}`);
    const entrance = createServer((socket) => {
      const server = connect(Number(port), hostname);
      socket.pipe(server).pipe(socket);
      socket.on('error', () => server.destroy()).on('close', () => server.destroy());
      server.on('error', () => socket.destroy()).on('close', () => socket.destroy());
    });
    await once(entrance.listen(path), 'listening');
    const args = [...this.#entering(), process.execPath, forwarder, serverAddress, port, path];
    const child: Helper = spawn('nsenter', args, { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(child.stdout, 'data');
    this.#closing.push(
      () => ended(child),
      async () => entrance.close(),
    );
    return `http://${serverAddress}:${port}`;
  }

  /** Disconnects the host. The PC notices a `loud` cut, but not a `silent` one. */
  cut(name: string, how: 'loud' | 'silent'): void {
    this.#ip(`link set ${this.#port(name)} ${how === 'loud' ? 'down' : 'nomaster'}`);
  }

  /** Connects the host again. */
  heal(name: string): void {
    this.#ip(`link set ${this.#port(name)} master br0 up`);
  }

  /** These PCs and the others can no longer reach each other. All of them still reach the servers. */
  split(names: readonly string[]): void {
    this.#ip(`link add br1 address ${switchMac} type bridge`);
    this.#ip('link set br1 up');
    for (const port of names.map((name) => this.#port(name))) {
      this.#ip(`link set ${port} master br1`);
      this.#ip(`route add ${port.replace('port', '10.77.0.')}/32 dev br1`);
    }
  }

  /** Ends a split. */
  reunite(names: readonly string[]): void {
    this.#ip('link del br1');
    for (const name of names) this.heal(name);
  }

  /** These PCs can no longer reach each other, but still reach the others. */
  isolate(names: readonly string[]): void {
    for (const name of names) this.#ip(`link set ${this.#port(name)} type bridge_slave isolated on`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.mesh[Symbol.asyncDispose]();
    for (const close of this.#closing) await close();
    await ended(this.#keeper);
    rmSync(this.#folder, { recursive: true });
  }

  #entering(): readonly string[] {
    return ['--target', String(this.#keeper.pid), ...enterArgs];
  }

  #port(name: string): string {
    const port = this.#ports.get(name);
    if (port === undefined) throw new Error(`no host ${name}`);
    return port;
  }

  #ip(command: string): void {
    this.#run('ip', command);
  }

  #run(program: string, command: string): void {
    execFileSync('nsenter', [...this.#entering(), program, ...command.split(' ')], {
      // On some systems, `tc` is in a folder that only root has in its PATH.
      env: { ...process.env, PATH: `${process.env.PATH}:/usr/sbin:/sbin` },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
  }

  /** A `peer` program that runs on the host. */
  #program(host: string): string {
    const path = join(this.#folder, `peer-on-${host}`);
    const enter = `nsenter ${this.#entering().join(' ')} ip netns exec ${host}`;
    writeFileSync(path, `#!/bin/sh\nexec ${enter} '${process.execPath}' '${cliPath}' "$@"\n`);
    chmodSync(path, 0o700);
    return path;
  }
}

async function ended(helper: Helper): Promise<void> {
  const closed = once(helper, 'close');
  helper.stdin.end();
  await closed;
}

// @module-tag slow

import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { OpenPorts } from '../../../src/peer/network/dialing/open-ports.ts';
import { createLibp2pNetwork } from '../../../src/peer/network/libp2p.ts';
import type { Network } from '../../../src/peer/network/network.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { Recorder, until } from '../../contracts/network.ts';

const meshKey = randomBytes(32);
const loopback = '/ip4/127.0.0.1/tcp/0';

interface Line {
  readonly event: string;
  readonly peer?: string;
  readonly addresses?: readonly string[];
}

class PeerProcess {
  readonly lines: Line[] = [];
  readonly child: ChildProcessByStdio<Writable, Readable, null>;

  constructor(options: object) {
    const script = new URL('./peer-process.ts', import.meta.url).pathname;
    const argument = JSON.stringify({ meshKey: meshKey.toString('hex'), listen: [loopback], mdns: false, ...options });
    this.child = spawn(process.execPath, [script, argument], { stdio: ['pipe', 'pipe', 'inherit'] });
    createInterface({ input: this.child.stdout }).on('line', (line) => this.lines.push(JSON.parse(line) as Line));
  }

  async ready(): Promise<string> {
    await until('the process is ready', () => this.has('ready'));
    return this.lines.find(({ event }) => event === 'ready')?.peer ?? '';
  }

  has(event: string, peer?: string): boolean {
    return this.lines.some((line) => line.event === event && (peer === undefined || line.peer === peer));
  }

  async kill(signal: NodeJS.Signals): Promise<number | null> {
    if (this.child.exitCode === null && this.child.signalCode === null) {
      this.child.kill(signal);
      await once(this.child, 'exit');
    }
    return this.child.exitCode;
  }
}

describe('peers in separate processes', () => {
  const processes: PeerProcess[] = [];
  const networks: Network[] = [];

  afterEach(async () => {
    await Promise.all(networks.splice(0).map((network) => network.stop()));
    await Promise.all(processes.splice(0).map((one) => one.kill('SIGKILL')));
  });

  function run(options: object = {}): PeerProcess {
    const one = new PeerProcess(options);
    processes.push(one);
    return one;
  }

  /** A network here that is connected to one in another process. */
  async function meet(): Promise<{ network: Network; heard: Recorder; other: PeerProcess; peer: string }> {
    const network = createLibp2pNetwork({
      privateKey: await generateKeyPair('Ed25519'),
      meshKey,
      listen: [loopback],
      mdns: false,
    });
    networks.push(network);
    const heard = new Recorder('here');
    await network.start(heard);
    const other = run({ dial: network.addresses() });
    const peer = await other.ready();
    await until('they have met', () => heard.has(`up ${peer}`) && other.has('up', network.self));
    return { network, heard, other, peer };
  }

  it('are reported as down after a kill -9, and as ended', async () => {
    const looked = vi.spyOn(OpenPorts.prototype, 'probe');
    const { heard, other, peer } = await meet();
    // At first, a peer may not have told its addresses. The networks of earlier tests may still look for others.
    const isKnown = ([{ remotePeer }, listening]: Parameters<OpenPorts['probe']>): boolean =>
      remotePeer.toString() === peer && listening.length > 0;
    await until('its port is known', () =>
      looked.mock.calls.some((call, index) => isKnown(call) && looked.mock.settledResults[index]?.type === 'fulfilled'),
    );
    other.child.kill('SIGKILL');
    await until('it is down', () => heard.has(`down ${peer}`));
    expect(heard.ended.has(peer)).toBe(true);
  });

  it('are not reported as down while they are stopped for a moment, and answer when they continue', async () => {
    const { network, heard, other, peer } = await meet();
    other.child.kill('SIGSTOP');
    network.send(peer as PeerId, new Uint8Array([9]));
    // Longer than a lost neighbour has to come back.
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    expect(heard.frames).toEqual([]);
    other.child.kill('SIGCONT');
    await until('it answers', () => heard.frames.length === 1);
    expect(heard.has(`down ${peer}`)).toBe(false);
    expect(heard.count(`up ${peer}`)).toBe(1);
  });

  it('do not wait for a neighbour that does not answer when they stop', async () => {
    const { network, other, peer } = await meet();
    other.child.kill('SIGSTOP');
    for (let index = 0; index < 10; index++) network.send(peer as PeerId, new Uint8Array(1024 * 1024));
    await network.stop();
  });

  it('find each other by mDNS', async () => {
    const all = Array.from({ length: 3 }, () => run({ mdns: ['127.0.0.1'] }));
    const peers = await Promise.all(all.map((one) => one.ready()));
    await until('all have met', () =>
      all.every((one, index) => peers.every((peer, other) => other === index || one.has('up', peer))),
    );
  });

  it('exit by themselves when they stop, because nothing stays open', async () => {
    const { heard, other, peer } = await meet();
    expect(await other.kill('SIGTERM')).toBe(0);
    await until('its neighbour is told', () => heard.has(`down ${peer}`));
  });
});

import { createSocket, Socket } from 'node:dgram';
import { once } from 'node:events';
import os, { type NetworkInterfaceInfo } from 'node:os';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createSubnetMatcher, sortForDialing } from '../../../src/peer/network/dialing/dial-order.ts';
import { raceDials } from '../../../src/peer/network/dialing/race.ts';
import type { DialOptions } from '../../../src/peer/network/dialing/transports.ts';
import { LanSocket, lanSourceAddresses } from '../../../src/peer/network/discovery/multicast.ts';
import { waitFor } from '../../support/wait.ts';

const entry = (cidr: string): NetworkInterfaceInfo =>
  ({
    address: cidr.split('/')[0],
    cidr,
    family: cidr.includes(':') ? 'IPv6' : 'IPv4',
    internal: cidr.startsWith('127.') || cidr.startsWith('::1'),
  }) as NetworkInterfaceInfo;
const lo = [entry('127.0.0.1/8'), entry('::1/128')];

describe('the addresses of another peer', () => {
  const isNear = createSubnetMatcher({
    lo,
    docker0: [entry('172.17.0.1/16')],
    eth0: [entry('10.0.0.5/24'), entry('fd00::5/64')],
  });
  const own = ['/ip4/127.0.0.1/tcp/4001', '/ip4/172.17.0.1/tcp/4001', '/ip4/10.0.0.5/tcp/4001'];
  const order = (...addresses: readonly string[]): readonly string[] => sortForDialing(addresses, own, isNear);

  it("are tried in this PC's own networks first, then in the given order", () => {
    const far = ['/ip4/192.168.56.1/tcp/4001', '/ip6/2001:db8::1/tcp/4001', '/dns4/desk/tcp/4001'];
    const near = ['/ip4/10.0.0.7/tcp/4001', '/ip6/fd00::7/tcp/4001'];
    expect(order(...far, ...near)).toEqual([...near, ...far]);
  });

  it('are left out if they lead back to this peer', () => {
    const other = '/ip4/172.17.0.1/tcp/4002';
    expect(order('/ip4/172.17.0.1/tcp/4001/p2p/12D3KooWaLpha', other)).toEqual([other]);
  });
});

describe('mDNS', () => {
  it('uses each interface that leads to other machines, with IPv6 if there is no IPv4', () => {
    const veth = [entry('fe80::1/64')];
    const lan = { eth0: [entry('10.0.0.5/24'), entry('fd00::5/64')], wlan0: [entry('fd01::5/64'), ...veth] };
    expect(lanSourceAddresses({ lo, veth, ...lan })).toEqual(['10.0.0.5', '::%wlan0']);
    expect(lanSourceAddresses({ lo, eth0: veth })).toEqual(['::%eth0']);
    expect(lanSourceAddresses({ lo })).toEqual(['127.0.0.1']);
  });

  it('has no problem with an interface that gets another address', async () => {
    const interfaces = vi.spyOn(os, 'networkInterfaces').mockReturnValue({ lo: [entry('127.0.0.1/8')] });
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    const problems: string[] = [];
    const socket = new LanSocket(['127.0.0.1'], (reason) => problems.push(reason));
    try {
      const joined = vi.spyOn(Socket.prototype, 'addMembership');
      await vi.waitFor(() => expect(joined).toHaveBeenCalled());
      interfaces.mockReturnValue({ lo: [entry('127.0.0.2/8')] });
      vi.advanceTimersByTime(5_000);
      expect(joined).toHaveBeenLastCalledWith('224.0.0.251', '127.0.0.2');
      expect(problems).toEqual([]);
    } finally {
      socket.destroy();
      vi.useRealTimers();
      vi.restoreAllMocks();
    }
  });
});

it('reports an mDNS port that another program holds, and takes it once it is free', async () => {
  const holder = createSocket('udp4').bind(0, '127.0.0.1');
  await once(holder, 'listening');
  // Other tests and programs need the real port.
  const { bind } = Socket.prototype;
  const { port } = holder.address();
  const spy = vi.spyOn(Socket.prototype, 'bind').mockImplementation(function (this: Socket, ...args: unknown[]) {
    return Reflect.apply(bind, this, args[0] === 5353 ? args.with(0, port) : args);
  });
  onTestFinished(() => spy.mockRestore());
  const socket = new LanSocket(['127.0.0.1'], () => {});
  onTestFinished(() => socket.destroy());
  await waitFor('the port is reported', () => socket.isPortTaken());
  await holder[Symbol.asyncDispose]();
  socket.updateInterfaces({ lo });
  await waitFor('the port is bound', () => !socket.isPortTaken());

  spy.mockClear();
  socket.updateInterfaces({ lo });
  expect(spy).not.toHaveBeenCalled();
});

describe('trying several addresses at once', () => {
  const never = (signal: AbortSignal): Promise<never> =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))));

  it('returns the first that succeeds, even if earlier ones never answer, and aborts those', async () => {
    const ended: string[] = [];
    const attempt = async (target: string, { signal }: DialOptions): Promise<string> => {
      if (target === 'right') return target;
      return never(signal).finally(() => ended.push(target));
    };
    expect(await raceDials(['a', 'b', 'right', 'c'], attempt, () => {})).toBe('right');
    expect(ended).toEqual(['a', 'b']);
  });

  it('gives a process more time to answer once its host has accepted the connection', async () => {
    vi.useFakeTimers();
    const ended: string[] = [];
    const attempt = (target: string, { signal, onTcpConnected }: DialOptions): Promise<never> => {
      if (target === 'busy') onTcpConnected?.();
      return never(signal).finally(() => ended.push(target));
    };
    const lost = raceDials(['off', 'busy'], attempt, () => {}).catch(() => 'lost');
    await vi.advanceTimersByTimeAsync(9_000);
    expect(ended).toEqual(['off']);
    await vi.advanceTimersByTimeAsync(2_000);
    expect(await lost).toBe('lost');
    vi.useRealTimers();
  });

  it('fails once all have failed, with every reason', async () => {
    const attempt = (target: string): Promise<never> => Promise.reject(new Error(target));
    const lost = raceDials(['a', 'b'], attempt, () => {});
    await expect(lost).rejects.toMatchObject({ errors: [{ message: 'a' }, { message: 'b' }] });
    await expect(raceDials([], attempt, () => {})).rejects.toThrow(AggregateError);
  });
});

import { connect } from 'node:net';
import { codeOf } from '../../../base/retry.ts';
import { type SocketAddress, toSocketAddress } from '../address.ts';

const probeTimeoutMs = 2_000;

/**
 * Whether any of the addresses accepts a TCP connection. Returns null if none is a TCP address. The kernel accepts
 * connections even for a suspended process, so true does not mean that the process responds.
 */
export async function acceptsConnection(addresses: readonly string[]): Promise<boolean | null> {
  const targets = addresses.flatMap((address) => toSocketAddress(address) ?? []);
  if (targets.length === 0) return null;
  return Promise.any(targets.map(tryConnect)).then(
    () => true,
    () => false,
  );
}

/** Returns the addresses that currently accept a connection. */
export async function findOpenPorts(targets: readonly SocketAddress[]): Promise<readonly SocketAddress[]> {
  const results = await Promise.allSettled(targets.map(tryConnect));
  return targets.filter((_, index) => results[index]?.status === 'fulfilled');
}

/** Whether every address fails with ECONNREFUSED: the host is up, but no process listens. */
export async function refusesConnection(targets: readonly SocketAddress[]): Promise<boolean> {
  const results = await Promise.allSettled(targets.map(tryConnect));
  return (
    results.length > 0 &&
    results.every((result) => result.status === 'rejected' && codeOf(result.reason) === 'ECONNREFUSED')
  );
}

const tryConnect = ({ host, port }: SocketAddress): Promise<void> =>
  new Promise((resolve, reject) => {
    const socket = connect({ host, port, timeout: probeTimeoutMs });
    const fail = (error = new Error('it does not answer')): void => {
      socket.destroy();
      reject(error);
    };
    socket.once('connect', () => {
      socket.destroy();
      resolve();
    });
    // Let a pending `connect` event run before failing. If this process was busy, the timeout can fire even though the
    // socket has connected.
    socket.once('error', fail).once('timeout', () => setImmediate(() => fail()));
  });

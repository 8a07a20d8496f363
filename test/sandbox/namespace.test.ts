import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { NetworkNamespace } from '../../src/sandbox/network/namespace.ts';
import { whyNoSandbox } from './support.ts';

const whyNot = await whyNoSandbox();

describe.skipIf(whyNot !== null)(whyNot ?? 'the next sandbox gets the same network', () => {
  async function isReusedAfter(
    use: (namespace: NetworkNamespace) => Promise<Disposable | undefined>,
  ): Promise<boolean> {
    const first = await NetworkNamespace.open('bwrap');
    using _ = await use(first);
    first.release();
    const next = await NetworkNamespace.open('bwrap');
    next.end();
    return next === first;
  }

  test('if it is empty again', async () => {
    expect(await isReusedAfter(async (namespace) => void (await namespace.listen('127.0.0.1', 80)).close())).toBe(true);
  });

  test('but not with a socket', async () => {
    const listens = async (namespace: NetworkNamespace) => {
      const server = await namespace.listen('127.0.0.1', 80);
      return { [Symbol.dispose]: () => void server.close() };
    };
    expect(await isReusedAfter(listens)).toBe(false);
  });

  test('nor with a process', async () => {
    const staysInside = async ({ nsenterArgs }: NetworkNamespace) => {
      const child = spawn('nsenter', [...nsenterArgs, 'sh', '-c', 'echo inside; exec sleep 300']);
      await once(child.stdout, 'data');
      return { [Symbol.dispose]: () => void child.kill() };
    };
    expect(await isReusedAfter(staysInside)).toBe(false);
  });

  test('nor with another address', async () => {
    const addsAddress = (namespace: NetworkNamespace) =>
      namespace.addAddress('192.0.2.1').then(
        () => undefined,
        () => undefined,
      );
    expect(await isReusedAfter(addsAddress)).toBe(false);
  });
});

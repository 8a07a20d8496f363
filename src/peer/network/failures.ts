import { messageOf } from '../../base/exit.ts';
import { NetworkError } from './errors.ts';
import type { NetworkHandler } from './network.ts';

/**
 * libp2p combines the errors of several addresses into one, and its messages do not mention a timeout or a wrong key.
 */
export function dialFailure(error: unknown): string {
  if (error instanceof AggregateError) return [...new Set(error.errors.map(dialFailure))].join('; ');
  switch (error instanceof Error ? error.name : '') {
    case 'AbortError':
    case 'TimeoutError':
      return 'no answer in time';
    case 'EncryptionFailedError':
      return "it does not have this mesh's key";
    default:
      return messageOf(error);
  }
}

/** Whether something answered there that has another key. */
export function isOtherKey(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.some(isOtherKey);
  return error instanceof Error && error.name === 'EncryptionFailedError';
}

/** libp2p passes on no error code, only a text that starts with it. */
export const isPortTaken = (error: unknown): boolean =>
  error instanceof NetworkError && messageOf(error.cause).includes('EADDRINUSE');

export function listenError(listen: readonly string[], error: unknown): NetworkError {
  const text = messageOf(error);
  const address = listen.find((one) => text.includes(`\n  ${one}: `)) ?? listen.join(', ');
  const message = text.includes('EADDRINUSE')
    ? `the port of ${address} is in use: choose another one, or stop what uses it`
    : `cannot listen on ${address}: ${inWords(/\b(E[A-Z]{3,})\b/.exec(text)?.[1] ?? text)}`;
  return new NetworkError('listen-failed', address, message, { cause: error });
}

const inWords = (reason: string): string => reasons[reason] ?? reason;

const reasons: Readonly<Record<string, string>> = {
  EADDRNOTAVAIL: 'this PC has no such address, use /ip4/0.0.0.0 for all its addresses',
  ENOTFOUND: 'unknown host name, use an address of this PC',
  EACCES: 'this user may not open that port, use one from 1024 up',
};

/** A handler that throws is a bug. It must end the process instead of getting lost in a stream's promise. */
export function ending(handler: NetworkHandler): NetworkHandler {
  const end = (error: unknown): void =>
    queueMicrotask(() => {
      throw error;
    });
  const guard =
    <A extends readonly unknown[], R>(call: (...args: A) => R, otherwise: R) =>
    (...args: A): R => {
      try {
        return call(...args);
      } catch (error) {
        end(error);
        return otherwise;
      }
    };
  return {
    hello: guard((to) => handler.hello(to), new Uint8Array(0)),
    acceptHello: guard((from, hello) => handler.acceptHello(from, hello), 'internal error'),
    onUp: guard((peer, link) => handler.onUp(peer, link), undefined),
    onDown: guard((peer, hasEnded) => handler.onDown(peer, hasEnded), undefined),
    onFrame: guard((from, frame) => handler.onFrame(from, frame), undefined),
    onPut: (from, name, chunks) => handler.onPut(from, name, chunks),
    onGet: (from, name) => handler.onGet(from, name),
    mayGossip: guard((from) => handler.mayGossip(from), false),
    onGossip: guard((from, topic, data) => handler.onGossip(from, topic, data), undefined),
  };
}

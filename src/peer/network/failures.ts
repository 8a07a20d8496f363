import { messageOf } from '../../base/exit.ts';
import { NetworkError } from './errors.ts';
import type { NetworkHandler } from './network.ts';

/**
 * Describes a dial error for users. libp2p aggregates the errors of several addresses, and its messages mention neither
 * a timeout nor a wrong key.
 */
export function describeDialError(error: unknown): string {
  if (error instanceof AggregateError) return [...new Set(error.errors.map(describeDialError))].join('; ');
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

/** Whether a dial failed because the remote side has a different mesh key. */
export function isKeyMismatch(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.some(isKeyMismatch);
  return error instanceof Error && error.name === 'EncryptionFailedError';
}

/**
 * Whether listening failed with EADDRINUSE. Checks the message text, because libp2p does not pass on the error code.
 */
export const isPortInUse = (error: unknown): boolean =>
  error instanceof NetworkError && messageOf(error.cause).includes('EADDRINUSE');

export function toListenError(listenAddresses: readonly string[], error: unknown): NetworkError {
  const text = messageOf(error);
  const address =
    listenAddresses.find((candidate) => text.includes(`\n  ${candidate}: `)) ?? listenAddresses.join(', ');
  const message = text.includes('EADDRINUSE')
    ? `the port of ${address} is in use: choose another one, or stop what uses it`
    : `cannot listen on ${address}: ${explainListenError(/\b(E[A-Z]{3,})\b/.exec(text)?.[1] ?? text)}`;
  return new NetworkError('listen-failed', address, message, { cause: error });
}

const explainListenError = (reason: string): string => listenErrorHints[reason] ?? reason;

const listenErrorHints: Readonly<Record<string, string>> = {
  EADDRNOTAVAIL: 'this PC has no such address, use /ip4/0.0.0.0 for all its addresses',
  ENOTFOUND: 'unknown host name, use an address of this PC',
  EACCES: 'this user may not open that port, use one from 1024 up',
};

/**
 * Wraps a handler so that an exception crashes the process. A handler that throws has a bug, and the promise chain of
 * the calling stream would otherwise swallow the error.
 */
export function withCrashOnError(handler: NetworkHandler): NetworkHandler {
  const throwUncaught = (error: unknown): void =>
    queueMicrotask(() => {
      throw error;
    });
  const guard =
    <A extends readonly unknown[], R>(callback: (...args: A) => R, fallback: R) =>
    (...args: A): R => {
      try {
        return callback(...args);
      } catch (error) {
        throwUncaught(error);
        return fallback;
      }
    };
  return {
    hello: guard((to) => handler.hello(to), new Uint8Array(0)),
    acceptHello: guard((from, hello) => handler.acceptHello(from, hello), 'internal error'),
    onUp: guard((peer, link) => handler.onUp(peer, link), undefined),
    onSilence: guard((peer, isSilent) => handler.onSilence(peer, isSilent), undefined),
    onDown: guard((peer, hasEnded) => handler.onDown(peer, hasEnded), undefined),
    onFrame: guard((from, frame) => handler.onFrame(from, frame), undefined),
    onPut: (from, name, chunks) => handler.onPut(from, name, chunks),
    onGet: (from, name) => handler.onGet(from, name),
    mayGossip: guard((from) => handler.mayGossip(from), false),
    onGossip: guard((from, topic, data) => handler.onGossip(from, topic, data), undefined),
  };
}

import { isIP, type Socket } from 'node:net';
import { Transform } from 'node:stream';
import { defaultPorts, type NetworkTarget, normalizeHost } from './allow-list.ts';
import { DeniedError } from './dial.ts';

/** The first message of a client. */
interface Opening {
  /** The sites that it asks for. Null if the protocol is neither TLS nor HTTP. */
  readonly names: readonly string[] | null;
  /** The bytes to send in its place. */
  readonly bytes: Buffer;
}

const maxOpeningBytes = 128 * 1024;
const tlsHandshakeRecord = 22;

/**
 * Passes on what a client sends, and fails with a DeniedError if it asks for another site than `target`. The sites of a
 * CDN share an address, and the server tells them apart only by the name in TLS or HTTP.
 */
export function createNameCheck(target: NetworkTarget): Transform {
  // An entry that names an address allows every site there.
  let pending = isIP(target.host) !== 0 || target.host === 'localhost' ? null : Buffer.alloc(0);
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      if (pending === null) return done(null, chunk);
      pending = Buffer.concat([pending, chunk]);
      try {
        const opening = readOpening(pending, target.port);
        if (opening === null) return done(pending.length > maxOpeningBytes ? new Error('it is too long') : null);
        pending = null;
        done(findDenial(opening, target), opening.bytes);
      } catch (cause) {
        done(new Error('its first message is malformed', { cause }));
      }
    },
  });
}

/**
 * Calls `onHost` with the site that a client asks for, or with null if it names none. The client's first message stays
 * in the socket.
 */
export function peekRequestedHost(client: Socket, port: number, onHost: (host: string | null) => void): void {
  let bytes = Buffer.alloc(0);
  const finish = (host: string | null): void => {
    client.pause().off('data', onData).off('end', onEnd);
    if (host !== null) client.unshift(bytes);
    onHost(host);
  };
  const onEnd = (): void => finish(null);
  const onData = (chunk: Buffer): void => {
    bytes = Buffer.concat([bytes, chunk]);
    try {
      const opening = readOpening(bytes, port);
      if (opening !== null || bytes.length > maxOpeningBytes) finish(normalizeHost(opening?.names?.[0] ?? ''));
    } catch {
      finish(null);
    }
  };
  client.on('data', onData).on('end', onEnd);
}

/** Returns null until the message is whole. */
function readOpening(bytes: Buffer, port: number): Opening | null {
  // A database's first byte may be a length of 22, so on its ports the major version of TLS must follow.
  const isTls = bytes[0] === tlsHandshakeRecord && (defaultPorts.includes(port) || (bytes[1] ?? 3) === 3);
  return isTls ? readTls(bytes) : readHttp(bytes);
}

function findDenial({ names }: Opening, { host, port }: NetworkTarget): DeniedError | null {
  if (names === null) return null;
  const isWebPort = defaultPorts.includes(port);
  const other = names.map((name) => normalizeHost(name) ?? 'an invalid name').find((name) => name !== host);
  if (other !== undefined)
    return new DeniedError(`the request is for ${other}`, isWebPort ? other : `${other}:${port}`);
  // Clients of databases often send no name, and Java sends none that lacks a dot.
  const needsName = isWebPort && host.includes('.');
  return needsName && names.length === 0 ? new DeniedError('the request names no host', `ADDRESS:${port}`) : null;
}

/** Reads the server names of a ClientHello (RFC 8446, 4.1.2), which may span records. Returns null until it is whole. */
function readTls(bytes: Buffer): Opening | null {
  const fragments: Buffer[] = [];
  for (let at = 0; at + 5 <= bytes.length; at += 5 + bytes.readUInt16BE(at + 3))
    fragments.push(bytes.subarray(at + 5, at + 5 + bytes.readUInt16BE(at + 3)));
  const hello = Buffer.concat(fragments);
  const end = hello.length < 4 ? Number.POSITIVE_INFINITY : 4 + hello.readUIntBE(1, 3);
  if (hello.length < end) return null;
  // Skip the header, version and random number, then the session id, cipher suites and compression methods.
  let at = 4 + 2 + 32;
  for (const lengthBytes of [1, 2, 1]) at += lengthBytes + hello.readUIntBE(at, lengthBytes);
  const names: string[] = [];
  for (at += 2; at < end; at += 4 + hello.readUInt16BE(at + 2)) {
    // Extension 0 is a list with one name, after 5 bytes of lengths and type (RFC 6066, 3).
    if (hello.readUInt16BE(at) === 0) names.push(hello.toString('latin1', at + 9, at + 4 + hello.readUInt16BE(at + 2)));
  }
  return { names, bytes };
}

/** Reads the hosts that an HTTP request names. Returns null until its headers are whole. */
function readHttp(bytes: Buffer): Opening | null {
  const text = bytes.toString('latin1');
  const mayBecomeRequestLine = /^\s*(?:[\w-]+(?:[ \t][^\n\0]*)?)?$/.test(text);
  if (mayBecomeRequestLine) return null;
  // Plain HTTP/2, such as gRPC, names its host only in compressed frames (RFC 9113, 3.4).
  if (text.startsWith('PRI * HTTP/2.0')) return { names: [], bytes };
  const [, requestTarget] = /^\s*[\w-]+[ \t]+(\S+)[^\n]*HTTP\/\d/i.exec(text) ?? [];
  if (requestTarget === undefined) return { names: null, bytes };
  const [head] = /^\s*\S.*?\n(?=\r?\n)/s.exec(text) ?? [];
  if (head === undefined) return null;
  const authorities = [...requestTarget.matchAll(/^\w+:\/\/([^/?]*)/g), ...head.matchAll(/^host\s*:(.*)/gim)];
  // The server must then ignore later requests on this connection (RFC 9112, 9.6), so none goes unchecked.
  const closingHead = `${head.replaceAll(/^connection:\s*keep-alive\r?\n/gim, '')}Connection: close\r\n`;
  return {
    names: authorities.map(([, authority = '']) => authority.trim().replace(/:\d+$/, '')),
    bytes: Buffer.from(closingHead + text.slice(head.length), 'latin1'),
  };
}

import { type Cipheriv, createCipheriv, createHmac, createSecretKey, randomBytes } from 'node:crypto';
import type { AbortOptions, ConnectionProtector, MultiaddrConnection, StreamMessageEvent } from '@libp2p/interface';
import { AbstractMultiaddrConnection, byteStream, type SendResult } from '@libp2p/utils';
import type { Keyring, KeyScope } from './keyring.ts';

const nonceBytes = 32;
/** A zero IV is safe, because each derived key encrypts only one stream. */
const iv = Buffer.alloc(16);

/**
 * The first bytes that the dialling side sends: libp2p's multistream header for a regular mesh connection, or the
 * header of a join request. Both are 20 bytes long.
 */
const preambles = {
  mesh: Buffer.from('\x13/multistream/1.0.0\n'),
  join: Buffer.from('/issue-mesh/knock/1\n'),
} as const;

/**
 * Serves a connection that is limited to the join handshake. Resolves when the handshake is over. The protector then
 * throws on purpose, so that libp2p closes the connection.
 */
export type JoinHandler = (
  connection: ProtectedConnection,
  key: Uint8Array,
  keyScope: Exclude<KeyScope, 'mesh'>,
  options?: AbortOptions,
) => Promise<void>;

/**
 * Encrypts the whole connection, so that only a peer with the mesh key can complete the Noise handshake inside. Both
 * sides send a nonce. Each side then uses AES-256-CTR with a key derived from the mesh key and both nonces, so traffic
 * recorded on one connection cannot be replayed on another.
 *
 * The listening side accepts several keys. It selects the key that decrypts the first bytes to a known preamble.
 *
 * `docs/internals/decisions.md` explains why this is not `@libp2p/pnet`.
 */
export const createMeshKeyProtector = (keyring: Keyring, handleJoin?: JoinHandler): ConnectionProtector => ({
  async protect(connection, options) {
    const isInbound = (connection as MultiaddrConnection).direction === 'inbound';
    if (!isInbound) return protectOutbound(connection as MultiaddrConnection, keyring.currentKey, options);
    const { bytes, localNonce, remoteNonce } = await exchangeNonces(connection as MultiaddrConnection, options);
    const preamble = (await bytes.read({ ...options, bytes: preambles.mesh.length })).subarray();
    const match = findMatchingKey(keyring, (key) => createCipher(key, remoteNonce, localNonce).update(preamble));
    if (match === null) throw new Error("it does not have this mesh's key");
    const [key, keyScope] = match;
    const rawConnection = bytes.unwrap();
    rawConnection.unshift(preamble);
    const encrypted = new ProtectedConnection(
      rawConnection,
      createCipher(key, localNonce, remoteNonce),
      createCipher(key, remoteNonce, localNonce),
    );
    if (keyScope === 'mesh') return encrypted;
    await handleJoin?.(encrypted, key, keyScope, options);
    throw new Error('it was only at the door');
  },
});

/** Encrypts an outgoing connection with `key` and sends the join request preamble. */
export async function protectForJoin(
  key: Uint8Array,
  connection: MultiaddrConnection,
  options: AbortOptions,
): Promise<ProtectedConnection> {
  const encrypted = await protectOutbound(connection, key, options);
  encrypted.send(preambles.join);
  return encrypted;
}

/** Consumes the preamble of an incoming join handshake. */
export const skipPreamble = async (connection: ProtectedConnection, options?: AbortOptions): Promise<void> => {
  const bytes = byteStream(connection);
  await bytes.read({ ...options, bytes: preambles.join.length });
  bytes.unwrap();
};

function findMatchingKey(
  keyring: Keyring,
  decryptPreamble: (key: Uint8Array) => Buffer,
): readonly [Uint8Array, KeyScope] | null {
  for (const [key, keyScope] of keyring.keys()) {
    if (decryptPreamble(key).equals(keyScope === 'mesh' ? preambles.mesh : preambles.join)) return [key, keyScope];
  }
  return null;
}

async function protectOutbound(
  connection: MultiaddrConnection,
  key: Uint8Array,
  options?: AbortOptions,
): Promise<ProtectedConnection> {
  const { bytes, localNonce, remoteNonce } = await exchangeNonces(connection, options);
  return new ProtectedConnection(
    bytes.unwrap(),
    createCipher(key, localNonce, remoteNonce),
    createCipher(key, remoteNonce, localNonce),
  );
}

async function exchangeNonces(connection: MultiaddrConnection, options?: AbortOptions) {
  const bytes = byteStream(connection);
  const localNonce = randomBytes(nonceBytes);
  const [received] = await Promise.all([
    bytes.read({ ...options, bytes: nonceBytes }),
    bytes.write(localNonce, options),
  ]);
  const remoteNonce = received.subarray();
  // Prevent reflection: with equal nonces, both directions would share a key, and this peer's own data could be sent
  // back to it.
  if (localNonce.equals(remoteNonce)) throw new Error('it sent our own nonce back');
  return { bytes, localNonce, remoteNonce };
}

/**
 * Creates the cipher for one direction of a connection. In counter mode, the same cipher both encrypts and decrypts.
 */
function createCipher(secret: Uint8Array, senderNonce: Uint8Array, receiverNonce: Uint8Array): Cipheriv {
  const key = createHmac('sha256', createSecretKey(secret)).update(senderNonce).update(receiverNonce).digest();
  return createCipheriv('aes-256-ctr', createSecretKey(key), iv);
}

/** Wraps a raw connection, encrypting outgoing data and decrypting incoming data. */
export class ProtectedConnection extends AbstractMultiaddrConnection {
  readonly #connection: MultiaddrConnection;
  readonly #outgoingCipher: Cipheriv;

  constructor(connection: MultiaddrConnection, outgoingCipher: Cipheriv, incomingCipher: Cipheriv) {
    const { log, remoteAddr, direction } = connection;
    super({ log, remoteAddr, direction });
    this.#connection = connection;
    this.#outgoingCipher = outgoingCipher;
    connection.addEventListener('message', ({ data }) => {
      const bytes = incomingCipher.update(data.subarray());
      withShortStackTraces(() => this.onData(bytes));
    });
    connection.addEventListener('drain', () => this.onMuxerDrain());
    connection.addEventListener('close', ({ error, local }) => {
      if (error === undefined) this.onTransportClosed();
      else if (local === true) this.abort(error);
      else this.onRemoteReset();
    });
  }

  override sendData(data: StreamMessageEvent['data']): SendResult {
    const canSendMore = this.#connection.send(this.#outgoingCipher.update(data.subarray()));
    return { sentBytes: data.byteLength, canSendMore };
  }

  override sendClose(options?: AbortOptions): Promise<void> {
    return this.#connection.close(options);
  }

  override sendReset(error: Error): void {
    this.#connection.abort(error);
  }

  override sendPause(): void {
    this.#connection.pause();
  }

  override sendResume(): void {
    this.#connection.resume();
  }
}

/**
 * Runs an action with one-frame stack traces. After each message, Noise throws and catches an error internally, and
 * capturing its trace costs more than the decryption. Real errors still show where they were thrown.
 */
function withShortStackTraces(action: () => void): void {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 1;
  try {
    action();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

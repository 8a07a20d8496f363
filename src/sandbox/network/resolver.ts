import type { Socket } from 'node:dgram';
import { decode, encode, type Packet, RECURSION_AVAILABLE, RECURSION_DESIRED } from 'dns-packet';

/** Resolves a lowercase name to an IPv4 address, or to null if the name does not exist. */
export type ResolveHost = (name: string) => Promise<string | null>;

/** The NXDOMAIN response code (RFC 1035, 4.1.1). */
const nxDomainCode = 3;
const hostNamePattern = /^[a-z0-9_][a-z0-9_.-]{0,252}$/;

/** Answers DNS queries locally. No query leaves the sandbox, so DNS cannot be used to exfiltrate data. */
export function serveDns(socket: Socket, resolve: ResolveHost): void {
  socket.on('error', () => {});
  socket.on('message', (query, { address, port }) => {
    buildResponse(query, resolve)
      .then((response) => socket.send(response, port, address))
      // A malformed query gets no answer.
      .catch(() => {});
  });
}

async function buildResponse(query: Buffer, resolve: ResolveHost): Promise<Buffer> {
  const { id, questions: [question] = [] } = decode(query);
  if (question === undefined) throw new Error('no question');
  const name = question.name.toLowerCase();
  const isAddressQuery = question.type === 'A' || question.type === 'AAAA';
  const address = isAddressQuery && hostNamePattern.test(name) ? await resolve(name) : null;
  const response: Packet = {
    type: 'response',
    id,
    flags: RECURSION_DESIRED | RECURSION_AVAILABLE | (address === null ? nxDomainCode : 0),
    questions: [question],
    answers: address !== null && question.type === 'A' ? [{ type: 'A', name: question.name, data: address }] : [],
  };
  return encode(response);
}

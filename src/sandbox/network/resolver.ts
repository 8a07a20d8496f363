import type { Socket } from 'node:dgram';
import { decode, encode, type Packet, RECURSION_AVAILABLE, RECURSION_DESIRED } from 'dns-packet';

/** The IPv4 address of a name in lower case. Null if the name does not exist. */
export type Resolve = (name: string) => Promise<string | null>;

/** RFC 1035, 4.1.1. */
const nameError = 3;
const hostName = /^[a-z0-9_][a-z0-9_.-]{0,252}$/;

/** Answers DNS queries by itself. No query leaves the sandbox, so names cannot carry data out. */
export function serveDns(socket: Socket, resolve: Resolve): void {
  socket.on('error', () => {});
  socket.on('message', (query, { address, port }) => {
    answerTo(query, resolve)
      .then((answer) => socket.send(answer, port, address))
      // A malformed query gets no answer.
      .catch(() => {});
  });
}

async function answerTo(query: Buffer, resolve: Resolve): Promise<Buffer> {
  const { id, questions: [question] = [] } = decode(query);
  if (question === undefined) throw new Error('no question');
  const name = question.name.toLowerCase();
  const isForAddress = question.type === 'A' || question.type === 'AAAA';
  const address = isForAddress && hostName.test(name) ? await resolve(name) : null;
  const answer: Packet = {
    type: 'response',
    id,
    flags: RECURSION_DESIRED | RECURSION_AVAILABLE | (address === null ? nameError : 0),
    questions: [question],
    answers: address !== null && question.type === 'A' ? [{ type: 'A', name: question.name, data: address }] : [],
  };
  return encode(answer);
}

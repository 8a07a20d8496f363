import type { Context } from 'hono';
import type { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';

export const ControlErrorCodes = [
  /** No peer is running in this home. */
  'no-peer',
  /** The peer stopped before it had answered. */
  'broken',
  /** The answer is not valid: the peer runs another version of this program. */
  'malformed',
  'not-found',
  /** The prefix matches several tasks. */
  'ambiguous',
  /** Not possible in the current state. */
  'conflict',
  'bad-request',
  'too-large',
  /** Over HTTP: without the token, from a web page, or too often. */
  'unauthorized',
  'forbidden',
  'rate-limited',
  /** GitHub did not return what the peer asked for. */
  'forge',
  'stopping',
  /** A bug of the peer. */
  'internal',
  /** The peer cannot listen on the socket. */
  'no-socket',
] as const;
export type ControlErrorCode = (typeof ControlErrorCodes)[number];

/** A command to the peer on this PC failed. The message is one line. */
export class ControlError extends Error {
  override readonly name = 'ControlError';
  readonly code: ControlErrorCode;
  constructor(code: ControlErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/**
 * The value of a request's body; undefined if there is none.
 * @throws ControlError
 */
export async function bodyOf({ req }: Context): Promise<unknown> {
  const text = (await req.text()).trim();
  if (text === '') return undefined;
  const body = parseJson(text);
  if (body === undefined) {
    throw new ControlError('bad-request', 'the body is not JSON: check its quotes and line breaks');
  }
  return body;
}

/** The first problem in a request's body, for the person who sent it. */
export function firstProblem(error: z.ZodError): string {
  const [issue] = error.issues;
  const field = issue === undefined || issue.path.length === 0 ? 'the body' : issue.path.join('.');
  return `${field}: ${(issue?.message ?? 'malformed').replace(/\s+/g, ' ')}`;
}

/** @throws ControlError `bad-request` */
export function checked<T>(schema: z.ZodType<T>, body: unknown): T {
  const parsed = schema.safeParse(body);
  if (!parsed.success) throw new ControlError('bad-request', firstProblem(parsed.error));
  return parsed.data;
}

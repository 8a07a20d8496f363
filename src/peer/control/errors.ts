import type { Context } from 'hono';
import type { z } from 'zod';
import { CodedError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';

export const ControlErrorCodes = [
  /** No peer is running for this state folder. */
  'no-peer',
  /** The peer stopped or timed out before it responded. */
  'broken',
  /** The response is invalid, because the peer runs a different version. */
  'malformed',
  'not-found',
  /** The id prefix or issue number matches several tasks. */
  'ambiguous',
  /** The request is not possible in the current state. */
  'conflict',
  'bad-request',
  'too-large',
  /** Only over TCP: the token is missing or wrong. */
  'unauthorized',
  /** Only over TCP: the request comes from another site, names an unknown host, or needs more than its sign-in. */
  'forbidden',
  /** Only over TCP: the client sent too many requests. */
  'rate-limited',
  /** A request from the peer to GitHub failed. */
  'forge',
  'stopping',
  /** A bug in the peer. */
  'internal',
  /** The peer cannot listen on the socket. */
  'no-socket',
] as const;
export type ControlErrorCode = (typeof ControlErrorCodes)[number];

/** A request to the local peer failed. The message is a single line. */
export class ControlError extends CodedError<ControlErrorCode> {
  override readonly name = 'ControlError';
  /** The ids of the matching tasks, if the code is `ambiguous`. */
  candidates?: readonly string[];
}

export const HttpStatusByCode = {
  'bad-request': 400,
  unauthorized: 401,
  forbidden: 403,
  'too-large': 413,
  'rate-limited': 429,
  'not-found': 404,
  ambiguous: 409,
  conflict: 409,
  stopping: 503,
  forge: 502,
  internal: 500,
} as const satisfies Partial<Record<ControlErrorCode, number>>;

type HttpErrorCode = keyof typeof HttpStatusByCode;

export const hasHttpStatus = (code: ControlErrorCode): code is HttpErrorCode => code in HttpStatusByCode;

export const errorResponse = (c: Context, code: HttpErrorCode, message: string, candidates?: readonly string[]) =>
  c.json({ error: { code, message, candidates } }, HttpStatusByCode[code]);

/** An empty body counts as `{}`. Returns undefined if the body is not JSON. */
export const parseBody = (text: string): unknown => parseJson(text.trim() || '{}');

/**
 * Parses the request body as JSON.
 * @throws ControlError
 */
export async function readJsonBody({ req }: Context): Promise<unknown> {
  const body = parseBody(await req.text());
  if (body !== undefined) return body;
  throw new ControlError('bad-request', 'the body is not JSON: check its quotes and line breaks');
}

/** The fields of `claude-cluster`, and what replaces them. See docs/guides/from-the-poc.md. */
const replacedFields = new Map([
  ['task_id', 'send "issue" and "repo" instead of "task_id"'],
  ['requirements', 'send "requires" instead of "requirements"'],
]);

/** Validates a value against the first schema that knows all its fields. @throws ControlError `bad-request` */
export function validateRequest<T>(value: unknown, ...schemas: readonly z.ZodType<T>[]): T {
  const results = schemas.map((schema) => schema.safeParse(value));
  const isUnknownField = ({ code, path }: z.core.$ZodIssue) => code === 'unrecognized_keys' && path.length === 0;
  const result = results.find(({ error }) => !error?.issues.some(isUnknownField)) ?? results[0];
  if (result?.success) return result.data;
  const issues = result?.error.issues ?? [];
  const unknownKeys = issues.flatMap((one) => (one.code === 'unrecognized_keys' ? one.keys : []));
  const hints = unknownKeys.flatMap((key) => replacedFields.get(key) ?? []);
  if (hints.length > 0) throw new ControlError('bad-request', `the body: ${hints.join(', and ')}`);
  const [issue] = issues;
  if (issue?.code === 'too_big' && issue.origin === 'string') {
    const max = Number(issue.maximum);
    const limit = max % 1_024 === 0 ? `${max / 1_024} KiB` : `${max} characters`;
    throw new ControlError('bad-request', `the ${issue.path.join('.')} is longer than ${limit}: shorten it`);
  }
  const problem = (issue?.message ?? 'malformed').replace(/\s+/g, ' ');
  throw new ControlError('bad-request', `${issue?.path.join('.') || 'the body'}: ${problem}`);
}

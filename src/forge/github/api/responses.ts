import type { z } from 'zod';
import { ForgeError } from '../../errors.ts';

/**
 * Validates a response body.
 *
 * @throws ForgeError if the body does not match the schema.
 */
export function parseResponse<T>(schema: z.ZodType<T>, data: unknown): T {
  const result = schema.safeParse(data);
  if (result.success) return result.data;
  throw invalidResponseError(result.error);
}

/** Creates the error for a malformed response. Typical causes are a captive portal and a truncated body. */
export function invalidResponseError(cause?: unknown): ForgeError {
  const fix = `check the network, and ${urlVariableNames} if it is set`;
  return new ForgeError('network', 'something else answers in place of GitHub', fix, null, { cause });
}

/** Error messages name these variables without their values, because a user may have put a secret there by mistake. */
export const urlVariableNames = 'GITHUB_SERVER_URL or GITHUB_API_URL';

export { nullIfInaccessible, nullIfNotFound } from '../../errors.ts';

import type { z } from 'zod';
import { ForgeError, type ForgeErrorCode, urlVariableNames } from './errors.ts';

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

export const nullIfNotFound = <T>(request: Promise<T>): Promise<T | null> => nullOnErrorCodes(['not-found'], request);

/** Resolves to null if the resource does not exist or the token may not see it. */
export const nullIfInaccessible = <T>(request: Promise<T>): Promise<T | null> =>
  nullOnErrorCodes(['not-found', 'forbidden'], request);

async function nullOnErrorCodes<T>(codes: readonly ForgeErrorCode[], request: Promise<T>): Promise<T | null> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof ForgeError && codes.includes(error.code)) return null;
    throw error;
  }
}

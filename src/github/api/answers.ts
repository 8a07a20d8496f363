import type { z } from 'zod';
import { addressVariables, ForgeError, type ForgeErrorCode } from './errors.ts';

/** Checks the format of an answer. @throws ForgeError if GitHub cannot have sent it. */
export function parsed<T>(schema: z.ZodType<T>, data: unknown): T {
  const result = schema.safeParse(data);
  if (result.success) return result.data;
  throw notFromGitHub(result.error);
}

/** The answer may come from the login page of a public network, for example in a hotel, or it was cut off. */
export function notFromGitHub(cause?: unknown): ForgeError {
  const fix = `check the network, and ${addressVariables} if it is set`;
  return new ForgeError('network', 'something else answers in place of GitHub', fix, null, { cause });
}

export const unlessMissing = <T>(asked: Promise<T>): Promise<T | null> => unless(['not-found'], asked);

/** Null if there is nothing, or if this login may not see it. */
export const unlessHidden = <T>(asked: Promise<T>): Promise<T | null> => unless(['not-found', 'forbidden'], asked);

async function unless<T>(codes: readonly ForgeErrorCode[], asked: Promise<T>): Promise<T | null> {
  try {
    return await asked;
  } catch (error) {
    if (error instanceof ForgeError && codes.includes(error.code)) return null;
    throw error;
  }
}

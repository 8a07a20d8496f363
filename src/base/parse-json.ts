import type { z } from 'zod';

/** Parses JSON. Returns undefined if the text is invalid. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Parses JSON and validates it. Returns null if the text is invalid or does not match the schema. */
export const parseJsonAs = <T>(schema: z.ZodType<T>, text: string): T | null =>
  schema.safeParse(parseJson(text)).data ?? null;

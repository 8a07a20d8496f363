import { z } from 'zod';
import { encodeCbor, originalValueKey } from './cbor.ts';
import { Limits } from './limits.ts';
import type { UnknownEnumValue } from './names.ts';

const enumValuePattern = /^[a-z][a-z0-9-]{0,39}$/;

/**
 * Creates a forward-compatible enum schema, which also accepts values that newer issue-mesh versions may add. An
 * unknown value is preserved, forwarded unchanged and displayed as "newer", but never acted on.
 */
export const openEnum = <Known extends string>(knownValues: readonly Known[]): z.ZodType<Known | UnknownEnumValue> =>
  z.union([z.enum(knownValues), z.string().regex(enumValuePattern)]) as unknown as z.ZodType<Known | UnknownEnumValue>;

/**
 * Creates a forward-compatible discriminated union. An object of an unknown kind is parsed as `placeholder`. The
 * original object is attached to the placeholder, so that the encoder can write it unchanged.
 */
export function openUnion<Known extends object>(
  knownSchema: z.ZodType<Known>,
  discriminator: string,
  placeholder: Known,
): z.ZodType<Known> {
  const knownKinds = knownSchema._zod.propValues?.[discriminator];
  const isNewerVariant = (value: unknown): value is Readonly<Record<string, string>> => {
    const kind =
      typeof value === 'object' && value !== null ? (value as Record<string, unknown>)[discriminator] : undefined;
    const isUnknownKind = typeof kind === 'string' && enumValuePattern.test(kind) && knownKinds?.has(kind) !== true;
    return isUnknownKind && encodeCbor(value).length <= Limits.newerValue;
  };
  const newerSchema = z.custom<Readonly<Record<string, string>>>(isNewerVariant);
  return z.union([knownSchema, newerSchema.transform((value) => ({ ...placeholder, [originalValueKey]: value }))]);
}

/** Whether the object is a placeholder for a value that only newer versions know. */
export const isNewerPlaceholder = (value: object): boolean => originalValueKey in value;

import { z } from 'zod';
import { encodeCbor } from './cbor.ts';
import { Limits } from './limits.ts';

/** Whether no number in `value` exceeds `maxMagnitude`, and `value` is nested at most `maxDepth` levels deep. */
export function isBounded(value: unknown, maxMagnitude: number, maxDepth: number = Limits.nestingDepth): boolean {
  if (typeof value === 'number') return Math.abs(value) <= maxMagnitude;
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return typeof value !== 'bigint';
  return maxDepth > 0 && Object.values(value).every((child) => isBounded(child, maxMagnitude, maxDepth - 1));
}

/**
 * Creates an object schema that newer versions may extend. Unknown fields are preserved and forwarded, up to a size
 * limit.
 */
export const extensible = <Shape extends z.ZodRawShape>(shape: Shape): z.ZodObject<Shape, z.core.$loose> =>
  z
    .looseObject(shape)
    .refine(
      (value) => unknownFieldsSize(value, shape) <= Limits.unknownFields,
      `more than ${Limits.unknownFields} bytes in unknown fields`,
    );

function unknownFieldsSize(value: object, shape: z.ZodRawShape): number {
  const unknownEntries = Object.entries(value).filter(([name]) => !Object.hasOwn(shape, name));
  return unknownEntries.length === 0 ? 0 : encodeCbor(Object.fromEntries(unknownEntries)).length;
}

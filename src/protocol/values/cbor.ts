import { decode, encode, objectToTokens, type TypeEncoder } from 'cborg';

/**
 * Key under which a placeholder holds the original value that only newer versions know. The encoder writes that value
 * instead of the placeholder. See `newer.ts`.
 */
export const originalValue = Symbol('original');

const encodeOriginal: TypeEncoder = (value, _type, options, references) =>
  originalValue in value ? objectToTokens(value[originalValue], options, references) : null;

/**
 * Encodes a value as canonical CBOR: map keys are sorted and lengths are minimal, so equal values have equal bytes.
 * Undefined fields are omitted.
 */
export const encodeCbor = (value: unknown): Uint8Array =>
  encode(value, { ignoreUndefinedProperties: true, typeEncoders: { Object: encodeOriginal } });

/** Decodes CBOR. Returns undefined unless the bytes are exactly one well-formed value. */
export function decodeCbor(bytes: Uint8Array): unknown {
  // Use a plain Uint8Array. Given a Buffer, the decoder returns views, each of which keeps the whole input in memory.
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  try {
    return decode(plain, { allowUndefined: false, strict: true, rejectDuplicateMapKeys: true });
  } catch {
    return undefined;
  }
}

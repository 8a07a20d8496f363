import { decode, encode, objectToTokens, type TypeEncoder } from 'cborg';

/**
 * A value that only newer issue-mesh versions know is parsed as a placeholder object, which holds the original value
 * under this key. The encoder writes the original, so the value is forwarded unchanged. See `newer.ts`.
 */
export const originalValueKey = Symbol('original');

const encodeOriginal: TypeEncoder = (value, _type, options, references) =>
  originalValueKey in value ? objectToTokens(value[originalValueKey], options, references) : null;

/**
 * Encodes a value as canonical CBOR: map keys are sorted and lengths are minimal, so equal values have equal bytes.
 * Undefined fields are omitted.
 */
export const encodeCbor = (value: unknown): Uint8Array =>
  encode(value, { ignoreUndefinedProperties: true, typeEncoders: { Object: encodeOriginal } });

/** Decodes CBOR. Returns undefined unless the bytes are exactly one well-formed value. */
export function decodeCbor(bytes: Uint8Array): unknown {
  // Use a plain Uint8Array. Given a Buffer, the decoder returns views, each of which keeps the whole input in memory.
  const plainBytes = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  try {
    return decode(plainBytes, { allowUndefined: false, strict: true, rejectDuplicateMapKeys: true });
  } catch {
    return undefined;
  }
}

/** The maximum length of one string in a TXT record. */
const maxStringBytes = 255;

/** Splits the bytes into strings for a TXT record. */
export function toTxtStrings(bytes: Buffer): Buffer[] {
  const count = Math.ceil(bytes.length / maxStringBytes);
  return Array.from({ length: count }, (_, index) =>
    bytes.subarray(index * maxStringBytes, (index + 1) * maxStringBytes),
  );
}

export const fromTxtStrings = (data: string | Buffer | (string | Buffer)[]): Buffer =>
  Buffer.concat([data].flat().map((part) => Buffer.from(part)));

/** Returns the width and height in the header of a PNG, GIF, WebP or JPEG picture, or null if it has none. */
export function readPictureSize(bytes: Buffer): readonly [width: number, height: number] | null {
  const has = (text: string, offset: number): boolean =>
    bytes.toString('latin1', offset, offset + text.length) === text;
  if (bytes.length < 30) return null;
  if (has('PNG', 1)) return [bytes.readUInt32BE(16), bytes.readUInt32BE(20)];
  if (has('GIF', 0)) return [bytes.readUInt16LE(6), bytes.readUInt16LE(8)];
  if (has('WEBPVP8X', 8)) return [1 + bytes.readUIntLE(24, 3), 1 + bytes.readUIntLE(27, 3)];
  if (has('WEBPVP8 ', 8)) return [bytes.readUInt16LE(26) & webpMask, bytes.readUInt16LE(28) & webpMask];
  if (has('WEBPVP8L', 8))
    return [1 + (bytes.readUInt32LE(21) & webpMask), 1 + ((bytes.readUInt32LE(21) >> 14) & webpMask)];
  return has('\xff\xd8', 0) ? readJpegSize(bytes) : null;
}

/** A side has 14 bits. */
const webpMask = 0x3fff;

/** The markers that start a frame. The others between C0 and CF are tables. */
const frameMarkers = new Set([0xc0, 0xc1, 0xc2, 0xc3, 0xc5, 0xc6, 0xc7, 0xc9, 0xca, 0xcb, 0xcd, 0xce, 0xcf]);

function readJpegSize(bytes: Buffer): readonly [width: number, height: number] | null {
  for (let offset = 2; offset + 9 <= bytes.length; offset += 2 + bytes.readUInt16BE(offset + 2))
    if (frameMarkers.has(bytes.readUInt8(offset + 1)))
      return [bytes.readUInt16BE(offset + 7), bytes.readUInt16BE(offset + 5)];
  return null;
}

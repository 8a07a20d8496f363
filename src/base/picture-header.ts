import { imageMeta } from 'image-meta';

/** The types that models and forges accept, by their subtype in `image/png`. */
const pictureTypes = { png: 'png', jpg: 'jpeg', gif: 'gif', webp: 'webp' } as const;

export interface PictureHeader {
  readonly type: (typeof pictureTypes)[keyof typeof pictureTypes];
  readonly width: number;
  readonly height: number;
}

/** Returns null unless the bytes begin as a PNG, JPEG, GIF or WebP picture does. A file's name may be wrong. */
export function readPictureHeader(bytes: Uint8Array): PictureHeader | null {
  try {
    const { type: format, width, height } = imageMeta(bytes);
    const [, type] = Object.entries(pictureTypes).find(([name]) => name === format) ?? [];
    return type === undefined ? null : { type, width, height };
  } catch {
    return null;
  }
}

import { lastLine } from '../../base/lines.ts';

/**
 * A marker is an HTML comment, which a forge does not render. Every issue comment that the mesh posts starts with this
 * prefix.
 */
export const markerPrefix = '<!-- issue-mesh:';

/** Identifies the progress comment, so that any PC can find it regardless of which login wrote it. */
export const progressMarker = `${markerPrefix}progress -->`;

/** Appears after `progressMarker` in the progress comment while the issue is blocked by other issues. */
export const blockedMarker = `${markerPrefix}blocked -->`;

/** Identifies the reply to a comment, so that the mesh replies only once. */
export const answerMarker = (commentId: number): string => `${markerPrefix}answer to ${commentId} -->`;

export const onceMarkerPrefix = `${markerPrefix} `;

/** Identifies a comment that the mesh posts once, on a pull request or an issue. */
export const onceMarker = (id: string): string => `${onceMarkerPrefix}${id} -->`;

/** Returns the id in the `onceMarker` that is the comment's last line, or null. */
export function parseOnceMarker(body: string): string | null {
  const line = lastLine(body);
  return line.startsWith(onceMarkerPrefix) && line.endsWith(' -->') ? line.slice(onceMarkerPrefix.length, -4) : null;
}

/** Identifies the comment with the test result, on a pull request whose description is not the mesh's. */
export const resultMarker = `${markerPrefix}result -->`;

/** Begins the record of a hold: see `hold.ts`. */
export const holdMarkerPrefix = `${markerPrefix} hold `;

/** Begins the last line of the comment that says that the mesh no longer follows a pull request. */
export const unfollowedMarkerPrefix = `${markerPrefix} unfollowed `;

/** Begins the comment with the last message of an agent that has changed nothing. */
export const findingsMarkerPrefix = `${markerPrefix} findings `;

/** Begins the last line of an agent's reply on a pull request. */
export const eventMarkerPrefix = `${markerPrefix} event `;

/** Begins the record of a plan with parts, its entries, and the issue of each part: see `watch/parts/record.ts`. */
export const partsMarkerPrefix = `${markerPrefix} parts `;

export const quoteMarkerPrefix = `${markerPrefix}quote `;

/** Identifies the quote of an issue whose text has this hash. */
export const quoteMarker = (hash: string): string => `${quoteMarkerPrefix}${hash} -->`;

export const isBlockedComment = (body: string | null | undefined): boolean =>
  body?.startsWith(`${progressMarker}\n${blockedMarker}`) ?? false;

/** Whether the comment starts with a marker, as the mesh's comments on issues do. */
export const isMeshComment = (body: string | null | undefined): boolean => body?.startsWith(markerPrefix) ?? false;

/**
 * A marker is an HTML comment, which GitHub does not render. Every issue comment that the mesh posts starts with this
 * prefix.
 */
const markerPrefix = '<!-- issue-mesh:';

/** Identifies the progress comment, so that any PC can find it regardless of which login wrote it. */
export const progressMarker = `${markerPrefix}progress -->`;

/** Appears after `progressMarker` in the progress comment while the issue is blocked by other issues. */
export const blockedMarker = `${markerPrefix}blocked -->`;

/** Identifies the reply to a comment, so that the mesh replies only once. */
export const answerMarker = (commentId: number): string => `${markerPrefix}answer to ${commentId} -->`;

export const isProgressComment = (body: string | null | undefined): boolean =>
  body?.startsWith(progressMarker) ?? false;

export const isBlockedComment = (body: string | null | undefined): boolean =>
  isProgressComment(body) && body?.includes(blockedMarker) === true;

/** Whether the comment starts with a marker, as the mesh's comments on issues do. */
export const isMeshComment = (body: string | null | undefined): boolean => body?.startsWith(markerPrefix) ?? false;

import type { OtherSide } from '../../src/watch/other-side.ts';

/** For a mesh in which no member is missing. */
export const noOtherSide: OtherSide = {
  exists: () => false,
  readClaims: async () => {},
  hasUnreadClaims: () => false,
  confirmPoll: async () => {},
  findWorker: () => null,
  listIssueKeys: () => [],
  knowsEndOf: () => true,
};

/** Apart from the schemas of `ids.ts`, because `peer status` and `peer submit` must start without loading zod. */
import { commitIdPattern } from './commit-id.ts';
import type { CommitId, PeerId } from './ids.ts';

export const commitOrNull = (text: string | null): CommitId | null =>
  commitIdPattern.test(text ?? '') ? (text as CommitId) : null;

/** Shortens a task id, or a prefix that a person has typed, for display. Commands accept any unambiguous prefix. */
export const shortTaskId = (id: string): string => id.slice(0, 8);

/** Shortens a peer id for display. Uses the suffix, because all peer ids share a prefix (the key type). */
export const shortPeerId = (id: PeerId): string => id.slice(-8);

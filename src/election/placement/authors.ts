/** Work that waits for the result of one particular PC (rules W6 and W7 in docs/internals/protocol.md). */

import type { Decline } from '../../protocol/coordination/bids.ts';
import type { Advert } from '../../protocol/mesh/hello.ts';
import type { TaskState } from '../../protocol/state.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import { authorRunOf, isRetest } from '../../protocol/task/source.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { decline, type Requirement, seemsAble } from './eligibility.ts';

/**
 * Returns the only PC that may take the task, or null. Once an agent has begun a repair, any PC may continue it. A
 * reservation ends with the removal of its PC. That of a retest also ends while its PC takes no work, because no poller
 * would cancel a person's task. `listAdverts` returns those of all live PCs.
 */
export function reservedPcOf(
  draft: Draft,
  { checkpoint }: Pick<TaskState, 'checkpoint'>,
  members: { statusOf(peer: PeerId): string },
  listAdverts: () => readonly Advert[],
): PeerId | null {
  const peer = checkpoint === null ? authorRunOf(draft)?.peer : undefined;
  if (peer === undefined || members.statusOf(peer) === 'removed') return null;
  const takesWork = (advert: Advert): boolean => advert.peer === peer && canRunTests(advert, draft.repository);
  return isRetest(draft) && !listAdverts().some(takesWork) ? null : peer;
}

/** W7: returns the PC to which the others leave the first attempt of a repair, as long as that PC can take it. */
export function preferredPcOf({ source }: Draft, state: Pick<TaskState, 'attemptsStarted'>): PeerId | null {
  const isRepeated = source.type === 'pull' && source.isRejectedAgain === true;
  return isRepeated && state.attemptsStarted === 0 ? (source.objections?.rejectedBy.at(-1) ?? null) : null;
}

export const declineForAuthor = (author: string | undefined): Decline =>
  decline({ code: 'awaits-author', ...(author !== undefined && { author }) });

/** An author runs its test command whatever specialties the work has asked for. */
export const requirementOf = (draft: Draft): Requirement =>
  authorRunOf(draft) === null ? draft.requires : { ...draft.requires, explicit: false };

/** Whether a PC's advert suggests that it will run its test command, now or when a slot is free. */
export const canRunTests = (advert: Advert, repository: Repository): boolean =>
  seemsAble(advert, { repository, requires: { specialties: [], explicit: false, reason: '' } }, false);

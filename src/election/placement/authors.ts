/** Work that waits for the PC that has configured a test command (rule W6 in docs/internals/protocol.md). */

import type { Decline } from '../../protocol/coordination/bids.ts';
import type { Advert } from '../../protocol/mesh/hello.ts';
import type { TaskState } from '../../protocol/state.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import { authorRunOf } from '../../protocol/task/source.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { decline, type Requirement, seemsAble } from './eligibility.ts';

/** Returns the only PC that may take the task, or null. Once an agent has begun a repair, any PC may continue it. */
export const reservedPcOf = (draft: Draft, { checkpoint }: Pick<TaskState, 'checkpoint'>): PeerId | null =>
  checkpoint === null ? (authorRunOf(draft)?.peer ?? null) : null;

export const declineForAuthor = (author: string | undefined): Decline =>
  decline({ code: 'awaits-author', ...(author !== undefined && { author }) });

/** An author runs its test command whatever specialties the work has asked for. */
export const requirementOf = (draft: Draft): Requirement =>
  authorRunOf(draft) === null ? draft.requires : { ...draft.requires, explicit: false };

/** Whether a PC's advert suggests that it will run its test command, now or when a slot is free. */
export const canRunTests = (advert: Advert, repository: Repository): boolean =>
  seemsAble(advert, { repository, requires: { specialties: [], explicit: false, reason: '' } }, false);

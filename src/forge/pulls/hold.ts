/**
 * A hold keeps a bad commit from being merged: a person's auto-merge goes off, and the mesh's own pull request becomes a draft.
 *
 * The comment that says why is also the record of the hold. The mesh may use a person's login, so only that comment
 * tells what the mesh has switched, and may switch back. It is posted first, so that no crash leaves a draft without it.
 */

import { type CommitId, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { type HoldCause, overrulingText } from '../../protocol/watching/merging.ts';
import type { MeshComments } from '../comments.ts';
import { ForgeError, nullIfRefused } from '../errors.ts';
import type { Pull, Reviews } from '../reviews.ts';
import { hasHoldCause } from '../text/description.ts';
import { holdMarkerPrefix } from '../text/marker.ts';
import type { Comment } from '../tracker.ts';

export interface Hold {
  readonly commit: CommitId;
  /** A sentence in Markdown. */
  readonly reason: string;
  readonly cause?: HoldCause | null;
  /** False for a person's pull request. */
  readonly mayDraft: boolean;
  /** Set if the commit has the cause only from earlier commits. A person may have accepted it already. */
  readonly isInherited?: boolean;
  /** Set for old failures that `/peer merge` can accept. They make no draft, and only turn auto-merge off. */
  readonly isAcceptable?: boolean;
}

export interface PastHolds {
  readonly commits: readonly string[];
  /** When the mesh last made the pull request a draft. */
  readonly draftedAt?: WallMs | undefined;
}

/** After a record that was never completed, a draft counts as the mesh's own if it began within this time. */
const maxHoldDurationMs = 10 * 60_000;

const adviceByCause: Readonly<Record<HoldCause, string>> = {
  change: 'advises against merging',
  base: 'advises against merging',
  // A change that removes a feature rightly removes its tests.
  removed: 'needs a person’s decision on',
  author: 'has no result yet for',
};

/** @throws ForgeError, also if the forge could still merge the pull request by itself. */
export async function holdPull(
  reviews: Reviews,
  comments: MeshComments,
  { number, body, isDraft, autoMergeBy }: Pick<Pull, 'number' | 'body' | 'isDraft' | 'autoMergeBy'>,
  { commit, reason, cause, mayDraft, isInherited, isAcceptable }: Hold,
): Promise<void> {
  const isKnown = cause != null && hasHoldCause(body, cause);
  if ((isAcceptable || (isInherited && isKnown)) && autoMergeBy === null) return;
  const marker = `${holdMarkerPrefix}${commit}`;
  const [earlier] = (await comments.list(number, marker)).map(parseRecord);
  const wasCutShort = earlier?.switches.includes('drafting') === true;
  const isFinal = earlier !== undefined && !wasCutShort;
  const advice = adviceByCause[cause ?? 'change'];
  // A locked conversation must not keep the work from being published.
  const record = (switches: readonly string[], effect: string) => {
    const text = `${[marker, ...switches].join(' ')} -->\n**issue-mesh** ${advice} commit ${commit.slice(0, 7)}: ${reason}${cause === 'change' ? ` ${overrulingText}` : ''}${effect}`;
    return nullIfRefused(comments.ensure(number, { marker, body: text, isFinal }));
  };
  // If an earlier head had the same cause and this is no draft, somebody has called it ready all the same.
  const needsDraft = mayDraft && !isAcceptable && !isDraft && !isFinal && !isKnown;
  if (needsDraft) await record(['drafting'], '');
  // Gitea lets a writer cancel only their own auto-merge, and some plans of GitHub have no drafts. Either step suffices.
  const isDisabled = autoMergeBy !== null && (await nullIfRefused(reviews.disableAutoMerge(number))) !== null;
  const isDrafted = needsDraft ? (await nullIfRefused(reviews.markDraft(number))) !== null : wasCutShort && isDraft;
  if (autoMergeBy !== null && !isDisabled && !isDraft && !isDrafted)
    throw new ForgeError(
      'invalid',
      `auto-merge is on for #${number}, and could merge a commit that is not ready`,
      'turn off auto-merge',
      null,
    );
  // These words must stay true after the hold has ended.
  const steps = [
    isDisabled && 'turned off auto-merge',
    isDrafted && 'converted this pull request to a draft until the checks pass',
  ].filter(Boolean);
  await record(isDrafted ? ['draft'] : [], steps.length === 0 ? '' : `\n\nissue-mesh ${steps.join(' and ')}.`);
}

function parseRecord({ body, editedAt }: Comment) {
  const [commit = '', ...switches] = body.slice(holdMarkerPrefix.length, body.indexOf(' -->')).split(' ');
  return { commit, switches, at: wallMs(editedAt + (switches.includes('drafting') ? maxHoldDurationMs : 0)) };
}

/** Reads the records in a pull request's conversation. */
export async function findHolds(comments: MeshComments, conversation: readonly Comment[]): Promise<PastHolds> {
  const holds = (await comments.filter(conversation, holdMarkerPrefix)).map(parseRecord);
  return {
    commits: holds.flatMap(({ commit, switches }) => (switches.includes('drafting') ? [] : commit)),
    draftedAt: holds.findLast(({ switches }) => switches.includes('draft') || switches.includes('drafting'))?.at,
  };
}

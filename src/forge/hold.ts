/**
 * A hold keeps a bad commit from being merged: auto-merge goes off, and the mesh's own pull request becomes a draft.
 *
 * The comment that says why is also the record of the hold. The mesh may use a person's login, so only that comment
 * tells what the mesh has switched, and may switch back. If the comment is lost, the pull request waits for a person.
 */
import type { CommitId, WallMs } from '../protocol/values/ids.ts';
import type { MeshComments } from './comments.ts';
import { ForgeError, nullIfRefused } from './errors.ts';
import type { Pull, Reviews } from './reviews.ts';
import { holdMarkerPrefix } from './text/marker.ts';
import type { Comment } from './tracker.ts';

export interface Hold {
  readonly commit: CommitId;
  /** A sentence in Markdown. */
  readonly reason: string;
  /** False for a person's pull request. */
  readonly mayDraft: boolean;
}

export interface PastHolds {
  readonly commits: readonly string[];
  /** When the mesh last made the pull request a draft, and when it last turned auto-merge off. */
  readonly draftedAt?: WallMs | undefined;
  readonly disabledAt?: WallMs | undefined;
}

/** @throws ForgeError, also if the forge could still merge the pull request by itself. */
export async function holdPull(
  reviews: Reviews,
  comments: MeshComments,
  { number, isDraft, isAutoMergeEnabled }: Pick<Pull, 'number' | 'isDraft' | 'isAutoMergeEnabled'>,
  { commit, reason, mayDraft }: Hold,
): Promise<void> {
  // Gitea lets a writer cancel only their own auto-merge, and some plans of GitHub have no drafts. Either step suffices.
  const isDisabled = isAutoMergeEnabled && (await nullIfRefused(reviews.disableAutoMerge(number))) !== null;
  const isDrafted = mayDraft && !isDraft && (await nullIfRefused(reviews.markDraft(number))) !== null;
  if (isAutoMergeEnabled && !isDisabled && !isDraft && !isDrafted)
    throw new ForgeError('invalid', `auto-merge would take a bad commit into #${number}`, 'turn it off', null);
  // The comment is never edited, so its words must stay true after the hold has ended.
  const steps = [isDisabled && 'turned auto-merge off', isDrafted && 'made this a draft'].filter(Boolean);
  const effect =
    steps.length === 0
      ? ''
      : `\n\nIt ${steps.join(' and ')} for that commit. The first later commit that passes ends this.`;
  const marker = `${holdMarkerPrefix}${commit}`;
  const record = `${marker}${isDrafted ? ' draft' : ''}${isDisabled ? ' auto-merge' : ''} -->`;
  const body = `${record}\n**issue-mesh** advises against merging ${commit.slice(0, 7)}: ${reason}${effect}`;
  // A locked conversation must not keep the work from being published.
  await nullIfRefused(comments.ensure(number, { marker, body, isFinal: true }));
}

/** Reads the records in a pull request's conversation. */
export async function findHolds(comments: MeshComments, conversation: readonly Comment[]): Promise<PastHolds> {
  const holds = (await comments.filter(conversation, holdMarkerPrefix)).map(({ body, at }) => {
    const [commit = '', ...switches] = body.slice(holdMarkerPrefix.length, body.indexOf(' -->')).split(' ');
    return { commit, switches, at };
  });
  const lastTimeOf = (name: string) => holds.findLast(({ switches }) => switches.includes(name))?.at;
  const commits = holds.map(({ commit }) => commit);
  return { commits, draftedAt: lastTimeOf('draft'), disabledAt: lastTimeOf('auto-merge') };
}

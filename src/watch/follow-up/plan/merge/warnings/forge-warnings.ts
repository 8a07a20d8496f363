/** The warnings that come neither from the mesh's results nor from CI: a review bot's verdict, and removed commits. */

import type { EarlierBase, LineComment, ThreadStatus } from '../../../../../forge/reviews.ts';
import { isMeshPullComment } from '../../../../../forge/text/replies.ts';
import type { CommitId } from '../../../../../protocol/values/ids.ts';
import type { Work } from '../../../../../view/work.ts';
import { type Bots, isReviewBot } from '../../../../commands/access/bots.ts';
import type { Rule } from '../../../facts/fact.ts';
import { facts } from '../../../facts/table.ts';
import type { OpenPull } from '../../../open-pull.ts';
import type { PlanInput } from '../../input.ts';
import { type ApprovalState, isAutomatic } from '../approval.ts';
import { isAccepted, type KeyedWarning, withKey } from './acceptance.ts';

/** Lists the warnings that nobody has seen or accepted. */
export function* listForgeWarnings(input: PlanInput, state: ApprovalState): Rule<readonly KeyedWarning[]> {
  const { pull, work, threads, restriction } = input;
  // Each of the forge's entries costs a comparison, so they are read only before a merge.
  const ofForge = state.type === 'given' ? yield* facts.earlierBases() : [];
  const bases = [...ofForge, ...listRecordedBases(work)];
  const removed = bases.length === 0 ? null : yield* facts.removedCommit(bases);
  const verdict = findBotVerdict(pull, listBotFindings(pull, threads, restriction));
  // The pull request shows the check and the findings, so a person who approves afterwards has seen them.
  const isSeen = state.type === 'given' && !isAutomatic(state.approval) && state.approval.at > (verdict?.at ?? 0);
  return [
    ...(removed === null ? [] : [toRemovedCommitWarning(pull, removed)]),
    ...(verdict === null || isSeen ? [] : [verdict]),
  ].filter((warning) => !isAccepted(input, state, warning));
}

/** Lists the tips of the base branch that the results on this pull request were checked with, oldest first. */
const listRecordedBases = (work: Work | null): readonly EarlierBase[] =>
  (work?.steps ?? []).flatMap(({ result, createdAt }) =>
    result?.base !== undefined && result.pullRequest?.number === work?.pull?.number
      ? { base: result.base, at: Date.parse(createdAt) }
      : [],
  );

/** Nothing on the pull request shows this, so only a `/peer merge` after the mesh's list accepts it. It outlives a push. */
const toRemovedCommitWarning = ({ base }: OpenPull, commit: CommitId): KeyedWarning =>
  withKey({ type: 'removed-commits', base, commit }, commit);

/** Lists the first comment of each unresolved thread that a bot has opened. */
export function listBotFindings(
  { comments, posts }: Pick<OpenPull, 'comments' | 'posts'>,
  threads: ThreadStatus | null,
  bots: Bots,
): readonly LineComment[] {
  const isBot = (login = ''): boolean => login.endsWith('[bot]') || isReviewBot(bots, login);
  // Copilot's line comments have another login than their review.
  const reviewerOf = ({ reviewId }: LineComment) =>
    posts.find(({ id, place }) => place === 'review' && id === reviewId);
  return comments
    .filter(({ id, thread, body }) => id === thread && !threads?.resolvedThreadIds.has(id) && !isMeshPullComment(body))
    .filter((comment) => isBot(comment.by) || isBot(reviewerOf(comment)?.by));
}

/**
 * A review bot's check also fails if the bot could not review, for example without quota. So the failure is a warning
 * only together with a finding on the same commit. `at` is when the last of them appeared.
 */
export function findBotVerdict(
  { head, failedReviewChecks: checks = [] }: OpenPull,
  findings: readonly LineComment[],
): (KeyedWarning & { readonly at: number }) | null {
  const onHead = findings.filter(({ commit }) => commit === head);
  if (checks.length === 0 || onHead.length === 0) return null;
  const at = Math.max(...onHead.map((finding) => finding.at), ...checks.map(({ heardAt = 0 }) => heardAt));
  return { ...withKey({ type: 'review-check-failed', checks }, head, ...checks.map(({ name }) => name).sort()), at };
}

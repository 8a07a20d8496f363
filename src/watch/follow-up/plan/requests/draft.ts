import { clip } from '../../../../base/lines.ts';
import { byteLengthOf } from '../../../../protocol/conversation/excerpt.ts';
import { joinPassages } from '../../../../protocol/conversation/passages.ts';
import { Limits } from '../../../../protocol/values/limits.ts';
import { isRejectedAgain, toOpenObjections } from '../../../../view/concerns/answers.ts';
import { fitPassages } from '../../../conversation/fit.ts';
import { idOfPost } from '../../../conversation/posts.ts';
import type { FailedCheck } from '../../open-pull.ts';
import { followUpTitle, isQuotedIn, listFollowUpPassages } from '../../prompt.ts';
import { type FollowUpNeed, toPullSource } from '../../pull-to-task.ts';
import type { FollowUpDraft } from '../../tracked-pull.ts';
import type { PlanInput } from '../input.ts';
import { listRemarks } from '../posts.ts';
import { findBudgetRenewal } from './budget-renewal.ts';
import { findFailedWork } from './failed-work.ts';
import { listOpinionsFor } from './review-bots.ts';

/** Says what an agent is to do on the pull request. */
export function toFollowUpDraft(
  input: PlanInput,
  need: FollowUpNeed,
  failedChecks: readonly FailedCheck[],
): FollowUpDraft {
  const { pull, trackedPull, work, writers, lastReply } = input;
  const { question, summary } = work?.current ?? {};
  const isAdopted = trackedPull.task === null;
  const remarks = listRemarks(input);
  // No later round reads the parent issue of a part again.
  const parentIds = remarks.filter(({ issue }) => issue && issue === trackedPull.issue?.parent).map(idOfPost);
  const passages = listFollowUpPassages(pull, need, {
    failedChecks,
    question: question ? (summary ?? question) : null,
    lastReply,
    remarks,
    ...(need.kind === 'reviews' && { opinions: listOpinionsFor(input, need) }),
    isWriter: (login) => writers.has(login),
    isAdopted,
  }).map((passage) => (parentIds.includes(passage.id) ? { ...passage, kind: 'kept' as const } : passage));
  const logs = failedChecks
    .filter(({ log, url }) => log !== null && byteLengthOf(url ?? '') <= Limits.line)
    .slice(0, Limits.checkLogs)
    .map(({ name, jobId, url }) => ({ name: clip(name, 70), jobId, url }));
  const failed = need.kind === 'reviews' ? findFailedWork(input) : null;
  const objections = toOpenObjections(work);
  const isAutomatic = (need.kind !== 'reviews' || need.isFromBot) && !input.isAskedNow;
  const repairsRejection = need.kind === 'checks' && need.recheckReport !== undefined;
  return {
    key: need.key,
    modelChoice: input.modelChoice,
    title: followUpTitle(pull, need),
    prompt: joinPassages(
      fitPassages(
        passages.filter(({ isHistory }) => !isHistory),
        Limits.prompt,
      ),
    ),
    passages,
    source: {
      ...toPullSource(pull, need),
      ...(need.kind === 'reviews' && input.conflictSeenAt !== undefined && { hasConflict: true }),
      ...(isAdopted && { adopted: true }),
      ...(logs.length > 0 && { logs }),
      ...(objections && { objections }),
      ...(repairsRejection && isRejectedAgain(work) && { isRejectedAgain: true }),
    },
    ...(need.kind === 'reviews' &&
      !need.isFromBot && { requestedBy: pull.posts.findLast((post) => isQuotedIn(need, post))?.by }),
    ...(isAutomatic && { budgetRenewedAt: findBudgetRenewal(input) }),
    base: pull.base,
    ...(failed && { resumes: failed.key }),
  };
}

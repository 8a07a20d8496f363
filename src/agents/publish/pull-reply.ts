/** Tells the people on a pull request what a task has added to its branch. */

import { withRetries } from '../../base/retry.ts';
import { buildExplanation, buildReplies, isSummaryUnused, matchReplies } from '../../forge/text/replies.ts';
import { holdCauseOfVerdict, toVerifiedFlag } from '../../project/judge/verdict.ts';
import type { ExistingBranch } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { readTextChange, type TextChange } from '../description/present-text.ts';
import { attachToReplies, markAsPartial, updateText } from '../description/update-text.ts';
import { hasNothingToDo, readLastMessage } from '../prompt/last-message.ts';
import { listWarnings } from '../testing/verdict-text.ts';
import { isIncomplete } from './omissions.ts';
import { acquireGrant, type PublisherDeps } from './publisher.ts';
import {
  findHoldReason,
  formatOmissions,
  hasAcceptableFailures,
  listUnansweredObjections,
  toVerdictSection,
  type WorkDescription,
} from './pull-request-text.ts';

export interface ReportedWork extends WorkDescription {
  readonly isUnchanged?: boolean;
}

type BranchWithPull = ExistingBranch & { readonly pull: NonNullable<ExistingBranch['pull']> };

interface PushedWork {
  /** The branch's tip. */
  readonly commit: CommitId;
  readonly description: ReportedWork;
  /** False if this task has not tested the commit. */
  readonly hasVerdict: boolean;
}

/**
 * Replies to the reviewers, or else explains the commit. Writes the verdict into the description, and marks a draft as
 * ready if its checks pass now.
 */
export async function replyOnPull(deps: PublisherDeps, target: BranchWithPull, work: PushedWork): Promise<void> {
  const { job, event } = deps;
  const { pull, followUp, isAdopted } = target;
  const { commit, description } = work;
  const requests = collectRequests(deps, target);
  const pictures = await attachToReplies(deps, pull.number, deps.getOutputDir(), description.summary);
  const { files = null, isUnchanged = false } = description;
  const failsChecks = description.verdict.type === 'failed' && holdCauseOfVerdict(description.verdict) !== 'author';
  const changes = { commit, files, isUnchanged, failsChecks, pictures };
  const requestIds = [...requests.threads, ...(followUp?.reviews ?? []), ...requests.comments];
  const agentText = matchReplies(readLastMessage(description.summary), requestIds);
  const replies = buildReplies(requests, agentText, event, changes);

  // Work that is called off must not leave its description behind.
  const textChange = hasNothingToDo(description.summary) ? null : await readOwnTextChange(deps, target);
  const isRequested = followUp === null || followUp.why === 'reviews' || requests.comments.length > 0;
  const textNotice = textChange && (await updateText(deps, pull.number, textChange, isRequested));
  if (isIncomplete(description.omissions) && !isAdopted) await markAsPartial(deps, pull.number);

  const remarks = listRemarks(deps, target, description, textNotice);
  const hasMoreToSay = remarks.length > 0 || isSummaryUnused(agentText, requestIds);
  const isExplained = replies.length > 0 && followUp?.why === 'reviews' && !hasMoreToSay;
  const isRoutine = !isRequested && remarks.length === 0 && isRecordedResolution(target, work);
  const { isRetest } = description;
  const explanation =
    isExplained || isRoutine
      ? []
      : [buildExplanation(job.task.body, agentText.summary, event, { ...changes, isRetest }, remarks)];
  await withRetries(() => send(deps, target, work, replies, explanation), deps.backoffMs, deps.signal);
}

/** Adds the comments that have arrived during the task to the requests that have started the task. */
function collectRequests({ getNewComments }: PublisherDeps, { pull, followUp }: BranchWithPull) {
  const comments = [...(followUp?.comments ?? []), ...getNewComments().map(({ id }) => id)];
  const fromIssue = getNewComments().filter(({ issue = pull.number }) => issue !== pull.number);
  const issue = followUp?.onIssue?.number ?? fromIssue[0]?.issue;
  const issueIds = [...(followUp?.onIssue?.comments ?? []), ...fromIssue.map(({ id }) => id)];
  const onIssue = issue === undefined ? undefined : { number: issue, comments: issueIds };
  return { threads: [], url: pull.url, ...followUp, comments, onIssue };
}

/** Lists what the comment must say besides the agent's own text. */
function listRemarks(
  { job }: PublisherDeps,
  target: ExistingBranch,
  description: ReportedWork,
  textNotice: string | null,
): readonly string[] {
  const news = inheritsRemoval(target, description) ? { ...description, deletedTests: [] } : description;
  return [
    // The description of a person's pull request has no verdict.
    ...(target.isAdopted ? listWarnings(description.verdict) : []),
    ...formatOmissions(job.task, news),
    ...(textNotice ? [textNotice] : []),
    ...(description.isUnchanged ? adviseOnChecks(target) : []),
  ];
}

const hasResolvedConflict = ({ followUp }: ExistingBranch, { hasVerdict }: PushedWork): boolean =>
  followUp?.why === 'conflict' && hasVerdict;

/** Whether a conflict is resolved without trouble, and the description or the comment with the test result says so. */
function isRecordedResolution(target: ExistingBranch, work: PushedWork): boolean {
  if (!hasResolvedConflict(target, work)) return false;
  // The mesh writes neither text for a fork's pull request.
  if (target.followUp?.fork) return false;
  return inheritsRemoval(target, work.description) || findHoldReason(work.description) === null;
}

type Replies = ReturnType<typeof buildReplies>;

async function send(
  deps: PublisherDeps,
  target: BranchWithPull,
  work: PushedWork,
  replies: Replies,
  explanation: Replies,
): Promise<void> {
  const { job, forge } = deps;
  const { pull, isAdopted } = target;
  const { commit, description, hasVerdict } = work;
  const isContested = listUnansweredObjections(job.task, description.verdict).length > 0;
  const isVerified = toVerifiedFlag(description.verdict) === true;
  const isReady =
    hasVerdict && !isContested && !isAdopted && (isVerified || hasAcceptableFailures(job.task, description));
  // What only describes a pushed commit is true even if this attempt has lost the task.
  if (replies.length > 0 || isReady) await acquireGrant(deps, 'open', commit, commit);
  await forge.postReplies?.(pull.number, [...replies, ...explanation]);
  if (hasVerdict && !isAdopted)
    await forge.describe?.(pull.number, {
      ...toVerdictSection(job.task, commit, description),
      ...(description.isRetest && { recheck: shortTaskId(job.task.id) }),
      ...(hasResolvedConflict(target, work) && { resolutions: [commit], conflictedPaths: description.conflictedPaths }),
    });
  if (isReady) await forge.markReady?.(pull.number, description.isRetest ? null : commit);
}

/** Returns the title and description that the agent has written. Those of a fork's pull request stay as they are. */
export async function readOwnTextChange(deps: PublisherDeps, { followUp }: ExistingBranch): Promise<TextChange | null> {
  const outputDir = deps.getOutputDir();
  return outputDir === null || followUp?.fork !== undefined ? null : readTextChange(outputDir);
}

/** Whether the commit resolves a conflict, and lacks only tests that earlier commits have removed. That is no news. */
export function inheritsRemoval({ followUp }: ExistingBranch, description: WorkDescription): boolean {
  const removesTests = holdCauseOfVerdict(description.verdict) === 'removed';
  return followUp?.why === 'conflict' && removesTests && hasSameTests(description);
}

/** For an agent that has found nothing to repair. */
export function adviseOnChecks({ followUp }: ExistingBranch): readonly string[] {
  if (followUp?.why !== 'checks') return [];
  const page = URL.parse(followUp.logs?.[0]?.url ?? '')?.href;
  return [
    `If the CI job is flaky, rerun it${page === undefined ? '.' : `: <${page}>`}`,
    'If no commit can fix a CI check, `peer watch --ignore-check NAME` lets issue-mesh ignore that check.',
  ];
}

/** Whether the pull request edits old tests, but neither this commit nor what it merges has touched any of them. */
export function hasSameTests({ verdict, files, mergedFiles = [] }: WorkDescription): boolean {
  const editedPaths = verdict.oldTests?.paths ?? [];
  return (
    editedPaths.length > 0 && files != null && ![...files, ...mergedFiles].some((file) => editedPaths.includes(file))
  );
}

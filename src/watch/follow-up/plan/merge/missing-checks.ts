/** Finds the checks that the head lacks, although an earlier head commit had them, or a workflow's trigger matches. */
import type { PullCheck, Push } from '../../../../forge/reviews.ts';
import type { CommitId } from '../../../../protocol/values/ids.ts';
import type { PlanInput } from '../input.ts';
import { missingCheckTimeoutMs } from './requirements.ts';
import { type KeyedWarning, withKey } from './warnings/acceptance.ts';

/** A check that has no result. Once it is overdue, the mesh stops waiting and warns. */
export interface OpenCheck extends KeyedWarning {
  readonly check: PullCheck;
  readonly isOverdue: boolean;
}

interface MissingCheckInput extends Pick<PlanInput, 'pull' | 'bot' | 'now'> {
  readonly lastPush: Push | undefined;
  readonly isApprovedByLabel: boolean;
}

/** How many earlier head commits to search for checks. A commit may have been replaced before CI started on it. */
const maxEarlierHeads = 3;

/** Returns the commits to search for checks, newest first. */
export const listEarlierCommits = (heads: readonly Push[]): readonly CommitId[] =>
  heads
    .slice(-maxEarlierHeads - 1, -1)
    .map(({ commit }) => commit)
    .reverse();

/** CI gets 5 minutes to start, from the last push or from the opening of the pull request, whichever is later. */
export const mayCiStillStart = ({ pull, now }: Pick<PlanInput, 'pull' | 'now'>, pushedAt: number): boolean =>
  now - Math.max(pushedAt, pull.openedAt) < missingCheckTimeoutMs;

/**
 * Whether to wait for a check that was seen on another commit. Do not wait for a skipped check, whose name may differ
 * when it runs. Do not wait for a job whose workflow has started, because the mesh waits for the whole workflow anyway.
 */
export const isExpected = ({ isSkipped, workflowId }: PullCheck, { pull }: Pick<PlanInput, 'pull'>): boolean =>
  !isSkipped && (workflowId === undefined || !pull.checks.some((check) => check.workflowId === workflowId));

/**
 * Whether this check of an earlier commit is a bot's status, such as `renovate/artifacts`, that the mesh should not
 * wait for. The bot will not set it again if somebody else pushed last, or if it only reported a failure.
 */
function isPastBotStatus({ name, setBy, state }: PullCheck, input: MissingCheckInput): boolean {
  const { bot, lastPush, isApprovedByLabel } = input;
  // GitHub does not say who has set a status. In that case, assume that the bot set those named `renovate/...`.
  const isSetByBot = bot !== null && (setBy === undefined ? name.startsWith('renovate/') : setBy === bot);
  if (!isSetByBot) return false;
  if (lastPush?.by === bot) return state === 'failed';
  // Someone else pushed last, so the bot will not set the status again. But if the approval is only the merge label, a
  // status that had not passed must still count as missing. Otherwise "Update branch" would hide the bot's failure.
  return state === 'passed' || !isApprovedByLabel;
}

/** `earlier` is the first of `listEarlierCommits` that has any checks. */
export function listAbsentChecks(
  earlier: { readonly commit: CommitId; readonly checks: readonly PullCheck[] } | null,
  unstartedWorkflows: readonly PullCheck[] | null,
  input: MissingCheckInput,
): readonly OpenCheck[] {
  const { commit, checks = [] } = earlier ?? {};
  const isOverdue = !mayCiStillStart(input, input.lastPush?.at ?? input.now);
  const toOpenCheck = (check: PullCheck, keyCommit: CommitId | undefined): OpenCheck => ({
    ...withKey({ type: 'check-missing', checks: [check] }, keyCommit, check.name),
    check,
    isOverdue,
  });
  const jobs = checks
    .filter((check) => !isPastBotStatus(check, input))
    .filter((check) => isExpected(check, input) && !input.pull.checks.some(({ name }) => name === check.name));
  const workflows = (unstartedWorkflows ?? []).filter((one) => !jobs.some((job) => job.workflowId === one.workflowId));
  return [...jobs.map((job) => toOpenCheck(job, commit)), ...workflows.map((one) => toOpenCheck(one, input.pull.head))];
}

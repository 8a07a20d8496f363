/** Decides which of a commit's checks count. The others neither block a merge nor start an agent. */

import type { CommitId, WallMs } from '../../protocol/values/ids.ts';
import { bareNameOf, isReviewCheck } from '../review-bots.ts';
import { type MergeRules, type PullCheck, type Reviews, withoutCancelledTwins } from '../reviews.ts';

/** The checks that the options of a watch take out. */
export interface CheckExemptions {
  /** The names that `--ignore-check` has given. */
  readonly ignoredChecks: readonly string[];
  /** The names of the accounts that `--review-bot` has given. Their checks are reviews, and no part of CI. */
  readonly reviewBots?: readonly string[];
}

export type CheckSelection = CheckExemptions & Pick<MergeRules, 'requiredChecks' | 'requiredPatterns'>;

export const defaultCheckSelection: CheckSelection = { requiredChecks: new Set(), ignoredChecks: [] };

/** After this time, a pending status no longer delays the repair of other checks. A CLA's status may stay pending. */
const pendingTimeoutMs = 10 * 60_000;

/** Lists a commit's checks that count, and marks those that need a person. @throws ForgeError */
export async function readChecks(
  reviews: Reviews,
  commit: CommitId,
  now: WallMs,
  selection: CheckSelection = defaultCheckSelection,
) {
  const { checks, isComplete } = await reviews.listChecks(commit);
  const stateOf = ({ name, state, pendingSince = now }: PullCheck): PullCheck['state'] => {
    // Only a user can sign off a commit, so no agent may try to fix that check.
    if (state === 'failed' && /\bDCO\b|\bsign(?:ed)?[ -]?off\b/i.test(name)) return 'stopped';
    return state === 'running' && now - pendingSince >= pendingTimeoutMs ? 'waiting' : state;
  };
  const counted = withoutCancelledTwins(selectCountedChecks(checks, selection));
  return {
    checks: counted.map((check) => ({ ...check, state: stateOf(check) })),
    failedReviewChecks: checks.filter((check) => check.state === 'failed' && isUncountedReview(check, selection)),
    isComplete,
    hasCi: checks.some(({ isAuxiliary }) => !isAuxiliary),
  };
}

/** A check that the forge requires always counts. */
export function selectCountedChecks(checks: readonly PullCheck[], selection: CheckSelection): readonly PullCheck[] {
  const isExempt = (check: PullCheck): boolean =>
    !isRequired(check, selection) &&
    (check.isAuxiliary === true || isIgnored(check, selection) || isOfReviewBot(check, selection));
  // A run waits for approval because its jobs do.
  const waitsForExemptJobs = (run: PullCheck): boolean => {
    const jobs = checks.filter((job) => job !== run && job.workflowId === run.workflowId && job.state === 'waiting');
    return run.obstacle === 'approval' && run.state === 'waiting' && jobs.length > 0 && jobs.every(isExempt);
  };
  const counted = checks.filter((check) => !isExempt(check) && !waitsForExemptJobs(check));
  return [...counted, ...listUnfinishedRuns(checks, counted)];
}

/**
 * A run with a running job has no check of its own. If that job is ignored, the run must still count as running, because
 * a job that `needs` one of the counted jobs may not have appeared yet.
 */
function listUnfinishedRuns(all: readonly PullCheck[], counted: readonly PullCheck[]): readonly PullCheck[] {
  const running = all.filter((job) => job.state === 'running' && job.workflowId !== undefined && !job.isAuxiliary);
  return [...new Map(running.map((job) => [job.workflowId, job])).values()].flatMap((job) => {
    const others = counted.filter(({ workflowId }) => workflowId === job.workflowId);
    const isHidden = others.length > 0 && others.every(({ state }) => state !== 'running');
    return isHidden ? { ...job, name: job.workflowName ?? job.name, jobId: null } : [];
  });
}

const isIgnored = (check: PullCheck, { ignoredChecks }: CheckSelection): boolean =>
  ignoredChecks.some((name) => isNamedBy(check, name));

const isOfReviewBot = (check: PullCheck, { reviewBots = [] }: CheckSelection): boolean =>
  reviewBots.some((login) => isNamedBy(check, bareNameOf(login)));

const isUncountedReview = (check: PullCheck, selection: CheckSelection): boolean =>
  ((check.isAuxiliary === true && isReviewCheck(check.name)) || isOfReviewBot(check, selection)) &&
  !isRequired(check, selection) &&
  !isIgnored(check, selection);

const isRequired = ({ name }: PullCheck, { requiredChecks, requiredPatterns = [] }: CheckSelection): boolean =>
  requiredChecks.has(name) || requiredPatterns.some((pattern) => pattern.test(name));

/**
 * The job `test (20)` of the workflow `CI` is named by `CI`, by `test`, by `test (20)` and by `CI / test (20)`. People
 * also copy `CI / test (20) (pull_request)` from the forge's page.
 */
function isNamedBy({ name, workflowName }: PullCheck, text: string): boolean {
  const prefix = workflowName === undefined ? '' : `${workflowName} / `;
  const job = name.startsWith(prefix) ? name.slice(prefix.length) : name;
  const wanted = text.toLowerCase();
  const names = [job, prefix + job].map((one) => one.toLowerCase());
  const withoutEvent = wanted.replace(/ \((?:push|pull_request|pull_request_target)\)$/, '');
  return (
    wanted === workflowName?.toLowerCase() ||
    names.some((one) => one === wanted || one === withoutEvent || one.startsWith(`${wanted} (`))
  );
}

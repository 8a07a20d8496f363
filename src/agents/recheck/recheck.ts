/** Runs the checks on the merge of a pull request with its base branch. No agent starts, and nothing is published. */

import { clipMiddle } from '../../base/lines.ts';
import { withRetries } from '../../base/retry.ts';
import type { Forge } from '../../forge/forge.ts';
import { WorkspaceError } from '../../git/errors.ts';
import { isWeakerThan, toRecheckReport } from '../../project/judge/retest.ts';
import { toVerifiedFlag, type Verdict } from '../../project/judge/verdict.ts';
import type { AgentReport, Job } from '../../protocol/agent.ts';
import type { Task } from '../../protocol/record.ts';
import { packFacts } from '../../protocol/stored/result.ts';
import { resultBranchOf, startBranchOf } from '../../protocol/task/branch-names.ts';
import { createWorkMoved } from '../../protocol/task/findings.ts';
import { existingBranchOf } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { recheckedHeadOf } from '../../protocol/values/task-key.ts';
import { type AttemptResult, refusedResult } from '../attempt-result.ts';
import type { RunnerDeps } from '../context/deps.ts';
import { checkMerge } from '../testing/check-merge.ts';
import { describeVerdict, formatVerdictSection } from '../testing/verdict-text.ts';
import { withVerdict } from '../testing/with-verdict.ts';
import { openClone, type WorkingCopyContext } from '../testing/working-copies.ts';

export async function runRecheck(
  context: RunnerDeps & WorkingCopyContext,
  job: Job,
  forge: Forge,
  report: (report: AgentReport) => void,
): Promise<AttemptResult> {
  context.reportProgress('fetching the repository');
  const open = () => openHead(context, job, forge);
  const { workspace, checkouts } = await withRetries(open, context.backoffMs, context.signal);
  const sandbox = context.openSandbox();
  try {
    const head = workspace.tipAtStart;
    const verdict = await checkMerge({ ...context, workspace, checkouts, sandbox }, head, job.mustTest);
    if (verdict.base === undefined) return toConflictResult(job.task, head, verdict);
    const refusal = refuseIfWeaker(verdict, job);
    if (refusal !== null) return refusal;
    if (verdict.checks.length > 0) report({ type: 'tested', report: toRecheckReport(verdict) });
    return toRecheckResult(job.task, head, verdict);
  } finally {
    await sandbox.close();
    // If the folder cannot be removed now, the peer removes it at its next start.
    await workspace.close(true, { inBackground: true }).catch(() => {});
  }
}

/** If the PC that has moved the task can prove more, the task goes on to a third PC, or back to that PC. */
export function refuseIfWeaker(verdict: Verdict, { retest }: Job): AttemptResult | null {
  if (!retest?.coverage || !isWeakerThan(verdict, retest.coverage)) return null;
  const { base, unjudged } = toRecheckReport(verdict);
  return refusedResult(createWorkMoved({ base }, unjudged));
}

async function openHead(context: RunnerDeps & WorkingCopyContext, { task, attempt }: Job, forge: Forge) {
  const { others, mirrors, workspaces, signal } = context;
  const identity = await context.identityFor(context.names);
  const remote = await forge.remote();
  const mirror = await mirrors.refresh(remote, startBranchOf(task.body), signal);
  try {
    // The poller has decided that this head may run. A stranger may have pushed another one to a fork since.
    if (mirror.base.commit !== recheckedHeadOf(task.body))
      throw new WorkspaceError('branch-taken', 'the pull request has another head by now');
    return await openClone(context, mirror, {
      task,
      attempt,
      identity,
      eventId: task.id,
      coAuthor: null,
      sessionFormat: null,
      others,
      savedWork: null,
      retainedTaskId: null,
      publishedWork: null,
      remote,
      formatSubject: () => task.body.title,
      signal,
    });
  } catch (error) {
    throw await workspaces.abandon(mirror, remote, error);
  }
}

function toResultPlace(task: Task, commit: CommitId) {
  const pull = existingBranchOf(task.body)?.pull ?? null;
  return { branch: resultBranchOf(task), commit, pullRequest: pull && { ...pull, state: 'open' as const } };
}

/** A forge may take minutes to show a conflict, so the poller learns of it from this result. */
const toConflictResult = (task: Task, commit: CommitId, verdict: Verdict): AttemptResult => ({
  type: 'done',
  result: { ...toResultPlace(task, commit), ...packFacts({ hasConflict: true }) },
  costUsd: null,
  summary: describeVerdict(verdict),
});

/** The summary goes into the description, and to the agent that fixes a failure. */
export function toRecheckResult(task: Task, commit: CommitId, verdict: Verdict): AttemptResult {
  const result = { ...toResultPlace(task, commit), verified: toVerifiedFlag(verdict) };
  const summary = formatSummary(task, commit, verdict);
  return withVerdict({ type: 'done', result, costUsd: null, ...(summary && { summary }) }, verdict);
}

/** Shortens the output until the text fits. A cut through the text would leave a code block open. */
function formatSummary({ body }: Task, commit: CommitId, verdict: Verdict): string | undefined {
  const facts = { mustPass: body.verify !== null, hasEarlierResults: true };
  return [8_000, 2_000, 300]
    .map((maxLength) =>
      verdict.failures.map((failure) => ({ ...failure, output: clipMiddle(failure.output, maxLength) })),
    )
    .flatMap((failures) => formatVerdictSection({ ...verdict, failures }, commit, body.repository, facts) ?? [])
    .find((text) => text.length <= Limits.plan);
}

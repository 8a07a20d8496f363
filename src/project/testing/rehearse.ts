import type { Deadline } from '../run/shell/shell.ts';
import type { Check, SkippedCheck } from './check.ts';
import type { CheckJob, JobRun } from './job.ts';
import { canRunCi, type JobRequest, planJobs } from './plan-jobs.ts';
import type { TestedView } from './run-checks.ts';
import type { StartingCommit } from './starting-commit.ts';
import { allowanceMsFor } from './verify-change.ts';

/** The first run of a job is cold, and has low priority. It may take this many times the allowance, and all jobs twice that. */
const coldFactor = 3;

export interface Rehearsal extends JobRequest {
  readonly start: StartingCommit;
  readonly deadline: Deadline;
}

/** Runs the tests on the starting commit, to learn their number. The default is all suites. */
export const rehearseTests = (
  { start, changedPaths, deadline }: Rehearsal,
  ids?: readonly string[],
): Promise<TestedView> => start.runTests({ changedPaths, deadline, ...(ids && { ids }) }, true);

/** Returns the jobs that follow these checks of a project, as far as the starting commit tells. */
export function planRehearsal(rehearsal: Omit<Rehearsal, 'deadline'>, checks: readonly Check[]) {
  const doneTests = checks.filter(({ id, kind }) => kind === 'test' && rehearsal.start.recall(id)?.hasPassed !== false);
  return planJobs(
    rehearsal,
    rehearsal.start.environment,
    canRunCi(rehearsal) ? [] : checks.filter(({ kind }) => kind === 'lint'),
    doneTests,
  );
}

export const isRehearsed = (job: CheckJob, start: StartingCommit): boolean =>
  ['any', start.revision.commit].includes(start.recallJob(job).rehearsedFor ?? '');

/** Runs jobs on the starting commit, to learn how long they take and which steps cannot work here, and to fill caches. */
export async function rehearseJobs({ start, deadline }: Rehearsal, jobs: readonly CheckJob[], testsMs: number) {
  const allowanceMs = allowanceMsFor(testsMs, jobs);
  const endsAt = performance.now() + 2 * coldFactor * allowanceMs;
  const jobRuns: JobRun[] = [];
  const skipped: SkippedCheck[] = [];
  // The agent may end at any moment, so slow jobs come last.
  const durationOf = (job: CheckJob): number => start.recallJob(job).durationMs ?? 0;
  for (const job of jobs.toSorted((a, b) => durationOf(a) - durationOf(b))) {
    if (performance.now() > endsAt) {
      skipped.push({ name: job.name, folder: job.folder, result: 'not-run', cause: { code: 'too-slow', subject: '' } });
      continue;
    }
    const cold = await start.runJob(job, deadline, coldFactor * allowanceMs, true);
    start.rememberDuration(cold);
    const { brokenSteps } = start.recallJob(job);
    const hasFindings =
      !cold.isCutOff && cold.runs.some(({ type, check }) => type === 'failed' && !(check.id in brokenSteps));
    start.rememberJob(job, { rehearsedFor: hasFindings ? start.revision.commit : 'any' });
    jobRuns.push(cold);
  }
  // Only a second run, with the caches of the first, shows whether slow jobs fit.
  const slowestFirst = jobRuns.filter(({ isCutOff }) => !isCutOff).toSorted((a, b) => b.durationMs - a.durationMs);
  let totalMs = slowestFirst.reduce((sum, { durationMs }) => sum + durationMs, 0);
  for (const cold of slowestFirst) {
    if (totalMs < allowanceMs || performance.now() > endsAt) break;
    const warm = await start.runJob(cold.job, deadline, allowanceMs, true);
    start.rememberDuration(warm);
    if (warm.isCutOff) start.rememberJob(cold.job, { rehearsedFor: 'any' });
    totalMs += (warm.isCutOff ? 0 : warm.durationMs) - cold.durationMs;
    jobRuns[jobRuns.indexOf(cold)] = { ...cold, isCutOff: warm.isCutOff };
  }
  return { jobRuns, skipped };
}

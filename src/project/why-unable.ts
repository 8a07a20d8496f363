import type { CheckCause } from '../protocol/check-causes.ts';
import { listErrors } from './failure-lines.ts';
import { findFailedService, isFailedDownload, lacksProgram, toMissingProgram } from './judge/step.ts';
import { toProblemSubject } from './judge/verdict.ts';
import { isChecking } from './pipeline.ts';
import { blockedHostsOf, browserFaultsOf, exceededLimitOf, type JobResult, lacksInstall } from './results.ts';

/**
 * Returns why a job cannot work on this PC, by its result on the starting commit. Returns null if it has checked
 * anything, or may have found a fault that the next commit can fix: it is silent, or names a file of the repository.
 */
export function findWhyUnable(job: JobResult, paths: readonly string[]): CheckCause | null {
  const first = job.steps.find((step) => step.type === 'failed');
  const hasChecked = job.steps.some((step) => (step.type === 'passed' && isChecking(step)) || step.tests?.passed);
  if (first === undefined || hasChecked || first.failure.exitCode === null || findFailedService(job)) return null;
  // The job has cost no time, and the install may work tomorrow.
  if (lacksInstall(first)) return null;
  // The PC may have more free memory tomorrow.
  if (exceededLimitOf(first)) return null;
  // The download of a browser may work tomorrow too.
  if (job.steps.some((step) => browserFaultsOf(step).length > 0)) return null;
  const { obstacle, summary, tail } = first.failure;
  const subject = toProblemSubject(first.name);
  const [error] = listErrors(first.failure);
  if (obstacle !== null) return { ...obstacle, step: first.name };
  // Each result must name such a host, and nothing shows that it is the cause.
  if (blockedHostsOf(first).length > 0 || summary.missingRust) return null;
  if (lacksProgram(first.failure)) return { ...toMissingProgram(first), step: first.name, error };
  if (first.tests !== null || summary.hasLocation || isFailedDownload(first)) return null;
  const names = new Set(paths.map((path) => path.slice(path.lastIndexOf('/') + 1)));
  const namesFile = tail.match(/[\w-]*\.[\w.-]*\w/g)?.some((word) => names.has(word));
  return tail === '' || namesFile ? null : { code: 'fails-on-base', subject, step: first.name, error };
}

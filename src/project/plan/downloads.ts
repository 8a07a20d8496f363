/** Which steps of the trusted branch may download for a job. See `run/downloads.ts`. */
import { isChecking, type Job, type Step } from '../pipeline.ts';
import { blockedHostsOf, type JobResult, lacksInstall } from '../results.ts';

/** Tests and linters never get the setup's network. */
export const listDownloadSteps = ({ steps }: Job): readonly Step[] =>
  steps.flatMap((step): readonly Step[] => {
    if (step.type !== 'script' || step.isBackground) return [];
    if (step.download === undefined) return isChecking(step) ? [] : [step];
    const { afterInstall: _, ...written } = step;
    return [{ ...written, ...step.download, role: 'prepare' }];
  });

export function lacksDownload(job: Job, { steps }: JobResult): boolean {
  const ids = listDownloadSteps(job).map(({ id }) => id);
  return steps.some((step) => blockedHostsOf(step).length > 0 && (lacksInstall(step) || ids.includes(step.id)));
}

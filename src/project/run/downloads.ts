/**
 * What the base branch has downloaded serves its changes, and a change gets no new network.
 *
 * No check has the setup's network, on either commit, so that both fail at the same download. If a job fails at a blocked
 * host, its preparation runs on the trusted branch with that network. The warm checkout keeps the caches of known tools,
 * and the job runs again.
 */

import type { Job } from '../pipeline.ts';
import { listDownloadSteps } from '../plan/downloads.ts';
import { type Checkouts, retryCold } from './checkouts/checkouts.ts';
import type { Target } from './checkouts/target.ts';
import { type Downloader, type JobRequest, openJob } from './job.ts';

/** A download is lost if another job saves the warm checkout meanwhile. */
const maxTries = 3;

async function downloadFor(job: Job, base: Target, { checkouts, deadline, label }: JobRequest, isCold: boolean) {
  await using checkout = await checkouts.openForDownload(base, { isCold, deadline, label });
  if (!checkout.canSave) return 'unable';
  await checkout.downloadForInstalls(deadline, job);
  if (checkout.hasSaveConflict) return 'conflict';
  const runner = await openJob(checkout, job, [], { head: base.commit, base: base.commit }, deadline);
  for (const step of checkout.hasSecrets ? [] : listDownloadSteps(job))
    await checkout.keepDownloads(() => runner.run(step, deadline, false));
  return checkout.hasSaveConflict ? 'conflict' : 'done';
}

/** Returns the downloader of the jobs that share this base commit. A job gets one more run on each commit. */
export function createDownloader(base: Target, { settings }: Checkouts): Downloader | undefined {
  if (settings.setupNetwork === 'allowed' || base.source) return undefined;
  const downloadedIds = new Set<string>();
  const answeredKeys = new Set<string>();
  let latest: Promise<unknown> = Promise.resolve();
  const download: Downloader = async (jobId, commit, request) => {
    const job = base.pipeline.jobs.find(({ id }) => id === jobId);
    if (job === undefined || answeredKeys.has(`${commit} ${jobId}`)) return false;
    for (let count = 0; count < maxTries && !downloadedIds.has(jobId); count += 1) {
      const outcome = await retryCold((isCold) => downloadFor(job, base, request, isCold));
      if (outcome === 'unable') break;
      if (outcome === 'done') downloadedIds.add(jobId);
    }
    answeredKeys.add(`${commit} ${jobId}`);
    return downloadedIds.has(jobId);
  };
  // Of two working copies that save at the same time, the warm checkout takes only one.
  return (...args) => {
    const result = latest.then(() => download(...args));
    latest = result.catch(() => {});
    return result;
  };
}

import { z } from 'zod';
import { type CommitId, wallMs } from '../../protocol/values/ids.ts';
import { nullIfInaccessible, nullIfRefused } from '../errors.ts';
import { download } from '../http/http.ts';
import type { CheckAddress, FailureDetails, PullCheck } from '../reviews.ts';
import { extractStepLog } from '../text/step-log.ts';
import type { GiteaApi } from './api.ts';
import { accountSchema, listOf, timeSchema } from './schemas.ts';

/** A job is pending while it runs, and while it waits for a runner. After this time, it probably waits. */
const longJobMs = 3_600_000;

/** Nothing else tells a cancelled job from a failed one. Gitea does not translate these descriptions. */
const cancelledText = 'Has been cancelled';
const skippedText = 'Has been skipped';

const statusSchema = z.object({
  id: z.int(),
  context: z.string(),
  status: z.string(),
  description: z.string(),
  target_url: z.string(),
  creator: accountSchema,
  updated_at: timeSchema,
});
type Status = z.infer<typeof statusSchema>;
const statusesSchema = z.object({ statuses: listOf(statusSchema) }).transform(({ statuses }) => statuses);
const runsSchema = z.object({ workflow_runs: listOf(z.object({ id: z.int(), html_url: z.string() })) });
const runSchema = z.object({ head_sha: z.string() });
const jobsSchema = z.object({ jobs: listOf(z.object({ id: z.int(), html_url: z.string() })) });

/** Captures the run in the address of a job's page. */
const jobPagePattern = /^(?:\/[\w.-]+)+(\/actions\/runs\/\d+)\/jobs\/\d+$/;

/** Every check is a commit status, also a job of Actions. */
export async function listChecks(api: GiteaApi, path: string, commit: CommitId): Promise<readonly PullCheck[]> {
  const statuses = await listStatuses(api, `${path}/commits/${commit}`);
  return statuses.map((status) => {
    const { context: name, description: outputText, target_url: link, updated_at: updatedAt } = status;
    const state = stateOf(status);
    const url = link === '' ? null : (URL.parse(link, api.url)?.href ?? null);
    const pendingSince = wallMs(updatedAt + (jobPagePattern.test(link) ? longJobMs : 0));
    const [workflowName] = jobPagePattern.test(link) ? name.split(' / ') : [];
    return {
      name,
      state,
      url,
      outputText,
      heardAt: updatedAt,
      jobId: null,
      annotatedRunId: null,
      ...(status.creator !== null && { setBy: status.creator.login }),
      ...(workflowName !== undefined && { workflowName }),
      ...(state === 'running' && { pendingSince }),
      // Older servers report a skipped job as a success.
      ...(state === 'passed' && (status.status === 'skipped' || outputText === skippedText) && { isSkipped: true }),
      ...(state === 'stopped' && outputText === cancelledText && { isCancelled: true }),
    };
  });
}

/** Lists the latest status of each name. If two runs report under one name, that of a cancelled run does not count. */
async function listStatuses(api: GiteaApi, commitPath: string): Promise<readonly Status[]> {
  const latest = await api.list(statusesSchema, `${commitPath}/status`);
  const isCancelled = ({ description }: Status): boolean => description === cancelledText;
  if (!latest.some(isCancelled)) return latest;
  const history = await api.list(listOf(statusSchema), `${commitPath}/statuses`);
  const results = history
    .filter(
      (status) =>
        !isCancelled(status) &&
        ['success', 'failure', 'error'].includes(status.status) &&
        status.description !== skippedText,
    )
    .toSorted((a, b) => a.id - b.id);
  return latest.map(
    (status) => (isCancelled(status) && results.findLast(({ context }) => context === status.context)) || status,
  );
}

function stateOf({ status, description }: Status): PullCheck['state'] {
  if (status === 'pending') return 'running';
  // Forgejo does not merge on a warning, and no log says what to fix.
  if (status === 'warning') return 'stopped';
  if (status !== 'failure' && status !== 'error') return 'passed';
  return description === cancelledText ? 'stopped' : 'failed';
}

/**
 * Reruns the failed jobs of each run, unless one of them has failed there before. Returns whether it started any.
 * Gitea before 1.26 refuses the request. Its pages also count the runs of each repository, so their number may be the id
 * of another run, whose commit then has no such failure.
 */
export async function rerunChecks(api: GiteaApi, path: string, checks: readonly PullCheck[]): Promise<boolean> {
  const runOf = (link: string | null) => jobPagePattern.exec(URL.parse(link ?? '', api.url)?.pathname ?? '')?.[1];
  let hasStarted = false;
  for (const [run, jobs] of Map.groupBy(checks, ({ url }) => (findJobPage(api, path, url) ? runOf(url) : undefined))) {
    const commit = run && (await nullIfRefused(api.get(runSchema, `${path}${run}`)))?.head_sha;
    if (!commit) continue;
    const history = await api.list(listOf(statusSchema), `${path}/commits/${commit}/statuses`);
    const failures = history.filter((status) => stateOf(status) === 'failed' && runOf(status.target_url) === run);
    if (!jobs.every(({ name }) => failures.filter(({ context }) => context === name).length === 1)) continue;
    if (await nullIfRefused(api.write('POST', `${path}${run}/rerun-failed-jobs`))) hasStarted = true;
  }
  return hasStarted;
}

/** Returns null unless the address belongs to the Actions of this repository. Any program may set a status. */
const findJobPage = (api: GiteaApi, path: string, url: string | null): URL | null =>
  url?.startsWith(`${api.url}${path.replace('/repos', '')}/actions/`) ? new URL(url) : null;

/** A status names only the page of its job. Gitea does not say which step has failed. */
export async function fetchFailureDetails(
  api: GiteaApi,
  path: string,
  { url }: CheckAddress,
  maxLogLength?: number,
): Promise<FailureDetails> {
  const page = findJobPage(api, path, url);
  const run = jobPagePattern.exec(page?.pathname ?? '')?.[1];
  if (page === null || run === undefined) return { step: null, log: null, annotations: [] };
  const log = (await nullIfInaccessible(fetchLog(api, path, run, page.pathname))) ?? (await fetchPublicLog(api, page));
  return { step: null, log: log && extractStepLog(log, null, maxLogLength), annotations: [] };
}

/** Gitea 1.25 lists the runs only to an owner. The newest come first, and a run may have been deleted. */
async function fetchLog(api: GiteaApi, path: string, runPage: string, jobPage: string): Promise<string | null> {
  const numberOf = (page: string): number => Number(page.split('/').at(-1));
  const runs = await api.list(
    runsSchema.transform(({ workflow_runs }) => workflow_runs),
    `${path}/actions/runs`,
    {},
    (found) => found.some(({ html_url }) => numberOf(html_url) <= numberOf(runPage)),
  );
  const run = runs.find(({ html_url }) => html_url.endsWith(runPage));
  if (run === undefined) return null;
  const jobs = await api.list(
    jobsSchema.transform(({ jobs }) => jobs),
    `${path}/actions/runs/${run.id}/jobs`,
  );
  const job = jobs.find(({ html_url }) => html_url.endsWith(jobPage));
  return job === undefined ? null : api.readFile(`${path}/actions/jobs/${job.id}/logs`);
}

/** Anybody may download a log of a public repository from its page. Pages take no token. */
async function fetchPublicLog({ fetch }: GiteaApi, page: URL): Promise<string | null> {
  const bytes = await download(fetch, `${page.origin}${page.pathname}/logs`);
  return bytes && Buffer.from(bytes).toString();
}

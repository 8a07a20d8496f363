/**
 * During an incident, GitHub drops the events that start workflows. Nothing on the pull request then shows that CI is
 * missing, so the workflow files must say what to expect. The requests are ordered so that most pull requests need one
 * or two.
 */
import { posix } from 'node:path';
import { z } from 'zod';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { isReviewCheck } from '../../review-bots.ts';
import type { CheckedHead, PullCheck } from '../../reviews.ts';
import type { RepositoryClient } from '../client.ts';
import { workflowFilesQuery } from '../queries.ts';
import { workflowRunSchema } from '../schemas.ts';

/** A comparison lists at most this many files. A longer change passes no path filter for certain. */
const maxComparedFiles = 300;

const workflowSchema = z.object({ id: z.int(), name: z.string(), path: z.string(), state: z.string() });
type Workflow = z.infer<typeof workflowSchema>;

/** GitHub starts no `pull_request` workflow for a head commit whose message has one of these markers, or ends in this trailer. */
const skipMarkerPattern = /\[(?:skip ci|ci skip|no ci|skip actions|actions skip)\]|\nskip-checks: ?true\s*$/i;
const skipsCiSchema = z.object({ message: z.string() }).transform(({ message }) => skipMarkerPattern.test(message));

const runCountSchema = z.object({ total_count: z.int() });
const changedPathsSchema = z
  .object({ files: z.array(z.object({ filename: z.string() })).default([]) })
  .transform(({ files }) => (files.length < maxComparedFiles ? files.map(({ filename }) => filename) : []));

export async function listUnstartedWorkflows(
  client: RepositoryClient,
  pull: CheckedHead,
  baseTip: CommitId,
): Promise<readonly PullCheck[] | null> {
  const workflows = await client.absences.readUnlessAbsent('actions', () =>
    client.list(workflowSchema, '/actions/workflows', {}, { key: 'workflows' }),
  );
  if (workflows === null) return null;
  const withoutChecks = workflows.filter(
    ({ id, name, state }) =>
      state === 'active' && !isReviewCheck(name) && !pull.checks.some(({ workflowId }) => workflowId === id),
  );
  const triggered = withoutChecks.length === 0 ? [] : await selectTriggered(client, withoutChecks, pull, baseTip);
  if (triggered.length === 0) return [];
  // A run may have no check that counts, for example because of `--ignore-check`.
  const runs = await client.list(workflowRunSchema, '/actions/runs', { head_sha: pull.head }, { key: 'workflow_runs' });
  const unstarted: PullCheck[] = [];
  for (const { id, name, path } of triggered.filter(({ id }) => !runs.some((run) => run.workflow_id === id))) {
    const file = encodeURIComponent(posix.basename(path));
    // A fork lists its workflows as active, although they never run until its owner enables Actions.
    const { total_count: count } = await client.get(runCountSchema, `/actions/workflows/${file}/runs`, { per_page: 1 });
    const withoutJob = { url: null, jobId: null, annotatedRunId: null, outputText: '' };
    if (count > 0) unstarted.push({ ...withoutJob, name, workflowName: name, workflowId: id, state: 'waiting' });
  }
  if (unstarted.length === 0) return [];
  return (await client.get(skipsCiSchema, `/git/commits/${pull.head}`)) ? [] : unstarted;
}

/** GitHub reads a workflow from the merge of the head with the base branch, so both versions must match. */
async function selectTriggered(
  client: RepositoryClient,
  workflows: readonly Workflow[],
  { head, base }: CheckedHead,
  baseTip: CommitId,
): Promise<readonly Workflow[]> {
  // The YAML parser is slow to load.
  const { matchPullTrigger } = await import('./pull-trigger.ts');
  const folders = { onHead: `${head}:.github/workflows`, onBase: `${baseTip}:.github/workflows` };
  const versions = await client.query(workflowFilesQuery, folders);
  const match = ({ path }: Workflow, paths: readonly string[] | null) =>
    versions.map((texts) => matchPullTrigger(texts.get(path) ?? '', base, paths));
  const candidates = workflows.filter((workflow) => !match(workflow, null).includes('may-not-run'));
  const paths = candidates.some((workflow) => match(workflow, null).includes('needs-paths'))
    ? await client.get(changedPathsSchema, `/compare/${baseTip}...${head}`, { per_page: 1 })
    : [];
  return candidates.filter((workflow) => match(workflow, paths).every((result) => result === 'runs'));
}

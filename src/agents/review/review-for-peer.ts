import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { createTempFolder } from '../../base/files/temp-folder.ts';
import { clip, oneLine } from '../../base/lines.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { cloneFolderName } from '../../git/clone/clone.ts';
import { unpackCheckpoint } from '../../git/commit/bundle.ts';
import { CommitFiles } from '../../git/commit-files.ts';
import { listTreeFiles } from '../../git/file-entries.ts';
import { findMergeBase } from '../../git/git-queries.ts';
import { fetchCommit, type Mirror } from '../../git/remote/mirror.ts';
import { createDisposableClone } from '../../git/workspace/disposable-clone.ts';
import type { Task } from '../../protocol/record.ts';
import { withoutHandoverModel } from '../../protocol/task/wanted-model.ts';
import type { ReviewRequest, ReviewUpdate } from '../../protocol/values/attempt/review.ts';
import type { CommitId, PeerId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { AgentRuns } from '../context/agent-runs.ts';
import type { RunnerDeps } from '../context/deps.ts';
import type { Executor, ExecutorOutcome } from '../executors/executor.ts';
import { findBaseInstructions } from './instructions.ts';
import { createReviewerSpecialist } from './specialist.ts';

export interface RemoteReviewJob {
  readonly task: Task;
  readonly request: ReviewRequest;
  /** The peer that made the change and serves it for download. */
  readonly requester: PeerId;
  readonly executor: Executor;
  readonly onUpdate: (update: ReviewUpdate) => void;
  readonly signal: AbortSignal;
}

type RemoteReviewDeps = Pick<
  RunnerDeps,
  'home' | 'files' | 'forgeFor' | 'sandboxes' | 'mirrors' | 'processTagPrefix' | 'model' | 'effort'
>;

/** Reviews a change on behalf of another PC. Never rejects. */
export async function reviewForPeer(deps: RemoteReviewDeps, job: RemoteReviewJob): Promise<ReviewUpdate> {
  let latestUpdate: ReviewUpdate = { progress: '', costUsd: null };
  const sendUpdate = (update: Partial<ReviewUpdate>): void => {
    latestUpdate = { ...latestUpdate, ...update };
    job.onUpdate(secrets.redactDeep(latestUpdate));
  };
  const toFinalUpdate = (summary: string | null, errorMessage: string | null): ReviewUpdate =>
    secrets.redactDeep({ ...latestUpdate, end: { said: summary, trouble: errorMessage } });
  try {
    const outcome = await runReview(deps, job, sendUpdate);
    if (outcome.type === 'finished') return toFinalUpdate(clip(outcome.summary ?? '', Limits.prompt / 2), null);
    const reason = outcome.type === 'failed' ? outcome.reason : 'it has reached its usage limit, or cannot go on';
    return toFinalUpdate(null, oneLine(reason, Limits.reason));
  } catch (error) {
    return toFinalUpdate(null, oneLine(messageOf(error), Limits.reason));
  }
}

async function runReview(
  { home, files, forgeFor, sandboxes, mirrors, processTagPrefix, model, effort }: RemoteReviewDeps,
  { task, request, requester, executor, signal }: RemoteReviewJob,
  sendUpdate: (update: Partial<ReviewUpdate>) => void,
): Promise<ExecutorOutcome> {
  // Only new work is reviewed, so its branch is never in a fork.
  const { repository } = task.body;
  const forge = forgeFor(repository);
  if ('noAccess' in forge) return { type: 'failed', reason: 'cannot read the repository there' };
  // Use the `work` folder, because the peer cleans it up at startup. A killed review then leaves nothing behind.
  await using temp = await createTempFolder('review-', join(home, 'work'));
  const reviewDir = temp.path;
  const sandbox = sandboxes.open(() => {});
  let releaseMirror = (): void => {};
  try {
    const remote = await forge.remote();
    const mirror = await mirrors.refresh(remote, task.body.base, signal);
    releaseMirror = mirror.release;
    const mirrorDir = mirror.dir;
    const { blob, base, commit } = request.work;
    const checkpointFile = await files.fetch(task.id, blob, [requester], signal);
    await fetchCommit(mirrorDir, remote, base, signal);
    const gitDir = join(reviewDir, 'saved.git');
    const scratch = join(reviewDir, 'scratch');
    await mkdir(scratch);
    await unpackCheckpoint({
      file: checkpointFile,
      gitDir,
      mirrorDir,
      base,
      commit,
      sessionDir: null,
      scratch,
      signal,
    });
    const baseCommit = await readBaseCommit(mirror, base, signal);
    const clone = await createDisposableClone({
      root: reviewDir,
      repositoryName: cloneFolderName(repository),
      mirrorDir,
      sourceGitDir: gitDir,
      commit,
      replacement: await findBaseInstructions(baseCommit),
      signal,
    });
    const { wallMs, idleMs, costUsd } = request.limits;
    const { leftTodayUsd } = request;
    const limitedTask = withoutHandoverModel({
      ...task,
      body: { ...task.body, limits: { ...task.body.limits, wallMs, idleMs } },
    });
    const runs = new AgentRuns({
      job: {
        task: limitedTask,
        attempt: 1,
        spendableUsd: costUsd,
        earlierCostUsd: request.taskCostUsd ?? 0,
        ...(leftTodayUsd !== undefined && { leftTodayUsd }),
      },
      sandbox,
      processTagPrefix,
      signal,
      onEvent: (event) => {
        if (event.type === 'progress') sendUpdate({ progress: oneLine(event.text, Limits.line) });
        if (event.type === 'usage') sendUpdate({ costUsd: event.costUsd });
      },
    });
    const spentLimit = runs.findSpentLimit(executor, true);
    if (spentLimit !== null) return { type: 'failed', reason: `on the reviewing PC, ${spentLimit}` };
    const specialist = createReviewerSpecialist(executor, { model, effort });
    return await runs.run(executor, { ...clone, baseCommit, specialist, prompt: request.prompt, followUp: null });
  } finally {
    await sandbox.close();
    releaseMirror();
  }
}

/** Returns the commit at which the work left its target branch, or else that branch's tip. */
async function readBaseCommit(mirror: Mirror, workBase: CommitId, signal: AbortSignal): Promise<CommitFiles> {
  const options = { gitDir: mirror.dir, signal };
  const tip = mirror.base.commit;
  const commit = (await findMergeBase(workBase, tip, options)) ?? tip;
  return new CommitFiles(await listTreeFiles(commit, options), options);
}

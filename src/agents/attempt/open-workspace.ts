import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/exit.ts';
import { withRetries } from '../../base/retry.ts';
import type { SavedCheckpoint } from '../../git/commit/bundle.ts';
import type { OpenWorkspaceRequest } from '../../git/workspace/open-request.ts';
import { listRetainedWorkspaces } from '../../git/workspace/retained/retained.ts';
import { isHandover, type Job } from '../../protocol/agent.ts';
import type { SavedWork } from '../../protocol/checkpoint.ts';
import { startBranchOf } from '../../protocol/task/branch-names.ts';
import { leftUntested } from '../../protocol/task/findings.ts';
import { handoverOf } from '../../protocol/task/source.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { HostFaultError } from '../../sandbox/host-fault-error.ts';
import { refusalCauseOf } from '../attempt-result.ts';
import type { RunnerDeps, StepDeps } from '../context/deps.ts';
import type { Executor } from '../executors/executor.ts';
import type { PreflightResult } from '../publish/preflight.ts';
import type { PublishedWork, Publisher } from '../publish/publisher.ts';
import { openClone, type WorkingCopyContext } from '../testing/working-copies.ts';

export interface OpenWorkspaceDeps
  extends Pick<RunnerDeps, 'mirrors' | 'files' | 'backoffMs' | 'model'>,
    WorkingCopyContext,
    Pick<PreflightResult, 'remote' | 'identity' | 'createDefaultSubject'> {
  readonly job: Job;
  /** Whether to leave out what the warm checkout has installed and built. */
  readonly isCold: boolean;
  /** The id of the event that triggered the task. See `eventIdOf`. */
  readonly event: string;
  readonly executor: Executor;
  readonly publisher: Publisher;
  /** Called if the attempt starts afresh, because its saved work could not be fetched. */
  readonly onWorkMissing: () => void;
}

export interface OpenedWorkspace extends Pick<StepDeps, 'workspace' | 'checkouts'> {
  /** The work that is already published for this task, if any. */
  readonly publishedWork: PublishedWork | null;
}

/**
 * Opens an attempt's workspace from the latest available work. In order of preference: a folder that the previous round
 * (the preceding task with the same key) left on this PC, the last checkpoint, or a fresh clone.
 * Work on a branch that exists resumes the agent session of the preceding task.
 */
export async function openWorkspace(deps: OpenWorkspaceDeps): Promise<OpenedWorkspace> {
  const { job, reportProgress } = deps;
  const { saved } = job;
  const { savedSession } = job.task.body;
  const resumableSession =
    savedSession && (canResumeSession(deps, savedSession) || savedSession.checkpoint.output) ? savedSession : undefined;
  if (deps.identity.isUnsigned)
    reportProgress('the commits will not be signed, because git cannot use your signing key unattended');
  const unsavedWorkTaskId = (await hasKeptOwnWork(deps)) ? job.task.id : findTaskWithUnsavedWork(job);
  if (unsavedWorkTaskId !== null) {
    reportProgress(`fetching the repository, and the work that task ${shortTaskId(unsavedWorkTaskId)} left on this PC`);
    const fallbackText = saved === null ? 'starting afresh' : 'continuing from an older checkpoint';
    const opened = await tryRestore(deps, fallbackText, () => openFrom(deps, { retainedTaskId: unsavedWorkTaskId }));
    if (opened !== null) return opened;
  }
  if (saved !== null) {
    const { task, checkpoint } = saved;
    const taskSuffix = task === job.task.id ? '' : ` at task ${shortTaskId(task)}`;
    const description = isHandover(job)
      ? 'the work that you have handed over'
      : `what attempt ${checkpoint.attempt}${taskSuffix} has saved`;
    reportProgress(`fetching the repository, and ${description}`);
    let isFetched = false;
    const openFromCheckpoint = async () => {
      // Work that a person hands back without their conversation continues the one of its branch.
      const branchSession = isHandover(job) && checkpoint.session === null ? resumableSession : undefined;
      const publishedWork = branchSession && (await fetchCheckpoint(deps, branchSession).catch(() => null));
      const savedWork = await fetchCheckpoint(deps, saved);
      isFetched = true;
      return openFrom(deps, { savedWork, publishedWork: publishedWork ?? null });
    };
    // If a user handed over their own work, do not fall back to a fresh clone: that would silently drop the work.
    const opened = await (handoverOf(job.task.body) === null || job.mustRestore
      ? tryRestore(deps, 'starting afresh', openFromCheckpoint)
      : openFromCheckpoint());
    if (opened !== null) return opened;
    if (!isFetched) deps.onWorkMissing();
  }
  if (resumableSession !== undefined) {
    reportProgress(`fetching the repository, and the agent's session at task ${shortTaskId(resumableSession.task)}`);
    const openFromSession = async () =>
      openFrom(deps, { publishedWork: await fetchCheckpoint(deps, resumableSession) });
    const opened = await tryRestore(deps, 'starting a new session', openFromSession);
    if (opened !== null) return opened;
  }
  reportProgress('fetching the repository');
  return openFrom(deps, {});
}

/** Whether the executor can resume the saved session. */
const canResumeSession = ({ executor }: OpenWorkspaceDeps, { checkpoint: { session } }: SavedWork): boolean =>
  session !== null && session === executor.sessionFormat;

/**
 * Returns the id of the preceding task with the same key, if that task could not checkpoint its work. Returns null once
 * the current task has a checkpoint.
 */
const findTaskWithUnsavedWork = ({ task, saved }: Job): TaskId | null =>
  saved?.task === task.id ? null : (task.body.unsavedWork?.task ?? null);

/** Whether a disk was too full for a checkpoint, so that the task's newest work is in a folder on this PC. */
async function hasKeptOwnWork({ job, workspaces }: OpenWorkspaceDeps): Promise<boolean> {
  if (job.fullDiskCount === undefined) return false;
  const savedAtMs = job.saved?.checkpoint.at ?? 0;
  const retained = await listRetainedWorkspaces(workspaces.workFolder);
  return retained.some(({ task, retainedAtMs }) => task === job.task.id && retainedAtMs > savedAtMs);
}

/** Runs `restore`. If the earlier work is unusable, reports `fallbackText` as progress and returns null. */
async function tryRestore<T>(
  { job, reportProgress, signal }: OpenWorkspaceDeps,
  fallbackText: string,
  restore: () => Promise<T>,
) {
  try {
    return await restore();
  } catch (error) {
    signal.throwIfAborted();
    // Rethrow network and disk errors: starting afresh would pay for the same work twice.
    if (refusalCauseOf(error) !== null) throw error;
    if (job.mustRestore) throw new HostFaultError(leftUntested, messageOf(error));
    reportProgress(`${fallbackText}: ${messageOf(error)}`);
    return null;
  }
}

/**
 * How long to retry fetching work that a user handed over. A task can be assigned before the user's PC has sent that
 * work.
 */
const handoverTimeoutMs = 2 * 60_000;

async function fetchCheckpoint(deps: OpenWorkspaceDeps, savedWork: SavedWork): Promise<SavedCheckpoint> {
  const { job, files, signal } = deps;
  const { task, checkpoint, holders } = savedWork;
  const deadline = performance.now() + (isHandover({ ...job, saved: savedWork }) ? handoverTimeoutMs : 0);
  const fetch = (): Promise<string> =>
    files.fetch(task, checkpoint.blob, holders, signal).catch(async (error: unknown) => {
      if (performance.now() >= deadline) throw error;
      await delay(500, undefined, { signal });
      return fetch();
    });
  const file = await fetch();
  return { base: checkpoint.base, commit: checkpoint.commit, file, hasSession: canResumeSession(deps, savedWork) };
}

type EarlierWork = Partial<Pick<OpenWorkspaceRequest, 'savedWork' | 'retainedTaskId' | 'publishedWork'>>;

async function openFrom(
  deps: OpenWorkspaceDeps,
  { savedWork = null, retainedTaskId = null, publishedWork = null }: EarlierWork,
): Promise<OpenedWorkspace> {
  const { job, event: eventId, remote, executor, workspaces, identity, isCold, others, backoffMs, signal } = deps;
  const { sessionFormat, coAuthor = null } = executor;
  // A program may not understand the question about files beside its commits.
  const canAskAgent = executor.name !== 'command';
  const attempt = { task: job.task, attempt: job.attempt, eventId, identity, coAuthor, sessionFormat, canAskAgent };
  const request = { ...attempt, remote, savedWork, retainedTaskId, publishedWork, isCold, others, signal };
  const model = job.task.body.model ?? deps.model ?? null;
  const readAttribution: OpenWorkspaceRequest['readAttribution'] = async (readFile) =>
    executor.isCoAuthorsModel?.(model) !== false &&
    (identity.creditsAgent ?? (await executor.readAttribution?.(readFile)) ?? true);
  const callbacks = { formatSubject: deps.createDefaultSubject, readAttribution, onNotice: deps.reportProgress };
  const onlyPublishes = Boolean(job.saved?.checkpoint.finished) && job.retest === undefined;
  const open = async (): Promise<OpenedWorkspace> => {
    const mirror = await deps.mirrors.refresh(remote, startBranchOf(job.task.body), signal);
    try {
      const alreadyPublished = await deps.publisher.inspectBranch(mirror);
      const clone = await openClone(deps, mirror, { ...request, ...callbacks }, { onlyPublishes });
      return { ...clone, publishedWork: alreadyPublished };
    } catch (error) {
      throw await workspaces.abandon(mirror, remote, error);
    }
  };
  return withRetries(open, backoffMs, signal);
}

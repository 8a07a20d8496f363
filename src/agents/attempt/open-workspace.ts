import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/exit.ts';
import { withRetries } from '../../base/retry.ts';
import type { SavedCheckpoint } from '../../git/bundle.ts';
import type { Mirror } from '../../git/mirror.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { OpenWorkspaceRequest } from '../../git/workspace/workspaces.ts';
import { isHandover, type Job } from '../../protocol/agent.ts';
import type { Checkpoint, SavedWork } from '../../protocol/checkpoint.ts';
import { handoverOf } from '../../protocol/record.ts';
import { shortTaskId, type TaskId } from '../../protocol/values/ids.ts';
import { refusalCauseOf } from '../attempt-result.ts';
import type { Executor } from '../executors/executor.ts';
import { type PublishedResult, requireFreeBranch } from '../publish/free-branch.ts';
import type { Preflight } from '../publish/preflight.ts';
import type { JobDeps, StepDeps } from './job-deps.ts';

export interface OpenWorkspaceDeps
  extends Pick<JobDeps, 'workspaces' | 'files' | 'backoffMs'>,
    Pick<StepDeps, 'signal' | 'reportProgress'>,
    Pick<Preflight, 'remote' | 'identity' | 'defaultSubject'> {
  readonly job: Job;
  /** Identifies the event that the task responds to. See `eventOf`. */
  readonly event: string;
  readonly executor: Executor;
}

export interface OpenedWorkspace {
  readonly workspace: Workspace;
  /** The result that the task has already published. Null for follow-ups. */
  readonly result: PublishedResult | null;
  /**
   * The checkpoint that the workspace resumes from. Null if there is none, or if its work was applied to a newer
   * commit.
   */
  readonly saved: Checkpoint | null;
}

/**
 * Opens an attempt's workspace from the latest available work: a folder that the previous round left on this PC, the
 * last checkpoint, or a fresh clone. A follow-up on a pull request resumes the agent session of the preceding task.
 */
export async function openWorkspace(deps: OpenWorkspaceDeps): Promise<OpenedWorkspace> {
  const { job, reportProgress } = deps;
  const { saved } = job;
  if (deps.identity.isUnsigned)
    reportProgress('its commits will not be signed, because git cannot use your key without you');
  const keptOf = findUnsavedTask(job);
  if (keptOf !== null) {
    reportProgress(`fetching the repository, and what task ${shortTaskId(keptOf)} has left on this PC`);
    const fallbackText = saved === null ? 'starting afresh' : 'continuing from an older checkpoint';
    const opened = await tryRestore(deps, fallbackText, () => openFrom(deps, { keptOf }));
    if (opened !== null) return { ...opened, saved: null };
  }
  if (saved !== null) {
    const { task, checkpoint } = saved;
    const taskSuffix = task === job.task.id ? '' : ` at task ${shortTaskId(task)}`;
    const description = isHandover(job)
      ? 'the work that you have handed over'
      : `what attempt ${checkpoint.attempt}${taskSuffix} has saved`;
    reportProgress(`fetching the repository, and ${description}`);
    const openSaved = async () => openFrom(deps, { saved: await fetchSaved(deps, saved) });
    // No fallback for a handover: starting afresh would silently drop the user's own work.
    const opened = await (handoverOf(job.task.body) === null
      ? tryRestore(deps, 'starting afresh', openSaved)
      : openSaved());
    if (opened !== null) return { ...opened, saved: opened.workspace.saved && checkpoint };
  }
  const savedSession = job.task.body.savedSession;
  if (savedSession !== undefined && canResumeSession(deps, savedSession)) {
    reportProgress(`fetching the repository, and the agent's session at task ${shortTaskId(savedSession.task)}`);
    const openPublished = async () => openFrom(deps, { published: await fetchSaved(deps, savedSession) });
    const opened = await tryRestore(deps, 'starting a new session', openPublished);
    if (opened !== null) return { ...opened, saved: null };
  }
  reportProgress('fetching the repository');
  return { ...(await openFrom(deps, {})), saved: null };
}

/** Whether the executor can resume the saved session. */
const canResumeSession = ({ executor }: OpenWorkspaceDeps, { checkpoint: { session } }: SavedWork): boolean =>
  session !== null && session === executor.session;

/**
 * Returns the previous round's task if its work could not be checkpointed. Returns null once this round has a
 * checkpoint.
 */
const findUnsavedTask = ({ task, saved }: Job): TaskId | null =>
  saved?.task === task.id ? null : (task.body.unsavedWork?.task ?? null);

/** Runs `action`. If the earlier work is unusable, reports `fallbackText` as progress and returns null. */
async function tryRestore<T>(
  { reportProgress, signal }: OpenWorkspaceDeps,
  fallbackText: string,
  action: () => Promise<T>,
) {
  try {
    return await action();
  } catch (error) {
    signal.throwIfAborted();
    // Rethrow network and disk errors: starting afresh would pay for the same work twice.
    if (refusalCauseOf(error) !== null) throw error;
    reportProgress(`${fallbackText}: ${messageOf(error)}`);
    return null;
  }
}

/**
 * How long to retry fetching handed-over work. A task can be assigned before the user's PC has stored and sent that
 * work.
 */
const handoverTimeoutMs = 2 * 60_000;

async function fetchSaved(deps: OpenWorkspaceDeps, saved: SavedWork): Promise<SavedCheckpoint> {
  const { job, files, signal } = deps;
  const { task, checkpoint, holders } = saved;
  const deadline = performance.now() + (isHandover(job) ? handoverTimeoutMs : 0);
  const fetch = (): Promise<string> =>
    files.fetch(task, checkpoint.blob, holders, signal).catch(async (error: unknown) => {
      if (performance.now() >= deadline) throw error;
      await delay(500, undefined, { signal });
      return fetch();
    });
  const file = await fetch();
  return { base: checkpoint.base, commit: checkpoint.commit, file, withSession: canResumeSession(deps, saved) };
}

type EarlierWork = Partial<Pick<OpenWorkspaceRequest, 'saved' | 'keptOf' | 'published'>>;

async function openFrom(
  deps: OpenWorkspaceDeps,
  { saved = null, keptOf = null, published = null }: EarlierWork,
): Promise<Omit<OpenedWorkspace, 'saved'>> {
  const { job, event, remote, executor, workspaces, identity, defaultSubject, backoffMs, signal } = deps;
  const { task, attempt } = job;
  const { session, coAuthor = null } = executor;
  const request = { task, attempt, event, remote, identity, coAuthor, session, saved, keptOf, published, signal };
  let result: PublishedResult | null = null;
  const onFetched = async (mirror: Mirror): Promise<void> => {
    if (task.body.source.type !== 'pull') result = await requireFreeBranch(mirror, request);
  };
  const workspace = await withRetries(
    () => workspaces.open({ ...request, subjectLike: defaultSubject, onFetched }),
    backoffMs,
    signal,
  );
  return { workspace, result };
}

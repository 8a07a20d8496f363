import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/exit.ts';
import { retrying } from '../../base/retry.ts';
import type { Saved } from '../../git/bundle.ts';
import type { Mirror } from '../../git/mirror.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { OpenRequest } from '../../git/workspace/workspaces.ts';
import { isHandover, type Job } from '../../protocol/agent.ts';
import type { Checkpoint, SavedWork } from '../../protocol/checkpoint.ts';
import { handoverOf } from '../../protocol/record.ts';
import { shortTask, type TaskId } from '../../protocol/values/ids.ts';
import { causeOf } from '../ending.ts';
import type { Executor } from '../executors/executor.ts';
import { type PublishedResult, requireFreeBranch } from '../publish/free-branch.ts';
import type { Preflight } from '../publish/preflight.ts';
import type { JobParts, StepParts } from './job-parts.ts';

export interface OpeningParts
  extends Pick<JobParts, 'workspaces' | 'files' | 'backoffMs'>,
    Pick<StepParts, 'signal' | 'say'>,
    Pick<Preflight, 'remote' | 'identity' | 'subjectLike'> {
  readonly job: Job;
  /** What the task answers: see `eventOf`. */
  readonly event: string;
  readonly executor: Executor;
}

export interface OpenedWorkspace {
  readonly workspace: Workspace;
  /** What the task has published already. Null for follow-ups. */
  readonly result: PublishedResult | null;
  /**
   * The checkpoint that the workspace continues. Null if there is none, or if its work was applied to a newer commit.
   */
  readonly saved: Checkpoint | null;
}

/**
 * Opens an attempt's workspace from the latest work that is available: a folder that the last round left on this PC,
 * the last checkpoint, or the repository alone. A follow-up on a pull request continues the session of the work before
 * it.
 */
export async function openWorkspace(parts: OpeningParts): Promise<OpenedWorkspace> {
  const { job, say } = parts;
  const { saved } = job;
  if (parts.identity.isUnsigned) say('its commits will not be signed, because git cannot use your key without you');
  const keptOf = keptFor(job);
  if (keptOf !== null) {
    say(`fetching the repository, and what task ${shortTask(keptOf)} has left on this PC`);
    const instead = saved === null ? 'starting afresh' : 'continuing from an older checkpoint';
    const opened = await unlessBad(parts, instead, () => open(parts, { keptOf }));
    if (opened !== null) return { ...opened, saved: null };
  }
  if (saved !== null) {
    const { task, checkpoint } = saved;
    const whose = task === job.task.id ? '' : ` at task ${shortTask(task)}`;
    const what = isHandover(job)
      ? 'the work that you have handed over'
      : `what attempt ${checkpoint.attempt}${whose} has saved`;
    say(`fetching the repository, and ${what}`);
    const openSaved = async () => open(parts, { saved: await fetchSaved(parts, saved) });
    // To start afresh would silently drop a person's own work.
    const opened = await (handoverOf(job.task.body) === null
      ? unlessBad(parts, 'starting afresh', openSaved)
      : openSaved());
    if (opened !== null) return { ...opened, saved: opened.workspace.saved && checkpoint };
  }
  const earlier = job.task.body.savedSession;
  if (earlier !== undefined && hasSession(parts, earlier)) {
    say(`fetching the repository, and the agent's session at task ${shortTask(earlier.task)}`);
    const openPublished = async () => open(parts, { published: await fetchSaved(parts, earlier) });
    const opened = await unlessBad(parts, 'starting a new session', openPublished);
    if (opened !== null) return { ...opened, saved: null };
  }
  say('fetching the repository');
  return { ...(await open(parts, {})), saved: null };
}

/** Whether the executor can continue the saved session. */
const hasSession = ({ executor }: OpeningParts, { checkpoint: { session } }: SavedWork): boolean =>
  session !== null && session === executor.session;

/** The task of the last round, if its work could not be saved. Null once this round has saved its own. */
const keptFor = ({ task, saved }: Job): TaskId | null =>
  saved?.task === task.id ? null : (task.body.unsavedWork?.task ?? null);

/** Returns null if the earlier work cannot be used. People are then told what happens `instead`. */
async function unlessBad<T>({ say, signal }: OpeningParts, instead: string, action: () => Promise<T>) {
  try {
    return await action();
  } catch (error) {
    signal.throwIfAborted();
    // If only the network or the disk fails, do not start afresh: that would pay for the same work twice.
    if (causeOf(error) !== null) throw error;
    say(`${instead}: ${messageOf(error)}`);
    return null;
  }
}

/** A task can be assigned before the person's PC has stored and sent the work that it starts from. */
const handoverMs = 2 * 60_000;

async function fetchSaved(parts: OpeningParts, saved: SavedWork): Promise<Saved> {
  const { job, files, signal } = parts;
  const { task, checkpoint, holders } = saved;
  const end = performance.now() + (isHandover(job) ? handoverMs : 0);
  const fetch = (): Promise<string> =>
    files.fetch(task, checkpoint.blob, holders, signal).catch(async (error: unknown) => {
      if (performance.now() >= end) throw error;
      await delay(500, undefined, { signal });
      return fetch();
    });
  const file = await fetch();
  return { base: checkpoint.base, commit: checkpoint.commit, file, withSession: hasSession(parts, saved) };
}

type Earlier = Partial<Pick<OpenRequest, 'saved' | 'keptOf' | 'published'>>;

async function open(
  parts: OpeningParts,
  { saved = null, keptOf = null, published = null }: Earlier,
): Promise<Omit<OpenedWorkspace, 'saved'>> {
  const { job, event, remote, executor, workspaces, identity, subjectLike, backoffMs, signal } = parts;
  const { task, attempt } = job;
  const { session, coAuthor = null } = executor;
  const request = { task, attempt, event, remote, identity, coAuthor, session, saved, keptOf, published, signal };
  let result: PublishedResult | null = null;
  const onFetched = async (mirror: Mirror): Promise<void> => {
    if (task.body.source.type !== 'pull') result = await requireFreeBranch(mirror, request);
  };
  const workspace = await retrying(() => workspaces.open({ ...request, subjectLike, onFetched }), backoffMs, signal);
  return { workspace, result };
}

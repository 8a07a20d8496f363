import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFreshFile } from '../../../base/files/fresh-file.ts';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import type { Job } from '../../../protocol/agent.ts';
import { handoverOf } from '../../../protocol/task/source.ts';
import type { ExecutorContext } from '../executor.ts';

/** The mesh's own files in a session folder. They travel in checkpoints, and the agent can change them. */
export const SessionFiles = {
  /** The id of the conversation to resume. */
  id: 'id',
  /** The id of the task in which an agent had to start a new conversation. */
  lost: 'lost',
  /** Set if the API does not accept the saved conversation: `rejected` or `refused`, and the id of the task. */
  rejection: 'rejection',
  /** What the agent has read of the issue and of people's replies. */
  heard: 'heard',
} as const;

type SessionOfTask = Pick<ExecutorContext, 'sessionDir' | 'task'>;

/** Returns an empty string if the file is missing. */
export const readSessionFile = async (sessionDir: string, name: keyof typeof SessionFiles): Promise<string> =>
  (await readRegularFile(join(sessionDir, SessionFiles[name]), 200))?.trim() ?? '';

/** The mesh writes `heard` also for an agent that saves no conversation, so that file alone is no session. */
export const containsSession = async (sessionDir: string): Promise<boolean> =>
  (await readdir(sessionDir).catch(() => [])).some((name) => name !== SessionFiles.heard);

/** Records the loss in the session, so that the result still reports it if another PC finishes the task. */
export const markConversationLost = ({ sessionDir, task }: SessionOfTask): Promise<void> =>
  writeFreshFile(join(sessionDir, SessionFiles.lost), task.id);

/** Records a loss if the task has had a conversation, and none was restored: it was too large, or is another agent's. */
export async function markIfSessionIsMissing({ task, saved }: Job, sessionDir: string): Promise<void> {
  const checkpoints = [handoverOf(task.body), saved?.checkpoint, task.body.savedSession?.checkpoint];
  if (checkpoints.some((checkpoint) => checkpoint?.session != null) && (await readdir(sessionDir)).length === 0)
    await markConversationLost({ sessionDir, task });
}

export const wasConversationLost = async ({ sessionDir, task }: SessionOfTask): Promise<boolean> =>
  (await readSessionFile(sessionDir, 'lost')) === task.id;

/** `refused` is a refusal by policy, and `rejected` any other. */
type RejectionType = 'refused' | 'rejected';

/** Keeps later runs, also on other PCs, from sending the conversation again. */
export const markRejection = ({ sessionDir, task }: SessionOfTask, type: RejectionType): Promise<void> =>
  writeFreshFile(join(sessionDir, SessionFiles.rejection), `${type} ${task.id}`);

export async function readRejection({
  sessionDir,
}: SessionOfTask): Promise<{ readonly type: RejectionType; readonly task: string } | null> {
  const [type, task = ''] = (await readSessionFile(sessionDir, 'rejection')).split(' ');
  return type === 'refused' || type === 'rejected' ? { type, task } : null;
}

export const clearRejection = ({ sessionDir }: SessionOfTask): Promise<void> =>
  rm(join(sessionDir, SessionFiles.rejection), { recursive: true, force: true });

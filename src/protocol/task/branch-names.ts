import type { Task, TaskBody } from '../record.ts';
import { existingBranchOf, type ScheduledRun, scheduledRunOf } from './source.ts';

/**
 * Returns the name of the result branch. Every peer computes the same name, so the git server can reject a duplicate
 * result.
 */
export function resultBranchOf(task: Pick<Task, 'id' | 'body'>): string {
  const { source, round, branch } = task.body;
  const suffix = round > 1 ? `-${round}` : '';
  const run = scheduledRunOf(task.body);
  const promptBranch = run === null ? `peer/task-${task.id.slice(0, 8)}` : scheduleBranchOf(run);
  const newName = source.type === 'issue' ? (branch ?? `peer/issue-${source.number}`) : promptBranch;
  return existingBranchOf(task.body)?.branch ?? `${newName}${suffix}`;
}

/**
 * Returns the branch names to try for the result, in order. An issue gets a fallback name, because another mesh or a
 * user may have taken the default name. The fallback ends in part of `eventId`, which is unique to this mesh.
 */
export function candidateBranchesOf(task: Pick<Task, 'id' | 'body'>, eventId: string): readonly [string, ...string[]] {
  const defaultName = resultBranchOf(task);
  return task.body.source.type === 'issue' ? [defaultName, `${defaultName}-${eventId.slice(0, 8)}`] : [defaultName];
}

export const scheduleBranchOf = ({ name, slot }: ScheduledRun): string => `peer/schedule/${name}/${slot}`;

export const isBranchForIssue = (issue: number, branch: string): boolean =>
  branch === `peer/issue-${issue}` || branch.startsWith(`peer/issue-${issue}-`);

/** Returns the branch that the work starts from, or null for the remote's default branch. */
export const startBranchOf = (body: TaskBody): string | null => existingBranchOf(body)?.branch ?? body.base;

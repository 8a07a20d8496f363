import type { RepositoryName } from '../../forge/names.ts';
import type { SubmitReply } from '../../protocol/messages.ts';
import { isTerminal, type TaskState } from '../../protocol/state.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import { inBatches, type PullRequestStatus, watchKeyOf } from '../../protocol/watching/watch.ts';
import { listRounds } from '../tasks/issue-rounds.ts';
import type { TaskLookup } from '../tasks/known-task.ts';
import type { Mesh, MeshCommand } from './mesh.ts';
import { alsoUnderFormerNames, underCurrentNames } from './renamed.ts';

/** Returns the tasks on this PC's forge, under the present names of their repositories. */
export const lookupOf = (mesh: Mesh): TaskLookup => underCurrentNames(mesh.view(), mesh.pc.server);

export const roundsOf = (mesh: Mesh, key: TaskKey): ReturnType<typeof listRounds> => listRounds(lookupOf(mesh), key);

/** Whether this peer has reached its limit of open tasks. */
export const isFull = (mesh: Mesh): boolean => mesh.view().peersAtTaskLimit().includes(mesh.pc.id);

/** Whether `name` is a specialist that this PC has or can borrow, or a specialty that any PC advertises. */
export function isSpecialty(mesh: Mesh, name: string): boolean {
  const peers = mesh.view().peers();
  return mesh.pc.specialists.has(name) || peers.some(({ advert }) => advert.specialties.includes(name));
}

/** Returns the numbers of the issues that have an unfinished task, whatever their state on the forge. */
export function listIssuesWithOpenTask(
  mesh: Mesh,
  repository: RepositoryName,
  isWanted: (state: TaskState) => boolean = () => true,
): readonly number[] {
  const key = watchKeyOf(repository);
  const issues = lookupOf(mesh)
    .tasks()
    .flatMap(({ task, state }) => {
      const issue = isTerminal(state) || !isWanted(state) ? null : parseIssueKey(task.body.key);
      return issue?.repository === key ? issue.number : [];
    });
  return [...new Set(issues)];
}

export async function broadcastPulls(mesh: Mesh, statuses: readonly PullRequestStatus[]): Promise<void> {
  for (const pulls of inBatches(alsoUnderFormerNames(mesh.view(), statuses))) await mesh.send({ type: 'pulls', pulls });
}

export async function submitTask(mesh: Mesh, command: Extract<MeshCommand, { draft: Draft }>): Promise<SubmitReply> {
  const result = await mesh.send(command);
  if (result.type === 'refused' || 'task' in result) return result;
  throw new Error(`bug: a submission was answered with ${result.type}`);
}

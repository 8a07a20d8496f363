import type { TaskKey } from '../../protocol/values/ids.ts';
import { replaceKeyRepository } from '../../protocol/values/task-key.ts';
import { type PullRequestStatus, watchKeyOf } from '../../protocol/watch.ts';
import type { KnownTask, TaskLookup } from '../tasks/known-task.ts';
import type { MeshView } from './mesh.ts';

/**
 * Looks up tasks as if each watched repository had always had its current name. A stored task keeps the name that it
 * was signed with, so after a rename its work would start again, with a new budget.
 *
 * Leaves out the tasks of other forges than `server`, whose repositories may have the same names.
 */
export function underCurrentNames<T extends KnownTask>(
  view: TaskLookup<T> & Pick<MeshView, 'watches'>,
  server: string | undefined,
): TaskLookup<T> {
  const watches = view.watches();
  const renames = watches.flatMap(({ key, watch }) => {
    if (watch.formerly === undefined) return [];
    // Another watched repository may have taken over the old name.
    const until = watches.find((other) => other.key === watch.formerly)?.watch.since ?? Infinity;
    return { from: watch.formerly, to: key, until, owner: watch.owner, name: watch.name };
  });
  const isOnServer = ({ task: { body } }: T) => body.repository.type !== 'github' || body.repository.server === server;
  const formerRoundsOf = (key: TaskKey) =>
    renames
      .flatMap(({ from, to }) => replaceKeyRepository(key, to, from) ?? [])
      .flatMap((formerKey) => view.rounds(formerKey));
  // Round numbers start again under the new name.
  const roundOffsetOf = (key: TaskKey): number => Math.max(0, ...formerRoundsOf(key).map(({ round }) => round));
  const translate = (taskView: T): T => {
    if (renames.length === 0) return taskView;
    const { task, pull } = taskView;
    const { body } = task;
    const repositoryKey = body.repository.type === 'github' ? watchKeyOf(body.repository) : null;
    const rename = renames.find(({ from, until }) => from === repositoryKey && body.createdAt < until);
    if (rename === undefined)
      return { ...taskView, task: { ...task, body: { ...body, round: body.round + roundOffsetOf(body.key) } } };
    const { from, to, owner, name } = rename;
    const key = replaceKeyRepository(body.key, from, to) ?? body.key;
    return {
      ...taskView,
      task: { ...task, body: { ...body, key, repository: { ...body.repository, type: 'github', owner, name } } },
      pull: pull && { ...pull, repository: to },
    };
  };
  return {
    tasks: () => view.tasks().filter(isOnServer).map(translate),
    task: (id) => {
      const taskView = view.task(id);
      return taskView && isOnServer(taskView) ? translate(taskView) : null;
    },
    rounds: (key) => [
      ...formerRoundsOf(key),
      ...view.rounds(key).map((round) => ({ ...round, round: round.round + roundOffsetOf(key) })),
    ],
  };
}

/** The way back: the core matches a pull request to its tasks by the repository's name as a task has stored it. */
export function alsoUnderFormerNames(
  view: MeshView,
  pulls: readonly PullRequestStatus[],
): readonly PullRequestStatus[] {
  const formerNames = new Map(view.watches().map(({ key, watch }) => [key, watch.formerly]));
  return pulls.flatMap((pull) => {
    const repository = formerNames.get(pull.repository);
    return repository === undefined || formerNames.has(repository) ? pull : [{ ...pull, repository }, pull];
  });
}

import type { TaskKey } from '../../protocol/values/ids.ts';
import { replaceKeyRepository } from '../../protocol/values/task-key.ts';
import { listRenames } from '../../protocol/watching/repository-names.ts';
import { type WatchKey, watchKeyOf } from '../../protocol/watching/watch.ts';
import type { KnownRound, KnownTask, TaskLookup } from '../tasks/known-task.ts';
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
  const renames = listRenames(view.watches());
  const isOnServer = ({ task: { body } }: T) => body.repository.type !== 'github' || body.repository.server === server;
  const formerRoundsOf = (key: TaskKey) =>
    renames.flatMap(({ from, to, until }) => {
      const formerKey = replaceKeyRepository(key, to, from);
      const isOwn = ({ task, endedAt }: KnownRound) => (view.task(task)?.task.body.createdAt ?? endedAt ?? 0) < until;
      return formerKey === null ? [] : [view.rounds(formerKey).filter(isOwn)];
    });
  const rounds = (key: TaskKey) => mergeRounds([...formerRoundsOf(key), view.rounds(key)]);
  const translate = (taskView: T): T => {
    if (renames.length === 0) return taskView;
    const { task, pull } = taskView;
    const { body } = task;
    const repositoryKey = body.repository.type === 'github' ? watchKeyOf(body.repository) : null;
    const rename = renames.find(({ from, until }) => from === repositoryKey && body.createdAt < until);
    const key = (rename && replaceKeyRepository(body.key, rename.from, rename.to)) ?? body.key;
    const round = rounds(key).find((one) => one.task === task.id)?.round ?? body.round;
    if (rename === undefined) return { ...taskView, task: { ...task, body: { ...body, round } } };
    const repository = { ...body.repository, type: 'github', owner: rename.owner, name: rename.name } as const;
    return {
      ...taskView,
      task: { ...task, body: { ...body, key, round, repository } },
      pull: pull && { ...pull, repository: rename.to },
    };
  };
  return {
    tasks: () => view.tasks().filter(isOnServer).map(translate),
    task: (id) => {
      const taskView = view.task(id);
      return taskView && isOnServer(taskView) ? translate(taskView) : null;
    },
    rounds,
  };
}

/**
 * Round numbers start again under each name, so each round's number is raised by the rounds that have ended before it
 * under the other names. The order of the names only breaks ties, because a repository can get an old name back.
 */
function mergeRounds(roundsByName: readonly (readonly KnownRound[])[]): readonly KnownRound[] {
  const lists = roundsByName.filter((rounds) => rounds.length > 0);
  if (lists.length < 2) return lists[0] ?? [];
  const endOf = ({ endedAt }: KnownRound): number => endedAt ?? Infinity;
  const offsetOf = (round: KnownRound, ownIndex: number): number =>
    lists.reduce((sum, others, index) => {
      const isBefore = (other: KnownRound) =>
        endOf(other) < endOf(round) || (endOf(other) === endOf(round) && index < ownIndex);
      return index === ownIndex ? sum : sum + Math.max(0, ...others.filter(isBefore).map((other) => other.round));
    }, 0);
  return lists
    .flatMap((rounds, index) => rounds.map((round) => ({ ...round, round: round.round + offsetOf(round, index) })))
    .sort((a, b) => a.round - b.round);
}

/** The way back: the core matches a status to its tasks by the repository's name as a task has stored it. */
export function alsoUnderFormerNames<T extends { readonly repository: WatchKey }>(
  view: MeshView,
  pulls: readonly T[],
): T[] {
  const renames = listRenames(view.watches()).filter(({ until }) => until === Infinity);
  return pulls.flatMap((pull) => [
    ...renames.filter(({ to }) => to === pull.repository).map(({ from }) => ({ ...pull, repository: from })),
    pull,
  ]);
}

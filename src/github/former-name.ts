import type { TaskKey } from '../protocol/values/ids.ts';
import { issueKey, parseIssueKey, pullKeyPrefix } from '../protocol/values/task-key.ts';
import { type WatchKey, watchKeyOf } from '../protocol/watch.ts';
import type { WatcherMesh } from './watch/mesh.ts';

/**
 * Wraps `mesh` for a renamed repository, so that every lookup also finds the tasks whose keys contain the former name.
 * Otherwise finished work would start again, and its pull requests would no longer be followed.
 */
export function withFormerName(mesh: WatcherMesh, formerSlug: WatchKey): WatcherMesh {
  const [formerOwner = '', formerName = ''] = formerSlug.split('/');
  const formerRepository = { owner: formerOwner, name: formerName };
  const toFormerKey = (key: TaskKey): TaskKey => issueKey(formerRepository, parseIssueKey(key)?.number ?? 0);
  const toFormerPrefix = (prefix: string): string =>
    pullKeyPrefix(formerRepository, Number(/!(\d+):$/.exec(prefix)?.[1]));
  return {
    rounds: (key) => [...mesh.rounds(toFormerKey(key)), ...mesh.rounds(key)],
    listIssuesWithOpenTask: (repository) => [
      ...new Set([...mesh.listIssuesWithOpenTask(formerRepository), ...mesh.listIssuesWithOpenTask(repository)]),
    ],
    cancelTasks: async (key, trigger) => {
      await mesh.cancelTasks(toFormerKey(key), trigger);
      await mesh.cancelTasks(key, trigger);
    },
    listMeshPulls: (repository) => {
      const pulls = [...mesh.listMeshPulls(formerRepository), ...mesh.listMeshPulls(repository)];
      return [...new Map(pulls.map((pull) => [pull.number, pull])).values()];
    },
    listFollowUps: (prefix) => {
      const oldPrefix = toFormerPrefix(prefix);
      const oldTasks = mesh.listFollowUps(oldPrefix).map((task) => ({
        ...task,
        key: task.key.replace(oldPrefix, prefix) as TaskKey,
      }));
      return [...oldTasks, ...mesh.listFollowUps(prefix)];
    },
    cancelFollowUps: async (prefix, reason) => {
      await mesh.cancelFollowUps(toFormerPrefix(prefix), reason);
      await mesh.cancelFollowUps(prefix, reason);
    },
    broadcastPulls: async (pulls) => {
      const oldPullNumbers = new Set(mesh.listMeshPulls(formerRepository).map(({ number }) => number));
      const oldPulls = pulls.filter(({ number }) => oldPullNumbers.has(number));
      if (oldPulls.length > 0)
        await mesh.broadcastPulls(oldPulls.map((pull) => ({ ...pull, repository: watchKeyOf(formerRepository) })));
      await mesh.broadcastPulls(pulls);
    },
    submitFollowUp: (originalTask, draft, repository) => {
      const { owner, name } = repository;
      return mesh.submitFollowUp(originalTask, { ...draft, repository: { type: 'github', owner, name } }, repository);
    },
    watches: () => mesh.watches(),
    advertisePollable: (keys) => mesh.advertisePollable(keys),
    isSpecialty: (word) => mesh.isSpecialty(word),
    isFull: () => mesh.isFull(),
    startTask: (repository, trigger) => mesh.startTask(repository, trigger),
    sendNote: async (keyPrefix, trigger) => {
      await mesh.sendNote(
        keyPrefix.includes('!') ? toFormerPrefix(keyPrefix) : toFormerKey(keyPrefix as TaskKey),
        trigger,
      );
      await mesh.sendNote(keyPrefix, trigger);
    },
    warnFollowUpProblem: (repository, number, problem) => mesh.warnFollowUpProblem(repository, number, problem),
    warnAutoMergeProblem: (repository, problem) => mesh.warnAutoMergeProblem(repository, problem),
  };
}

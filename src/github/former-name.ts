import type { TaskKey } from '../protocol/values/ids.ts';
import { issueKey, parseIssueKey, pullKeyPrefix } from '../protocol/values/task-key.ts';
import { type WatchKey, watchKeyOf } from '../protocol/watch.ts';
import type { WatcherMesh } from './watch/mesh.ts';

/**
 * Wraps the mesh for the watcher of a renamed repository, so that tasks keyed by the former name count as its own.
 * Otherwise finished work would start again, and its pull requests would no longer be followed.
 */
export function withFormerName(mesh: WatcherMesh, former: WatchKey): WatcherMesh {
  const [formerOwner = '', formerName = ''] = former.split('/');
  const formerRepository = { owner: formerOwner, name: formerName };
  const formerKey = (key: TaskKey): TaskKey => issueKey(formerRepository, parseIssueKey(key)?.number ?? 0);
  const formerPrefix = (prefix: string): string =>
    pullKeyPrefix(formerRepository, Number(/!(\d+):$/.exec(prefix)?.[1]));
  return {
    rounds: (key) => [...mesh.rounds(formerKey(key)), ...mesh.rounds(key)],
    openIssues: (repository) => [...new Set([...mesh.openIssues(formerRepository), ...mesh.openIssues(repository)])],
    stop: async (key, trigger) => {
      await mesh.stop(formerKey(key), trigger);
      await mesh.stop(key, trigger);
    },
    ownPulls: (repository) => {
      const pulls = [...mesh.ownPulls(formerRepository), ...mesh.ownPulls(repository)];
      return [...new Map(pulls.map((pull) => [pull.number, pull])).values()];
    },
    followUps: (prefix) => {
      const oldPrefix = formerPrefix(prefix);
      const oldTasks = mesh.followUps(oldPrefix).map((task) => ({
        ...task,
        key: task.key.replace(oldPrefix, prefix) as TaskKey,
      }));
      return [...oldTasks, ...mesh.followUps(prefix)];
    },
    cancelFollowUps: async (prefix, reason) => {
      await mesh.cancelFollowUps(formerPrefix(prefix), reason);
      await mesh.cancelFollowUps(prefix, reason);
    },
    broadcastPulls: async (pulls) => {
      const oldPullNumbers = new Set(mesh.ownPulls(formerRepository).map(({ number }) => number));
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
    start: (repository, trigger) => mesh.start(repository, trigger),
    sendNote: async (keyPrefix, trigger) => {
      await mesh.sendNote(keyPrefix.includes('!') ? formerPrefix(keyPrefix) : formerKey(keyPrefix as TaskKey), trigger);
      await mesh.sendNote(keyPrefix, trigger);
    },
    warnOfPull: (repository, number, problem) => mesh.warnOfPull(repository, number, problem),
    warnOfMerging: (repository, problem) => mesh.warnOfMerging(repository, problem),
  };
}

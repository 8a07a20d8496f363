import type { TaskKey } from '../protocol/values/ids.ts';
import { issueIn, issueKey, pullKeyPrefix } from '../protocol/values/task-key.ts';
import { type WatchKey, watchKeyOf } from '../protocol/watch.ts';
import type { WatcherMesh } from './watch/mesh.ts';

/**
 * The mesh as the watcher of a renamed repository sees it: tasks that have its former name in their keys are its tasks
 * too. Otherwise, work that was done before the renaming would start again, and its pull requests would be forgotten.
 */
export function withFormerName(mesh: WatcherMesh, former: WatchKey): WatcherMesh {
  const [formerOwner = '', formerName = ''] = former.split('/');
  const formerly = { owner: formerOwner, name: formerName };
  const formerKey = (key: TaskKey): TaskKey => issueKey(formerly, issueIn(key)?.number ?? 0);
  const formerPrefix = (prefix: string): string => pullKeyPrefix(formerly, Number(/!(\d+):$/.exec(prefix)?.[1]));
  return {
    rounds: (key) => [...mesh.rounds(formerKey(key)), ...mesh.rounds(key)],
    openIssues: (repository) => [...new Set([...mesh.openIssues(formerly), ...mesh.openIssues(repository)])],
    stop: async (key, trigger) => {
      await mesh.stop(formerKey(key), trigger);
      await mesh.stop(key, trigger);
    },
    ownPulls: (repository) => {
      const pulls = [...mesh.ownPulls(formerly), ...mesh.ownPulls(repository)];
      return [...new Map(pulls.map((pull) => [pull.number, pull])).values()];
    },
    followUps: (prefix) => {
      const before = formerPrefix(prefix);
      const earlier = mesh.followUps(before).map((task) => ({
        ...task,
        key: task.key.replace(before, prefix) as TaskKey,
      }));
      return [...earlier, ...mesh.followUps(prefix)];
    },
    cancelFollowUps: async (prefix, reason) => {
      await mesh.cancelFollowUps(formerPrefix(prefix), reason);
      await mesh.cancelFollowUps(prefix, reason);
    },
    tellPulls: async (pulls) => {
      const before = new Set(mesh.ownPulls(formerly).map(({ number }) => number));
      const known = pulls.filter(({ number }) => before.has(number));
      if (known.length > 0) await mesh.tellPulls(known.map((pull) => ({ ...pull, repository: watchKeyOf(formerly) })));
      await mesh.tellPulls(pulls);
    },
    followUp: (first, draft, repository) => {
      const { owner, name } = repository;
      return mesh.followUp(first, { ...draft, repository: { type: 'github', owner, name } }, repository);
    },
    watches: () => mesh.watches(),
    notePolls: (keys) => mesh.notePolls(keys),
    isSpecialty: (word) => mesh.isSpecialty(word),
    isFull: () => mesh.isFull(),
    start: (repository, trigger) => mesh.start(repository, trigger),
    say: async (keyStart, trigger) => {
      await mesh.say(keyStart.includes('!') ? formerPrefix(keyStart) : formerKey(keyStart as TaskKey), trigger);
      await mesh.say(keyStart, trigger);
    },
    warnOfPull: (repository, number, problem) => mesh.warnOfPull(repository, number, problem),
    warnOfMerging: (repository, problem) => mesh.warnOfMerging(repository, problem),
  };
}

/** Replaces the functions through which the real code reaches a server, git, a disk or a real timer. */

import { vi } from 'vitest';
import type { Environment } from '../../../src/base/process-context.ts';
import * as retry from '../../../src/base/retry.ts';
import * as ownConfig from '../../../src/daemon/requests/own-config.ts';
import * as config from '../../../src/daemon/startup/config.ts';
import * as branches from '../../../src/forge/git/branches.ts';
import * as cleanMerges from '../../../src/forge/git/clean-merges.ts';
import * as repairDiffs from '../../../src/forge/git/repair-diffs.ts';
import * as routineConflict from '../../../src/forge/git/routine-conflict.ts';
import * as undoneChange from '../../../src/forge/git/undone-change.ts';
import * as open from '../../../src/forge/open.ts';
import type { ForgeServer } from '../../../src/forge/server.ts';
import * as gitQueries from '../../../src/git/git-queries.ts';
import * as files from '../../../src/peer/home/files.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { sleep } from './agents.ts';
import { historyOf, type MemoryForge } from './forge.ts';

const servers = new WeakMap<Environment, ForgeServer>();

/** Returns an environment in which `openForge` opens this server. */
export function envOf(server: ForgeServer): Environment {
  const env = { PEER_HOME: '/nowhere' };
  servers.set(env, server);
  return env;
}

const waitBeforeRetry = (error: unknown, delayMs: number): Promise<void> =>
  retry.isTransient(error) ? sleep(delayMs) : Promise.reject(error);

const withRetries = <T>(action: () => Promise<T>, [delayMs, ...laterMs]: readonly number[]): Promise<T> =>
  delayMs === undefined
    ? action()
    : action().catch((error) => waitBeforeRetry(error, delayMs).then(() => withRetries(action, laterMs)));

const toNewFile = (path: string): repairDiffs.FileDiff => ({
  oldPath: path,
  path,
  hunks: [{ added: [path], removed: [] }],
});

export function useMemoryForIo(forge: MemoryForge): Disposable {
  const disk = new Map<string, string>();
  const filesOf = ({ head }: undoneChange.Revision) => forge.commits.get(head)?.files ?? [];
  const undoneOf = ({ head }: undoneChange.Revision) => (forge.commits.get(head)?.undoesMain ? ['main.ts'] : []);
  const spies = [
    vi.spyOn(open, 'openForge').mockImplementation((env) => servers.get(env) as ForgeServer),
    vi.spyOn(config, 'loadNormalizedConfig').mockResolvedValue({}),
    vi.spyOn(ownConfig, 'loadConfigIfAny').mockResolvedValue({}),
    vi.spyOn(retry, 'waitBeforeRetry').mockImplementation(waitBeforeRetry),
    vi.spyOn(retry, 'withRetries').mockImplementation(withRetries),
    vi.spyOn(files, 'tryReadFile').mockImplementation(async (path) => disk.get(path) ?? null),
    vi.spyOn(files, 'writeAtomically').mockImplementation(async (path, text) => void disk.set(path, `${text}`)),
    vi
      .spyOn(gitQueries, 'isAncestor')
      .mockImplementation(async (older, newer) =>
        historyOf(forge.commits.get(newer as CommitId) ?? null).some(({ id }) => id === older),
      ),
    vi.spyOn(branches, 'readTip').mockImplementation(async (_remote, branch) => {
      const tip = forge.branches.get(branch);
      if (tip === undefined) return null;
      const verified = { passed: true, failed: false, unverified: null, unchecked: null }[tip.verdict];
      return { commit: tip.id, task: null, attempt: null, event: null, ...tip.trailers, verified, review: null };
    }),
    vi.spyOn(branches, 'pushBranch').mockImplementation(async (_remote, { branch, commit: id, expectedTip }) => {
      const [tip, commit] = [forge.branches.get(branch)?.id ?? null, forge.commits.get(id)];
      if (tip === id) return { type: 'pushed' };
      if (tip !== expectedTip || commit === undefined) return { type: 'moved' };
      forge.noteWrite(`pushes ${id.slice(0, 7)} (${commit.verdict}) to ${branch}`);
      forge.push(branch, commit);
      return { type: 'pushed' };
    }),
    vi.spyOn(cleanMerges, 'findCleanMerges').mockImplementation(async (_remote, { branch }) => {
      const history = historyOf(forge.branches.get(branch) ?? null);
      return new Map(
        history.flatMap(({ id, parent, isCleanMerge }) => (isCleanMerge && parent ? [[id, parent.id]] : [])),
      );
    }),
    vi
      .spyOn(undoneChange, 'findUndoneFile')
      .mockImplementation(
        async (_remote, { approved, repairs }) =>
          filesOf(approved).find((path) => repairs.some((repair) => !filesOf(repair).includes(path))) ?? null,
      ),
    vi.spyOn(repairDiffs, 'fetchRepairDiffs').mockImplementation(async (_remote, before, after) => ({
      before: filesOf(before).map(toNewFile),
      after: [...filesOf(after), ...undoneOf(after)].map(toNewFile),
      base: undoneOf(after).map(toNewFile),
      arrived: [],
    })),
    vi.spyOn(routineConflict, 'isConflictRoutine').mockImplementation(async () => forge.overlap === 'change-log'),
    vi.spyOn(repairDiffs, 'fetchEditedSettings').mockResolvedValue([]),
    vi.spyOn(branches, 'removeBranch').mockImplementation(async (_remote, branch) => forge.branches.delete(branch)),
  ];
  return {
    [Symbol.dispose]() {
      for (const spy of spies) spy.mockRestore();
    },
  };
}

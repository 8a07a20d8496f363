import { needsPersonMs } from '../../facts/groups.ts';
import { GitError, git } from '../../git/git.ts';
import type { PeerService } from '../../peer/service.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { PullFacts } from '../../protocol/watch.ts';

/** Tells the mesh which branches people have merged or deleted, of those that this PC has left in their folders. */
export async function tellBranches(
  service: Pick<PeerService, 'self' | 'view' | 'command'>,
  now: WallMs,
): Promise<void> {
  for (const { task, state, resolution } of service.view().tasks()) {
    const { repository, base } = task.body;
    const { phase, attempts } = state;
    const last = attempts.at(-1);
    if (phase.name !== 'done' || repository.type !== 'path' || last?.worker !== service.self) continue;
    if (now - (last.endedAt ?? 0) > needsPersonMs || resolution !== null) continue;
    const fate = await fateOf(phase.result, repository.path, base ?? 'HEAD');
    if (fate === 'open') continue;
    await service.command({ type: 'resolve', task: task.id, resolution: { state: fate, at: now, by: null } });
  }
}

/** Open if the folder cannot be read, because it may come back. */
async function fateOf({ branch, commit }: TaskResult, cwd: string, base: string): Promise<PullFacts['state']> {
  const folder = { cwd, asPerson: true };
  try {
    const found = await git(['for-each-ref', '--format=%(objectname) %(HEAD)', `refs/heads/${branch}`], folder);
    const [tip = '', isCheckedOut] = found.stdout.trim().split(' ');
    if (isCheckedOut) return 'open';
    // People often delete a branch right after they have merged it.
    const work = tip || commit;
    if (work === null) return 'closed';
    // Lists the commits whose changes are missing there. So a squash merge or a rebase of the work is found, too.
    const { stdout } = await git(['cherry', base, work], folder);
    if (!/^\+/m.test(stdout)) return 'merged';
    return tip === '' ? 'closed' : 'open';
  } catch (error) {
    if (error instanceof GitError) return 'open';
    throw error;
  }
}

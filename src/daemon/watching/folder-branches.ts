import { needsPersonMs } from '../../facts/groups.ts';
import { GitError, git } from '../../git/git.ts';
import type { PeerService } from '../../peer/service.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { endOf, type PullFacts } from '../../protocol/watch.ts';

/** PCs that were off hear it within this time. */
const repeatMs = 2 * 60_000;

/** Tells the mesh which branches people have merged or deleted, of those that this PC has left in their folders. */
export async function tellBranches(
  service: Pick<PeerService, 'self' | 'view' | 'command'>,
  now: WallMs,
): Promise<void> {
  const facts: PullFacts[] = [];
  for (const { task, state, pull } of service.view().tasks()) {
    const { repository, base } = task.body;
    const { phase, attempts } = state;
    const last = attempts.at(-1);
    if (phase.name !== 'done' || repository.type !== 'path' || last?.worker !== service.self) continue;
    if (now - (last.endedAt ?? 0) > needsPersonMs || (pull !== null && now - pull.at < repeatMs)) continue;
    const fate = pull?.state ?? (await fateOf(phase.result, repository.path, base ?? 'HEAD'));
    if (fate === 'open') continue;
    facts.push(endOf(task.id, fate, now));
  }
  if (facts.length > 0) await service.command({ type: 'pulls', pulls: facts.slice(-Limits.pullsPerMessage) });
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

import { GitError, git } from '../../git/git.ts';
import type { PeerService } from '../../peer/service.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { PullRequestStatus } from '../../protocol/watch.ts';
import { attentionPeriodMs } from '../../view/groups.ts';

/**
 * Tells the mesh which result branches the user has merged or deleted. Checks only the branches that this PC published
 * to a repository in a local folder.
 */
export async function reportBranchStates(
  service: Pick<PeerService, 'self' | 'view' | 'sendCommand'>,
  now: WallMs,
): Promise<void> {
  for (const { task, state, resolution } of service.view().tasks()) {
    const { repository, base } = task.body;
    const { phase, attempts } = state;
    const lastAttempt = attempts.at(-1);
    if (phase.name !== 'done' || repository.type !== 'path' || lastAttempt?.worker !== service.self) continue;
    if (now - (lastAttempt.endedAt ?? 0) > attentionPeriodMs || resolution !== null) continue;
    const branchState = await readBranchState(phase.result, repository.path, base ?? 'HEAD');
    if (branchState === 'open') continue;
    await service.sendCommand({
      type: 'resolve',
      task: task.id,
      resolution: { state: branchState, at: now, by: null },
    });
  }
}

/**
 * Returns `open`, `merged` or `closed` (deleted without a merge). An unreadable folder gives `open`, because the
 * failure may be temporary.
 */
async function readBranchState(
  { branch, commit }: TaskResult,
  cwd: string,
  base: string,
): Promise<PullRequestStatus['state']> {
  const gitOptions = { cwd, loadsUserConfig: true };
  try {
    const refInfo = await git(['for-each-ref', '--format=%(objectname) %(HEAD)', `refs/heads/${branch}`], gitOptions);
    const [tip = '', isCheckedOut] = refInfo.stdout.trim().split(' ');
    if (isCheckedOut) return 'open';
    // If the branch is gone, use the task's result commit instead: users often delete a branch right after merging it.
    const workCommit = tip || commit;
    if (workCommit === null) return 'closed';
    // `git cherry` compares patches rather than commit ids, so it also detects a rebased merge, or a squash merge of a
    // single commit.
    const { stdout } = await git(['cherry', base, workCommit], gitOptions);
    if (!/^\+/m.test(stdout)) return 'merged';
    return tip === '' ? 'closed' : 'open';
  } catch (error) {
    if (error instanceof GitError) return 'open';
    throw error;
  }
}

import { lastLine } from '../../base/lines.ts';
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
    const hasWork = async (revision: string): Promise<boolean> =>
      !/^\+/m.test((await git(['cherry', revision, workCommit], gitOptions)).stdout);
    if (!(await hasWork(base))) return tip === '' ? 'closed' : 'open';
    if (base !== 'HEAD') return 'merged';
    // A detached HEAD, or a branch that had the work from its start, only tries it out.
    const headRef = (await git(['rev-parse', '--symbolic-full-name', 'HEAD'], gitOptions)).stdout.trim();
    if (headRef === 'HEAD') return 'open';
    // Reflog entries expire, so the oldest one may be the merge itself. Only the entry for the creation tells the start.
    const creation = ['rev-list', '--walk-reflogs', '--grep-reflog=^branch: Created from', headRef, '--'];
    const firstTip = lastLine((await git(creation, gitOptions)).stdout);
    return firstTip !== '' && (await hasWork(firstTip)) ? 'open' : 'merged';
  } catch (error) {
    if (error instanceof GitError) return 'open';
    throw error;
  }
}

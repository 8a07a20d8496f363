import { lastLine } from '../../base/lines.ts';
import { GitError, git } from '../../git/git.ts';
import type { PeerService } from '../../peer/service.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { PullRequestStatus } from '../../protocol/watching/watch.ts';
import { attentionPeriodMs } from '../../view/groups.ts';

type Service = Pick<PeerService, 'self' | 'view' | 'sendCommand'>;

interface LocalBranch {
  /** Without `refs/heads/`. A detached HEAD has a description instead. */
  readonly name: string;
  readonly tip: string;
  readonly isCheckedOut: boolean;
}

/** Each result that was open at a peer's last poll, with the branches that its state was read from. */
const openResults = new WeakMap<Service, ReadonlySet<string>>();

/**
 * Tells the mesh which result branches the user has merged or deleted. Checks only the branches that this PC published
 * to a repository in a local folder. While no branch moves, a folder costs one git command.
 */
export async function reportBranchStates(service: Service, now: WallMs): Promise<void> {
  const branchesByFolder = new Map<string, readonly LocalBranch[] | null>();
  const stillOpen = new Set<string>();
  for (const { task, state, resolution } of service.view().tasks()) {
    const { repository } = task.body;
    const { phase, attempts } = state;
    const lastAttempt = attempts.at(-1);
    if (phase.name !== 'done' || repository.type !== 'path' || lastAttempt?.worker !== service.self) continue;
    if (now - (lastAttempt.endedAt ?? 0) > attentionPeriodMs || resolution !== null) continue;
    const { path } = repository;
    if (!branchesByFolder.has(path)) branchesByFolder.set(path, await nullIfGitFails(listBranches(path)));
    const base = task.body.base ?? 'HEAD';
    const branches = branchesByFolder
      .get(path)
      ?.filter(({ name, isCheckedOut }) => isCheckedOut || name === base || name === phase.result.branch);
    if (branches === undefined) continue;
    const key = JSON.stringify([task.id, branches]);
    const branchState = openResults.get(service)?.has(key)
      ? 'open'
      : await nullIfGitFails(readBranchState(phase.result, branches, path, base));
    if (branchState === 'open') stillOpen.add(key);
    else if (branchState !== null)
      await service.sendCommand({
        type: 'resolve',
        task: task.id,
        resolution: { state: branchState, at: now, by: null },
      });
  }
  openResults.set(service, stillOpen);
}

/** A folder may be unreadable only for a while. */
const nullIfGitFails = <T>(action: Promise<T>): Promise<T | null> =>
  action.catch((error: unknown) => (error instanceof GitError ? null : Promise.reject(error)));

/** Unlike `for-each-ref`, `git branch` also lists a detached HEAD. */
async function listBranches(cwd: string): Promise<readonly LocalBranch[]> {
  const args = ['branch', '--list', '--no-column', '--format=%(HEAD)%(objectname) %(refname:lstrip=2)'];
  const { stdout } = await git(args, { cwd, loadsUserConfig: true });
  return [...stdout.matchAll(/^(.)(\w+) (.*)$/gm)].map(([, mark, tip = '', name = '']) => ({
    name,
    tip,
    isCheckedOut: mark === '*',
  }));
}

/** Returns `open`, `merged` or `closed` (deleted without a merge). */
async function readBranchState(
  { branch, commit }: TaskResult,
  branches: readonly LocalBranch[],
  cwd: string,
  base: string,
): Promise<PullRequestStatus['state']> {
  const gitOptions = { cwd, loadsUserConfig: true };
  const { tip = '', isCheckedOut } = branches.find(({ name }) => name === branch) ?? {};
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
}

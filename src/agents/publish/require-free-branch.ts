import { WorkspaceError } from '../../git/errors.ts';
import type { Mirror } from '../../git/mirror.ts';
import { candidateBranchesOf, type Task } from '../../protocol/record.ts';
import type { BranchTip } from '../forge/forge.ts';
import { readLocalTip } from '../forge/git-branches.ts';
import { judgeTip } from './judge-tip.ts';

/** A result that the task has already pushed, and the branch that holds it. */
export interface PublishedResult {
  readonly branch: string;
  readonly tip: BranchTip;
}

/**
 * Checks that the task can push to at least one of its candidate branches. Call this with an up-to-date mirror before
 * the agent starts, so that no agent works on a change that cannot be published.
 *
 * Returns the result that the task has already pushed, or null. The mesh can be unaware of a pushed result if the PCs
 * that store the task were restored from an older backup.
 * @throws WorkspaceError `branch-taken`.
 */
export async function requireFreeBranch(
  { dir, branches }: Mirror,
  { task, attempt, eventId: event }: { readonly task: Task; readonly attempt: number; readonly eventId: string },
): Promise<PublishedResult | null> {
  const candidates = candidateBranchesOf(task, event);
  const [preferredBranch] = candidates;
  const existingBranches = [...branches.keys()];
  // Git stores a branch as a file in a folder, so `peer` and `peer/issue-7` cannot both exist.
  const conflictingBranch = existingBranches.find(
    (name) => preferredBranch.startsWith(`${name}/`) || name.startsWith(`${preferredBranch}/`),
  );
  if (conflictingBranch !== undefined) {
    const message = `the repository has a branch \`${conflictingBranch}\`, so \`${preferredBranch}\` cannot be made: rename or delete \`${conflictingBranch}\``;
    throw new WorkspaceError('branch-taken', message);
  }
  let reason = '';
  for (const name of candidates) {
    const tip = branches.has(name) ? await readLocalTip(dir, `refs/heads/${name}`) : null;
    const verdict = judgeTip(tip, { task: task.id, attempt, event, commit: null }, name);
    if (verdict.type !== 'taken') return tip?.task === task.id ? { branch: name, tip } : null;
    reason = verdict.reason;
    if (verdict.by === 'duplicate') break;
  }
  throw new WorkspaceError('branch-taken', reason);
}

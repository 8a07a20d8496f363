import { WorkspaceError } from '../../git/errors.ts';
import type { Mirror } from '../../git/mirror.ts';
import { branchesOf, type Task } from '../../protocol/record.ts';
import type { BranchTip } from '../forge/forge.ts';
import { tipIn } from '../forge/git-branches.ts';
import { judgeTip } from './tip.ts';

/** A result that the task has published, and its branch. */
export interface PublishedResult {
  readonly branch: string;
  readonly tip: BranchTip;
}

/**
 * Checks that one of the task's branches can be pushed. It runs before the agent starts, so no agent works on something that
 * cannot be published. The mirror must be up to date.
 *
 * Returns the result if the task has published one already. The mesh knows of it, unless the electors' PCs were restored
 * from an older backup.
 * @throws WorkspaceError `branch-taken`.
 */
export async function requireFreeBranch(
  { dir, branches }: Mirror,
  { task, attempt, event }: { readonly task: Task; readonly attempt: number; readonly event: string },
): Promise<PublishedResult | null> {
  const own = branchesOf(task, event);
  const [branch] = own;
  const names = [...branches.keys()];
  // Git stores a branch as a file in a folder, so `peer` and `peer/issue-7` cannot both exist.
  const rival = names.find((name) => branch.startsWith(`${name}/`) || name.startsWith(`${branch}/`));
  if (rival !== undefined) {
    const message = `the repository has a branch \`${rival}\`, so \`${branch}\` cannot be made: rename or delete \`${rival}\``;
    throw new WorkspaceError('branch-taken', message);
  }
  let reason = '';
  for (const name of own) {
    const tip = branches.has(name) ? await tipIn(dir, `refs/heads/${name}`) : null;
    const found = judgeTip(tip, { task: task.id, attempt, event, commit: null }, name);
    if (found.type !== 'taken') return tip?.task === task.id ? { branch: name, tip } : null;
    reason = found.reason;
    if (found.by === 'duplicate') break;
  }
  throw new WorkspaceError('branch-taken', reason);
}

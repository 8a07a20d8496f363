import type { Base } from '../../git/mirror.ts';
import type { TrialMerge } from '../../git/workspace/trial-merge.ts';
import type { Verdict } from '../../project/judge/verdict.ts';
import { createTestDeadline } from '../../project/run/shell/shell.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { requireExecutables } from './agent-setup/set-up.ts';
import { createConflictVerdict } from './base-branch.ts';
import { checkChange, noCheckHistory, readChange } from './check-change.ts';
import { openProject } from './project.ts';
import { listLogLines } from './verdict-text.ts';
import type { TestContext } from './verifier.ts';

export interface CheckedMerge {
  readonly base: Base;
  readonly merge: TrialMerge;
  readonly verdict: Verdict;
  /** Of the merge's files. Absent for a conflict. */
  readonly contentHash?: string;
}

/** Checks a commit without an agent, merged with the newest tip of its base branch. A conflict's verdict has no `base`. */
export async function checkMerge(context: TestContext, commit: CommitId, mustTest = false): Promise<CheckedMerge> {
  const { task, workspace, signal, reportProgress } = context;
  const base = await workspace.target.advanceBaseline({ isCurrent: true }, signal);
  const merge = await workspace.target.mergeWithBaseline(commit, signal);
  if (merge.type === 'conflict') return { base, merge, verdict: createConflictVerdict(base, merge) };
  reportProgress(`checking the merge with ${base.branch} at ${base.commit.slice(0, 10)}`);
  const project = await openProject(context);
  try {
    if (mustTest) await requireExecutables(project);
    const deadline = createTestDeadline(task.body.limits.idleMs, signal);
    const change = await readChange(project, merge.commit, signal);
    const verdict = { ...(await checkChange(project, change, noCheckHistory, deadline)).verdict, base };
    signal.throwIfAborted();
    for (const line of listLogLines(verdict, task.body.repository)) reportProgress(line);
    return { base, merge, verdict, contentHash: change.contentHash };
  } finally {
    await project.close();
  }
}

import type { Verdict } from '../../project/judge/verdict.ts';
import { createTestDeadline } from '../../project/run/shell/shell.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { requireExecutables } from './agent-setup/set-up.ts';
import { createConflictVerdict } from './base-branch.ts';
import { checkChange, readChange } from './check-change.ts';
import { noCheckHistory } from './check-history.ts';
import { openProject } from './project.ts';
import { listLogLines } from './verdict-text.ts';
import type { TestContext } from './verifier.ts';

/** Checks a commit of the remote, merged with the newest tip of its base branch. A conflict's verdict has no `base`. */
export async function checkMerge(context: TestContext, commit: CommitId, mustTest = false): Promise<Verdict> {
  const { task, workspace, signal, reportProgress } = context;
  const snapshot = await workspace.commits.fromRemote(commit);
  const base = await workspace.target.advanceBaseline({ isCurrent: true }, signal);
  const merge = await workspace.target.mergeWithBaseline(snapshot, signal);
  if (merge.type === 'conflict') return createConflictVerdict(base, merge.paths);
  reportProgress(`checking the merge with ${base.branch} at ${base.commit.slice(0, 10)}`);
  const project = await openProject(context);
  try {
    if (mustTest) await requireExecutables(project);
    const deadline = createTestDeadline(task.body.limits.idleMs, signal);
    const change = await readChange(project, { ...snapshot, commit: merge.commit }, signal);
    const verdict = { ...(await checkChange(project, change, noCheckHistory, deadline)).verdict, base };
    signal.throwIfAborted();
    for (const line of listLogLines(verdict, task.body.repository)) reportProgress(line);
    return verdict;
  } finally {
    await project.close();
  }
}

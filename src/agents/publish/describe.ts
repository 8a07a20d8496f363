import { allEnded } from '../../base/all-ended.ts';
import { weakenedTests } from '../../git/commit/checks/weakened-tests.ts';
import { isSignedOff } from '../../git/commit/sign-off.ts';
import { ownChanges } from '../../git/commit/staging/index-files.ts';
import { git } from '../../git/git.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { labelsOf, titleFor } from './title.ts';

/**
 * For the pull request: the first line of the agent's commit, or the task's title if there are several, and the files
 * that the agent has changed, and the tests that no longer run.
 */
export async function describeWork(workspace: Workspace, commit: CommitId, task: Task, signal: AbortSignal) {
  const { parents, base, custom, title, movedFrom, leftBehind } = workspace.originOf(commit);
  const options = { gitDir: workspace.publishDir, signal };
  const range = [commit, ...parents.map((parent) => `^${parent}`)];
  const [{ stdout }, files, weakened, lacksSignOff] = await allEnded([
    git(['log', '--no-merges', '--format=%s', ...range], options),
    ownChanges(parents, commit, options),
    weakenedTests(base, commit, options),
    custom.signsOff && isSignedOff(commit, options).then((isSigned) => !isSigned),
  ]);
  const isSingle = stdout !== '' && !stdout.includes('\n');
  const said = isSingle ? titleFor({ title: stdout, labels: labelsOf(task) }, custom.subjects) : title;
  // The agent may have added a file since.
  const missing = leftBehind.filter((path) => !files.some((file) => file.startsWith(path)));
  return { title: said, files, weakened, lacksSignOff, rewritten: movedFrom, leftBehind: missing };
}

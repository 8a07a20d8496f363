import { awaitAll } from '../../base/await-all.ts';
import { findWeakenedTests } from '../../git/commit/checks/weakened-tests.ts';
import { isSignedOff } from '../../git/commit/sign-off.ts';
import { pathsChangedFromAllParents } from '../../git/commit/staging/index-files.ts';
import { git } from '../../git/git.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { labelsOf, titleFor } from './title.ts';

/**
 * Collects what the pull request says about a commit: its title, the changed files, and any deleted or skipped tests. A
 * single commit supplies the title from its subject line. With several commits, the task's title is used.
 */
export async function describeWork(workspace: Workspace, commit: CommitId, task: Task, signal: AbortSignal) {
  const { parents, base, custom, title, movedFrom, leftBehind } = workspace.originOf(commit);
  const options = { gitDir: workspace.publishDir, signal };
  const range = [commit, ...parents.map((parent) => `^${parent}`)];
  const [{ stdout }, files, weakened, lacksSignOff] = await awaitAll([
    git(['log', '--no-merges', '--format=%s', ...range], options),
    pathsChangedFromAllParents(parents, commit, options),
    findWeakenedTests(base, commit, options),
    custom.signsOff && isSignedOff(commit, options).then((isSigned) => !isSigned),
  ]);
  const isSingleCommit = stdout !== '' && !stdout.includes('\n');
  const pullTitle = isSingleCommit ? titleFor({ title: stdout, labels: labelsOf(task) }, custom.subjects) : title;
  // Omit left-behind paths that the agent has committed since.
  const stillLeftBehind = leftBehind.filter((path) => !files.some((file) => file.startsWith(path)));
  return { title: pullTitle, files, weakened, lacksSignOff, rewritten: movedFrom, leftBehind: stillLeftBehind };
}

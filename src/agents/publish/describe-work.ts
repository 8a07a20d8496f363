import { awaitAll } from '../../base/await-all.ts';
import { findWeakenedTests } from '../../git/commit/checks/weakened-tests.ts';
import { isSignedOff } from '../../git/commit/sign-off.ts';
import { pathsChangedFromAllParents } from '../../git/commit/staging/index-files.ts';
import { git } from '../../git/git.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { labelsOf, toRepositoryStyleTitle } from './title.ts';

/**
 * Collects the details of a commit for its pull request: the title, the changed files, and any deleted or skipped
 * tests. The title is the subject line if the work is a single commit, and the task's title otherwise.
 */
export async function describeWork(workspace: Workspace, commit: CommitId, task: Task, signal: AbortSignal) {
  const { parents, base, commitConventions, title, rewrittenBranch, excludedLeftovers } =
    workspace.describeCommit(commit);
  const options = { gitDir: workspace.publishDir, signal };
  const range = [commit, ...parents.map((parent) => `^${parent}`)];
  const [{ stdout }, files, weakenedTests, lacksSignOff] = await awaitAll([
    git(['log', '--no-merges', '--format=%s', ...range], options),
    pathsChangedFromAllParents(parents, commit, options),
    findWeakenedTests(base, commit, options),
    commitConventions.usesSignOff && isSignedOff(commit, options).then((hasSignOff) => !hasSignOff),
  ]);
  const isSingleCommit = stdout !== '' && !stdout.includes('\n');
  const pullTitle = isSingleCommit
    ? toRepositoryStyleTitle({ title: stdout, labels: labelsOf(task) }, commitConventions.recentSubjects)
    : title;
  // `excludedLeftovers` lists stray files that were excluded from the work. Ignore any that the agent committed later.
  const strayPaths = excludedLeftovers.filter((path) => !files.some((file) => file.startsWith(path)));
  return {
    title: pullTitle,
    files,
    weakenedTests,
    lacksSignOff,
    rebasedOntoBranch: rewrittenBranch,
    strayPaths,
  };
}

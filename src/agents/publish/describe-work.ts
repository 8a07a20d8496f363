import { awaitAll } from '../../base/await-all.ts';
import { isTestFile } from '../../ecosystems/table.ts';
import { findDeletedTests } from '../../git/commit/checks/deleted-tests.ts';
import { findFilteredChanges } from '../../git/commit/checks/filters.ts';
import { isUnfinishedCommit } from '../../git/commit/commit.ts';
import { listCommits } from '../../git/commit/history.ts';
import { isSignedOff } from '../../git/commit/sign-off.ts';
import type { Snapshot } from '../../git/commit/work.ts';
import { isAttributesFile, pathsChangedFromAllParents } from '../../git/file-entries.ts';
import { findMergeBase } from '../../git/git-queries.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Task } from '../../protocol/record.ts';
import { existingBranchOf, handoverOf } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { labelsOf, toRepositoryStyleTitle } from './title.ts';

/** Collects the details of a commit for its pull request: the title, the changed files, and any deleted tests. */
export async function describeWork(workspace: Workspace, snapshot: Snapshot, task: Task, signal: AbortSignal) {
  const { commit, parents, gitDir, remoteBase, excludedPaths, rewrittenBranch = null } = snapshot;
  const { commitConventions, title } = workspace.atStart;
  const options = { gitDir, signal };
  const [base = remoteBase, ...mergedCommits] = parents;
  const listSubjects = async (head: CommitId, excluded: readonly CommitId[]): Promise<readonly string[]> =>
    (await listCommits(head, excluded, options, ['--no-merges'])).commits
      .filter((candidate) => !isUnfinishedCommit(candidate))
      .map(({ message }) => message.split('\n', 1)[0] ?? '');
  // Tests that an earlier commit took out of the mesh's pull request are still missing.
  const isOwnBranch = existingBranchOf(task.body)?.isAdopted === false;
  const forkPoint = isOwnBranch
    ? await findMergeBase(commit, (await workspace.target.getBaseline(signal)).commit, options)
    : null;
  const listMergedFiles = async (merged: CommitId): Promise<readonly string[]> =>
    pathsChangedFromAllParents([(await findMergeBase(remoteBase, merged, options)) ?? remoteBase], merged, options);
  const pendingFiles = pathsChangedFromAllParents([remoteBase, ...mergedCommits], commit, options);
  const listDeletedTests = async (): Promise<readonly string[]> =>
    forkPoint !== null || (await pendingFiles).some(isTestFile)
      ? findDeletedTests(forkPoint ?? remoteBase, commit, options)
      : [];
  const [agentSubjects, personSubjects, files, mergedFiles, deletedTests, lacksSignOff] = await awaitAll([
    listSubjects(commit, parents),
    base === remoteBase ? [] : listSubjects(base, [remoteBase]),
    pendingFiles,
    Promise.all(mergedCommits.map(listMergedFiles)),
    listDeletedTests(),
    commitConventions.usesSignOff && isSignedOff(commit, options).then((hasSignOff) => !hasSignOff),
  ]);
  // An issue's title describes work of several commits better than any one of them. A prompt's first line does not.
  // If the agent finishes a person's branch in several steps, the person's first commit says what it is all for.
  const isInSteps = agentSubjects.length > 1 && handoverOf(task.body) !== null;
  const subjects = [...(isInSteps ? [] : agentSubjects), ...personSubjects].filter((subject) => subject !== title);
  const [subject] = task.body.source.type === 'issue' && subjects.length > 1 ? [] : subjects;
  const pullTitle =
    subject === undefined
      ? title
      : toRepositoryStyleTitle({ title: subject, labels: labelsOf(task) }, commitConventions.recentSubjects);
  // `excludedPaths` lists stray files that were excluded from the work. Ignore any that the agent committed later.
  const strayPaths = excludedPaths.filter((path) => !files.some((file) => file.startsWith(path)));
  const hasAttributes = [...workspace.atStart.workingCopy.files, ...files.map((path) => ({ path }))].some(
    isAttributesFile,
  );
  const scanOptions = { ...options, scratch: gitDir };
  // A merge also brings in what its other parent did to the tests.
  const isOwnChange = (path: string): boolean => forkPoint !== null || files.includes(path);
  return {
    title: pullTitle,
    files,
    mergedFiles: mergedFiles.flat(),
    conflictedPaths: workspace.target.conflictedPaths,
    deletedTests: deletedTests.filter(isOwnChange),
    lacksSignOff,
    rebasedOntoBranch: rewrittenBranch,
    strayPaths,
    unfilteredFiles: hasAttributes ? await findFilteredChanges(snapshot, scanOptions) : [],
  };
}

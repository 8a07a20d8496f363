import { awaitAll } from '../../base/await-all.ts';
import { limitList } from '../../base/console-text.ts';
import { oneLine } from '../../base/lines.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { type GitOperation, readUnfinishedOperation } from '../clone-refs.ts';
import { changedPaths, isAttributesFile } from '../file-entries.ts';
import { findMergeBase, hasCommit } from '../git-queries.ts';
import { findFilteredChanges, isEncryption, isLfs } from './checks/filters.ts';
import { findLargeFiles } from './checks/large-files.ts';
import { describeLeak, findLeaks, type Leak } from './checks/leaks.ts';
import { findNestedRepositories } from './checks/nested-repositories.ts';
import { findLocksWithMirror } from './checks/registry-mirrors.ts';
import { findConflicts, type TextChange } from './checks/text-changes.ts';
import { publishGitOptions } from './import.ts';
import type { StrandedWork } from './stranded-work.ts';
import type { CommittedWork, SnapshotRequest, StagedWork, Work } from './work.ts';

/** A reason why the work in a clone cannot be published yet. The agent can fix each problem quickly. */
export type WorkProblem =
  | { readonly code: 'unfinished-operation'; readonly operation: GitOperation }
  | { readonly code: 'conflicts'; readonly files: readonly string[] }
  /** These files lack the changes of the commit that the peer has merged, as after `git reset --hard`. */
  | { readonly code: 'undone-merge'; readonly commit: CommitId; readonly files: readonly string[] }
  | { readonly code: 'nested-repositories'; readonly folders: readonly string[] }
  /** The work tree is unchanged, and all of the work is in a branch, a stash or another worktree. */
  | { readonly code: 'work-elsewhere'; readonly locations: readonly string[]; readonly branch: string }
  /** The agent wrote only files that git ignores, but tracked files mention them and so seem to need them. */
  | { readonly code: 'only-ignored'; readonly files: readonly string[] }
  /** The work tree matches a commit that the agent did not make. */
  | { readonly code: 'other-commit'; readonly commit: CommitId; readonly branch: string }
  /** These files need Git LFS, which the peer does not use. */
  | { readonly code: 'lfs-changes'; readonly files: readonly string[] }
  /** A git filter encrypts these files, and the peer has no key. */
  | { readonly code: 'encrypted-changes'; readonly files: readonly string[] }
  /** These files exceed the size limit. */
  | { readonly code: 'large-files'; readonly files: readonly string[] }
  /** These lock files name a registry that only this PC's settings have. */
  | { readonly code: 'registry-mirror'; readonly files: readonly string[] }
  /** The work contains secret values. */
  | { readonly code: 'secrets'; readonly leaks: readonly Leak[] };

/** Returns the first problem that blocks publishing, or null. */
export async function findWorkProblem(
  request: SnapshotRequest,
  work: Work,
  textChanges: readonly TextChange[],
  strandedWork: readonly StrandedWork[],
): Promise<WorkProblem | null> {
  const { clone, branch } = request;
  const operation = await readUnfinishedOperation(clone);
  if (operation !== null) return { code: 'unfinished-operation', operation };
  const nested = await findNestedRepositories(request, work);
  if (nested.length > 0) return { code: 'nested-repositories', folders: nested };
  const files = [...work.staged.unresolvedPaths, ...(await findConflicts(request, work, textChanges))];
  if (files.length > 0) return { code: 'conflicts', files: [...new Set(files)] };
  const undoneMerge = await findUndoneMerge(request, work);
  if (undoneMerge !== null) return undoneMerge;
  const { head, tree, baseTree } = work;
  const locations = strandedWork.map(({ location }) => location);
  if (tree === baseTree) return locations.length > 0 ? { code: 'work-elsewhere', locations, branch } : null;
  const textPaths = textChanges.map(({ path }) => path);
  const lockFiles = await findLocksWithMirror(work, textPaths, publishGitOptions(request));
  if (lockFiles.length > 0) return { code: 'registry-mirror', files: lockFiles };
  // The agent probably checked out someone else's commit if the files equal HEAD and HEAD is off the task's branch. On
  // the task's branch, the agent may have undone a commit on purpose (`git reset --hard HEAD~1`).
  if (head.branch === branch || tree !== head.tree || head.commit === null) return null;
  const isInPeerRepository = await hasCommit(head.commit, publishGitOptions(request));
  return isInPeerRepository ? { code: 'other-commit', commit: head.commit, branch } : null;
}

/** The commit would have `merged` as a parent, and so silently revert what others did. */
async function findUndoneMerge(request: SnapshotRequest, { tree }: Work): Promise<WorkProblem | null> {
  const { base, merged } = request;
  const options = publishGitOptions(request);
  const fork = merged && (await findMergeBase(base, merged, options));
  if (merged === null || fork === null) return null;
  const [theirs, ours] = await awaitAll([changedPaths(fork, merged, options), changedPaths(fork, tree, options)]);
  const changed = new Set(ours);
  const files = theirs.filter((path) => !changed.has(path));
  return files.length === 0 ? null : { code: 'undone-merge', commit: merged, files };
}

/** Checks a new commit for secrets, and for files that cannot be pushed. */
export async function findContentProblem(
  request: SnapshotRequest,
  work: CommittedWork,
  staged: StagedWork,
): Promise<WorkProblem | null> {
  const { publishDir: gitDir, scratch, lentFiles, signal } = request;
  const hasAttributes = staged.baseFiles.some(isAttributesFile) || staged.files.some(isAttributesFile);
  const [leaks, filteredFiles, oversizedFiles] = await awaitAll([
    findLeaks([work.commit], { gitDir, remoteCommits: work.parents, lentFiles, signal }),
    hasAttributes ? findFilteredChanges(work, { gitDir, scratch, signal }) : [],
    findLargeFiles(work, { gitDir, signal }),
  ]);
  const pathsWith = (isKind: (filter: string) => boolean) => [
    ...new Set(filteredFiles.filter(({ filter }) => isKind(filter)).map(({ path }) => path)),
  ];
  const [encryptedFiles, lfsFiles] = [pathsWith(isEncryption), pathsWith(isLfs)];
  if (leaks.length > 0) return { code: 'secrets', leaks };
  if (encryptedFiles.length > 0) return { code: 'encrypted-changes', files: encryptedFiles };
  if (lfsFiles.length > 0) return { code: 'lfs-changes', files: lfsFiles };
  return oversizedFiles.length > 0 ? { code: 'large-files', files: oversizedFiles } : null;
}

/** Describes the problem for logs and users. */
export function describeWorkProblem(problem: WorkProblem): string {
  switch (problem.code) {
    case 'unfinished-operation':
      return `the agent left an unfinished \`git ${problem.operation}\``;
    case 'conflicts':
      return `the agent left merge conflicts in ${formatPaths(problem.files)}`;
    case 'undone-merge':
      return `the agent undid what others have changed in ${formatPaths(problem.files)}`;
    case 'nested-repositories':
      return `the agent left a git repository of its own in ${formatPaths(problem.folders)}`;
    case 'work-elsewhere':
      return `the agent left its work outside of the files, in ${problem.locations.slice(0, maxListedItems).join(', ')}`;
    case 'only-ignored':
      return `the agent wrote only files that git ignores: ${formatPaths(problem.files)}`;
    case 'other-commit':
      return `the agent left the files of ${problem.commit.slice(0, 10)}, a commit that it did not make`;
    case 'lfs-changes':
      return `the agent changed files that are stored in Git LFS: ${formatPaths(problem.files)}`;
    case 'encrypted-changes':
      return `the agent added, changed or moved files that a git filter encrypts: ${formatPaths(problem.files)}`;
    case 'large-files':
      return `the agent added files of more than 100 MiB: ${formatPaths(problem.files)}`;
    case 'registry-mirror':
      return `the agent left the address of this PC's own package registry in ${formatPaths(problem.files)}`;
    case 'secrets':
      return `the agent left secrets in its work: ${formatTruncatedList(problem.leaks.map(describeLeak))}`;
  }
}

/** Builds the prompt that tells the agent what is wrong and how to fix it. */
export const workProblemPrompt = (problem: WorkProblem): string =>
  `Your change cannot be published yet: ${describeWorkProblem(problem)}.\n\n${adviceFor(problem)}\n`;

function adviceFor(problem: WorkProblem): string {
  switch (problem.code) {
    case 'unfinished-operation':
      return problem.operation === 'bisect'
        ? 'End it with `git bisect reset`, and leave the finished change in the files.'
        : `Finish it with \`git ${problem.operation} --continue\`, or give it up with \`--abort\`.`;
    case 'conflicts':
      return [
        'Resolve them, then run `git add` for these files.',
        'If a file is meant to contain conflict markers, set `conflict-marker-size=32` for it in `.gitattributes`.',
      ].join(' ');
    case 'undone-merge':
      return `Your work must contain ${problem.commit}. Commit it, and run \`git merge ${problem.commit}\`.`;
    case 'nested-repositories':
      return [
        'Its files cannot be published from there. Remove its `.git`, so that they become part of this repository, and commit them.',
        'If it is a worktree of this repository, bring its change here, then run `git worktree remove`.',
      ].join(' ');
    case 'work-elsewhere':
      return [
        `Bring it into the files: run \`git switch ${problem.branch}\`, then \`git merge\`, \`git cherry-pick\` or \`git stash pop\`.`,
        'If it is not part of your change, delete it.',
        'A change inside a submodule cannot be published: if the task needs one, ask the person.',
      ].join(' ');
    case 'only-ignored':
      return 'If they are part of your change, move them, or add them with `git add --force`.';
    case 'other-commit':
      return `Run \`git switch ${problem.branch}\`, and leave your change in the files there.`;
    case 'lfs-changes':
    case 'encrypted-changes':
      return [
        'They cannot be published from here. Undo these changes with `git restore`, and delete new files.',
        'In your summary, say what a person has to add.',
      ].join(' ');
    case 'large-files':
      return 'Remove them. If your change needs one, say in your summary where a person gets it.';
    case 'registry-mirror':
      return [
        "Others may not reach it. Edit these addresses so that they name the project's usual registry, and keep the versions and checksums.",
        "If a package exists only in this registry, name the registry in the project's own settings, such as `.npmrc`.",
      ].join(' ');
    case 'secrets':
      return [
        'Everybody who can read the repository would see them. Remove the values, also from your commits.',
        'If your change needs one, read it from its environment variable when the program runs.',
      ].join(' ');
  }
}

const maxListedItems = 5;

const formatPaths = (paths: readonly string[]): string =>
  formatTruncatedList(paths.map((path) => `\`${oneLine(path, 200)}\``));

const formatTruncatedList = (names: readonly string[]): string => limitList(names, maxListedItems).join(', ');

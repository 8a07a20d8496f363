import { oneLine } from '../../base/lines.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { GitError, git } from '../git.ts';
import { hasCommit, holds, line } from '../git-answers.ts';
import { findConflicts } from './checks/conflicts.ts';
import { describeLeak, type Leak } from './checks/leaks.ts';
import { type GitOperation, type Head, readOperation, readTips, type Tip } from './clone-refs.ts';
import { inPublish, type WorkRequest } from './import.ts';
import { openRepositories } from './repositories.ts';
import { changedPaths, filesInTree } from './staging/index-files.ts';
import type { SnapshotRequest, Work } from './work.ts';

/** Why the work in a clone cannot be published as it is. Its agent can fix each of these in a moment. */
export type WorkProblem =
  | { readonly code: 'unfinished-operation'; readonly operation: GitOperation }
  | { readonly code: 'conflicts'; readonly files: readonly string[] }
  | { readonly code: 'nested-repositories'; readonly folders: readonly string[] }
  /** The clone's files lack work that the agent has committed or stashed, or left in a worktree. */
  | { readonly code: 'work-elsewhere'; readonly places: readonly string[]; readonly branch: string }
  /** The agent wrote only files that git ignores, and the repository refers to them. */
  | { readonly code: 'only-ignored'; readonly files: readonly string[] }
  /** The files are those of a commit that the agent did not make. */
  | { readonly code: 'other-commit'; readonly commit: CommitId; readonly branch: string }
  /** Only Git LFS can publish these files, and the peer does not use it. */
  | { readonly code: 'lfs-changes'; readonly files: readonly string[] }
  /** GitHub refuses them. */
  | { readonly code: 'large-files'; readonly files: readonly string[] }
  /** The agent wrote the values of secrets into the work. */
  | { readonly code: 'secrets'; readonly leaks: readonly Leak[] };

/** Null if the work can be published as it is. `isOdd`: see `hasOddLines`. */
export async function findWorkProblem(
  request: SnapshotRequest,
  work: Work,
  isOdd: boolean,
): Promise<WorkProblem | null> {
  const { clone, branch } = request;
  const operation = await readOperation(clone);
  if (operation !== null) return { code: 'unfinished-operation', operation };
  const { nested, outside } = await openRepositories(request, work);
  if (nested.length > 0) return { code: 'nested-repositories', folders: nested };
  const files = [...work.staged.unresolved, ...(isOdd ? await findConflicts(request, work) : [])];
  if (files.length > 0) return { code: 'conflicts', files: [...new Set(files)] };
  const { head, tree, baseTree } = work;
  const places = await missingWork(request, work, outside);
  if (places.length > 0) return { code: 'work-elsewhere', places, branch };
  if (tree === baseTree) return null;
  // On the task's branch, the agent chose these files, for example with `git reset --hard HEAD~1` to undo a commit.
  if (head.branch === branch || tree !== head.tree || head.commit === null) return null;
  const isKnown = await hasCommit(head.commit, inPublish(request));
  return isKnown ? { code: 'other-commit', commit: head.commit, branch } : null;
}

/**
 * Names the places whose work is missing from the clone's files. If the agent changed files too, they may be just a log
 * or a scratch file. So a place counts as missing unless it has a changed path in common with the files. In that case,
 * the agent has brought the work over, for example with `git merge --squash`, or has done it again.
 */
async function missingWork(request: WorkRequest, work: Work, outside: readonly string[]): Promise<readonly string[]> {
  const { head, tree, baseTree, borrowed } = work;
  if (tree === baseTree) {
    const worktrees = outside.map((path) => `the worktree \`${path}\``);
    return [...(await workElsewhere(request, work)).map(({ name }) => name), ...worktrees];
  }
  if (head.commit !== request.base) return [];
  const tips = await workElsewhere(request, work);
  if (tips.length === 0) return [];
  const options = { ...inPublish(request), env: borrowed };
  const changed = new Set(await changedPaths(baseTree, tree, options));
  const missing: string[] = [];
  for (const { name, commit, untracked } of tips) {
    const paths = [
      ...(await changedPaths(baseTree, commit, options)),
      ...(untracked === null ? [] : (await filesInTree(untracked, options)).map(({ path }) => path)),
    ];
    if (!paths.some((path) => changed.has(path))) missing.push(name);
  }
  return missing;
}

/** Far more than an agent leaves. */
const maxTips = 50;

interface TipElsewhere extends Tip {
  /** The new files of `git stash --include-untracked`. */
  readonly untracked: string | null;
}

/** The agent's commits that are neither in the files nor in the history of its HEAD. */
export async function workElsewhere(
  request: WorkRequest,
  { head, tree, borrowed }: Work,
): Promise<readonly TipElsewhere[]> {
  const options = { ...inPublish(request), env: borrowed };
  const found: TipElsewhere[] = [];
  for (const tip of (await tipsOfAgent(request, head)).slice(0, maxTips)) {
    const { commit } = tip;
    try {
      // git keeps the untracked files of a stash in its third parent.
      const third = `${commit}^3`;
      const untracked =
        tip.isStash && (await holds(['rev-parse', '--verify', '--quiet', third], options)) ? third : null;
      if (untracked === null && (await line(['rev-parse', `${commit}^{tree}`], options)) === tree) continue;
      if (await holds(['merge-base', '--is-ancestor', commit, head.commit ?? request.base], options)) continue;
      found.push({ ...tip, untracked });
    } catch (error) {
      // Ignore a commit that cannot be read, because the agent could not bring it back either.
      if (error instanceof GitError && error.code === 'failed') continue;
      throw error;
    }
  }
  return found;
}

/** The tips that the repository did not have before the agent started, except for HEAD. */
async function tipsOfAgent(request: WorkRequest, head: Head): Promise<readonly Tip[]> {
  const known = new Set([request.base, head.commit]);
  const tips = (await readTips(request.clone)).filter(({ commit }) => !known.has(commit));
  if (tips.length === 0) return [];
  const input = tips.map(({ commit }) => `${commit}\n`).join('');
  const { stdout } = await git(['cat-file', '--batch-check'], { ...inPublish(request), input });
  const answers = stdout.split('\n');
  return tips.filter((_, i) => answers[i]?.endsWith(' missing'));
}

/** What is wrong, for the log and for people. */
export function describeWorkProblem(complaint: WorkProblem): string {
  switch (complaint.code) {
    case 'unfinished-operation':
      return `the agent left an unfinished \`git ${complaint.operation}\``;
    case 'conflicts':
      return `the agent left merge conflicts in ${list(complaint.files)}`;
    case 'nested-repositories':
      return `the agent left a git repository of its own in ${list(complaint.folders)}`;
    case 'work-elsewhere':
      return `the agent left its work outside of the files, in ${complaint.places.slice(0, most).join(', ')}`;
    case 'only-ignored':
      return `the agent wrote only files that git ignores: ${list(complaint.files)}`;
    case 'other-commit':
      return `the agent left the files of ${complaint.commit.slice(0, 10)}, a commit that it did not make`;
    case 'lfs-changes':
      return `the agent changed files that are stored in Git LFS: ${list(complaint.files)}`;
    case 'large-files':
      return `the agent added files of more than 100 MiB, which GitHub refuses: ${list(complaint.files)}`;
    case 'secrets':
      return `the agent left secrets in its work: ${few(complaint.leaks.map(describeLeak))}`;
  }
}

/** For the agent: what is wrong, and how to fix it. */
export const workProblemPrompt = (complaint: WorkProblem): string =>
  `Your change cannot be published yet: ${describeWorkProblem(complaint)}.\n\n${adviceOn(complaint)}\n`;

function adviceOn(complaint: WorkProblem): string {
  switch (complaint.code) {
    case 'unfinished-operation':
      return complaint.operation === 'bisect'
        ? 'End it with `git bisect reset`, and leave the finished change in the files.'
        : `Finish it with \`git ${complaint.operation} --continue\`, or give it up with \`--abort\`.`;
    case 'conflicts':
      return [
        'Resolve them, then run `git add` for these files.',
        'If a file is meant to contain conflict markers, set `conflict-marker-size=32` for it in `.gitattributes`.',
      ].join(' ');
    case 'nested-repositories':
      return [
        'Its files cannot be published from there. Remove its `.git`, so that they become part of this repository.',
        'If it is a worktree of this repository, bring its change here, then run `git worktree remove`.',
      ].join(' ');
    case 'work-elsewhere':
      return [
        `Bring it into the files: run \`git switch ${complaint.branch}\`, then \`git merge\`, \`git cherry-pick\` or \`git stash pop\`.`,
        'If it is not part of your change, delete it.',
      ].join(' ');
    case 'only-ignored':
      return 'If they are part of your change, move them, or add them with `git add --force`.';
    case 'other-commit':
      return `Run \`git switch ${complaint.branch}\`, and leave your change in the files there.`;
    case 'lfs-changes':
      return [
        'They cannot be published from here. Undo these changes with `git restore`, and delete new files.',
        'In your summary, say what a person has to add.',
      ].join(' ');
    case 'large-files':
      return 'Remove them. If your change needs one, say in your summary where a person gets it.';
    case 'secrets':
      return [
        'Everybody who can read the repository would see them. Remove the values, also from your commits.',
        'If your change needs one, read it from its environment variable when the program runs.',
      ].join(' ');
  }
}

const most = 5;

const list = (paths: readonly string[]): string => few(paths.map((path) => `\`${oneLine(path, 200)}\``));

const few = (names: readonly string[]): string =>
  [...names.slice(0, most), ...(names.length > most ? [`${names.length - most} more`] : [])].join(', ');

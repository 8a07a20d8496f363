import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Task } from '../protocol/record.ts';
import { type CommitId, commitIdSchema } from '../protocol/values/ids.ts';
import { type Saved as Checkpoint, workRef } from './bundle.ts';
import { checkOutSaved, inClone } from './clone.ts';
import { readHistory } from './commit/history.ts';
import { git, quietFetch } from './git.ts';
import { holds } from './git-answers.ts';
import type { Mirror } from './mirror.ts';

type Saved = Pick<Checkpoint, 'base' | 'commit'>;

export interface BroughtWork {
  /** A fresh clone. No agent has touched it yet, so git may run in it. */
  readonly clone: string;
  /** The repository with the saved work. */
  readonly savedDir: string;
  readonly mirror: Mirror;
  readonly task: Task;
  readonly saved: Saved | null;
  /** The saved work is based on an older tip of the branch. */
  readonly hasMoved: boolean;
  readonly signal: AbortSignal;
}

/**
 * Puts the saved work into the clone. If the task is to resolve a conflict with the base, also merges the base: the
 * agent resolves the conflicts, and the peer makes the merge commit. Returns the merged commit, or null.
 */
export async function bringWork(work: BroughtWork): Promise<CommitId | null> {
  const { clone, savedDir, mirror, task, saved, hasMoved, signal } = work;
  if (saved === null || saved.commit === saved.base) {
    const base = toBeMerged(work);
    if (base === null || (await hasMerged(clone, base, signal))) return null;
    await runWithConflicts(clone, ['merge', '--quiet', '--no-commit', '--no-ff', base], signal);
    return base;
  }
  if (hasMoved) await apply(clone, savedDir, saved, signal);
  else await checkOutSaved(clone, savedDir, task, saved.commit, signal);
  // Otherwise the agent has merged something itself, and its commits show that.
  if (!hasMoved && toBeMerged(work) === null) return null;
  const request = { ...saved, start: saved.commit, merged: null, mirrorDir: mirror.dir, signal };
  return (await readHistory(request, saved.commit, inClone(clone, signal))).parents[1] ?? null;
}

function toBeMerged({ task: { body }, mirror }: BroughtWork): CommitId | null {
  if (body.source.type !== 'pull' || body.source.why !== 'conflict' || body.base === null) return null;
  return mirror.branches.get(body.base) ?? null;
}

/** Whether the branch already contains the base: somebody may have resolved the conflict in the meantime. */
async function hasMerged(clone: string, base: CommitId, signal: AbortSignal): Promise<boolean> {
  return (await git(['rev-list', '-1', base, '^HEAD'], inClone(clone, signal))).stdout === '';
}

/**
 * Applies the saved work to a newer commit, as one change. The agent resolves any conflicts with what others have
 * pushed.
 */
async function apply(clone: string, savedDir: string, { base, commit }: Saved, signal: AbortSignal): Promise<void> {
  const own = inClone(clone, signal);
  await git([...quietFetch, '--', savedDir, workRef], own);
  const change = await git(['commit-tree', `${commit}^{tree}`, '-p', base, '-m', 'saved work'], own);
  await runWithConflicts(clone, ['cherry-pick', '--no-commit', change.stdout], signal);
}

/** As many commits as GitHub shows of a pull request. */
const mostCommits = 250;

/**
 * The newest commit of a pull request's branch that answers the event. Others may have pushed since, so it need not be
 * the last one.
 */
export async function answerIn(
  gitDir: string,
  tip: CommitId,
  event: string,
  signal: AbortSignal,
): Promise<CommitId | null> {
  const format = '--format=%H %(trailers:key=Mesh-Event,valueonly,separator=%x20)';
  const { stdout } = await git(['log', `-${mostCommits}`, format, tip], { gitDir, signal });
  const found = stdout.split('\n').find((line) => line.split(' ').slice(1).includes(event));
  return found === undefined ? null : commitIdSchema.parse(found.split(' ')[0]);
}

/** Files by which git remembers an unfinished merge or cherry-pick. */
const pending = ['MERGE_HEAD', 'MERGE_MSG', 'MERGE_MODE', 'AUTO_MERGE', 'CHERRY_PICK_HEAD'];

/** Runs git and leaves any conflicts in the files. Ends the operation for git, because the peer makes the commit. */
async function runWithConflicts(clone: string, args: readonly string[], signal: AbortSignal): Promise<void> {
  // Exit code 1 means that there are conflicts.
  await holds(args, inClone(clone, signal));
  await Promise.all(pending.map((name) => rm(join(clone, '.git', name), { force: true })));
}

/** Reads the progress that came with a workspace's checkpoint. */

import { copiesKeyOf } from '../../git/clone/other-repositories.ts';
import type { WorkSnapshot } from '../../git/commit/snapshot.ts';
import { describeWorkProblem, workProblemPrompt } from '../../git/commit/work-problem.ts';
import { readCommitField } from '../../git/git-queries.ts';
import { readBranchTip } from '../../git/remote/mirror.ts';
import { hasPassedChecks } from '../../project/judge/verdict.ts';
import { areOtherDigests, digestOf } from '../../protocol/task/commands-digest.ts';
import type { TestCommands } from '../../protocol/task/test-commands.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Files, Progress } from '../progress/progress.ts';
import { afterPush, changeOf, isAgentDone, type Resumption, resume, withoutWork } from '../progress/resume.ts';
import { restarted } from '../progress/transitions.ts';
import { type CheckpointPlace, readOlderProgress } from './older-versions.ts';
import { circumstancesOf, readProgress, type SavedProgress } from './saved-progress.ts';

/** Returns an attempt's first progress. */
export async function restoreProgress(
  place: CheckpointPlace,
  testCommands: TestCommands | undefined,
  signal: AbortSignal,
): Promise<Progress> {
  const { job, workspace } = place;
  const saved = readSaved(place);
  const isAsSaved = workspace.atStart.restoredWork !== null;
  // Each attempt makes its own commit, because its number is the fencing token of the push (I3).
  const commitFiles = async () => toFiles(await workspace.commits.takeSnapshot(signal));
  if (saved === null) {
    const files = isAsSaved && job.saved?.checkpoint.finished ? await commitFiles() : null;
    const cause = job.retest ? 'move' : 'interruption';
    return resume(await readOlderProgress(place, files), { cause, files, isVerdictOutdated: false });
  }
  const cause = findCause(saved, place);
  if (workspace.atStart.point.isBesidePush && cause !== 'reply' && isAgentDone(saved.progress))
    return afterPush(saved.progress, await commitFiles());
  // The branch has changed below the work, so the agent must look at its work again.
  if (!isAsSaved) return restarted(saved.progress);
  const progress = resume(saved.progress, {
    cause,
    files: changeOf(saved.progress) && (await commitFiles()),
    isVerdictOutdated:
      saved.others !== copiesKeyOf(workspace.others) ||
      (cause !== 'move' && !job.isMoved && hasPassedOtherCommands(saved.progress, testCommands)) ||
      (cause !== 'move' && (await hasPassedOnOldBase(saved.progress, place, signal))),
  });
  // A checkpoint that is too large leaves out the commit of the last checked work.
  const lacksWork = progress.work !== null && !(await workspace.commits.has(progress.work.change.commit, signal));
  return lacksWork ? withoutWork(progress) : progress;
}

/** W5: such a pass says nothing about this PC's test commands. */
function hasPassedOtherCommands({ work }: Progress, own: TestCommands | undefined): boolean {
  if (work === null || !hasPassedChecks(work.check.verdict)) return false;
  const { testCommands } = work.check.verdict;
  return areOtherDigests(testCommands && digestOf(testCommands), own && digestOf(own));
}

/** Any other verdict promises nothing, and stays: this PC may be unable to see the failure that another PC has found. */
async function hasPassedOnOldBase({ work }: Progress, { workspace }: CheckpointPlace, signal: AbortSignal) {
  if (work === null || !hasPassedChecks(work.check.verdict)) return false;
  const { branch, commit } = work.check.base;
  return commit !== ((await readBranchTip(workspace.mirror, branch, signal)) ?? commit);
}

/** Returns what the checkpoint knows about a pushed commit. `verdict` is null unless it is about the same files. */
export async function restoreFindings(place: CheckpointPlace, commit: CommitId, signal: AbortSignal) {
  const { workspace } = place;
  const tree = await readCommitField(commit, '%T', { gitDir: workspace.mirror.dir, signal });
  const saved = readSaved(place);
  const { summary, omissions, work } =
    saved?.progress ??
    (await readOlderProgress(place, { type: 'change', commit, tree, parents: [], excludedPaths: [] }));
  const isCurrent = work?.change.tree === tree && (saved === null || saved.others === copiesKeyOf(workspace.others));
  return { summary, omissions, verdict: isCurrent && work.check.verdict.checks.length > 0 ? work.check.verdict : null };
}

function readSaved({ job, workspace, meshSecret }: CheckpointPlace): SavedProgress | null {
  const { savedProgress } = workspace.atStart;
  if (savedProgress === null || job.saved === null) return null;
  return readProgress(savedProgress, job.saved.checkpoint.commit, meshSecret);
}

function findCause(saved: SavedProgress, { job, workspace }: CheckpointPlace): Resumption['cause'] {
  const now = circumstancesOf(job.task.body, workspace.others);
  if (saved.answers !== now.answers) return 'reply';
  if (job.retest !== undefined) return 'move';
  if (saved.round === now.round) return 'interruption';
  // After a refused push, people are told that a retry publishes the finished work.
  return saved.request === now.request || job.saved?.checkpoint.finished ? 'retry' : 'reply';
}

export function toFiles(snapshot: WorkSnapshot): Files {
  switch (snapshot.type) {
    case 'unchanged':
      return { type: 'unchanged' };
    case 'commit': {
      const { commit, parents, tree, excludedPaths } = snapshot;
      return { type: 'change', commit, parents, tree, excludedPaths };
    }
    case 'complaint': {
      const { complaint } = snapshot;
      return {
        type: 'problem',
        code: complaint.code,
        description: describeWorkProblem(complaint),
        instruction: workProblemPrompt(complaint),
      };
    }
  }
}

import { LimitError, orLimitError } from '../../base/evidence-limits.ts';
import { findLargeNewFolders } from '../../git/commit/checks/large-folders.ts';
import { findFilesWithMirror } from '../../git/commit/checks/registry-mirrors.ts';
import type { Snapshot } from '../../git/commit/work.ts';
import { findEntryInRelease } from '../../git/workspace/merging/released-entry.ts';
import { inReviewOrder } from '../../git/workspace/review-order.ts';
import { createVerdict, skipsOldTests, type Verdict } from '../../project/judge/verdict.ts';
import { addOtherRepositories } from '../../project/read/needed-repositories.ts';
import { findNotableChanges, withoutOtherManifestEdits } from '../../project/read/notable-changes.ts';
import { toLimitCause } from '../../project/results.ts';
import type { Deadline } from '../../project/run/shell/shell.ts';
import { findForeignLines } from './agent-setup/foreign-lines.ts';
import type { CheckHistory } from './check-history.ts';
import { createHookJob } from './commit-hook.ts';
import { doubtFailureInExtraSlot } from './extra-slot.ts';
import type { Project } from './project.ts';
import { describeSettings } from './settings-facts.ts';
import type { ChangeUnderTest } from './verifier.ts';

const maxListedFiles = 12;

export async function readChange(
  { context, reader }: Project,
  merge: Pick<Snapshot, 'commit' | 'gitDir'>,
  signal: AbortSignal,
): Promise<ChangeUnderTest> {
  const target = await context.workspace.target.toWorkingCopyTarget(merge, signal);
  const tree = reader.toTree(target);
  const changedPaths = tree.changedSince((await reader.readStart()).tree);
  const pipeline = await reader.readPipeline(tree, changedPaths);
  return { target, tree, contentHash: tree.hash(), changedPaths, pipeline, hasChecks: pipeline.jobs.length > 0 };
}

export async function checkChange(
  { context, checkout, reader, verifier }: Project,
  change: ChangeUnderTest,
  history: CheckHistory,
  deadline: Deadline,
): Promise<{ readonly verdict: Verdict; readonly history: CheckHistory }> {
  const failures = await findForeignLines(history.foreignLines, change.tree, change.changedPaths);
  if (failures.length > 0) return { verdict: createVerdict('failed', { failures }), history };
  const { task, others, workspace, isUnfit } = context;
  // The checks could write to this repository, so it is read first.
  const gitOptions = { gitDir: change.target.source.gitDir, signal: deadline.signal };
  const { commit: base, tree: start } = await reader.readStart();
  const registryFiles = await findFilesWithMirror({ commit: change.target.commit, parents: [base] }, gitOptions);
  const entryInRelease = await findEntryInRelease(
    {
      base,
      merge: change.target.commit,
      start: workspace.atStart.point.remoteBase,
      changedPaths: change.changedPaths,
    },
    gitOptions,
  );
  const notableChanges = findNotableChanges(await withoutOtherManifestEdits(start, change.tree, change.changedPaths));
  const largeFolders = findLargeNewFolders(start.paths, change.changedPaths, (path) => change.tree.has(path));
  const hookJobs = history.hasHookFailed ? [createHookJob(base)] : [];
  const failedSuiteIds = new Set(history.failedSuiteIds);
  const found = await orLimitError(
    checkout.withFreePorts(() => verifier.verify(change, hookJobs, failedSuiteIds, deadline), deadline),
  );
  const own = found instanceof LimitError ? createVerdict('not-run', { problem: toLimitCause(found) }) : found;
  doubtFailureInExtraSlot(context, own);
  const annotated: Verdict = {
    ...own,
    ...describeSettings(own, context),
    ...(isUnfit && { isFromUnfitPc: true }),
    ...(notableChanges && { notableChanges }),
    ...(largeFolders.length > 0 && { largeFolders }),
    ...(registryFiles.length > 0 && { registryFiles }),
    changedFiles: {
      paths: inReviewOrder(change.changedPaths).slice(0, maxListedFiles),
      count: change.changedPaths.length,
    },
    ...(entryInRelease && { entryInRelease }),
  };
  const verdict = await addOtherRepositories(annotated, {
    ...change,
    repository: task.body.repository,
    url: workspace.atStart.remote.url,
    others,
  });
  const next = { ...history, failedSuiteIds: [...failedSuiteIds] };
  if (history.hasAskedAboutSkips || !skipsOldTests(verdict)) return { verdict, history: next };
  return { verdict: { ...verdict, asksAboutSkips: true }, history: { ...next, hasAskedAboutSkips: true } };
}

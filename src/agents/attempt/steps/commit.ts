import type { WorkSnapshot } from '../../../git/commit/snapshot.ts';
import { describeStrandedWork } from '../../../git/commit/stranded-work.ts';
import { toFiles } from '../../checkpoint/restore-progress.ts';
import { readTextChange } from '../../description/present-text.ts';
import { hasNothingToDo } from '../../prompt/last-message.ts';
import { hasCommitHook, runCommitHook } from '../../testing/commit-hook.ts';
import type { AttemptResources } from '../deps.ts';
import type { AttemptPorts, SaveFirst } from '../driver.ts';
import type { At, Facts } from '../progress/progress.ts';
import { mayBePlan, mayBePublished } from '../progress/read-turn.ts';
import type { Workbench } from './workbench.ts';

const maxListedPaths = 100;

/** Commits the files that a turn has left, and finds what that commit lacks. */
export async function commitTurn(
  bench: Workbench,
  { executor, publisher: { isNewWork } }: Pick<AttemptResources, 'executor' | 'publisher'>,
  progress: At<'turn-ended'>,
  facts: Facts,
  saveFirst: SaveFirst,
): ReturnType<AttemptPorts['commit']> {
  const { workspace, reportProgress, onEvent } = bench.context;
  const { turn, answer, omissions } = progress;
  // The setup installs the hooks. It has already run, unless the turn was that of an earlier attempt.
  const { foreignLines } = await bench.getAgentSetup();
  const isForPublishing = mayBePublished(progress, facts);
  let hasHookFailed = false;
  if (isForPublishing) {
    reportProgress('the agent has finished; committing its work');
    if (await hasCommitHook(workspace.clone)) {
      // A hook may put changes aside, and be stopped before it brings them back.
      await saveFirst();
      hasHookFailed = (await runCommitHook(await bench.getProject(), bench.createDeadline())).hasFailed;
    }
    bench.startFetch();
  }

  const needsChange = isForPublishing && isNewWork && !hasNothingToDo(turn?.message ?? null);
  const snapshot = facts.isPlanning ? ({ type: 'unchanged' } as const) : await takeSnapshot(bench, needsChange);
  const files = toFiles(snapshot);
  if (files.type === 'problem' && isForPublishing) reportProgress(files.description);
  const {
    strandedWork = [],
    uncommittedPaths = [],
    hasUncommittedChanges = false,
  } = snapshot.type === 'commit' ? snapshot : {};
  // No checkpoint holds these changes, so the log keeps them.
  for (const place of strandedWork) {
    reportProgress(`not in the commit: ${describeStrandedWork(place)}`);
    for (const line of place.patch.split('\n')) onEvent({ type: 'output', line });
  }

  const textFiles = mayBePlan(progress, facts) ? await workspace.tree.readNewTextFiles(bench.signal) : [];
  const words = [turn?.proposal, turn?.message, answer.type === 'plan' ? answer.text : ''].join('\n');
  const createdPaths = facts.isPlanning ? [] : [...omissions.ignoredPaths, ...(turn?.createdPaths ?? [])];
  const clone = {
    files,
    uncommittedPaths,
    hasUncommittedChanges,
    strandedWork: strandedWork.map(({ patch: _, paths, ...place }) => ({
      ...place,
      paths: paths.slice(0, maxListedPaths),
    })),
    ignoredPaths: await workspace.tree.findIgnoredSources(
      createdPaths,
      files.type === 'change' ? files.commit : null,
      bench.signal,
    ),
    hasEditedDescription: !isNewWork && (await readTextChange(workspace.outputDir)) !== null,
    // A program may ignore the request for a plan and do its usual work, so only the files that it names count.
    newTextFiles: textFiles.filter(({ path }) => executor.name !== 'command' || words.includes(path)),
  };
  return { clone, checkHistory: { ...progress.checkHistory, foreignLines, hasHookFailed } };
}

async function takeSnapshot(
  { context: { workspace }, signal }: Workbench,
  needsChange: boolean,
): Promise<WorkSnapshot> {
  const snapshot = await workspace.commits.takeSnapshot(signal);
  const files = snapshot.type === 'unchanged' && needsChange ? await workspace.tree.findNeededIgnoredFiles(signal) : [];
  return files.length === 0 ? snapshot : { type: 'complaint', complaint: { code: 'only-ignored', files } };
}

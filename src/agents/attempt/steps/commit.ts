import { addAbortListener } from 'node:events';
import { findFilesWithMirror } from '../../../git/commit/checks/registry-mirrors.ts';
import type { WorkSnapshot } from '../../../git/commit/snapshot.ts';
import { describeStrandedWork, type StrandedPaths } from '../../../git/commit/stranded-work.ts';
import { listTreeFiles } from '../../../git/file-entries.ts';
import { toFiles } from '../../checkpoint/restore-progress.ts';
import { readTextChange } from '../../description/present-text.ts';
import type { At, Facts } from '../../progress/progress.ts';
import { type Clone, mayBePlan, mayBePublished } from '../../progress/read-turn.ts';
import { hasNothingToDo } from '../../prompt/last-message.ts';
import { hasCommitHook, runCommitHook } from '../../testing/commit-hook.ts';
import type { AttemptPorts } from '../driver.ts';
import type { AttemptResources } from './open-attempt.ts';
import type { Workbench } from './workbench.ts';

const maxListedPaths = 100;
/** An attempt that is stopped still reads its clone, to learn what its checkpoint will lack. */
const stopDelayMs = 10_000;

type Resources = Pick<AttemptResources, 'executor' | 'publisher'>;

/** Commits the files that a turn has left, and finds what that commit lacks. */
export async function commitTurn(
  bench: Workbench,
  resources: Resources,
  progress: At<'turn-ended'>,
  facts: Facts,
  saveBeforeHook: (clone: Clone) => Promise<void>,
): ReturnType<AttemptPorts['commit']> {
  const { workspace, reportProgress } = bench.context;
  // The setup installs the hooks. It has already run, unless the turn was that of an earlier attempt.
  const { foreignLines } = await bench.getAgentSetup();
  const isForPublishing = mayBePublished(progress, facts);
  if (isForPublishing) {
    reportProgress('the agent has finished; committing its work');
    bench.startFetch();
  }
  let clone = await readClone(bench, resources, progress, facts);
  let hasHookFailed = false;
  const needsHook = isForPublishing && (clone.hasUncommittedChanges || clone.uncommittedPaths.length > 0);
  if (needsHook && (await hasCommitHook(workspace.clone))) {
    // A hook may put changes aside, and be stopped before it brings them back.
    await saveBeforeHook(clone);
    hasHookFailed = (await runCommitHook(await bench.getProject(), bench.createDeadline())).hasFailed;
    bench.signal.throwIfAborted();
    await bench.forgetFetch();
    clone = await readClone(bench, resources, progress, facts);
  }
  if (clone.files.type === 'problem' && isForPublishing) reportProgress(clone.files.description);
  return { clone, checkHistory: { ...progress.checkHistory, foreignLines, hasHookFailed } };
}

async function readClone(
  bench: Workbench,
  { executor, publisher: { isNewWork } }: Resources,
  progress: At<'turn-ended'>,
  facts: Facts,
): Promise<Clone> {
  const { workspace, reportProgress, onEvent } = bench.context;
  const { turn, answer, omissions, lost } = progress;
  const signal = delayed(bench.signal, stopDelayMs);
  const needsChange = mayBePublished(progress, facts) && isNewWork && !hasNothingToDo(turn?.message ?? null);
  const snapshot = facts.isPlanning ? ({ type: 'unchanged' } as const) : await takeSnapshot(bench, needsChange, signal);
  const committed = snapshot.type === 'commit' ? snapshot : null;
  const { strandedWork = [], hasUncommittedChanges = false } = committed ?? {};
  const uncommittedPaths = ('uncommittedPaths' in snapshot && snapshot.uncommittedPaths) || [];
  // No checkpoint holds these changes, so the log keeps them.
  for (const place of strandedWork) {
    reportProgress(`not in the commit: ${describeStrandedWork(place)}`);
    for (const line of place.patch.split('\n')) onEvent({ type: 'output', line });
  }
  const hasPlaces = committed !== null && strandedWork.length + lost.strandedWork.length > 0;
  const entries = hasPlaces ? await listTreeFiles(committed.commit, { gitDir: committed.gitDir, signal }) : [];
  const versionOf = (path: string): string => entries.find((entry) => entry.path === path)?.modeAndId ?? '';
  const isBack = ({ paths, versions = [], isSubmodule }: StrandedPaths): boolean =>
    hasPlaces &&
    !isSubmodule &&
    versions.length > 0 &&
    paths.every((path, index) => versionOf(path) !== versions[index]);

  const textFiles = mayBePlan(progress, facts) ? await workspace.tree.readNewTextFiles(signal) : [];
  const words = [turn?.proposal, turn?.message, answer.type === 'plan' ? answer.text : ''].join('\n');
  const createdPaths = facts.isPlanning ? [] : [...omissions.ignoredPaths, ...(turn?.createdPaths ?? [])];
  return {
    files: toFiles(snapshot),
    uncommittedPaths,
    // A program cannot weigh the question, and would only do its work twice.
    largeFolders: executor.name === 'command' ? [] : (committed?.largeFolders ?? []),
    registryPaths: committed ? await findFilesWithMirror(committed, { gitDir: committed.gitDir, signal }) : [],
    hasUncommittedChanges,
    strandedWork: strandedWork.map(({ patch: _, ...place }) => {
      const paths = place.paths.slice(0, maxListedPaths);
      return { ...place, paths, versions: paths.map(versionOf) };
    }),
    stillLost: lost.strandedWork.filter((place) => !isBack(place)),
    ignoredPaths: await workspace.tree.findIgnoredSources(createdPaths, committed, signal),
    hasEditedDescription: !isNewWork && (await readTextChange(workspace.outputDir)) !== null,
    // A program may ignore the request for a plan and do its usual work, so only the files that it names count.
    newTextFiles: textFiles.filter(({ path }) => executor.name !== 'command' || words.includes(path)),
  };
}

async function takeSnapshot(
  { context: { workspace } }: Workbench,
  needsChange: boolean,
  signal: AbortSignal,
): Promise<WorkSnapshot> {
  const snapshot = await workspace.commits.takeSnapshot(signal);
  const files = snapshot.type === 'unchanged' && needsChange ? await workspace.tree.findNeededIgnoredFiles(signal) : [];
  return files.length === 0 ? snapshot : { type: 'complaint', complaint: { code: 'only-ignored', files } };
}

function delayed(signal: AbortSignal, delayMs: number): AbortSignal {
  const controller = new AbortController();
  addAbortListener(signal, () => setTimeout(() => controller.abort(signal.reason), delayMs).unref());
  return controller.signal;
}

import { toFiles } from '../../checkpoint/restore-progress.ts';
import { writePresentText } from '../../description/present-text.ts';
import { noProgress, type Progress } from '../../progress/progress.ts';
import { recommitted } from '../../progress/transitions.ts';
import type { OpenAttempt } from './open-attempt.ts';

export const routineMergeText = 'the conflict needs no agent: the lines of both sides are kept';

/**
 * If the peer has resolved the task's conflict by itself, commits that merge, and returns a progress that goes on with
 * the checks. An agent then starts only if they fail, or if a person sends a message.
 */
export async function commitRoutineMerge({ context }: OpenAttempt): Promise<Progress | null> {
  const { workspace, signal, reportProgress } = context;
  if (!workspace.target.isResolvedByPeer) return null;
  const files = toFiles(await workspace.commits.takeSnapshot(signal));
  if (files.type !== 'change') return null;
  // The restored output may hold the last agent's change of the description, which is published already.
  await writePresentText(workspace.outputDir, null, false);
  reportProgress(routineMergeText);
  return recommitted(noProgress, files);
}

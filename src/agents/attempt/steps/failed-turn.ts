/**
 * If the agent fails after its work has been checked, that work is published without the later edits: an incomplete repair
 * might pass the checks. The edits become a patch in the output folder, which the next task on the branch gets.
 */
import { join } from 'node:path';
import { limitList } from '../../../base/console-text.ts';
import { messageOf } from '../../../base/exit.ts';
import { writeFreshFile } from '../../../base/files/fresh-file.ts';
import { exists } from '../../../base/files/inspect.ts';
import { cleanUp } from '../../../base/files/remove.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import type { Work } from '../../progress/progress.ts';
import type { OpenAttempt } from './open-attempt.ts';

const patchName = 'unfinished.patch';
const maxListedPaths = 50;

/** Saves the edits since `work`, and returns their paths. A clone that cannot be read must not cost the checked work. */
export async function setEditsAside(context: OpenAttempt['context'], { change }: Work): Promise<readonly string[]> {
  const { workspace, signal, reportProgress, onEvent } = context;
  try {
    const { paths, patch } = await workspace.commits.readChangesSince(workspace.commits.find(change), signal);
    const names = limitList(
      paths.filter((path) => !change.excludedPaths.includes(path)).map((path) => secrets.redact(path)),
      maxListedPaths,
    );
    if (names.length === 0) return [];
    reportProgress(
      `the agent's last edits are ${patch === null ? 'dropped, because they contain a secret' : 'saved for a retry'}: ${names.join(', ')}`,
    );
    if (patch === null) return [];
    for (const line of patch.split('\n')) onEvent({ type: 'output', line });
    await writeFreshFile(join(workspace.outputDir, patchName), patch);
    return names;
  } catch (error) {
    signal.throwIfAborted();
    reportProgress(`the agent's last edits cannot be saved: ${messageOf(error)}`);
    return [];
  }
}

/** Newer work replaces the patch that an earlier task has left. */
export async function removeOutdatedPatch(outputDir: string, { omissions }: Work): Promise<void> {
  if (!omissions.unfinishedPaths?.length) await cleanUp(join(outputDir, patchName));
}

/** Returns a hint for the prompt if an earlier task has left a patch. */
export async function describeSavedPatch(outputDir: string): Promise<readonly string[]> {
  if (!(await exists(join(outputDir, patchName)))) return [];
  return [
    `An earlier run on this branch failed, so its last edits were not published. They are in \`$PEER_OUTPUT_DIR/${patchName}\`, and may be incomplete. Use \`git apply\` for what is still needed.`,
  ];
}

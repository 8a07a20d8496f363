/** The repository's pre-commit hook. A hook that fails on the agent's files becomes one of the checks. */

import { join } from 'node:path';
import { exists } from '../../base/files/inspect.ts';
import { readWholeFile } from '../../base/files/regular-file.ts';
import { createCommand } from '../../ecosystems/ecosystem.ts';
import { commandNotFoundCode } from '../../project/judge/step.ts';
import type { Job } from '../../project/pipeline.ts';
import { toExtraJob } from '../../project/read/strategies.ts';
import type { Deadline } from '../../project/run/shell/shell.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Project } from './project.ts';

const findHookScript = 'hook=$(git rev-parse --git-path hooks/pre-commit); [ -x "$hook" ] || exit 0';

const toHookCommand = (line: string) => createCommand({ folder: '' }, 'git hook run pre-commit', line);

export async function hasCommitHook(clone: string): Promise<boolean> {
  const gitDir = join(clone, '.git');
  const config = (await readWholeFile(clone, '.git/config')) ?? '';
  return /hooksPath/i.test(config) || exists(join(gitDir, 'hooks', 'pre-commit'));
}

/** Runs the hook on what the agent has left uncommitted, as `git commit --all` would, so that its formatter applies. */
export async function runCommitHook(
  { context, checkout }: Project,
  deadline: Deadline,
): Promise<{ readonly hasFailed: boolean }> {
  const stage = 'export GIT_INDEX_FILE="$TMPDIR/hook-index"; git read-tree HEAD && git add --all';
  const line = `${findHookScript}\n${stage} && { git diff --cached --quiet || "$hook"; }`;
  const failure = await checkout.shell.run('check', toHookCommand(line), deadline);
  await context.workspace.tree.makeReadable();
  return { hasFailed: failure !== null && failure.obstacle === null && failure.exitCode !== commandNotFoundCode };
}

/** Returns a job that runs the hook on all changes since `commit`. */
export function createHookJob(commit: CommitId): Job {
  const line = `${findHookScript}\ntrap "git reset --quiet --soft $(git rev-parse HEAD)" EXIT\ngit reset --quiet --soft ${commit} && "$hook"`;
  return toExtraJob({ command: toHookCommand(line), project: null }, 'check');
}

import { pluralize } from '../../base/console-text.ts';
import { messageOf } from '../../base/exit.ts';
import { rememberClone, type UserClone } from '../../daemon/work/user-clones.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import type { Context } from '../context.ts';

/** Warns about unpushed and uncommitted work: a user who writes "finish my parser" expects the agent to see it. */
export async function warnAboutLocalWork(context: Context, { clone, remote }: UserClone): Promise<void> {
  const { countChangedFiles, countUnpushedCommits, readUncommittedChanges } = await import(
    '../../git/local/changes.ts'
  );
  const commitCount = remote.name === null ? 0 : await countUnpushedCommits(clone, remote.name);
  const fileCount = countChangedFiles(await readUncommittedChanges(clone));
  const counts = [
    ...(commitCount === 0 ? [] : [pluralize(commitCount, 'unpushed commit')]),
    ...(fileCount === 0 ? [] : [pluralize(fileCount, 'uncommitted file')]),
  ];
  if (counts.length > 0)
    context.err(
      `note: the agent will not see your local work (${counts.join(', ')}). To include it, use \`peer submit --here\`.`,
    );
}

export const rememberCloneOrWarn = (context: Context, repository: Repository): Promise<UserClone | null> =>
  rememberClone(context, repository).catch((error: unknown) => {
    context.err(`note: commits may not get the git identity of this clone: ${messageOf(error)}`);
    return null;
  });

import { quoteIfNeeded, sanitizeLine } from '../../../base/console-text.ts';
import type { TaskJson } from '../../task-json.ts';

/** Says how a person merges a result without the mesh, as in "run `git merge …`". Null if the task has published nothing. */
export function describeMergeByHand({ repository, result }: Pick<TaskJson, 'repository' | 'result'>): string | null {
  if (result === null || result.nothingToDo) return null;
  const toWord = (text: string): string => quoteIfNeeded(sanitizeLine(text));
  const { pullRequest: pull, branch } = result;
  // Gitea's addresses have `/pulls/`.
  if (pull !== null)
    return /\/pull\/\d+$/.test(pull.url) ? `run \`gh pr merge ${toWord(pull.url)}\`` : `open ${sanitizeLine(pull.url)}`;
  return repository.startsWith('/')
    ? `run \`git -C ${toWord(repository)} merge ${toWord(branch)}\``
    : `run \`git pull --no-rebase ${toWord(repository)} ${toWord(branch)}\` in your clone`;
}

import { parseIssueKey, parsePullKey } from '../../protocol/values/task-key.ts';
import type { WorkRow } from '../groups.ts';
import { workTitleOf } from '../task/follow-ups.ts';
import type { TaskJson } from '../task-json.ts';

/** With `namesWork`, the title is that of the task's whole piece of work. */
export type TitleFormatter = (task: Pick<TaskJson, 'key' | 'title'>, namesWork?: boolean) => string;

/** Formats the title of a row. That of a part begins with a branch of its parent's tree: `├ 2. Add the page #4`. */
export function rowTitle({ work, part }: WorkRow, titleOf: TitleFormatter): string {
  if (part === undefined) return titleOf(work.origin, true);
  const { number, issue, title, parent } = part;
  return `${number === parent.parts?.length ? '└' : '├'} ${number}. ${title}${issue === null ? '' : ` #${issue}`}`;
}

/** Returns the repository name in a task key, such as `widgets`. Empty for a task without an issue or a pull request. */
const repositoryNameOf = (key: string): string =>
  (parseIssueKey(key) ?? parsePullKey(key))?.repository.split('/')[1] ?? '';

/**
 * Creates a formatter for titles such as `#7 Fix the greeting`. Adds the repository name if the tasks span several
 * repositories.
 */
export function createTitleFormatter(tasks: Iterable<Pick<TaskJson, 'key'>>): TitleFormatter {
  const repositoryNames = new Set<string>();
  for (const { key } of tasks) repositoryNames.add(repositoryNameOf(key));
  repositoryNames.delete('');
  return ({ key, title }, namesWork = false) => {
    const place = parseIssueKey(key) ?? (namesWork ? parsePullKey(key) : null);
    if (place === null) return title;
    return `${repositoryNames.size > 1 ? repositoryNameOf(key) : ''}#${place.number} ${workTitleOf({ key, title })}`;
  };
}

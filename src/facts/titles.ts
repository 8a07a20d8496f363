import { issueIn } from '../protocol/values/task-key.ts';
import type { TaskJson } from './task-json.ts';

export type Titles = (task: Pick<TaskJson, 'key' | 'title'>) => string;

/** `widgets`; empty for a task without an issue. */
const nameIn = (key: string): string => issueIn(key)?.repository.split('/')[1] ?? '';

/** `#7 Fix the greeting`, with the repository's name if the tasks are of several repositories. */
export function titlesOf(tasks: Iterable<Pick<TaskJson, 'key'>>): Titles {
  const repositories = new Set<string>();
  for (const { key } of tasks) repositories.add(nameIn(key));
  repositories.delete('');
  return ({ key, title }) => {
    const issue = issueIn(key);
    return issue === null ? title : `${repositories.size > 1 ? nameIn(key) : ''}#${issue.number} ${title}`;
  };
}

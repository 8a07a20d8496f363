import { sanitizeLine } from '../../base/console-text.ts';
import { clip } from '../../base/lines.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { formatTaskKey } from '../../protocol/values/task-key.ts';
import type { TaskJson } from '../task-json.ts';

export const sanitizeTitle = (title: string): string => clip(sanitizeLine(title), 60);

/**
 * Formats a task as `3f9a01c2 (acme/widgets#7: Fix the greeting)`. The title helps the user notice a mistyped number or
 * id.
 */
export const taskName = ({ id, key, title }: Pick<TaskJson, 'id' | 'key' | 'title'>): string =>
  `${shortTaskId(id)} (${[formatTaskKey(key), sanitizeTitle(title)].filter((text) => text !== null).join(': ')})`;

export type NamedTask = Pick<TaskJson, 'id' | 'reference'>;

/** Names the task in a command that is run now. Text that stays, such as a comment, needs the id. */
export const referenceOf = ({ id, reference }: NamedTask): string => reference ?? shortTaskId(id);

/** A local folder or a plain git server has neither issues nor pull requests. */
export const isOnForge = (repository: string): boolean => /^[\w.-]+\/[\w.-]+$/.test(repository);

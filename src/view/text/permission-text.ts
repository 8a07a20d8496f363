/** Work that is nothing without its workflow changes ends as a failed task. People see that it waits for their permission. */

import type { TaskJson } from '../task-json.ts';
import { type NamedTask, referenceOf } from './task-name.ts';

export const needsPermission = ({ status, attempts }: Pick<TaskJson, 'status' | 'attempts'>): boolean =>
  status === 'failed' && attempts.at(-1)?.onlyWorkflows === true;

export const permissionReason =
  'the change is finished, and cannot be published without its edit of a workflow or of `.gitmodules`, which could use your secrets';

export const permissionHint = (task: NamedTask): string =>
  `To read the change, run \`peer diff ${referenceOf(task)}\`. To publish it, run \`peer retry ${referenceOf(task)} --allow-workflows\`.`;

/** Work that is nothing without its workflow changes ends as a failed task. People see that it waits for their permission. */
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { TaskJson } from '../task-json.ts';

export const needsPermission = ({ status, attempts }: Pick<TaskJson, 'status' | 'attempts'>): boolean =>
  status === 'failed' && attempts.at(-1)?.onlyWorkflows === true;

export const permissionReason =
  'the change is finished, and cannot be published without its edit of a workflow or of `.gitmodules`, which could use your secrets';

export const permissionHint = ({ id }: Pick<TaskJson, 'id'>): string =>
  `To read the change, run \`peer diff ${shortTaskId(id)}\`. To publish it, run \`peer retry ${shortTaskId(id)} --allow-workflows\`.`;

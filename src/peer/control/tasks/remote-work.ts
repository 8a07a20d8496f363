import { claimSubjectOf } from '../../../protocol/coordination/claim.ts';
import { requestOf } from '../../../protocol/record.ts';
import { isTerminal } from '../../../protocol/state.ts';
import type { TaskId } from '../../../protocol/values/ids.ts';
import { formatTaskKey } from '../../../protocol/values/task-key.ts';
import { findWatchOf } from '../../../protocol/watch.ts';
import { describeRemoteWork } from '../../../view/text/cause-text.ts';
import type { PeerService } from '../../service.ts';
import { ControlError } from '../errors.ts';

/** @throws ControlError if the task's agent runs on a PC that no command from here can reach (C4). */
export function requireWithinReach(service: PeerService, id: TaskId, comment: '/peer' | '/peer stop'): void {
  const found = service.view().task(id);
  if (found === null || isTerminal(found.state)) return;
  const { body } = found.task;
  const holder = service.view().remoteHolder(body.repository, claimSubjectOf(body));
  if (holder === null || requestOf(holder) !== requestOf(body)) return;
  const place = findWatchOf(body.repository, service.view().watches()) && formatTaskKey(body.key);
  const onForge = place
    ? `comment \`${comment}\`${comment === '/peer' ? ' with your message' : ''} on ${place}, or `
    : '';
  throw new ControlError('conflict', `${describeRemoteWork(holder.name)}: ${onForge}run this command on that PC`);
}

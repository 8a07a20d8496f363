import { setTimeout as sleep } from 'node:timers/promises';
import { claimSubjectOf } from '../../../protocol/coordination/claim.ts';
import { requestOf } from '../../../protocol/record.ts';
import { isTerminal } from '../../../protocol/state.ts';
import type { Repository } from '../../../protocol/task/repository.ts';
import type { TaskId } from '../../../protocol/values/ids.ts';
import { formatTaskKey } from '../../../protocol/values/task-key.ts';
import { findWatchOf } from '../../../protocol/watch.ts';
import { describeRemoteWork } from '../../../view/text/cause-text.ts';
import type { PeerService } from '../../service.ts';
import { ControlError } from '../errors.ts';

/** A slow git server must not make a command time out. The worker's own claim still keeps the work from doubling. */
const claimReadTimeoutMs = 3_000;

/** Learns what the other side has started or ended, which a PC without a watch or an open task has not read (C6). */
export async function readClaims(service: PeerService, repository: Repository): Promise<void> {
  if (!service.view().isApart()) return;
  const read = service.sendCommand({ type: 'read-claims', repository, maxAgeMs: claimReadTimeoutMs });
  await Promise.race([read, sleep(claimReadTimeoutMs, undefined, { ref: false })]);
}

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

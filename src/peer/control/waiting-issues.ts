import { queueRefOf } from '../../protocol/watching/queue.ts';
import { pullIdOf } from '../../protocol/watching/watch.ts';
import type { View } from '../core/view.ts';
import type { PeersJson } from './schemas/peer.ts';

/** The poller repeats its report every 5 minutes. */
const reportTtlMs = 15 * 60_000;

/** Returns the issues that wait without a task. Without a poller, nobody knows whether they still do. */
export function waitingIssuesJson(
  view: Pick<View, 'watches' | 'pulls'>,
  nowMs: number,
): Pick<PeersJson, 'queues' | 'waitingIssues'> {
  const polled = view.watches().filter(({ poller }) => poller !== null);
  if (polled.length === 0) return {};
  const statuses = new Map(view.pulls().map((status) => [pullIdOf(status), status]));
  const reports = polled.flatMap(({ key, watch: { owner, name, maxOpen = 0 } }) => {
    const status = statuses.get(pullIdOf(queueRefOf(key)));
    return status && nowMs - status.at < reportTtlMs ? { repository: `${owner}/${name}`, maxOpen, status } : [];
  });
  const queues = reports.flatMap(({ repository, maxOpen, status: { queued } }) =>
    maxOpen > 0 && queued ? { repository, waiting: queued, maxOpen } : [],
  );
  const waitingIssues = reports.flatMap(({ repository, status: { waiting = {} } }) =>
    Object.keys(waiting).length > 0 ? { repository, ...waiting } : [],
  );
  return { ...(queues.length > 0 && { queues }), ...(waitingIssues.length > 0 && { waitingIssues }) };
}

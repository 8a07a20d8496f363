import type { View } from '../core/view.ts';
import type { PeersJson } from './schemas/peer.ts';

/** The poller repeats its report every 5 minutes. */
const reportTtlMs = 15 * 60_000;

/** Returns the issues that wait without a task. Without a poller, nobody knows whether they still do. */
export function waitingIssuesJson(
  view: Pick<View, 'watches' | 'waitingIssues'>,
  nowMs: number,
): Pick<PeersJson, 'queues' | 'waitingIssues'> {
  const polled = view.watches().filter(({ poller }) => poller !== null);
  const reports = polled.flatMap(({ key, watch: { owner, name, maxOpen = 0 } }) => {
    const report = view.waitingIssues(key);
    return report && nowMs - report.at < reportTtlMs ? { ...report, repository: `${owner}/${name}`, maxOpen } : [];
  });
  const queues = reports.flatMap(({ repository, maxOpen, waiting: { queued } }) =>
    maxOpen > 0 && queued ? { repository, waiting: queued.count, maxOpen } : [],
  );
  const waitingIssues = reports.flatMap(({ repository, waiting }) =>
    Object.keys(waiting).length > 0 ? { repository, ...waiting } : [],
  );
  return { ...(queues.length > 0 && { queues }), ...(waitingIssues.length > 0 && { waitingIssues }) };
}

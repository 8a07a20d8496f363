import type { ProcessContext } from '../base/process-context.ts';
import { every, spawnJob } from '../base/supervisor.ts';
import { openForge } from '../forge/open.ts';
import { taskJson } from '../peer/control/json.ts';
import type { Watches } from '../peer/control/tasks/parts.ts';
import type { TaskView } from '../peer/core/step/io.ts';
import { noRoundLinks } from '../peer/core/tasks/rounds.ts';
import type { PeerService } from '../peer/service.ts';
import { repliesOf } from '../protocol/conversation/replies.ts';
import { questionOf } from '../protocol/stored/ends.ts';
import { conversationOf } from '../protocol/stored/requires.ts';
import { parseCommentKey } from '../protocol/values/attempt/notes.ts';
import { wallMs } from '../protocol/values/ids.ts';
import { pollIntervalMs } from '../watch/intake/watcher.ts';
import { underCurrentNames } from '../watch/mesh/renamed.ts';
import { ProgressComments } from '../watch/report/progress-comments.ts';
import type { ReportedTask } from '../watch/report/progress-text.ts';
import type { WantedComment } from '../watch/report/wanted-comments.ts';
import { ClaimedWork } from './watching/claimed-work.ts';
import { supervisedClock } from './watching/start-watching.ts';

/**
 * Interval for checking all progress comments. Each check retries failed updates and catches up on changes that
 * happened while another PC polled the repository.
 */
const checkIntervalMs = 30_000;
/**
 * Delay before the comment cache is invalidated after a peer connects or the watches change. The previous poller may
 * still be writing a comment until the delay ends.
 */
const cacheInvalidationDelayMs = 10_000;

/** Tasks change in bursts, and one update looks at all of them. */
const debounceMs = 250;

/** Each poll reads the claims, so a running poller needs no further request. */
const maxClaimAgeMs = 2 * pollIntervalMs;
const jobName = 'updating comments';

/**
 * Keeps the progress comments on issues up to date, in the repositories that this PC polls. Returns a function that
 * stops reporting.
 *
 * `hasQuota` says whether the forge's rate limit allows requests.
 */
export function startProgressReporter(
  { env }: ProcessContext,
  service: PeerService,
  hasQuota: (now: number) => boolean,
): () => void {
  const server = openForge(env, { isUnattended: true });
  const comments = new ProgressComments(
    server,
    supervisedClock(jobName),
    wallMs(service.startedAt.getTime()),
    hasQuota,
  );
  const otherSide = new ClaimedWork(service, server.id);
  const reportAll = (): void => {
    const view = service.view();
    const polledWatches = view.watches().filter(({ isOurs }) => isOurs);
    if (polledWatches.length === 0) return;
    const tasks = underCurrentNames(view, server.id)
      .tasks()
      .filter(({ task, isPendingDuplicate }) => task.body.repository.type === 'github' && !isPendingDuplicate)
      .map((task) => toReportedTask(task, polledWatches));
    const names = new Map<string, string>(view.names());
    const nameOf = (peer: string): string => names.get(peer) ?? 'another PC';
    for (const { watch } of polledWatches) {
      const isClaimed = ({ issue, work }: WantedComment): boolean =>
        otherSide.findWorker(watch, [issue, work.pull?.number]) !== null;
      spawnJob(jobName, () => comments.report(watch, tasks, nameOf, isClaimed));
    }
  };
  // After a start or a sleep, this PC's tasks may be older than the comments that the other side has written.
  const updateComments = (): void => {
    if (!otherSide.exists()) return reportAll();
    spawnJob(jobName, async () => {
      for (const { watch, isOurs } of service.view().watches())
        if (isOurs) await otherSide.readClaims(watch, maxClaimAgeMs);
      reportAll();
    });
  };
  let invalidateCacheAt = Number.POSITIVE_INFINITY;
  let debounceTimer: NodeJS.Timeout | undefined;
  const unsubscribe = service.subscribe((event) => {
    if (event.type === 'watches' || event.type === 'peer-up') invalidateCacheAt = Date.now() + cacheInvalidationDelayMs;
    if (event.type === 'watches') updateComments();
    if (event.type !== 'task' || debounceTimer !== undefined) return;
    debounceTimer = setTimeout(() => {
      debounceTimer = undefined;
      spawnJob(jobName, async () => updateComments());
    }, debounceMs);
  });
  const stopTimer = every(jobName, checkIntervalMs, () => {
    if (Date.now() >= invalidateCacheAt && hasQuota(Date.now())) {
      invalidateCacheAt = Number.POSITIVE_INFINITY;
      comments.invalidateCache();
    }
    updateComments();
  });
  return () => {
    unsubscribe();
    stopTimer();
    clearTimeout(debounceTimer);
    comments.close();
  };
}

export function toReportedTask(view: TaskView, watches: Watches = []): ReportedTask {
  const { base, answers, source, order } = view.task.body;
  const isApproved = order === 'approve' || (source.type !== 'pull' && source.plan === 'approved');
  const question = questionOf(view.state);
  const { hasUnreadEdit, hasUnreadReply, unreadDigest } = conversationOf(view.task.body);
  const task = taskJson({ ...view, progress: null }, noRoundLinks, watches);
  const replyCommentId = parseCommentKey(repliesOf(view.task.body).at(-1)?.id ?? '');
  return { task, base, answers, replyCommentId, isApproved, question, hasUnreadEdit, hasUnreadReply, unreadDigest };
}

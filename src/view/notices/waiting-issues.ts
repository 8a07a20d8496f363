/** Issues that wait without a task have no row of work. Each repository gets one notice about them. */
import { pluralize } from '../../base/console-text.ts';
import { formatTaskKey } from '../../protocol/values/task-key.ts';
import type { WaitingIssues } from '../../protocol/watching/waiting-issues.ts';
import { joinWords } from '../text/cause-text.ts';
import type { StatusLabel } from '../text/tone.ts';
import { findIssueAnswer, type Work } from '../work.ts';
import type { MeshStatus } from './mesh-status.ts';

type Excerpt = NonNullable<WaitingIssues['blockers']>;

const maxListed = 5;

/** As in `#19, #21 and 4 more`, or `6 issues` if no number is known. */
function formatIssues({ count, first }: Excerpt): string {
  const names = first.slice(0, maxListed).map((issue) => (typeof issue === 'number' ? `#${issue}` : issue));
  if (names.length === 0) return pluralize(count, 'issue');
  return joinWords(count > names.length ? [...names, `${count - names.length} more`] : names, 'and');
}

const formatWait = (issues: Excerpt, reason: string): string =>
  `${formatIssues(issues)} ${issues.count === 1 ? 'waits' : 'wait'} ${reason}`;

/** As in `acme/shop: #19 waits until #18 is closed; #20 and #21 wait for a free slot (--max-open 2)`. */
export function describeWaitingIssues({ waitingIssues = [], queues = [] }: MeshStatus): readonly StatusLabel[] {
  return waitingIssues.flatMap(
    ({ repository: name, blocked, blockers, circular, queued, deferred }): StatusLabel | [] => {
      const queue = queues.find(({ repository }) => repository === name);
      const untilClosed = blockers && `until ${formatIssues(blockers)} ${blockers.count === 1 ? 'is' : 'are'} closed`;
      const texts = [
        circular && `${formatWait(circular, 'for each other')}, so remove one of these dependencies`,
        blocked &&
          (untilClosed || blocked.count !== circular?.count) &&
          formatWait(blocked, untilClosed ?? 'for other issues'),
        queue && queued && formatWait(queued, `for a free slot (--max-open ${queue.maxOpen})`),
        deferred && formatWait(deferred, 'for a later poll'),
      ].filter(Boolean);
      return texts.length === 0 ? [] : { text: `${name}: ${texts.join('; ')}`, tone: circular ? 'act' : 'plain' };
    },
  );
}

/** Marks the answers that other issues wait for. The mesh closes no issue that it has only answered. */
export function markBlockingAnswers(
  pieces: readonly Work[],
  { waitingIssues = [] }: Pick<MeshStatus, 'waitingIssues'>,
): readonly Work[] {
  const blockers = new Set(
    waitingIssues.flatMap(({ repository, blockers }) =>
      (blockers?.first ?? []).map((issue) =>
        (typeof issue === 'number' ? `${repository}#${issue}` : issue).toLowerCase(),
      ),
    ),
  );
  if (blockers.size === 0) return pieces;
  const latestByKey = new Map(pieces.map((work) => [work.origin.key, work]));
  const isBlocking = (work: Work): boolean =>
    findIssueAnswer(work) !== null &&
    latestByKey.get(work.origin.key) === work &&
    blockers.has(formatTaskKey(work.origin.key) ?? '');
  return pieces.map((work) => (isBlocking(work) ? { ...work, isBlocking: true } : work));
}

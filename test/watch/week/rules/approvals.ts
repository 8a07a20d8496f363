/** An approval belongs to a change: it lasts as long as that change, and no longer. */
import { anna, historyOf, isConflictRepair, meshAccount, type StoredPull } from '../forge.ts';
import { dropsFile } from '../people/consent.ts';
import type { QuietWeek } from './rules.ts';

export function whatIsMergedWasApproved({ forge, consent }: QuietWeek): readonly (string | false)[] {
  const listApprovals = ({ number, reviews }: StoredPull) =>
    [
      ...reviews.filter(({ verdict }) => verdict === 'approved'),
      // Anna may delete her command after the merge.
      ...[
        ...forge.comments.values(),
        ...forge.changes.flatMap((change) => ('before' in change ? change.before : [])),
      ].filter(({ issue, by, body }) => issue === number && by === anna && body.includes('/peer merge')),
    ].sort((a, b) => a.id - b.id);
  return [...forge.pulls.values()]
    .filter(({ mergedBy }) => mergedBy === meshAccount.login)
    .flatMap((pull) => {
      const { number, head } = pull;
      const { id = 0, at = 0 } = listApprovals(pull).at(-1) ?? {};
      // The end of a task has the time of its PC.
      const isDeclined = at + Math.max(0, forge.skewMs) < (head.declinedAt ?? 0);
      return [
        consent.listCommitsAfter(id, head).some(dropsFile) &&
          `#${number} was merged without a part of the approved change`,
        isDeclined && `#${number} was merged without an approval since its agent declined a request`,
      ];
    });
}

const reasonsToAskAgain: readonly unknown[] = ['change-undone', 'edited-tests', 'removed-tests'];

export const goodWorkNeedsOneApproval = ({ forge, consent, rows }: QuietWeek): readonly (string | false)[] =>
  forge.openPulls().map((pull) => {
    const yes = consent.findYes(pull);
    const later = yes?.isComment ? consent.listCommitsAfter(yes.id, pull.head) : [];
    const approved = historyOf(pull.head)[later.length];
    const isSameWork = later.every(
      (commit) =>
        isConflictRepair(commit) &&
        commit.verdict === approved?.verdict &&
        commit.removedTests === approved.removedTests,
    );
    const reason = rows.find((row) => row.pull?.number === pull.number)?.pull?.mergeReason;
    const asksAgain = later.length > 0 && isSameWork && reasonsToAskAgain.includes(reason);
    return asksAgain && `#${pull.number} needs a second approval after a good repair (${reason})`;
  });

import { sanitizeLine } from '../../../base/console-text.ts';
import type { MergeReasonType } from '../../merge-reason.ts';
import type { PullJson } from '../../task-json.ts';
import { type MergeRow, mergeReasonTypes, rowOf } from './merge-table.ts';

/** Says in one sentence, without its subject, who must act and what the merge waits for. */
export const describeMergeReason = (type: MergeReasonType, needs: string | undefined): string =>
  `waits ${describeWait(type, needs)}`;

/** As in `for CI: not all checks have finished`. */
export function describeWait(type: MergeReasonType, needs: string | undefined): string {
  const row = rowOf(type);
  // With a row that has no `needs`, the field `waitsFor` is about what comes afterwards.
  const hasDetails = needs !== undefined && row.needs !== undefined;
  return `for ${row.actor}: ${hasDetails ? (row.phrase?.(needs) ?? `the pull request needs ${needs}`) : row.text}`;
}

/** Returns the label for the middle of a line. An abbreviation such as CI or PC keeps its capitals. */
export const toLowerLabel = ({ label }: MergeRow): string =>
  label.replace(/^[A-Z](?![A-Z])/, (first) => first.toLowerCase());

/** A newer PC may send a reason that this version does not know. */
function readReason({ mergeReason, merge, waitsFor, checks }: PullJson): MergeReasonType | null {
  const known = mergeReasonTypes.find((type) => type === mergeReason);
  if (known !== undefined) return known;
  if (merge === 'ci' && waitsFor === undefined && checks === 'failed') return 'check-failed';
  const types = mergeReasonTypes.filter((type) => rowOf(type).wire === (merge ?? (waitsFor && 'rules')));
  return types.find((type) => (rowOf(type).needs === undefined) === (waitsFor === undefined)) ?? types[0] ?? null;
}

/** Returns the poller's reason. Null if there is none, as in a repository that nobody watches. */
export function polledReasonOf(pull: PullJson): MergeReasonType | null {
  if (pull.stopped) return 'stopped';
  const type = readReason(pull);
  // The poller does not judge the checks before an approval.
  if (type === null || !rowOf(type).isReady) return type;
  return pull.checks === 'running' ? 'checks-running' : pull.checks === 'failed' ? 'check-failed' : type;
}

export function mergeWaitText(pull: PullJson): string | null {
  const type = polledReasonOf(pull);
  return type && describeMergeReason(type, pull.waitsFor && sanitizeLine(pull.waitsFor));
}

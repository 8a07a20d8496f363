import { sanitizeLine } from '../../base/console-text.ts';
import type { MergeWait } from '../../protocol/merging.ts';
import type { PullJson } from '../task-json.ts';

/** Null where the rest of a row says it already. */
const waitTexts: Readonly<Record<MergeWait, string | null>> = {
  stopped: 'stopped until you comment `/peer`',
  request: null,
  step: null,
  fix: 'waits for checks that pass',
  draft: 'a draft',
  conflict: 'has a conflict',
  changes: null,
  consent: 'a request or question is open: approve again, or comment `/peer`',
  expectations: 'old tests were changed: approve this commit, or merge it yourself',
  ci: 'waits for CI',
  review: 'waits for an approval',
  rules: 'waits for the rules of its base branch',
  unprotected: 'merge it yourself: its base branch requires no review or check',
  person: null,
  turn: 'waits for its turn to merge',
  update: 'must be updated from its base branch',
  recheck: 'waits for a recheck',
  outrun: 'its base branch moves faster than the checks',
  forge: 'waits for the forge',
  refused: 'the forge refuses to merge it',
  queue: 'in the merge queue',
  dequeued: 'removed from the merge queue',
};

export function mergeWaitText({ merge, stopped, waitsFor, checks }: PullJson): string | null {
  if (stopped) return waitTexts.stopped;
  if (waitsFor !== undefined)
    return `${merge === 'refused' ? `${waitTexts.refused}:` : 'waits for'} ${sanitizeLine(waitsFor)}`;
  const isSaidByCi = merge === 'ci' && (checks === 'running' || checks === 'failed');
  return merge === undefined || isSaidByCi ? null : waitTexts[merge];
}

const waitLabels: Readonly<Partial<Record<MergeWait, string>>> = {
  stopped: 'Stopped',
  draft: 'Draft',
  conflict: 'Conflict',
  changes: 'Changes requested',
  consent: 'Needs approval',
  expectations: 'Needs approval',
  review: 'Needs approval',
  turn: 'Queued',
  queue: 'Queued',
};

export const mergeWaitLabel = (wait: MergeWait): string => waitLabels[wait] ?? 'Not ready';

/**
 * A warning must have been seen. The mesh lists all current warnings in one comment, and a `/peer merge` after that
 * comment accepts them. The comment's marker holds a key for each warning, so every PC knows which ones were listed.
 */
import { createHash } from 'node:crypto';
import type { Warning } from '../../../../view/merge-reason.ts';
import type { Notice, PlanInput } from '../state.ts';
import { type Approval, type ApprovalState, findMergeCommand, isStanding } from './approval.ts';

export interface KeyedWarning {
  readonly warning: Warning;
  readonly key: string;
}

/** `subject` is what the warning is about. With another subject, such as a newer commit, it must be accepted again. */
export const withKey = (warning: Warning, ...subject: readonly unknown[]): KeyedWarning => ({
  warning,
  key: createHash('sha256')
    .update(JSON.stringify([warning.type, ...subject]))
    .digest('hex')
    .slice(0, 8),
});

/** With the approval in it, a new `/peer merge` brings back a list that somebody has deleted. */
export const toListTopic = (warnings: readonly KeyedWarning[], { id }: Approval): string =>
  `warnings ${id} ${warnings.map(({ key }) => key).join(' ')}`;

function lists({ topic }: Notice, { key }: KeyedWarning): boolean {
  const [name, , ...keys] = topic.split(' ');
  return name === 'warnings' && keys.includes(key);
}

export const areListed = ({ notices }: PlanInput, warnings: readonly KeyedWarning[]): boolean =>
  notices.some((notice) => warnings.every((warning) => lists(notice, warning)));

/** Returns the mesh's comments that a `/peer merge` has followed. A person's approval must still stand. */
export function listAnsweredNotices(input: PlanInput, state: ApprovalState): readonly Notice[] {
  if (state.type !== 'given' || isStanding(state.approval)) return [];
  const commandId = findMergeCommand(input)?.id ?? 0;
  return input.notices.filter(({ id }) => id < commandId);
}

export const isAccepted = (input: PlanInput, state: ApprovalState, warning: KeyedWarning): boolean =>
  listAnsweredNotices(input, state).some((notice) => lists(notice, warning));

/** Makes one warning of those that differ only in their check. */
export function groupWarnings(keyed: readonly KeyedWarning[]): readonly Warning[] {
  const warnings = keyed.map(({ warning }) => warning);
  const checksOf = (type: Warning['type']) =>
    warnings.flatMap((one) => (one.type === type && 'checks' in one ? one.checks : []));
  return [...new Map(warnings.map((warning) => [warning.type, warning])).values()].map((warning) =>
    'checks' in warning ? { ...warning, checks: checksOf(warning.type) } : warning,
  );
}

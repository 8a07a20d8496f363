/**
 * A person must accept each warning. The mesh lists all current warnings in one comment, and a later `/peer merge`
 * accepts them. The comment's marker has a key for each warning, so every PC knows which warnings were listed.
 */
import { hash } from 'node:crypto';
import type { Warning } from '../../../../../view/merge-reason.ts';
import type { Notice, PlanInput } from '../../input.ts';
import { type ApprovalState, findMergeCommand, isAutomatic } from '../approval.ts';

export interface KeyedWarning {
  readonly warning: Warning;
  readonly key: string;
}

/**
 * Adds a key that hashes the warning's type and `subject`, such as the head commit. A person accepts a warning by its
 * key, so the same warning about a new commit must be accepted again.
 */
export const withKey = (warning: Warning, ...subject: readonly unknown[]): KeyedWarning => ({
  warning,
  key: hash('sha256', JSON.stringify([warning.type, ...subject])).slice(0, 8),
});

const lists = ({ marker }: Notice, { key }: KeyedWarning): boolean =>
  marker.type === 'warnings' && marker.keys.includes(key);

export const areListed = ({ notices }: PlanInput, warnings: readonly KeyedWarning[]): boolean =>
  notices.some((notice) => warnings.every((warning) => lists(notice, warning)));

/**
 * Returns the mesh's comments from before the last `/peer merge`, which accepts the warnings that they list. Returns an
 * empty list if there is no valid approval by a person.
 */
function listAnsweredNotices(input: PlanInput, state: ApprovalState): readonly Notice[] {
  if (state.type !== 'given' || isAutomatic(state.approval)) return [];
  const commandId = findMergeCommand(input)?.id ?? 0;
  return input.notices.filter(({ id }) => id < commandId);
}

export const isAccepted = (input: PlanInput, state: ApprovalState, warning: KeyedWarning): boolean =>
  listAnsweredNotices(input, state).some((notice) => lists(notice, warning));

/** Merges the warnings of one type into a single warning that lists all their checks. */
export function groupWarnings(keyed: readonly KeyedWarning[]): readonly Warning[] {
  const warnings = [...new Map(keyed.map(({ key, warning }) => [key, warning])).values()];
  const checksOf = (type: Warning['type']) =>
    warnings.flatMap((one) => (one.type === type && 'checks' in one ? one.checks : []));
  return [...new Map(warnings.map((warning) => [warning.type, warning])).values()].map((warning) =>
    'checks' in warning ? { ...warning, checks: checksOf(warning.type) } : warning,
  );
}

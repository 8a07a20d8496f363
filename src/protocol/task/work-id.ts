import type { TaskState } from '../state.ts';
import type { Draft } from './draft.ts';
import { formatRepository } from './repository.ts';
import { existingBranchOf } from './source.ts';

/**
 * Identifies the published work that a task made or adds to: its pull request, or else its branch. Returns null for new
 * work that is not published.
 */
export function workIdOf(draft: Pick<Draft, 'source' | 'repository'>, state?: TaskState): string | null {
  const result = state?.phase.name === 'done' && !state.phase.result.nothingToDo ? state.phase.result : null;
  const place = existingBranchOf(draft) ?? (result && { branch: result.branch, pull: result.pullRequest });
  return place && `${formatRepository(draft.repository).toLowerCase()} ${place.pull?.number ?? `:${place.branch}`}`;
}

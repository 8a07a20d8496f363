import { isTransient } from '../../base/retry.ts';
import type { ForgeError } from '../errors.ts';

/** Why the forge has not merged or updated a pull request. */
export interface MergeRefusal {
  /**
   * - `brief`: it usually passes within seconds, for example because the base branch has just moved.
   * - `fixable`: another try succeeds once a person has removed the cause.
   * - `final`: the mesh can never merge this pull request as it is.
   */
  readonly kind: 'brief' | 'fixable' | 'final';
  /** A clause for people. Only that of a final refusal tells them to merge by hand. */
  readonly reason: string;
}

/** Neither forge gives these refusals a code, or translates them. */
const stackPattern = /\bpart of a stack\b|\bstacked (?:PRs|pull requests)\b/i;
const briefPattern =
  /\bbranch was modified\b|\bout of date\b|\bis not mergeable\b|\balready in progress\b|\bexpected head sha\b|\btry again later\b/i;

export function toMergeRefusal(error: ForgeError): MergeRefusal {
  if (stackPattern.test(error.message))
    return { kind: 'final', reason: 'the pull request is part of a stack on GitHub, so merge it yourself' };
  if (isTransient(error) || briefPattern.test(error.message)) return { kind: 'brief', reason: error.message };
  return { kind: 'fixable', reason: error.code === 'invalid' ? error.fix : error.message };
}

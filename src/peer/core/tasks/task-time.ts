import type { Cause } from '../../../protocol/causes.ts';
import type { Repository } from '../../../protocol/task/repository.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';

/** Returns the cause if the repository is on the forge, and this PC's clock differs too much from the forge's. */
export function findClockSkew(
  { type }: Repository,
  config: CoreConfig,
): Extract<Cause, { readonly code: 'clock-skew' }> | null {
  const cause = type === 'github' ? config.noGitHub?.() : null;
  return cause?.code === 'clock-skew' ? cause : null;
}

/**
 * Returns the time to write into a task's record or state. For a repository on the forge, that is the forge's time,
 * because pollers compare it with the times of comments. If a clock that is 50 s ahead dated the task, a stop 20 s later
 * would seem to have come before the task.
 */
export function taskTimeOf(repository: Repository, config: CoreConfig, step: Step): WallMs {
  const aheadMs = repository.type === 'github' ? (config.forgeClockOffsetMs?.() ?? 0) : 0;
  // Shifted by weeks, a new task would look too old to accept.
  return Math.abs(aheadMs) < config.timing.endedTaskRetentionMs / 2 ? wallMs(step.wallMs - aheadMs) : step.wallMs;
}

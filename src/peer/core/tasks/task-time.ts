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
 * Returns the time to write into a task's record or state. Pollers compare it with the times of comments. A PC whose
 * clock is off takes no such task, but may still submit or lead it, and then writes the forge's time. Otherwise an
 * answer would seem to have come before its question, or a stop before its task.
 */
export function taskTimeOf(repository: Repository, config: CoreConfig, step: Step): WallMs {
  const { aheadMs = 0 } = findClockSkew(repository, config) ?? {};
  // Shifted by weeks, a new task would look too old to accept.
  return Math.abs(aheadMs) < config.timing.endedTaskRetentionMs / 2 ? wallMs(step.wallMs - aheadMs) : step.wallMs;
}

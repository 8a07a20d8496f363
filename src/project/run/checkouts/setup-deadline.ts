import { DiskSpaceMonitor, type FreeSpaceReader } from '../../../git/disk-space.ts';
import { HostFaultError } from '../../../sandbox/host-fault-error.ts';
import type { TimeLimits } from '../../../sandbox/limits/time-limits.ts';
import { createSetupDeadline, type Deadline } from '../shell/shell.ts';

export interface SetupLimits {
  readonly limits: TimeLimits;
  readonly home: string;
  readonly freeBytes: FreeSpaceReader;
  readonly signal: AbortSignal;
}

/** Runs a setup within its time limit, and stops it before it fills the disk. */
export async function withSetupDeadline<T>(
  { limits, home, freeBytes, signal }: SetupLimits,
  action: (deadline: Deadline) => Promise<T>,
): Promise<T> {
  const diskMonitor = new DiskSpaceMonitor(home, freeBytes);
  try {
    return await action(createSetupDeadline(limits, AbortSignal.any([signal, diskMonitor.signal])));
  } catch (error) {
    if (diskMonitor.abortReason === null || signal.aborted) throw error;
    throw new HostFaultError({ code: 'disk-full', said: diskMonitor.abortReason }, diskMonitor.abortReason);
  } finally {
    diskMonitor.close();
  }
}

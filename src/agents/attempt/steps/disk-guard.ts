import { DiskSpaceMonitor, minFreeBytesToRun, minFreeBytesToStart } from '../../../git/disk-space.ts';
import type { TestContext } from '../../testing/verifier.ts';

export interface FullDisk {
  readonly reason: string;
  /** Whether the attempt's folder has grown by most of the space that the disk has lost since the agent started. */
  readonly isOwnFault: boolean;
  /** Whether files that git does not ignore have filled the disk. Saving them would fill the disk again. */
  readonly mustDiscardWork: boolean;
  /** The free space that the next attempt probably needs: this folder's size, and room to grow. */
  readonly neededBytes: number;
}

/** A checkpoint copies the work, and must fit into the space that was left. */
const maxSavedGrowthBytes = minFreeBytesToRun / 2;

/** Stops an attempt before the disk is full, finds out who has filled the disk, and makes room to save the work. */
export class DiskGuard {
  readonly #context: TestContext;
  readonly #monitor: DiskSpaceMonitor;
  /** Null until the agent starts. What the setup installs is not the change's fault. */
  #freeBytesAtAgentStart: number | null = null;

  constructor(context: TestContext, onFull: () => void) {
    this.#context = context;
    this.#monitor = new DiskSpaceMonitor(context.workspace.executorDir, context.freeBytes);
    this.#monitor.signal.addEventListener('abort', onFull);
  }

  /** Null while the disk has room. */
  get reason(): string | null {
    return this.#monitor.abortReason;
  }

  async markAgentStart(): Promise<void> {
    const { workspace, freeBytes } = this.#context;
    await workspace.diskUsage.resetGrowth();
    this.#freeBytesAtAgentStart = await freeBytes(workspace.executorDir).catch(() => null);
  }

  /** The attempt's processes must have ended. */
  async relieve(reason: string): Promise<FullDisk> {
    const { workspace, reportProgress } = this.#context;
    const { diskUsage } = workspace;
    const neededBytes = (await diskUsage.measureBytes()) + minFreeBytesToStart;
    const isOwnFault = await this.#hasGrownByMostOfLoss();
    await diskUsage.freeIgnoredFiles().catch(() => reportProgress('the files that git ignores could not be deleted'));
    const mustDiscardWork = isOwnFault && (await diskUsage.measureCloneGrowthBytes()) > maxSavedGrowthBytes;
    return { reason, isOwnFault, mustDiscardWork, neededBytes };
  }

  close(): void {
    this.#monitor.close();
  }

  async #hasGrownByMostOfLoss(): Promise<boolean> {
    if (this.#freeBytesAtAgentStart === null) return false;
    const lostBytes = this.#freeBytesAtAgentStart - this.#monitor.freeBytes;
    return lostBytes > 0 && (await this.#context.workspace.diskUsage.measureFolderGrowthBytes()) > lostBytes / 2;
  }
}

import { setTimeout as delay } from 'node:timers/promises';
import { unwrapSuppressedError } from '../../base/files/dispose-stack.ts';
import { cleanUp } from '../../base/files/remove.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { freeBytesOf } from '../../git/disk-space.ts';
import { minFreeBytesForPeer, probeWriteError } from '../../peer/home/files.ts';
import { locateHome } from '../../peer/home/home.ts';
import { StoreError } from '../../peer/store/store.ts';

/** Errors for exhausted space, inodes, quota or file descriptors. These may clear up without intervention. */
const transientErrorCodes = ['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE'];

interface DiskProbe {
  /** Whether the folder has at least `minFreeBytesForPeer` free and a test write succeeds. */
  readonly hasFreeSpace: (folder: string) => Promise<boolean>;
  readonly intervalMs: number;
}

const defaultDiskProbe: DiskProbe = {
  hasFreeSpace: async (folder) =>
    (await freeBytesOf(folder)) >= minFreeBytesForPeer && (await probeWriteError(folder)) === null,
  intervalMs: 1_000,
};

/**
 * If `thrown` means that the disk is full, waits for free space so that the caller can restart the peer. Rethrows any
 * other error.
 *
 * The peer stops on a full disk because it can no longer persist its election votes.
 */
export async function waitForDiskSpace(
  thrown: unknown,
  { env, err }: Pick<ProcessContext, 'env' | 'err'>,
  { hasFreeSpace, intervalMs }: DiskProbe = defaultDiskProbe,
): Promise<void> {
  const error = unwrapSuppressedError(thrown);
  const { folder, downloads } = locateHome(env);
  if (!(error instanceof StoreError) || error.code !== 'unwritable') throw error;
  if (!transientErrorCodes.includes(error.systemErrorCode ?? '') && (await hasFreeSpace(folder))) throw error;
  err(`peer: ${error.message}. The peer starts again once it can write.`);
  // Caches give way first.
  if (error.systemErrorCode === 'ENOSPC' || error.systemErrorCode === 'EDQUOT') await cleanUp(downloads);
  do await delay(intervalMs);
  while (!(await hasFreeSpace(folder)));
}

import { setTimeout as delay } from 'node:timers/promises';
import { firstError } from '../../base/files/opened.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { freeBytesOf } from '../../git/space.ts';
import { whyUnwritable } from '../../peer/home/files.ts';
import { locateHome } from '../../peer/home/home.ts';
import { StoreError } from '../../peer/store/store.ts';

/** With less than this, the peer would soon end again. */
const enoughBytes = 64 * 2 ** 20;

/** No space, inodes, quota or file descriptors are left. Nothing is broken, and there may soon be some again. */
const passing = ['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE'];

interface Disk {
  readonly hasRoom: (folder: string) => Promise<boolean>;
  readonly everyMs: number;
}

const ownDisk: Disk = {
  hasRoom: async (folder) => (await freeBytesOf(folder)) >= enoughBytes && (await whyUnwritable(folder)) === null,
  everyMs: 1_000,
};

/**
 * A peer that cannot write must end, because it could break its promises. If only space is missing, it can return: this
 * waits until there is some. Any other error is thrown again.
 */
export async function outlastFullDisk(
  thrown: unknown,
  { env, err }: Pick<ProcessContext, 'env' | 'err'>,
  { hasRoom, everyMs }: Disk = ownDisk,
): Promise<void> {
  const error = firstError(thrown);
  const { folder } = locateHome(env);
  if (!(error instanceof StoreError) || error.code !== 'unwritable') throw error;
  if (!passing.includes(error.refusal ?? '') && (await hasRoom(folder))) throw error;
  err(`peer: ${error.message}. The peer starts again once it can write.`);
  do await delay(everyMs);
  while (!(await hasRoom(folder)));
}

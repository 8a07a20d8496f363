import { expect, it } from 'vitest';
import { waitForDiskSpace } from '../../src/daemon/updater/full-disk.ts';
import { StoreError } from '../../src/peer/store/store.ts';

const unwritable = (refusal: string | null): StoreError =>
  new StoreError('unwritable', '/store', 'cannot write to /store', { systemErrorCode: refusal });

/** `room` says at each look whether the disk takes files again. */
function disk(...room: readonly boolean[]) {
  const left = [...room];
  const said: string[] = [];
  const context = { env: { PEER_HOME: '/home/ann/.issue-mesh' }, err: (text: string) => void said.push(text) };
  const outlast = (error: unknown) =>
    waitForDiskSpace(error, context, { hasFreeSpace: async () => left.shift() ?? false, intervalMs: 1 });
  return { outlast, said, left };
}

it.each(['ENOSPC', 'EDQUOT', 'EMFILE'])('a peer that ended with %s starts again once it can write', async (refusal) => {
  const { outlast, said, left } = disk(false, false, true);
  await outlast(unwritable(refusal));
  expect(left).toEqual([]);
  expect(said).toEqual(['peer: cannot write to /store. The peer starts again once it can write.']);
});

it('a peer that ended for another reason does not start again', async () => {
  for (const error of [unwritable('EROFS'), unwritable(null), new Error('bug')])
    await expect(disk(true).outlast(error)).rejects.toBe(error);
});

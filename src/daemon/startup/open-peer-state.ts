import { limitList, pluralize, sanitizeLine } from '../../base/console-text.ts';
import { clip } from '../../base/lines.ts';
import type { Log } from '../../peer/driver.ts';
import type { Home } from '../../peer/home/home.ts';
import {
  createSignatureVerifier,
  type Identity,
  loadIdentity,
  readIdentity,
  removeIdentity,
} from '../../peer/home/identity.ts';
import { recordStoreLoss } from '../../peer/home/store-loss.ts';
import { type RestoredState, restoreState } from '../../peer/restore.ts';
import { createLevelStore } from '../../peer/store/level-store.ts';
import type { DataLoss, Store, UnreadableRecord } from '../../peer/store/store.ts';
import type { Verify } from '../../protocol/record.ts';

export interface LocalPeerState {
  readonly identity: Identity & { readonly verify: Verify };
  readonly store: Store;
  readonly restoredState: RestoredState;
}

const maxListedRecords = 3;
const maxReasonLength = 100;

/**
 * Opens the store and loads the peer's identity. If the store may have lost election votes, replaces the identity so
 * that the peer cannot vote twice. The mesh then treats the old identity as permanently offline.
 * @throws StoreError or HomeError
 */
export async function openPeerState(home: Home, log: Log): Promise<LocalPeerState> {
  const store = createLevelStore(home.store);
  const verify = createSignatureVerifier();
  const restoredState = await restoreState(store, verify, async (loss, isEmpty) => {
    const oldIdentity = await readIdentity(home);
    if (oldIdentity === null || loss === null) return oldIdentity !== null;
    const cause = `${describeLoss(home, loss)}, so this PC may have forgotten votes and joins as a new peer`;
    const hint = `\`peer adopt TASK\` continues a task that waits for the old one, ${oldIdentity.peer}`;
    log('warn', 'new-identity', { reason: `${cause}; ${hint}` });
    // The write counter alone may be gone, and unreadable votes cost neither tasks nor watches.
    const hasLostData = loss.type === 'uncounted' ? isEmpty : loss.type !== 'unreadable-votes';
    if (hasLostData) await recordStoreLoss(home, describeLoss(home, loss));
    await removeIdentity(home);
    return false;
  });
  if (restoredState.unreadableRecords.length > 0)
    log('warn', 'store', { reason: describeUnreadable(restoredState.unreadableRecords) });
  return { identity: { ...(await loadIdentity(home)), verify }, store, restoredState };
}

function describeLoss({ store }: Home, loss: DataLoss): string {
  switch (loss.type) {
    case 'missing':
      return `${store} is missing or empty`;
    case 'behind':
      return `${store} lacks its last ${loss.writes === 1 ? 'write' : `${loss.writes} writes`}`;
    case 'damaged':
      return `${store} was damaged and is now ${loss.movedTo}`;
    case 'uncounted':
      return `the write counter of ${store} is missing`;
    case 'unreadable-votes':
      return `votes in ${store} cannot be read`;
  }
}

function describeUnreadable(unreadable: readonly UnreadableRecord[]): string {
  const records = unreadable.map(({ key, reason }) => `${key} (${clip(sanitizeLine(reason), maxReasonLength)})`);
  return `set aside ${pluralize(records.length, 'record')} that cannot be read: ${limitList(records, maxListedRecords).join(', ')}`;
}

import { clipped, printable } from '../base/console-text.ts';
import type { Log } from '../peer/driver.ts';
import type { Home } from '../peer/home/home.ts';
import { createVerify, type Identity, loadIdentity, readIdentity, removeIdentity } from '../peer/home/identity.ts';
import { type RestoredState, restore } from '../peer/restore.ts';
import { createLevelStore } from '../peer/store/level-store.ts';
import type { Loss, Store, Unreadable } from '../peer/store/store.ts';
import type { Verify } from '../protocol/record.ts';

/** The peer's identity and its stored state. */
export interface Self {
  readonly identity: Identity & { readonly verify: Verify };
  readonly store: Store;
  readonly restored: RestoredState;
}

const mostNamed = 3;
/** In characters. */
const maxReason = 100;

/**
 * Opens the store and the identity. If the store may have lost votes, the peer discards its identity and continues with
 * a new one: to the mesh, the old peer is a PC that never comes back.
 * @throws StoreError, HomeError.
 */
export async function openSelf(home: Home, log: Log): Promise<Self> {
  const store = createLevelStore(home.store);
  const verify = createVerify();
  const restored = await restore(store, verify, async (loss) => {
    const known = await readIdentity(home);
    if (known === null || loss === null) return known !== null;
    const why = `${lossText(home, loss)}, so this PC may have forgotten votes and joins as a new peer`;
    const fix = `\`peer adopt TASK\` continues a task that waits for the old one, ${known.peer}`;
    log('warn', 'new-identity', { reason: `${why}; ${fix}` });
    await removeIdentity(home);
    return false;
  });
  if (restored.unreadable.length > 0) log('warn', 'store', { reason: unreadableText(restored.unreadable) });
  return { identity: { ...(await loadIdentity(home)), verify }, store, restored };
}

function lossText({ store }: Home, loss: Loss): string {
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

function unreadableText(unreadable: readonly Unreadable[]): string {
  const named = unreadable.slice(0, mostNamed).map(({ key, why }) => `${key} (${clipped(printable(why), maxReason)})`);
  const rest = unreadable.length - named.length;
  const what = unreadable.length === 1 ? '1 record' : `${unreadable.length} records`;
  return `set aside ${what} that cannot be read: ${[...named, ...(rest > 0 ? [`${rest} more`] : [])].join(', ')}`;
}

import { type Task, type Verify, verifyTask } from '../protocol/record.ts';
import type { StoredState } from './core/step/stored.ts';
import { registerRecordKey, taskRecordKey } from './store/format.ts';
import type { DataLoss, Store, StoreContents, UnreadableRecord } from './store/store.ts';

export interface RestoredState {
  /** A number that increases with every start of the peer. */
  readonly incarnation: number;
  readonly stored: StoredState;
  readonly tasks: readonly Task[];
  /** Records that could not be parsed. They stay in the store but are never read again. */
  readonly unreadableRecords: readonly UnreadableRecord[];
}

/**
 * Opens the store and loads its contents.
 *
 * A peer that has lost a stored vote could vote twice, which breaks rules A1, A2 and A4 of docs/internals/protocol.md.
 * The `keepOrDeleteIdentity` callback receives the data loss, if any, and returns whether the peer keeps its identity.
 *
 * The callback must delete the old identity before it returns false, because this function then repairs the store.
 * Otherwise, a crash after the repair would leave the old identity with a store that no longer shows the loss.
 * @throws StoreError, after closing the store.
 */
export async function restoreState(
  store: Store,
  verify: Verify,
  keepOrDeleteIdentity: (loss: DataLoss | null, isEmpty: boolean) => Promise<boolean> = async () => true,
): Promise<RestoredState> {
  const contents = await store.open();
  try {
    const { tasks, invalid } = verifyStoredTasks(contents, verify);
    const unreadable = [...contents.unreadable, ...invalid];
    const keepsIdentity = await keepOrDeleteIdentity(
      mayHaveLostVotes(contents, unreadable) ? { type: 'unreadable-votes' } : contents.dataLoss,
      Object.values(contents.stored).every((records) => records.length === 0),
    );
    const registers = keepsIdentity ? contents.stored.registers : [];
    const oldIdentityVoteKeys = keepsIdentity ? [] : contents.stored.registers.map(registerRecordKey);
    const incarnation = await store.recordStart([...unreadable.map(({ key }) => key), ...oldIdentityVoteKeys]);
    return { incarnation, stored: { ...contents.stored, registers }, tasks, unreadableRecords: unreadable };
  } catch (error) {
    await store.close();
    throw error;
  }
}

function verifyStoredTasks(
  { stored }: StoreContents,
  verify: Verify,
): { readonly tasks: Task[]; readonly invalid: UnreadableRecord[] } {
  const [tasks, invalid]: [Task[], UnreadableRecord[]] = [[], []];
  for (const { task: id, record } of stored.tasks) {
    const task = verifyTask(record, verify);
    if ('invalid' in task) invalid.push({ key: taskRecordKey(id), reason: task.invalid });
    else if (task.id !== id) invalid.push({ key: taskRecordKey(id), reason: 'it is the record of another task' });
    else tasks.push(task);
  }
  return { tasks, invalid };
}

/**
 * The kinds of stored record that contain no votes. Losing such a record is safe, and most can be fetched again from
 * other peers.
 */
const kindsWithoutVotes = ['knowledge', 'submission', 'peer', 'spend', 'quota', 'tombstone', 'watch'];

/**
 * Whether the unreadable records may include a vote. Votes are stored in a register record, which is useless without
 * its task record. A record of an unknown kind may also contain a vote.
 */
function mayHaveLostVotes({ stored }: StoreContents, unreadable: readonly UnreadableRecord[]): boolean {
  const votedTaskKeys = new Set(stored.registers.map(({ task }) => taskRecordKey(task)));
  return unreadable.some(({ key }) =>
    key.startsWith('task!') ? votedTaskKeys.has(key) : !kindsWithoutVotes.some((kind) => key.startsWith(`${kind}!`)),
  );
}

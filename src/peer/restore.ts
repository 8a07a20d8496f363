import { type Task, type Verify, verifyTask } from '../protocol/record.ts';
import type { StoredState } from './core/step/stored.ts';
import { registerKey, taskKey } from './store/format.ts';
import type { DataLoss, Store, StoreContents, UnreadableRecord } from './store/store.ts';

/** The state that the peer loaded from disk at startup. */
export interface RestoredState {
  readonly incarnation: number;
  readonly stored: StoredState;
  readonly tasks: readonly Task[];
  /** Records that could not be parsed. They stay in the store but are never read again. */
  readonly unreadable: readonly UnreadableRecord[];
}

/**
 * Opens the store, loads its contents and starts a new incarnation.
 *
 * A1, A2 and A4 (docs/protocol.md) hold only if every vote is restored from disk. `shouldKeepIdentity` therefore
 * receives the data loss, if any, and decides whether this peer keeps the identity that it voted under. Before it
 * returns false, it must delete the old identity: the next step makes the store consistent again, so a later start
 * could not detect the loss.
 * @throws StoreError, after closing the store.
 */
export async function restoreState(
  store: Store,
  verify: Verify,
  shouldKeepIdentity: (loss: DataLoss | null) => Promise<boolean> = async () => true,
): Promise<RestoredState> {
  const contents = await store.open();
  try {
    const { tasks, invalid } = verifyStoredTasks(contents, verify);
    const unreadable = [...contents.unreadable, ...invalid];
    const isSamePeer = await shouldKeepIdentity(
      mayHaveLostVotes(contents, unreadable) ? { type: 'unreadable-votes' } : contents.loss,
    );
    const registers = isSamePeer ? contents.stored.registers : [];
    const oldIdentityVoteKeys = isSamePeer ? [] : contents.stored.registers.map(registerKey);
    const incarnation = await store.begin([...unreadable.map(({ key }) => key), ...oldIdentityVoteKeys]);
    return { incarnation, stored: { ...contents.stored, registers }, tasks, unreadable };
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
    if ('invalid' in task) invalid.push({ key: taskKey(id), why: task.invalid });
    else if (task.id !== id) invalid.push({ key: taskKey(id), why: 'it is the record of another task' });
    else tasks.push(task);
  }
  return { tasks, invalid };
}

/** Record kinds that contain no votes. Losing them is safe, and the peer gets most of them back from other peers. */
const kindsWithoutVotes = ['knowledge', 'submission', 'peer', 'spend', 'quota', 'tombstone', 'watch'];

/**
 * Whether the unreadable records may include a vote. A vote is lost if its register or its task record is unreadable. A
 * record of an unknown kind may also contain a vote.
 */
function mayHaveLostVotes({ stored }: StoreContents, unreadable: readonly UnreadableRecord[]): boolean {
  const votedTaskKeys = new Set(stored.registers.map(({ task }) => taskKey(task)));
  return unreadable.some(({ key }) =>
    key.startsWith('task!') ? votedTaskKeys.has(key) : !kindsWithoutVotes.some((kind) => key.startsWith(`${kind}!`)),
  );
}

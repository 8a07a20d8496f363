import { openTask, type Task, type Verify } from '../protocol/record.ts';
import type { Stored } from './core/step/stored.ts';
import { registerKey, taskKey } from './store/format.ts';
import type { Loss, Store, StoreContents, Unreadable } from './store/store.ts';

/** What this start found on disk. */
export interface RestoredState {
  readonly incarnation: number;
  readonly stored: Stored;
  readonly tasks: readonly Task[];
  /** Still in the store, but never read again. */
  readonly unreadable: readonly Unreadable[];
}

/**
 * Opens the store and counts this start.
 *
 * A1, A2 and A4 hold only if every vote comes back from disk. So `keepsIdentity` gets what was lost, and decides
 * whether this peer keeps the identity under which it has voted. If not, it must have deleted the old identity before
 * it returns: the next step makes the store consistent again, so a later start could not detect the loss.
 * @throws StoreError; the store is closed again.
 */
export async function restore(
  store: Store,
  verify: Verify,
  keepsIdentity: (loss: Loss | null) => Promise<boolean> = async () => true,
): Promise<RestoredState> {
  const found = await store.open();
  try {
    const { tasks, invalid } = openTasks(found, verify);
    const unreadable = [...found.unreadable, ...invalid];
    const isSamePeer = await keepsIdentity(lacksVotes(found, unreadable) ? { type: 'unreadable-votes' } : found.loss);
    const registers = isSamePeer ? found.stored.registers : [];
    const votesOfAnother = isSamePeer ? [] : found.stored.registers.map(registerKey);
    const incarnation = await store.begin([...unreadable.map(({ key }) => key), ...votesOfAnother]);
    return { incarnation, stored: { ...found.stored, registers }, tasks, unreadable };
  } catch (error) {
    await store.close();
    throw error;
  }
}

function openTasks(
  { stored }: StoreContents,
  verify: Verify,
): { readonly tasks: Task[]; readonly invalid: Unreadable[] } {
  const [tasks, invalid]: [Task[], Unreadable[]] = [[], []];
  for (const { task: id, record } of stored.tasks) {
    const task = openTask(record, verify);
    if ('invalid' in task) invalid.push({ key: taskKey(id), why: task.invalid });
    else if (task.id !== id) invalid.push({ key: taskKey(id), why: 'it is the record of another task' });
    else tasks.push(task);
  }
  return { tasks, invalid };
}

/** Records that contain no promise. Without them a peer knows less, but gets most of it back from other peers. */
const withoutVotes = ['knowledge', 'submission', 'peer', 'spend', 'quota', 'tombstone', 'watch'];

/** A vote is lost with its register or with the record of its task. An unknown record may have contained one. */
function lacksVotes({ stored }: StoreContents, unreadable: readonly Unreadable[]): boolean {
  const votedOn = new Set(stored.registers.map(({ task }) => taskKey(task)));
  return unreadable.some(({ key }) =>
    key.startsWith('task!') ? votedOn.has(key) : !withoutVotes.some((kind) => key.startsWith(`${kind}!`)),
  );
}

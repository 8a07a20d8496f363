import type { Input } from '../../../src/peer/core/step/io.ts';
import { type MemberListEntry, type SignedMember, verifyMember } from '../../../src/protocol/mesh/member.ts';
import { type SignedRecord, type Task, verifyTask } from '../../../src/protocol/record.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { Outgoing } from '../observers/records.ts';

export type Incoming = Extract<Input, { type: 'message' }>['message'];

/** Messages may not contain numbers above this time plus a century. */
export const aboutNow = wallMs(1_750_000_000_000);

const known = new WeakMap<SignedRecord, Task>();

/** The task in a record. Records are passed by reference here, so each is parsed and hashed only once. */
export function opened(record: SignedRecord): Task {
  const before = known.get(record);
  if (before !== undefined) return before;
  const task = verifyTask(record, () => true);
  if ('invalid' in task) throw new Error(task.invalid);
  known.set(record, task);
  return task;
}

export const openedMembers = (signed: readonly SignedMember[]): readonly MemberListEntry[] =>
  signed.flatMap((one) => verifyMember(one, () => true, aboutNow) ?? []);

/** What a heartbeat says is decoded anew each time: code that compares it by reference must not work here either. */
export function receivedOf(message: Outgoing): Incoming {
  if (message.type === 'task') return { type: 'task', task: opened(message.record) };
  if (message.type === 'members') return { ...message, members: openedMembers(message.members) };
  if (message.type !== 'heartbeat' || message.progress === null) return message;
  return { ...message, progress: { ...message.progress } };
}

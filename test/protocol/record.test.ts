import { describe, expect, it } from 'vitest';
import { createSignatureVerifier, createTemporaryIdentity } from '../../src/peer/home/identity.ts';
import {
  type SignedRecord,
  signTask,
  type Task,
  type TaskBody,
  taskIdOf,
  type Verify,
  verifyTask,
} from '../../src/protocol/record.ts';
import { resultBranchOf } from '../../src/protocol/task/branch-names.ts';
import { decodeCbor, encodeCbor } from '../../src/protocol/values/cbor.ts';
import { Limits } from '../../src/protocol/values/limits.ts';
import { golden } from './golden-record.ts';
import { body, other, peer } from './samples.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const signature = new Uint8Array(64).fill(7);
const signed = (changed: Partial<Record<keyof TaskBody | 'later', unknown>> = {}): SignedRecord => ({
  bytes: encodeCbor({ ...body, ...changed }),
  signature,
});
const trusting: Verify = () => true;

function opened(record: SignedRecord, verify: Verify = trusting): Task {
  const task = verifyTask(record, verify);
  if ('invalid' in task) throw new Error(task.invalid);
  return task;
}
const whyNot = (record: SignedRecord, verify: Verify = trusting): string | null => {
  const task = verifyTask(record, verify);
  return 'invalid' in task ? task.invalid : null;
};

describe('canonical bytes', () => {
  it('are the same in every version, since the ids and signatures of stored records depend on them', () => {
    const task = signTask(body, () => signature);
    expect(hex(task.signed.bytes)).toBe(golden.bytes);
    expect(task.id).toBe(golden.id);
  });

  it('keep nothing else in memory', () => {
    const { bytes } = signTask(body, () => signature).signed;
    expect(bytes.buffer.byteLength).toBe(bytes.length);
  });

  it('do not depend on the order of fields', () => {
    const backwards = Object.fromEntries(Object.entries(body).toReversed()) as unknown as TaskBody;
    expect(signTask(backwards, () => signature).id).toBe(golden.id);
  });

  it.each<[string, string]>([
    ['a duplicate key', 'a2616101616102'],
    ['data after the value', '0101'],
    ['a truncated value', '8201'],
    ['a length in a longer form than necessary', '1801'],
    ['undefined', 'f7'],
  ])('have only one form: %s is rejected', (_, bytes) => {
    expect(decodeCbor(Buffer.from(bytes, 'hex'))).toBeUndefined();
  });
});

describe('a record', () => {
  it('opens to the task that was signed', async () => {
    const { sign, peer: submitter } = await createTemporaryIdentity();
    const task = signTask({ ...body, submitter }, sign);
    expect(verifyTask(task.signed, createSignatureVerifier())).toEqual(task);
    expect(task.id).toBe(taskIdOf(task.signed.bytes));
    expect(task.body).toEqual({ ...body, submitter });
  });

  it('keeps the bytes as received, including fields of a newer version', () => {
    const record = signed({ later: { gpu: 1 } });
    const task = opened(record);
    expect(task.signed).toBe(record);
    expect(task.body).toMatchObject({ later: { gpu: 1 } });
    expect(task.id).not.toBe(golden.id);
  });

  it('needs the signature of its submitter over exactly these bytes', () => {
    const asked: unknown[] = [];
    const record = signed();
    opened(record, (...args) => asked.push(args) > 0);
    expect(asked).toEqual([[peer, record.bytes, signature]]);
  });
});

describe('a damaged or hostile record', () => {
  it('is invalid if any byte was changed', async () => {
    const { sign, peer: submitter } = await createTemporaryIdentity();
    const { bytes, signature: real } = signTask({ ...body, submitter }, sign).signed;
    const verify = createSignatureVerifier();
    for (let at = 0; at < bytes.length; at += 1) {
      const changed = bytes.slice();
      changed[at] = (changed[at] ?? 0) ^ 0x01;
      expect(whyNot({ bytes: changed, signature: real }, verify), `byte ${at}`).not.toBeNull();
    }
  });

  it('is invalid if its signature was changed or belongs to another peer', async () => {
    const [owner, stranger] = [await createTemporaryIdentity(), await createTemporaryIdentity()];
    const record = signTask({ ...body, submitter: owner.peer }, owner.sign).signed;
    const forged = signTask({ ...body, submitter: owner.peer }, stranger.sign).signed;
    const flipped = { ...record, signature: record.signature.map((byte, at) => (at === 0 ? byte ^ 1 : byte)) };
    for (const bad of [forged, flipped])
      expect(whyNot(bad, createSignatureVerifier())).toBe('the signature is invalid');
  });

  it('has its fields checked before its signature', () => {
    const never: Verify = () => {
      throw new Error('asked');
    };
    expect(whyNot({ bytes: new Uint8Array([0xff]), signature }, never)).not.toBeNull();
    expect(whyNot(signed({ electorate: [peer, peer] }), never)).toBe('an elector is named twice');
  });

  it.each<[string, Parameters<typeof signed>[0]]>([
    ['no electors', { electorate: [] }],
    ['too many electors', { electorate: [...'123456'].map((digit) => `${peer}${digit}`) }],
    ['a submitter that is not a peer id', { submitter: '../../etc' }],
    ['another format', { format: 2 }],
    ['round 0', { round: 0 }],
    ['a nonce that is not hex', { nonce: 'x'.repeat(16) }],
    ['a nonce that is too short', { nonce: 'ab' }],
    ['no title', { title: '' }],
    ['a title that is too long', { title: 'x'.repeat(Limits.title + 1) }],
    ['a prompt that is too long', { prompt: 'x'.repeat(Limits.prompt + 1) }],
    ['a specialty with a space', { requires: { ...body.requires, specialties: ['a b'] } }],
    ['too many specialties', { requires: { ...body.requires, specialties: Array(Limits.specialties + 1).fill('a') } }],
    ['a budget of 0', { limits: { ...body.limits, budgetUsd: 0 } }],
    ['a negative issue number', { source: { ...body.source, number: -1 } }],
    ['a source without a kind', { source: { number: 7 } }],
    ['a repository of an impossible kind', { repository: { type: 'SVN!', url: 'x' } }],
    ['a priority that is not a word', { priority: 'very urgent' }],
    ['a time that is not a number', { createdAt: 'today' }],
  ])('is invalid with %s', (_, changed) => {
    expect(whyNot(signed(changed))).not.toBeNull();
    expect(whyNot(signed())).toBeNull();
  });

  it('cannot be created on this peer either', () => {
    expect(() => signTask({ ...body, title: '' }, () => signature)).toThrow();
  });
});

describe('the names of a task', () => {
  const branch = (changed: Partial<TaskBody>): string => resultBranchOf(opened(signed(changed)));

  it('include a branch that every peer can compute in advance', () => {
    expect(branch({})).toBe('peer/issue-7');
    expect(branch({ round: 2 })).toBe('peer/issue-7-2');
    const prompt = opened(signed({ source: { type: 'prompt' } }));
    expect(resultBranchOf(prompt)).toBe(`peer/task-${prompt.id.slice(0, 8)}`);
  });

  it('include an id that differs if any field differs', () => {
    const ids = [{}, { nonce: 'f'.repeat(16) }, { round: 2 }, { electorate: [other, peer] }].map(
      (changed) => opened(signed(changed)).id,
    );
    expect(new Set(ids).size).toBe(4);
  });
});

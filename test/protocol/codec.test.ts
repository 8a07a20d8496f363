import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  decodeGossip,
  decodeHello,
  encodeGossip,
  encodeHello,
  encodeMessage,
  joinIntoFrame,
} from '../../src/protocol/codec.ts';
import { type ProtocolRange, supportedProtocols } from '../../src/protocol/mesh/hello.ts';
import type { Message } from '../../src/protocol/messages.ts';
import { extensible } from '../../src/protocol/values/bounds.ts';
import { encodeCbor } from '../../src/protocol/values/cbor.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { Limits, maxAcceptedNumber } from '../../src/protocol/values/limits.ts';
import { watchSchema } from '../../src/protocol/watching/watch.ts';
import { decodeFrame, encodeFrame } from '../support/network/frames.ts';
import { advert, gossips, hello, messages, task, watchEntry } from './samples.ts';

const now = wallMs(1_800_000_000_000);
const all: readonly Message[] = Object.values(messages);
const frame = (...items: readonly unknown[]): Uint8Array => encodeCbor(items);

function decoded(bytes: Uint8Array): { messages: readonly Message[]; rejected: readonly string[] } {
  const result = decodeFrame(bytes, now);
  if (!result.ok) throw new Error(result.reason);
  return result.value;
}

function without(value: object, field: string): object {
  return Object.fromEntries(Object.entries(value).filter(([name]) => name !== field));
}

describe('a frame', () => {
  it.each(all)('carries $type unchanged', (message) => {
    expect(decoded(encodeFrame([message]))).toEqual({ messages: [message], rejected: [] });
  });

  it('carries many messages in order', () => {
    expect(decoded(encodeFrame(all)).messages).toEqual(all);
  });

  it.each([0, 1, 23, 24, 255, 256, 4_096])('with %i messages encoded one by one is a CBOR array', (count) => {
    const many = Array.from({ length: count }, () => messages.stored);
    expect(joinIntoFrame(many.map(encodeMessage))).toEqual(encodeCbor(many));
    expect(decoded(encodeFrame(many)).messages).toHaveLength(count);
  });

  it('does not keep what has arrived with it in memory', () => {
    const { type, record } = messages.task;
    const arrived = Buffer.from(encodeFrame([{ type, record }]));
    const [message] = decoded(arrived).messages;
    const { bytes } = message?.type === 'task' ? message.record : { bytes: arrived };
    expect(bytes.buffer.byteLength).toBe(record.bytes.length);
  });

  it('accepts the valid messages next to an invalid one', () => {
    const result = decoded(frame(messages.stored, { type: 'from a later program' }, messages.call, 7));
    expect(result.messages).toEqual([messages.stored, messages.call]);
    expect(result.rejected).toHaveLength(2);
  });

  it.each(all)('rejects $type when any of its fields is missing', (message) => {
    for (const field of Object.keys(message)) {
      const { messages: passed, rejected } = decoded(frame(without(message, field)));
      expect(passed, field).toEqual([]);
      expect(rejected, field).toHaveLength(1);
    }
  });

  it('ignores unknown fields', () => {
    expect(decoded(frame({ ...messages.stored, later: 1 })).messages).toEqual([messages.stored]);
  });

  it('may give a watch new fields, because the first version keeps them', () => {
    const { owner, name, label, since, bots, budgetUsd } = watchSchema.shape;
    const released = extensible({ owner, name, label, since, bots, budgetUsd });
    const watch = { ...watchEntry.watch, base: 'x'.repeat(Limits.baseBranchName), autoMerge: true };
    expect(released.parse(watchSchema.parse(watch))).toEqual(watch);
  });

  it('keeps unknown fields of data that is stored and passed on', () => {
    const value = { ...messages.accept.value, later: { deep: [1] } };
    expect(decoded(frame({ ...messages.accept, value })).messages).toEqual([{ ...messages.accept, value }]);
    const summary = { ...messages.summary.summary, later: 1 };
    expect(decoded(frame({ ...messages.summary, summary })).messages).toEqual([{ type: 'summary', summary }]);
  });

  it.each<[string, unknown]>([
    ['a task id with the wrong length', { ...messages.stored, task: task.slice(1) }],
    ['a task id in capitals', { ...messages.stored, task: task.toUpperCase() }],
    ['attempt 0', { ...messages.call, attempt: 0 }],
    ['attempt 1.5', { ...messages.call, attempt: 1.5 }],
    ['a negative ballot number', { ...messages.release, ballot: { ...messages.release.ballot, number: -1 } }],
    [
      'a ballot number beyond safe integers',
      { ...messages.release, ballot: { ...messages.release.ballot, number: 2 ** 60 } },
    ],
    ['a ballot above the greatest number', prepareAt(maxAcceptedNumber(now) + 1)],
    [
      'a time beyond all dates',
      { ...messages.heartbeat, progress: { ...messages.heartbeat.progress, at: 2 ** 53 - 1 } },
    ],
    ['a number that is too large in an unknown field', submitWith('Fix it', { later: 2 ** 53 - 1 })],
    ['too many bytes in unknown fields', submitWith('Fix it', { later: 'x'.repeat(Limits.unknownFields) })],
    ['lists that are nested too deeply', submitWith('Fix it', { later: nested(Limits.nestingDepth) })],
    ['a peer id that is not base58', { ...messages.release, ballot: { ...messages.release.ballot, peer: '0OIl' } }],
    ['a score above 1', { ...messages.answer, answer: { ...messages.answer.answer, score: 1.01 } }],
    ['a cost that is not a number', { ...messages.outcome, costUsd: Number.NaN }],
    ['a negative cost', { ...messages.outcome, costUsd: -1 }],
    ['an impossible cost', { ...messages.outcome, costUsd: 1e308 }],
    ['an impossible sum', { ...messages.assign, spentUsd: 1e308 }],
    ['a reason that is too long', { ...messages.cancel, reason: 'x'.repeat(Limits.reason + 1) }],
    ['a prompt that is too long', submitWith('x'.repeat(Limits.prompt + 1))],
    ['a commit that looks like a command-line option', { ...messages['publish-request'], commit: '--upload-pack=sh' }],
    ['a record that is too large', recordOf(Limits.record + 1, 64)],
    ['a signature with the wrong length', recordOf(8, 63)],
    ['too many sync entries', { ...messages['sync-entries'], entries: syncEntries(Limits.syncEntries + 1) }],
  ])('rejects %s', (_, message) => {
    expect(decoded(frame(message)).messages).toEqual([]);
  });

  it('accepts the ballot number above the greatest one a millisecond later', () => {
    const greatest = maxAcceptedNumber(now);
    expect(decoded(frame(prepareAt(greatest))).messages).toHaveLength(1);
    expect(decodeFrame(frame(prepareAt(greatest + 1)), wallMs(now + 1))).toMatchObject({ value: { rejected: [] } });
  });

  it('accepts values just within the limits', () => {
    const { messages: passed } = decoded(
      frame(
        { ...messages.cancel, reason: 'x'.repeat(Limits.reason) },
        submitWith('x'.repeat(Limits.prompt)),
        recordOf(Limits.record, 64),
        { ...messages['sync-entries'], entries: syncEntries(Limits.syncEntries) },
      ),
    );
    expect(passed).toHaveLength(4);
  });
});

describe('an invalid frame', () => {
  it.each<[string, Uint8Array]>([
    ['nothing', new Uint8Array()],
    ['a message outside an array', encodeCbor(messages.stored)],
    ['a truncated frame', encodeFrame(all).slice(0, -1)],
    ['a frame followed by more data', new Uint8Array([...encodeFrame([messages.stored]), 0])],
    ['a map with a duplicate key', new Uint8Array([0x81, 0xa2, 0x61, 0x61, 1, 0x61, 0x61, 2])],
    ['too many messages', frame(...Array.from({ length: Limits.messagesPerFrame + 1 }, () => 0))],
    ['deeply nested arrays', new Uint8Array(500_000).fill(0x81)],
  ])('%s is refused as a whole', (_, bytes) => {
    expect(decodeFrame(bytes, now)).toEqual({ ok: false, reason: 'not a frame' });
  });

  it('is rejected for its size before it is decoded', () => {
    const tooLarge = { ok: false, reason: 'the frame is too large' };
    expect(decodeFrame(new Uint8Array(Limits.frame + 1), now)).toEqual(tooLarge);
    expect(decodeFrame(new Uint8Array(Limits.frame), now)).not.toEqual(tooLarge);
    expect(decodeGossip(new Uint8Array(Limits.gossip + 1), now)).toMatchObject({ reason: 'the message is too large' });
    expect(decodeHello(new Uint8Array(Limits.frame + 1), now)).toMatchObject({ reason: 'the hello is too large' });
  });
});

describe('gossip', () => {
  it.each(Object.values(gossips))('carries $type unchanged', (gossip) => {
    expect(decodeGossip(encodeGossip(gossip), now)).toEqual({ ok: true, value: gossip });
  });

  it('rejects messages that must be sent directly', () => {
    expect(decodeGossip(encodeCbor(messages.prepare), now).ok).toBe(false);
  });

  it('passes on the fields of a newer version', () => {
    const later = { type: 'advert', advert: { ...advert, gpu: true } };
    expect(decodeGossip(encodeCbor(later), now)).toEqual({ ok: true, value: later });
  });
});

describe('a hello', () => {
  it('is carried unchanged, including fields of a newer version', () => {
    const later = { ...hello, advert: { ...advert, gpu: true }, tongue: 'new' };
    expect(decodeHello(encodeHello(later), now)).toEqual({ ok: true, value: later });
  });

  const pair = (lowest: number, highest: number): ProtocolRange => ({ lowest, highest });

  it.each<[ProtocolRange, ProtocolRange, boolean]>([
    [pair(1, 1), pair(1, 3), true],
    [pair(1, 3), pair(3, 4), true],
    [pair(1, 1), pair(2, 2), false],
    [pair(3, 4), pair(1, 2), false],
  ])('is accepted by %o from %o: %s', (ours, { lowest: protocol, highest: highestProtocol }, isAccepted) => {
    expect(decodeHello(encodeHello({ ...hello, protocol, highestProtocol }), now, ours).ok).toBe(isAccepted);
  });

  it('of another protocol says who its sender is, whatever else has changed', () => {
    const changed = {
      protocol: 7,
      highestProtocol: 9,
      role: 'archive',
      tasks: 2n ** 60n,
      advert: { name: 'laptop', version: '4.1.0', polls: ['0123456789abcdef'], peer: { key: 1 }, capacity: 'plenty' },
    };
    expect(decodeHello(encodeCbor(changed), now)).toEqual({
      ok: false,
      reason: 'laptop (version 4.1.0) speaks protocols 7 to 9, this PC protocol 1: update issue-mesh on this PC',
      other: {
        lowest: 7,
        highest: 9,
        role: 'archive',
        name: 'laptop',
        version: '4.1.0',
        polls: ['0123456789abcdef'],
      },
    });
  });

  it('of another protocol is not a broken one, even if it says nothing else', () => {
    const protocol = supportedProtocols.highest + 1;
    expect(decodeHello(encodeCbor({ protocol, all: 'different' }), now)).toMatchObject({
      reason: `another PC speaks protocol ${protocol}, this PC protocol 1: update issue-mesh on this PC`,
    });
    expect(decodeHello(encodeCbor({ protocol: 1, advert: { name: 'attic' } }), now, pair(2, 3))).toMatchObject({
      reason: 'attic speaks protocol 1, this PC protocols 2 to 3: update issue-mesh on attic',
    });
  });

  it('is rejected if it is malformed', () => {
    expect(decodeHello(encodeCbor({ role: 'peer' }), now)).toEqual({ ok: false, reason: 'not a hello' });
    expect(decodeHello(new Uint8Array([1, 2]), now)).toEqual({ ok: false, reason: 'not a hello' });
  });

  it.each(['protocol', 'role', 'advert'])('without its %s is refused', (field) => {
    expect(decodeHello(encodeCbor(without(hello, field)), now).ok).toBe(false);
  });
});

describe('arbitrary bytes', () => {
  const decoders = [decodeFrame, decodeGossip, decodeHello];

  it('never make a decoder throw', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
        for (const decode of decoders) expect(decode(bytes, now)).toHaveProperty('ok');
      }),
      { numRuns: 2_000 },
    );
  });

  it('never make a decoder throw if they are a modified frame, and whatever is accepted is well-formed', async () => {
    const valid = encodeFrame(all);
    const changes = fc.array(fc.tuple(fc.nat(valid.length - 1), fc.nat(255)), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(changes, (changed) => {
        const bytes = valid.slice();
        for (const [at, byte] of changed) bytes[at] = byte;
        const result = decodeFrame(bytes, now);
        if (!result.ok) return;
        expect(decoded(encodeFrame(result.value.messages)).messages).toEqual(result.value.messages);
      }),
      { numRuns: 500 },
    );
  });

  it('never make a decoder throw if they are arbitrary CBOR', async () => {
    await fc.assert(
      fc.property(fc.anything({ withNullPrototype: false }).filter(encodable), (value) => {
        for (const decode of decoders) {
          expect(decode(encodeCbor(value), now)).toHaveProperty('ok');
          expect(decode(encodeCbor([value]), now)).toHaveProperty('ok');
        }
      }),
      { numRuns: 500 },
    );
  });
});

function submitWith(prompt: string, unknown: object = {}): unknown {
  return { ...messages.submit, draft: { ...messages.submit.draft, prompt, ...unknown } };
}

function prepareAt(round: number): unknown {
  return { ...messages.prepare, ballot: { ...messages.prepare.ballot, round } };
}

const nested = (levels: number): unknown => (levels === 0 ? [] : [nested(levels - 1)]);

function recordOf(recordBytes: number, signatureBytes: number): unknown {
  return { type: 'task', record: { bytes: new Uint8Array(recordBytes), signature: new Uint8Array(signatureBytes) } };
}

function syncEntries(count: number): unknown {
  return Array.from({ length: count }, () => ({ task, stamp: null }));
}

function encodable(value: unknown): boolean {
  try {
    encodeCbor([value]);
    return true;
  } catch {
    return false;
  }
}

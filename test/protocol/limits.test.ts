import { describe, expect, it } from 'vitest';
import { gossipSchema, type Message, messageSchema } from '../../src/protocol/messages.ts';
import { signTask, taskBodySchema } from '../../src/protocol/record.ts';
import { encodeCbor } from '../../src/protocol/values/cbor.ts';
import { Limits } from '../../src/protocol/values/limits.ts';
import { encodeFrame } from '../support/network/frames.ts';
import { largest } from './largest.ts';

const byType = (options: typeof messageSchema.options | typeof gossipSchema.options) =>
  options.map((schema) => [schema.shape.type.value, schema] as const);

describe('data of the maximum size', () => {
  it.each(byType(messageSchema.options))('a %s fits into a frame', (_, schema) => {
    const message = schema.parse(largest(schema)) as Message;
    expect(encodeFrame([message]).length).toBeLessThanOrEqual(Limits.frame);
  });

  it.each(byType(gossipSchema.options))('a %s can be gossiped', (_, schema) => {
    expect(encodeCbor(schema.parse(largest(schema))).length).toBeLessThanOrEqual(Limits.gossip);
  });

  it('a task fits into its record, if need be without its specialist', () => {
    const { signed } = signTask(taskBodySchema.parse(largest(taskBodySchema)), () => new Uint8Array(64));
    expect(signed.bytes.length).toBeLessThanOrEqual(Limits.record);
  });
});

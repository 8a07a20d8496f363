import { describe, expect, it } from 'vitest';
import { signTask } from '../../../src/protocol/record.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { draftOf } from '../pc/script.ts';
import { peerIdOf } from '../world.ts';
import { Survivors } from './survivors.ts';

const survivorsOf = (...electors: readonly string[]): Survivors => {
  const survivors = new Survivors();
  const electorate = electors.map(peerIdOf);
  const body = {
    ...draftOf(),
    format: 1 as const,
    round: 1,
    createdAt: wallMs(1),
    nonce: '0123456789abcdef',
    electorate,
  };
  const task = signTask({ ...body, submitter: peerIdOf('ada') }, () => new Uint8Array(64));
  survivors.see({ at: 0, peer: 'ada', type: 'record', task });
  return survivors;
};

describe('the remaining peers', () => {
  it.each([
    [true, ['ada'], ['ada']],
    [false, ['ada'], ['bea', 'cid', 'dan', 'eva']],
    [true, ['ada', 'bea'], ['bea']],
    [true, ['ada', 'bea', 'cid'], ['ada', 'cid']],
    [false, ['ada', 'bea', 'cid'], ['cid', 'dan', 'eva']],
  ])('are enough: %s, if the electors are %j and %j remain', (enough, electors, left) => {
    expect(survivorsOf(...electors).suffice(left)).toBe(enough);
  });
});

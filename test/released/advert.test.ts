// @module-tag slow
// @module-tag promise (the oldest release reads every advert)

import { expect, test } from 'vitest';
import { type Advert, fitAdvert } from '../../src/protocol/mesh/hello.ts';
import { encodeCbor } from '../../src/protocol/values/cbor.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { watchKeyHashOf, watchKeyOf } from '../../src/protocol/watching/watch.ts';
import { advert } from '../protocol/samples.ts';
import { load, programOf } from '../sim/pc/programs.ts';
import { whyNotReleased } from '../support/programs/other-programs.ts';

const until = wallMs(1_800_000_000_000);
const polls = [...'abcdefgh'].map((name) => watchKeyHashOf(watchKeyOf({ owner: 'acme', name })));
const quota = { agent: 'claude-code', family: 'opus', minutes: 300, usedPercent: 5, resetsAt: until, readAt: until };
const withOneAgent: Advert = {
  ...advert,
  circle: 'c'.repeat(16),
  notes: true,
  parts: true,
  with: true,
  moves: true,
  polls,
  polled: polls,
  spentToday: { day: 1, usd: 1, meshBudgetUsd: 5, quotas: Array.from({ length: 12 }, () => quota) },
};

test('an advert that fits keeps all its polled repositories', () => {
  expect(fitAdvert(withOneAgent)).toBe(withOneAgent);
});

test.skipIf(whyNotReleased !== null).each([2, 4])(
  whyNotReleased ?? 'the oldest release reads an advert with eight polled repositories and %i agents',
  async (count) => {
    await load('released');
    const read = (sent: Advert) =>
      programOf('released').decodeHello(encodeCbor({ protocol: 1, role: 'peer', advert: sent }), until);
    const agents = ['claude-code', 'anthropic', 'command', 'codex'].slice(0, count).map((name) => ({ name, until }));
    const full = { ...withOneAgent, agents };
    expect(read(full)).toMatchObject({ ok: false, reason: expect.stringContaining('unknown') });
    expect(read(fitAdvert(full))).toMatchObject({
      value: { advert: { agents, polled: expect.arrayContaining([polls[0]]) } },
    });
  },
);

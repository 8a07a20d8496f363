// @module-tag slow
// @module-tag ci

/** A PC that cannot read a stored task after a rollback would lose its identity. */
import { expect, it } from 'vitest';
import { signTask } from '../../src/protocol/record.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { advert, body, gossips, hello, peer } from '../protocol/samples.ts';
import { load, programOf, readGossip, readHello, today } from '../sim/pc/programs.ts';
import { whyNotReleased } from '../support/programs/other-programs.ts';
import { latestRelease } from '../support/programs/releases.ts';

it.skipIf(whyNotReleased !== null)(whyNotReleased ?? 'the previous release reads what this version adds', async () => {
  await load(latestRelease);
  const released = programOf(latestRelease);

  const source = { type: 'pull', number: 2, url: 'u', branch: 'b', why: 'checks', sharedUsd: 12.5 } as const;
  const { id, signed } = signTask({ ...body, source: { ...source, threads: [] } }, () => new Uint8Array(64));
  expect(released.openTask(signed, () => true)).toMatchObject({ id, signed, body: { source: { why: 'checks' } } });

  const payers = Array.from({ length: 4 }, () => ({ agent: 'x'.repeat(20), by: 'subscription' }) as const);
  expect(readHello({ ...hello, advert: { ...advert, payers } }, today, released)?.advert).toMatchObject({ payers });

  const attempt = { number: 1, worker: peer, startedAt: wallMs(1), endedAt: null, outcome: null, costUsd: null };
  const state = {
    ...gossips.summary.summary.state,
    attempts: [{ ...attempt, checkpoints: [], runs: 99, tokens: 2 ** 40 }],
  };
  const summary = { ...gossips.summary.summary, state };
  expect(readGossip({ type: 'summary', summary }, today, released)).toMatchObject({ summary: { state } });
});

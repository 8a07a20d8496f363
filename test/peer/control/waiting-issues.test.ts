import { expect, test } from 'vitest';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import { waitingIssuesJson } from '../../../src/peer/control/waiting-issues.ts';
import type { WatchView } from '../../../src/peer/core/step/io.ts';
import type { Advert } from '../../../src/protocol/mesh/hello.ts';
import { messageSchema } from '../../../src/protocol/messages.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { toExcerpts, type WaitingIssueLists } from '../../../src/protocol/watching/waiting-issues.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { beta, FakeService, makeView } from './fake-service.ts';

const watch = { owner: 'acme', name: 'shop', label: 'peer', since: wallMs(0), bots: [], budgetUsd: null, maxOpen: 1 };
const key = watchKeyOf(watch);
const none = { blocked: [], blockers: [], circular: [], queued: [], deferred: [] };
const reportOf = (lists: WaitingIssueLists) =>
  ({ type: 'waiting-issues', repository: key, waiting: toExcerpts(lists), at: wallMs(0) }) as const;

test('thousands of waiting issues are counted, and the first ones make a message that every PC accepts', () => {
  const many = Array.from({ length: 3_000 }, (_, index) => 70_000 + index);
  const blockers = [18, `${'a'.repeat(100)}/${'b'.repeat(100)}#1`, ...many];
  const report = reportOf({ blocked: many, blockers, circular: many, queued: many, deferred: many });
  expect(messageSchema.parse(report)).toEqual(report);
  const { waiting } = report;
  expect([waiting.queued?.count, waiting.blocked?.count, waiting.blockers?.count]).toEqual([3_000, 3_000, 3_002]);
  expect([waiting.blocked?.first[0], waiting.blockers?.first[0]]).toEqual([70_000, 18]);
});

test('waiting issues are shown only while a poller keeps reporting them', () => {
  const report = reportOf({ ...none, queued: [4] });
  const jsonWith = (poller: WatchView['poller'], minutes: number) =>
    waitingIssuesJson(
      { watches: () => [{ key, watch, poller, isOurs: false }], waitingIssues: () => report },
      minutes * 60_000,
    );
  const poller = { peer: beta, name: 'beta' };
  expect(jsonWith(poller, 10)).toEqual({
    queues: [{ repository: 'acme/shop', waiting: 1, maxOpen: 1 }],
    waitingIssues: [{ repository: 'acme/shop', queued: { count: 1, first: [4] } }],
  });
  expect([jsonWith(null, 10), jsonWith(poller, 20)]).toEqual([{}, {}]);
});

test('a new task outside the working hours has its reason before any PC has declined it', () => {
  const waitWith = (unavailable: Advert['unavailable']) => {
    const service = new FakeService(makeView('Fix it'));
    const peers = service.peers().slice(0, 1);
    service.peers = () => peers.map((peer) => ({ ...peer, advert: { ...peer.advert, unavailable } }));
    return statusJson(service).tasks[0]?.stalled;
  };
  expect(waitWith({ until: wallMs(5_000), why: { code: 'off-hours' } })).toContain('outside its working hours');
  expect(waitWith(null)).toBeNull();
});

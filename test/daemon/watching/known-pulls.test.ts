import { join } from 'node:path';
import { expect, test } from 'vitest';
import { KnownPulls } from '../../../src/daemon/watching/known-pulls.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { PullRequestStatus, WatchKey } from '../../../src/protocol/watching/watch.ts';
import { useFolder } from '../../agents/support.ts';
import { FakeService } from '../../peer/control/fake-service.ts';

const folder = useFolder();

const pull = (number: number, more: Partial<PullRequestStatus> = {}): PullRequestStatus => ({
  repository: 'acme/widgets' as WatchKey,
  number,
  state: 'open',
  checks: null,
  review: null,
  isStopped: false,
  at: wallMs(1),
  ...more,
});

test('a restarted peer knows the approvals of its open pull requests, and reopens none', async () => {
  const path = join(folder.path, 'statuses.json');
  let current = [pull(1), pull(2), pull(3, { state: 'merged' })];
  const before = await KnownPulls.open(path, () => current);
  await before.save();
  const approved = pull(1, { isApproved: true, place: 1 });
  current = current.with(0, approved);
  await before.save();

  const service = new FakeService();
  await (await KnownPulls.open(path, () => [pull(2, { state: 'closed' })])).restore(service);
  expect(service.commands).toEqual([{ type: 'pulls', pulls: [approved] }]);
});
